---
ansible:
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/inventory
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory
scenario:
  # Without `prepare`, which would preload the image.
  converge_sequence: [create, converge]
  create_sequence: [create]
  test_sequence:
    - destroy
    - create
    - side_effect nothing_installed.yml
    - converge
    - idempotence
    - verify
    - destroy
