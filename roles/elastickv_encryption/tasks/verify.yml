---
- name: Examine the directories
  vars:
    _elastickv_encryption_step: check
  ansible.builtin.import_tasks: run.yml

- name: Show the state of each directory
  ansible.builtin.debug:
    msg: "{{ _elastickv_encryption_result.states.items() | map('join', ': ') | map('regex_replace', '^', inventory_hostname ~ ': ') | list }}"

- name: Check that all directories are encrypted and unlocked
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }}: {{ (_elastickv_encryption_result.problems | join('. ')
      or _elastickv_encryption_result.pending | join(', ') ~ ' must still be encrypted: ansible-playbook elastickv.cluster.site')
      | replace(': ansible-playbook ', ': ' ~ _elastickv_ansible ~ ' ') }}
  when: (_elastickv_encryption_result.problems + _elastickv_encryption_result.pending) | length > 0

- name: Check that the key command will run at boot
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }}: the service {{ elastickv_container_name }}-unlock is missing, disabled or outdated, so the node may stay locked
      after a reboot; install it: {{ _elastickv_ansible }} elastickv.cluster.site
  when: _elastickv_encryption_result.service_outdated
