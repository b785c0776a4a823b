---
_elastickv_image_project: "{{ role_path | dirname | dirname }}"
_elastickv_image_archive: "{{ elastickv_image_archive | elastickv.cluster._elastickv_archive }}"
# Only images/build.py gives names that begin with localhost/elastickv, and no registry has them.
_elastickv_image_needed:
  archive: "{{ not _elastickv_host | elastickv.cluster._elastickv_has_archive(_elastickv_image_archive.sha256) }}"
  build: "{{ not ansible_check_mode and not (_elastickv_host.image and ansible_connection == 'local') }}"
  registry: "{{ not ansible_check_mode and not elastickv_image.startswith('localhost/elastickv:') }}"
  present: false
