---
_elastickv_docker_engine_plan: "{{ _elastickv_host | elastickv.cluster.elastickv_engine_plan }}"
