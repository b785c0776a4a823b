---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_backup_obstacles
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return why no new cluster may be created, and the choices; nothing if the archive and the repository are free.
