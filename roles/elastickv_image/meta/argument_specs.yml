---
argument_specs:
  main:
    short_description: Deliver the container image to every machine
    description:
      - Also checks that the image has the same content on all machines, and fits their processors.
    options:
      elastickv_image_source:
        type: str
        choices: [registry, archive, build, present]
        default: registry
        description: >-
          V(registry) pulls the image, except the default one, which is in no registry.
          V(archive) copies and loads a file that C(docker save) has written. V(build) builds the
          image on the controller with C(make image), if it does not exist, and copies it to the other machines. V(present)
          uses the existing image.
      elastickv_image_archive:
        type: path
        default: ""
        description: Archive on the controller, for V(archive). A relative path may begin in the current directory or beside the inventory.
      elastickv_image_archive_sha256:
        type: str
        default: ""
        description: SHA-256 of the archive. By default it is read from the file SHA256SUMS in the same directory.
      elastickv_image_staging_path:
        type: path
        description: >-
          Path for temporary copies of the archive on the machines. The default is C(/var/tmp/elastickv-image), or
          C(/var/tmp/elastickv-NAME-image) in a cluster with a name.
  preflight:
    short_description: Check that the image can be delivered
    options: {}
