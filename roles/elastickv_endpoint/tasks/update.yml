---
- name: Create a certificate for the health checks
  ansible.builtin.include_tasks: certificate.yml
  when: _elastickv_endpoint_uses_tls and not ansible_check_mode

- name: Update the installed endpoints
  vars:
    __elastickv_endpoint_former: "{{ (_elastickv_decision | default({})).take_back | default([]) }}"
  elastickv.cluster.elastickv_endpoint:
    endpoint: >-
      {{ item | elastickv.cluster._elastickv_endpoint(groups, hostvars, ansible_play_hosts_all if _elastickv_scale else [], __elastickv_endpoint_former) }}
    scripts: "{{ _elastickv_endpoint_scripts }}"
    authorities: "{{ _elastickv_endpoint_authorities }}"
    certificate: "{{ _elastickv_endpoint_certificate }}"
    remove_protection: "{{ _elastickv_endpoint_node.elastickv_remove_protection | default([]) | elastickv.cluster._elastickv_names }}"
    state: updated
  loop: "{{ groups['elastickv_endpoint'] }}"
  delegate_to: "{{ item }}"
  become: true
  register: __elastickv_endpoint_updated
  failed_when: false  # a broken endpoint must not prevent a repair of the cluster; the next tasks report it
  run_once: true

- name: Report the endpoints that were not updated
  when: __elastickv_endpoint_missed | length > 0
  run_once: true
  vars:
    __elastickv_endpoint_missed: "{{ __elastickv_endpoint_updated.results | selectattr('msg', 'defined') | list }}"
    __elastickv_endpoint_text: >-
      {{ __elastickv_endpoint_missed | map(attribute='item') | zip(__elastickv_endpoint_missed | map(attribute='msg') | map('trim'))
      | map('join', ': ') | join('; ') }}. When that is solved, update the endpoint: {{ _elastickv_ansible }} elastickv.cluster.site
  block:
    - name: Warn about the endpoints that were not updated
      ansible.builtin.debug:
        msg: "WARNING: {{ __elastickv_endpoint_text }}"
      when: not _elastickv_endpoint_required

    - name: Fail because of the endpoints that were not updated
      ansible.builtin.fail:
        msg: "The nodes were changed, but not all endpoints. {{ __elastickv_endpoint_text }}"
      when: _elastickv_endpoint_required
