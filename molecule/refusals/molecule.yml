---
ansible:
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/inventories/hardened
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/inventory
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory
  playbooks:
    prepare: ../shared/registry.yml
scenario:
  test_sequence:
    - destroy
    - create
    - prepare
    - side_effect before_deployment.yml
    - converge
    - side_effect ../shared/save_state.yml
    - side_effect refusals.yml
    - side_effect firewall.yml
    - verify
    - side_effect ../shared/remove_cluster.yml
    - destroy
