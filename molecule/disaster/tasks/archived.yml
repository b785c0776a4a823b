---
# Waits until the cluster of molecule_witness has an archive that has all earlier writes.
- name: Note the time
  ansible.builtin.set_fact:
    molecule_written_at: "{{ now().timestamp() }}"

- name: Wait until the archive has reached it
  ansible.builtin.command:
    argv: [docker, exec, "{{ molecule_prefix }}-{{ molecule_witness }}", docker, exec, elastickv, /app, status, --json]
  register: molecule_status
  until: >-
    (molecule_status.stdout | from_json).nodes | map(attribute='archive_restorable', default=0) | select
    | select('gt', molecule_written_at | float) | list is truthy
  retries: 60
  delay: 2
  changed_when: false
  # A node may be down.
  failed_when: molecule_status.rc not in [0, 1]
