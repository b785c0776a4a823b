---
- name: Wait until a cluster that still runs somewhere has written to the archive
  vars:
    __elastickv_restore_seconds: "{{ _elastickv_backup_in_archive | default({}) | elastickv.cluster._elastickv_archive_idle_seconds }}"
  ansible.builtin.wait_for:
    timeout: "{{ __elastickv_restore_seconds }}"
  when: _elastickv_restore_in_bucket and __elastickv_restore_seconds | int > 0 and not elastickv_restore_rehearsal | bool
  run_once: true

- name: Look at the archive
  ansible.builtin.command:
    argv: "{{ _elastickv_restore_run + _elastickv_restore_from_archive + ['--list', '--json'] }}"
  register: __elastickv_restore_archived
  changed_when: false
  failed_when: false  # the comparison below shows the error, and decides
  # With a directory, each machine may have an archive of its own.
  when: _elastickv_restore_archive | length > 0 and (inventory_hostname == ansible_play_hosts_all | first or not _elastickv_restore_in_bucket)

- name: Stop the node, which cannot serve anyway
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: stopped
    comparisons: {"*": ignore}
  when: _elastickv_host.container | length > 0 and not elastickv_restore_rehearsal | bool

- name: Look at the data of the node
  elastickv.cluster.elastickv_command:
    argv: "{{ _elastickv_restore_run + ['--network=none', elastickv_image, 'inspect', '--json'] }}"
  register: __elastickv_restore_inspected
  changed_when: false
  failed_when: false  # the comparison below shows the error, and decides
  when: not elastickv_restore_rehearsal | bool and _elastickv_host.data.state not in ['absent', 'empty']

- name: Compare the nodes, the archive and the backups
  ansible.builtin.set_fact:
    _elastickv_restore_chosen: >-
      {{ ansible_play_hosts | elastickv.cluster._elastickv_sources(hostvars, '__elastickv_restore_inspected', '_elastickv_host',
      '__elastickv_restore_archived', '__elastickv_restore_listed', _elastickv_restore_request, _elastickv_restore_began) }}
  run_once: true

- name: Show which data the nodes, the archive and the backups have
  ansible.builtin.debug:
    msg: "{{ _elastickv_restore_chosen.table }}"
  run_once: true

- name: Start the node again
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: started
    comparisons: {"*": ignore}
  when: _elastickv_host.container | length > 0 and _elastickv_restore_chosen.refusal | length > 0 and not elastickv_restore_rehearsal | bool

- name: Check that the newest data is known, and that the cluster is recovered on purpose
  vars:
    # The short output shows this as a question, not as a failure.
    __elastickv_asks: true
  ansible.builtin.fail:
    msg: "No data was changed. {{ _elastickv_restore_chosen.refusal | replace(': ansible-playbook ', ': ' ~ _elastickv_ansible ~ ' ') }}"
  when: _elastickv_restore_chosen.refusal | length > 0
  run_once: true
