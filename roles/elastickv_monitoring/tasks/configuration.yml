---
- name: Read the present configuration, which may have other clusters
  ansible.builtin.slurp:
    src: "{{ elastickv_monitoring_path }}/{{ item }}"
  loop: [prometheus.yml, alertmanager.yml]
  register: __elastickv_monitoring_read
  failed_when: false  # in check mode, the packages may not be installed yet
  no_log: true

- name: Find the clusters that still have targets
  ansible.builtin.find:
    paths: "{{ elastickv_monitoring_path }}"
    patterns: targets.json
    recurse: true
    depth: 2
  register: __elastickv_monitoring_targets

- name: Write the configuration of Prometheus
  ansible.builtin.copy:
    content: "{{ _elastickv_monitoring_prometheus | to_nice_yaml(indent=2, sort_keys=false) }}"
    dest: "{{ elastickv_monitoring_path }}/prometheus.yml"
    # A file that exists gets no wider mode.
    mode: "{{ 'go-wx' if __elastickv_monitoring_read.results[0].content is defined else '0644' }}"
    validate: promtool check config %s
  # The roles write no secret into it, but an operator may have done so.
  diff: "{{ ansible_diff_mode and _elastickv_monitoring_present[0] | to_json is not search('(password|secret|token|credentials|key)\"|@') }}"

- name: Write the configuration of Alertmanager
  ansible.builtin.copy:
    content: "{{ _elastickv_monitoring_alertmanager | to_nice_yaml(indent=2, sort_keys=false) }}"
    dest: "{{ elastickv_monitoring_path }}/alertmanager.yml"
    group: "{{ elastickv_monitoring_group }}"
    mode: "{{ 'g-wx,o=' if __elastickv_monitoring_read.results[1].content is defined else '0640' }}"
    validate: amtool check-config %s
  # It may contain passwords.
  no_log: true
