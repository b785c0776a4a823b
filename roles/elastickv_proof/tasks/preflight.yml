---
# Not every playbook with a proof runs the role elastickv_preflight.
- name: Refuse unknown variables
  vars:
    __elastickv_proof_unknown: "{{ query('ansible.builtin.varnames', '^elastickv_') | elastickv.cluster._elastickv_unknown_variables }}"
  ansible.builtin.fail:
    msg: "Nothing was changed. {{ __elastickv_proof_unknown | join('. ') }}"
  when: __elastickv_proof_unknown | length > 0
  run_once: true

- name: Get the status of the cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status
    rolespec_validate: false
  run_once: true

- name: Check the format of the cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: format
    rolespec_validate: false
  run_once: true

- name: Check that there is a cluster
  ansible.builtin.assert:
    that: _elastickv_status.leader_address | length > 0
    quiet: true
    fail_msg: >-
      Nothing was changed. With elastickv_proof, clients must be able to use the cluster before the first change, but:
      {{ _elastickv_status.message }}
  run_once: true

- name: Check whether the program elastickv on the controller reaches the cluster
  ansible.builtin.command:
    argv: "{{ [elastickv_proof_program, 'member', 'list', '--address', _elastickv_status.leader_address] + _elastickv_proof_authority }}"
  register: __elastickv_proof_controller
  changed_when: false
  failed_when: false
  delegate_to: localhost
  become: false
  vars: {ansible_become: false}
  run_once: true

- name: Check whether a container can run elastickv
  ansible.builtin.command:
    argv: [docker, run, --rm, --pull, never, "{{ elastickv_image }}", version]
  register: __elastickv_proof_container
  changed_when: false
  failed_when: false
  delegate_to: "{{ _elastickv_proof_container_host }}"
  run_once: true
  when: __elastickv_proof_controller.rc != 0

- name: Check that the clients can run on the controller or in a container
  ansible.builtin.assert:
    that: __elastickv_proof_container.rc | default(1) == 0
    quiet: true
    fail_msg: >-
      Nothing was changed. With elastickv_proof, clients must run somewhere, but {{ elastickv_proof_program }} on the controller does
      not reach the cluster, and {{ _elastickv_proof_container_host }} cannot run a container of {{ elastickv_image }}:
      {{ __elastickv_proof_container.stderr | default('') or __elastickv_proof_container.msg | default('') }}
  run_once: true
  when: __elastickv_proof_controller.rc != 0

- name: End the clients that a failed playbook has left in a container
  community.docker.docker_container:
    name: "{{ _elastickv_proof_container }}"
    state: absent
  delegate_to: "{{ _elastickv_proof_container_host }}"
  run_once: true
  when: __elastickv_proof_controller.rc != 0

- name: Store where the clients run
  ansible.builtin.set_fact:
    _elastickv_proof_report: "{{ elastickv_proof_report_path | elastickv.cluster._elastickv_local_path }}/{{ now(utc=true).strftime('%Y%m%dT%H%M%SZ') }}"
    _elastickv_proof_on: "{{ 'localhost' if __elastickv_proof_controller.rc == 0 else _elastickv_proof_container_host }}"
  run_once: true

- name: Check that the clients can reach an endpoint
  ansible.builtin.fail:
    msg: >-
      Nothing was changed. With elastickv_proof_endpoint, the group elastickv_endpoint needs a Redis port that clients on
      {{ _elastickv_proof_on }} can reach: at a virtual IP address, or on their own machine (elastickv_proof_host)
  when: elastickv_proof_endpoint | bool and not _elastickv_proof_endpoint
  run_once: true
