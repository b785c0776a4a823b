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
    - side_effect second_cluster.yml
    - side_effect refusals.yml
    - side_effect upgrade_and_restore.yml
    - side_effect maintenance.yml
    - idempotence
    - side_effect removal.yml
    - verify
    - destroy
