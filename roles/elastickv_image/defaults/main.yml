---
elastickv_image_source: registry
elastickv_image_archive: ""
elastickv_image_archive_sha256: ""
elastickv_image_staging_path: /var/tmp/elastickv{{ _elastickv_suffix }}-image
