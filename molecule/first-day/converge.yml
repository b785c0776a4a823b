---
- name: Do what the messages say, and deploy the cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Correct the inventory
      ansible.builtin.include_tasks: tasks/edit.yml
      vars:
        molecule_edits:
          '^db-(\d)\S*$': '\g<0> elastickv_address={{ molecule_net }}.1\1'
          ^elastickv_redis_pasword: "elastickv_image=molecule-elastickv:built\nelastickv_redis_password"

    - name: Run site.yml
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_ansible: oldest
        molecule_line: ansible-playbook -i hosts.ini elastickv.cluster.site
        molecule_expected: [3 of 3 nodes answer]

    - name: Check that the password works as it was typed
      ansible.builtin.command:
        argv: [redis-cli, -h, "{{ molecule_net }}.12", -p, "7000", PING]
      environment:
        REDISCLI_AUTH: "#ñ \"it's\" $HOME"
      register: molecule_ping
      changed_when: false
      failed_when: molecule_ping.stdout != 'PONG'
      delegate_to: localhost
      vars: {ansible_become: false}
      run_once: true
