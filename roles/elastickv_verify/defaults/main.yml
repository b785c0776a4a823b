---
elastickv_verify_host: "{{ 'localhost' if [elastickv_verify_grpcurl, elastickv_verify_redis_cli] | select('abs') | select('file') | list else '' }}"
elastickv_verify_grpcurl: grpcurl
elastickv_verify_redis_cli: redis-cli
elastickv_verify_key: elastickv:health
