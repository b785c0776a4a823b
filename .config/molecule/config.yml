---
# Settings for all scenarios in molecule/. Playbooks in molecule/shared create the machines, and the inventories are the
# examples in inventories/ with other addresses.
prerun: false
dependency:
  name: galaxy
  enabled: false
ansible:
  env:
    # For sitecustomize.py, which makes Ansible's modules faster.
    PYTHONPATH: ${MOLECULE_PROJECT_DIRECTORY}/molecule/node/python
  executor:
    backend: ansible-playbook
  cfg:
    defaults:
      callback_result_format: yaml
      callbacks_enabled: ansible.posix.profile_tasks
      display_skipped_hosts: false
      interpreter_python: /usr/bin/python3
      forks: 10
      # By default, the controller looks for results 1000 times a second.
      internal_poll_interval: 0.01
      retry_files_enabled: false
    ssh_connection:
      # Ansible's default without -C, which would compress the archive of the image again for each machine.
      ssh_args: -o ControlMaster=auto -o ControlPersist=60s
      pipelining: true
      retries: 3
  playbooks:
    create: ../shared/create.yml
    prepare: ../shared/preload.yml
    converge: ../shared/converge.yml
    side_effect: ../shared/side_effect.yml
    verify: ../shared/verify.yml
    destroy: ../shared/destroy.yml
verifier:
  name: ansible
