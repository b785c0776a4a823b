---
_elastickv_docker_engine_plan: "{{ _elastickv_host | elastickv.cluster.elastickv_engine_plan }}"
_elastickv_docker_engine_outdated: "{{ _elastickv_docker_engine_plan.options | length > 0 or _elastickv_docker_engine_plan.outdated }}"
