---
argument_specs:
  main:
    short_description: Create the directories of a node
    description: Creates the data directory and the directory for settings. Their content is never changed.
    options:
      elastickv_data_directory_mode:
        type: str
        default: "0700"
        description: Permissions of the data directory.
  set_aside:
    short_description: Move the data of a stopped node aside
    options:
      _elastickv_data_directory_aside: {type: str, description: The name of the directory for the data. By default it has the present time.}
      _elastickv_data_directory_replacement: {type: str, description: A directory in the data directory whose content becomes the data.}
