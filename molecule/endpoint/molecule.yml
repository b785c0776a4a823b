---
ansible:
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/inventory
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventories/first.yml
  playbooks:
    verify: verify.yml
scenario:
  test_sequence:
    - destroy
    - create
    - prepare
    - converge
    - idempotence
    - side_effect workers.yml
    - side_effect refusals.yml
    - side_effect nodes.yml
    - side_effect endpoints.yml
    - verify
    - destroy
