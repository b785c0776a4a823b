---
ansible:
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/inventories/five_nodes
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/inventory
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory
  playbooks:
    prepare: prepare.yml
scenario:
  test_sequence:
    - destroy
    - create
    - prepare
    - side_effect ../shared/drills/interrupted_deployment.yml
    - converge
    - idempotence
    - side_effect ../shared/drills/lose_one.yml
    - side_effect ../shared/drills/lose_two.yml
    - side_effect ../shared/drills/lose_three.yml
    - side_effect ../shared/drills/power_cut.yml
    - side_effect ../shared/drills/partition.yml
    - side_effect ../shared/drills/frozen_node.yml
    - side_effect ../shared/drills/killed_container.yml
    - side_effect ../shared/drills/lost_disk_first.yml
    - side_effect ../shared/drills/lost_disk_follower.yml
    - verify
    - destroy
