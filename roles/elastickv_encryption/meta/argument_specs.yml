---
argument_specs:
  main:
    short_description: Encrypt the directories of a node
    description: >-
      Installs fscrypt, and encrypts the directories for data, temporary copies, secrets and a local archive if they are empty. The role
      elastickv_node encrypts those that have files, one node at a time. C(elastickv_encryption_key) and the other variables belong to the
      role elastickv (docs/encryption.md).
    options:
      _elastickv_encryption_step: {type: str, description: The step of the module elastickv_encryption.}
  run:
    short_description: Run one step, without installing fscrypt
    description: Sets C(_elastickv_encryption_result) to the result of the module elastickv_encryption.
    options: {}
  verify:
    short_description: List each directory with its state, and fail unless all are encrypted and unlocked
    options: {}
