---
ansible:
  env:
    # install_collection.yml installs the collection elastickv.cluster there.
    ANSIBLE_COLLECTIONS_PATH: ${MOLECULE_PROJECT_DIRECTORY}/build/molecule/failover-4/collections
  executor:
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/inventories/four_nodes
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
    - side_effect close_ports.yml
    - side_effect ../shared/drills/interrupted_deployment.yml
    - converge
    - idempotence
    - side_effect ../shared/drills/lose_one.yml
    - side_effect ../shared/drills/lose_two.yml
    - side_effect tls.yml
    - verify
    - side_effect check_ports.yml
    - destroy
