---
- name: Let the node read its files again
  ansible.builtin.command:
    # After `docker kill`, even with this signal, Docker would not start the container again when the host has been restarted.
    argv: [docker, exec, "{{ elastickv_container_name }}", sh, -c, kill -HUP 1]
  changed_when: true

- name: Check that the node uses the new certificate
  community.crypto.get_certificate:
    host: "{{ elastickv_address }}"
    port: "{{ elastickv_redis_port }}"
  register: __elastickv_certificates_used
  until: __elastickv_certificates_used.cert | default('') | trim == __elastickv_certificates_issued.certificate | trim
  retries: 10
  delay: 1
