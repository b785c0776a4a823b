---
ansible:
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/inventory
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory
scenario:
  test_sequence:
    - destroy
    - create
    - prepare
    - converge
    - side_effect fill.yml
    - side_effect reboots.yml
    - side_effect lost_disk.yml
    - side_effect backup.yml
    - side_effect defrag.yml
    - side_effect recover.yml
    - side_effect writes.yml
    - verify
    - destroy
