---
elastickv_data_directory_mode: "0750"
_elastickv_data_directory_aside: ""
_elastickv_data_directory_replacement: ""
