---
- name: End the clients
  ansible.builtin.command:
    argv: "{{ _elastickv_proof_drill + ['stop', '--out', _elastickv_proof_out] }}"
  register: __elastickv_proof_results
  changed_when: false
  failed_when: false

- name: Copy the report to the controller
  when: not _elastickv_proof_local
  block:
    - name: Copy the report to the controller
      ansible.builtin.fetch:
        src: "{{ _elastickv_proof_directory }}/{{ item }}"
        dest: "{{ _elastickv_proof_report }}/"
        flat: true
        fail_on_missing: false
      changed_when: false
      loop: [.gitignore, report.html, report.json]

    - name: Remove the directory from the host
      ansible.builtin.file:
        path: "{{ _elastickv_proof_directory }}"
        state: absent
      changed_when: false
