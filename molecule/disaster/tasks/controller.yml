---
# Writes the operator's inventory. It has only what docs/disasters.md says to keep, and the present machines.
#   molecule_machines   the hosts of the cluster
#   molecule_variables  further variables
- name: Create the directories of the inventory
  ansible.builtin.file:
    path: "{{ molecule_controller }}/inventory/group_vars/{{ item }}"
    state: directory
    mode: "0755"
  loop: [all, elastickv]

- name: Copy the variables
  ansible.builtin.copy:
    src: "{{ molecule_project }}/{{ item.value }}"
    dest: "{{ molecule_controller }}/inventory/group_vars/{{ item.key }}.yml"
    mode: "0644"
  with_dict:
    all/0: inventories/production/group_vars/all/main.yml
    all/1: molecule/shared/inventory/group_vars/all.yml
    all/2: molecule/disaster/inventory/group_vars/all.yml
    elastickv/1: inventories/production/group_vars/elastickv/main.yml
    elastickv/2: molecule/shared/inventory/group_vars/elastickv.yml
    elastickv/3: molecule/disaster/inventory/group_vars/elastickv.yml

- name: Write the further variables
  ansible.builtin.copy:
    content: "{{ molecule_variables | to_nice_yaml }}"
    dest: "{{ molecule_controller }}/inventory/group_vars/elastickv/4.yml"
    mode: "0644"
  when: molecule_variables is defined

- name: Write the hosts
  ansible.builtin.copy:
    content: |
      elastickv:
        hosts:
      {% for host in molecule_machines %}
          {{ host }}: {ansible_host: {{ hostvars[host].ansible_host }}, elastickv_zone: {{ loop.cycle('a', 'b', 'c') }}}
      {% endfor %}
    dest: "{{ molecule_controller }}/inventory/hosts.yml"
    mode: "0644"
