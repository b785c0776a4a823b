---
elastickv_data_directory_mode: "0700"
_elastickv_data_directory_aside: ""
_elastickv_data_directory_replacement: ""
