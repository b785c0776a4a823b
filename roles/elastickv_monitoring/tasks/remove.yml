---
# Prometheus notices this without a restart. The next run of this role, for any cluster, also removes the job.
- name: Remove the targets of the cluster
  ansible.builtin.file:
    path: "{{ _elastickv_monitoring_files }}/targets.json"
    state: absent
