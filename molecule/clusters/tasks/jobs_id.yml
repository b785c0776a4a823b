---
- name: Read the ID of the cluster jobs
  ansible.builtin.slurp:
    src: /etc/elastickv-jobs/cluster.json
  register: molecule_jobs_marker
  run_once: true

- name: Store the ID
  ansible.builtin.set_fact:
    molecule_jobs_id: "{{ (molecule_jobs_marker.content | b64decode | from_json).cluster_id }}"
  run_once: true
