---
elastickv_members_join_seconds: 0
