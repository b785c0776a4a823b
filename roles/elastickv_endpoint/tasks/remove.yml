---
- name: Remove the services and their files
  elastickv.cluster.elastickv_endpoint:
    endpoint: {service: "{{ elastickv_endpoint_service }}"}
    state: absent
