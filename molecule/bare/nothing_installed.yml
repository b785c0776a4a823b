---
# If the image of the machines had one of these packages, the scenario would no longer test its installation.
- name: Check that the machines are bare
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check that no package is installed that site.yml needs
      vars:
        molecule_packages: [docker.io, docker-cli, containerd, iptables, nftables, python3-requests, python3-apt]
      ansible.builtin.command:
        argv: [dpkg-query, --show, --showformat, '${Package} ${db:Status-Status}\n']
        expand_argument_vars: false
      register: molecule_installed
      changed_when: false
      failed_when: >-
        'sudo installed' not in molecule_installed.stdout_lines
        or molecule_packages | map('regex_replace', '$', ' installed') | intersect(molecule_installed.stdout_lines) | length > 0

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-docker-before-the-deployment
        molecule_attempt: machines with only systemd, sshd, sudo and Python
        molecule_verdict: bare
