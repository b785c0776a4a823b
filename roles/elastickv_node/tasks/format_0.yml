---
# Data of format 0 have no cluster secret. Each node takes it from a file when it migrates its data (docs/upgrades.md).
- name: Read the cluster secret that an earlier run has chosen
  ansible.builtin.slurp:
    src: "{{ item.value.data.secret_file }}"
  delegate_to: "{{ item.key }}"
  register: __elastickv_node_secret_files
  loop: "{{ (_elastickv_facts | dict2items | selectattr('value.data.secret_file', 'defined') | list)[:1] }}"
  run_once: true
  no_log: true

- name: Choose the cluster secret
  vars:
    __elastickv_node_file: "{{ __elastickv_node_secret_files.results | first }}"
    __elastickv_node_text: "{{ __elastickv_node_file.content | b64decode }}"
  ansible.builtin.set_fact:
    __elastickv_node_cluster_secret: >-
      {{ lookup('ansible.builtin.password', '/dev/null', chars=['hexdigits'], length=64) if not __elastickv_node_secret_files.results else
      (__elastickv_node_text | from_json).cluster_secret if __elastickv_node_file.source.endswith('.json') else __elastickv_node_text | trim }}
  run_once: true
  no_log: true

- name: Write the cluster secret to the data directory
  ansible.builtin.copy:
    content: "{{ __elastickv_node_cluster_secret }}\n"
    dest: "{{ elastickv_data_path }}/cluster-secret"
    owner: "{{ elastickv_user_id }}"
    group: "{{ elastickv_user_id }}"
    mode: "0600"
  when: inventory_hostname in _elastickv_decision.migrate
  no_log: true
