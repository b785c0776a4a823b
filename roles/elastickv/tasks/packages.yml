---
- name: Show what would be installed
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }}: would install {{ _elastickv_packages | join(', ') }}"
  changed_when: true
  when: ansible_check_mode

- name: Determine the package manager
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", pkg_mgr]

- name: Install packages on Debian and Ubuntu
  ansible.builtin.apt:
    name: "{{ _elastickv_packages }}"
    state: present
    update_cache: true
    install_recommends: false
    lock_timeout: 300
  # In check mode, the apt module does not work on a new host without package lists.
  when: ansible_facts.pkg_mgr == 'apt' and not ansible_check_mode

- name: Install packages on other systems
  ansible.builtin.package:
    name: "{{ _elastickv_packages }}"
    state: present
  when: ansible_facts.pkg_mgr != 'apt' and not ansible_check_mode
