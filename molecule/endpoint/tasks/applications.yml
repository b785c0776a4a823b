---
# Runs a command while Celery and boto3 use the virtual IP address, and writes a result that verify.yml checks.
#   molecule_drill    name of the case
#   molecule_fault    description of what the command does
#   molecule_command  the command
#   molecule_options  options of tests/kit/clients/applications.py
#   molecule_expected texts that the output of the command must contain
- name: Issue a certificate for the applications, as in docs/tls.md
  ansible.builtin.command:
    argv: "{{ ['openssl'] + item }}"
    chdir: "{{ molecule_build }}"
    stdin: extendedKeyUsage=clientAuth
    creates: client.crt
  loop:
    - [req, -newkey, ec, -pkeyopt, "ec_paramgen_curve:prime256v1", -nodes, -subj, /CN=client, -keyout, client.key, -out, client.csr]
    - [x509, -req, -in, client.csr, -CA, authority/ca.crt, -CAkey, authority/ca.key, -days, "2", -extfile, /dev/stdin, -out, client.crt]

- name: Run the command while the applications work
  ansible.builtin.command:
    argv: >-
      {{ [ansible_playbook_python, '-m', 'tests.kit.clients.applications', molecule_virtual_ip, molecule_build ~ '/drills/' ~ molecule_drill]
      + molecule_options | default([]) + ['--'] + molecule_command }}
    chdir: "{{ molecule_project }}"
  environment:
    ANSIBLE_NOCOLOR: "1"
    ANSIBLE_FORCE_COLOR: "0"
    AWS_ACCESS_KEY_ID: molecule
    AWS_SECRET_ACCESS_KEY: only-for-molecule
    AWS_EC2_METADATA_DISABLED: "true"
    ELASTICKV_TLS_CA_FILE: "{{ molecule_build }}/authority/ca.crt"
    ELASTICKV_TLS_CERT_FILE: "{{ molecule_build }}/client.crt"
    ELASTICKV_TLS_KEY_FILE: "{{ molecule_build }}/client.key"
    REDISCLI_AUTH: only-for-molecule
    # Otherwise redis-py reads all CA certificates of the system for each connection.
    SSL_CERT_FILE: "{{ molecule_build }}/authority/ca.crt"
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
