---
- name: Deploy the cluster with site.yml
  ansible.builtin.import_playbook: ../../site.yml

- name: Set up Prometheus with monitoring.yml
  ansible.builtin.import_playbook: ../../playbooks/monitoring.yml
  when: "'elastickv_monitoring' in groups"
