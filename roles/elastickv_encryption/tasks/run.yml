---
- name: "Encryption of the directories: {{ _elastickv_encryption_step }}"
  vars:
    # Without pipelining, Ansible writes the key into a temporary file, which must not be on a disk.
    ansible_remote_tmp: /dev/shm
    __elastickv_encryption_archive: "{{ elastickv_backup_archive_path | default('') | trim if _elastickv_keeps_machine else '' }}"
  elastickv.cluster.elastickv_encryption:
    step: "{{ _elastickv_encryption_step }}"
    container: "{{ elastickv_container_name }}"
    data_path: "{{ elastickv_data_path }}"
    config_path: "{{ elastickv_config_path }}"
    scratch_path: "{{ _elastickv_encrypted_scratch }}"
    archive_path: >-
      {{ elastickv_config_path ~ '/archive' if __elastickv_encryption_archive | elastickv.cluster._elastickv_in_bucket else __elastickv_encryption_archive }}
    key: "{{ elastickv_encryption_key }}"
    previous_key: "{{ elastickv_encryption_previous_key }}"
    key_command: "{{ elastickv_encryption_key_command }}"
  register: _elastickv_encryption_result

- name: Warn about what weakens the encryption
  ansible.builtin.debug:
    msg: "WARNING: {{ inventory_hostname }}: {{ _elastickv_encryption_result.notices | join('. ') }}"
  when: _elastickv_encryption_step == 'check' and _elastickv_encryption_result.notices | length > 0
