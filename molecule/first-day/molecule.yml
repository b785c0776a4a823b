---
ansible:
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/inventory
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory
  playbooks:
    prepare: prepare.yml
    converge: converge.yml
    verify: ../shared/results.yml
scenario:
  test_sequence:
    - destroy
    - create
    - prepare
    - side_effect mistakes.yml
    - converge
    - side_effect changes.yml
    - side_effect production.yml
    - verify
    - destroy
