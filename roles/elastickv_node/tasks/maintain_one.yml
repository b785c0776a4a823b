---
- name: Maintain the machine
  block:
    - name: Run the operator's tasks
      ansible.builtin.include_tasks: "{{ __elastickv_node_tasks if __elastickv_node_tasks is exists else elastickv_maintain_tasks }}"
      vars:
        __elastickv_node_tasks: "{{ elastickv_maintain_tasks | elastickv.cluster._elastickv_local_path }}"

    # Otherwise, they would run at the end of the play, on all machines at once.
    - name: Run the handlers that the operator's tasks have notified
      ansible.builtin.meta: flush_handlers
  always:
    - name: Start the container if it was stopped
      ansible.builtin.include_tasks: resume.yml

    - name: Bring back the other clusters on the machine
      ansible.builtin.include_tasks: neighbors_return.yml
      when: __elastickv_node_affects_neighbors
