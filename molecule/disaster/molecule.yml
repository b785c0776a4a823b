---
ansible:
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/inventories/hardened
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/inventory
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory
  playbooks:
    prepare: prepare.yml
    converge: converge.yml
scenario:
  test_sequence:
    - destroy
    - create
    - prepare
    - converge
    - side_effect mistake.yml
    - side_effect rehearsal.yml
    - side_effect stale_survivor.yml
    - side_effect current_survivor.yml
    - side_effect no_survivor.yml
    - verify
    - destroy
