---
elastickv_members_join_seconds: "{{ elastickv_rejoin_seconds | default(300) }}"
