---
- name: Get the state of the container
  community.docker.docker_container_info:
    name: "{{ elastickv_container_name }}"
  register: molecule_container

- name: Wait until the cluster is healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
  run_once: true

- name: Store the state of the cluster
  ansible.builtin.set_fact:
    molecule_state:
      leader: "{{ _elastickv_status.leader }}"
      term: "{{ _elastickv_status.term }}"
      cluster: "{{ _elastickv_status.cluster_id }}"
      containers: "{{ dict(ansible_play_hosts | zip(ansible_play_hosts | map('extract', hostvars, ['molecule_container', 'container', 'Id']))) }}"
      started: "{{ dict(ansible_play_hosts | zip(ansible_play_hosts | map('extract', hostvars, ['molecule_container', 'container', 'State', 'StartedAt']))) }}"
  run_once: true
