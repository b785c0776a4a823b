---
argument_specs:
  main:
    short_description: Collect logs and settings for a support request
    description: >-
      Writes the logs, the settings and the status of every node, and the state of its machine, to an archive for each node on the controller.
      Passwords, access keys and tokens are masked. The keys and values of clients are not in it.
    options:
      elastickv_bundle_path:
        type: path
        description: >-
          Directory on the controller for the archives. The default is C(build/bundles) in the current directory, or
          C(build/bundles-NAME) for a cluster with a name.
      elastickv_bundle_hours:
        type: int
        default: 24
        description: How many hours of the logs to collect.
      elastickv_bundle_commands:
        type: dict
        default: {}
        description: >-
          Further commands to run on every machine, as lists of words, by the name of the file for their output, such as
          C({routes.txt: [ip, route]}).
