---
# Only the voters create the cluster. The nodes of the learners run already, and wait until it contacts them.
- name: Complete the first deployment with the learners
  when: _elastickv_decision.verdict | default('') in ['FRESH', 'INTERRUPTED'] and not ansible_check_mode
  block:
    - name: Wait until the voters have created the cluster
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gate
        rolespec_validate: false
      vars:
        _elastickv_absent: "{{ _elastickv_learners }}"
        _elastickv_stable_seconds: 0

    - name: Add the learners
      elastickv.cluster.elastickv_member:
        program: "{{ _elastickv_asked.program }}"
        nodes: "{{ _elastickv_addresses }}"
        id: "{{ item }}"
        address: "{{ _elastickv_addresses[item] }}"
        state: learner
      loop: "{{ _elastickv_learners | reject('in', _elastickv_members_present) | list }}"
      delegate_to: "{{ _elastickv_asked.host }}"
      run_once: true
