---
_elastickv_encryption_step: prepare
