---
- name: Build the image on the controller if it is not there
  delegate_to: localhost
  run_once: true
  # The controller's own Docker engine is used as the user who runs the playbook.
  become: false
  vars: {ansible_become: false}
  block:
    - name: Look for the image
      elastickv.cluster.elastickv_host: &look
        id: "{{ elastickv_id }}"
        data_path: "{{ _elastickv_image_project }}/build/image"
        marker: "{{ _elastickv_image_project }}/build/image/none"
        image: "{{ elastickv_image }}"
      register: __elastickv_image_here

    - name: Build the image
      ansible.builtin.command:
        argv: [make, image]
        chdir: "{{ _elastickv_image_project }}"
      changed_when: true
      when: not __elastickv_image_here.image

    - name: Describe the image
      elastickv.cluster.elastickv_host: *look
      register: __elastickv_image_here

- name: Copy the image to the machines that do not have it
  when: ansible_connection != 'local' and _elastickv_host.image.content | default('') != __elastickv_image_here.image.content | default('')
  vars:
    __elastickv_image_file: "{{ _elastickv_image_project }}/build/image{{ _elastickv_suffix }}.tar"
  block:
    - name: Write the image to a file on the controller
      community.docker.docker_image_export:
        names: ["{{ elastickv_image }}"]
        path: "{{ __elastickv_image_file }}"
      delegate_to: localhost
      become: false
      vars: {ansible_become: false}
      throttle: 1

    - name: Copy and load the file
      ansible.builtin.import_tasks: archive.yml
