---
# Runs a command while Celery and boto3 use the virtual IP address, and writes a result that verify.yml checks.
#   molecule_drill    name of the case
#   molecule_fault    description of what the command does
#   molecule_command  the command
#   molecule_options  options of tests/kit/clients/applications.py
#   molecule_expected texts that the output of the command must contain
- name: Issue a certificate for the applications
  ansible.builtin.import_tasks: certificate.yml

- name: Run the command while the applications work
  ansible.builtin.command:
    argv: >-
      {{ [ansible_playbook_python, '-m', 'tests.kit.clients.applications', molecule_virtual_ip, molecule_build ~ '/drills/' ~ molecule_drill]
      + molecule_options | default([]) + ['--'] + molecule_command }}
    chdir: "{{ molecule_project }}"
  environment: "{{ molecule_application_environment }}"
  register: molecule_applications
  changed_when: true
  failed_when: molecule_applications.rc != 0 or molecule_expected | default([]) | reject('in', molecule_applications.stdout) | length > 0

- name: Write the result
  vars:
    molecule_figures: "{{ molecule_applications.stdout_lines | last | from_json }}"
    molecule_result:
      drill: "{{ molecule_drill }}"
      fault: "{{ molecule_fault }}"
      verdict: >-
        no write lost, {{ molecule_figures.errors | length }} errors, {{ molecule_figures.missing.tasks }} tasks lost with the worker's connection
  ansible.builtin.copy:
    content: >-
      {{ molecule_figures | combine(molecule_result, {'write_gap_seconds': molecule_figures.pauses.values() | max,
      'operations': molecule_figures.acknowledged}) | to_nice_json(indent=2) }}
    dest: "{{ molecule_build }}/results/{{ molecule_drill }}.json"
    mode: "0644"
