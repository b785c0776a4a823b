---
ansible:
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/inventories/five_nodes
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/inventory
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory
scenario:
  test_sequence:
    - destroy
    - create
    - prepare
    - converge
    - side_effect ../shared/save_state.yml
    - idempotence
    - side_effect second_run.yml
    - side_effect ../shared/drills/lose_two.yml
    - verify
    - destroy
