---
- name: Get the certificate that the node serves
  community.crypto.get_certificate: &served
    host: "{{ _elastickv_certificates_listener.rpartition(':')[0] | trim('[]') }}"
    port: "{{ _elastickv_certificates_listener.rpartition(':')[2] }}"
  register: __elastickv_certificates_served
  # A node that is starting, or ends again and again, reads the files before it listens.
  failed_when:
    - __elastickv_certificates_served.cert is not defined
    - __elastickv_certificates_served.msg is not search('Connection (refused|reset)')

# In every run, because a node does not show which CAs it trusts.
- name: Let the node read its files again
  ansible.builtin.command:
    # After `docker kill`, even with this signal, Docker would not start the container again when the host has been restarted.
    argv: [docker, exec, "{{ elastickv_container_name }}", sh, -c, kill -HUP 1]
  changed_when: _elastickv_certificates_outdated
  when: __elastickv_certificates_served.cert is defined

- name: Check that the node serves the new certificate
  community.crypto.get_certificate: *served
  register: __elastickv_certificates_used
  until: __elastickv_certificates_used.cert | default('') | trim == __elastickv_certificates_issued.certificate | trim
  retries: 10
  delay: 1
  when: __elastickv_certificates_served.cert is defined and _elastickv_certificates_outdated
