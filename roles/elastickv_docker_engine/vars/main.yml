---
_elastickv_docker_engine_plan: "{{ _elastickv_host | elastickv.cluster._elastickv_engine_plan(_elastickv_docker_engine_compared | default({})) }}"
_elastickv_docker_engine_outdated: "{{ _elastickv_docker_engine_plan.options or _elastickv_docker_engine_plan.outdated }}"
