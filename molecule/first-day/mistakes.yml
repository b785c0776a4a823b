---
- name: Check that the first run names every problem
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Run site.yml
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_ansible: newest
        molecule_line: ansible-playbook -i hosts.ini elastickv.cluster.site
        molecule_fails: true
        molecule_expected:
          - "db-1, db-2.example, db-3.example: unknown variable elastickv_redis_pasword; did you mean elastickv_redis_password?"
          - "db-1 resolves to 127.0.1.1 on this machine, which other machines cannot reach; set elastickv_address={{ molecule_net }}.11"
          - db-2.example resolves to 127.0.1.1
          - db-3.example resolves to 127.0.1.1
          - contains molecule-elastickv:built, but elastickv_image is localhost/elastickv
          - Nothing was changed

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-deployment-with-mistakes
        molecule_attempt: a misspelt variable, host names at 127.0.1.1, and an archive with another image
