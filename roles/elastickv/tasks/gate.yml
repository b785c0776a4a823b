---
# Include this with run_once only outside of blocks: after a failure, Ansible would run `rescue` and `always` for only one host.
- name: Wait until the cluster is healthy
  when: not ansible_check_mode
  block:
    - name: Wait until the cluster is healthy
      vars:
        __elastickv_wait: "{{ _elastickv_wait_seconds }}"
        __elastickv_absent: "{{ _elastickv_excluded + _elastickv_absent }}"
      ansible.builtin.import_tasks: ask.yml

    - name: Check that a node runs
      vars:
        __elastickv_silent: "{{ __elastickv_answers.results | selectattr('why', 'defined') | list }}"
      ansible.builtin.fail:
        msg: >-
          The cluster is not healthy, because no node runs on a host that can be reached.
          {{ __elastickv_silent | map(attribute='item.host') | zip(__elastickv_silent | map(attribute='why')) | map('join', ': ') | join('. ') }}
      when: not _elastickv_asked
      run_once: true
