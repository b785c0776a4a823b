---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  when: not _elastickv_gathered

- name: Check that the controller has the CA of the nodes
  vars:
    __elastickv_certificates_holders: "{{ _elastickv_facts.items() | selectattr('1.files.authorities') | map('first') | list }}"
  ansible.builtin.fail:
    msg: >-
      No certificate was changed. There are certificates on {{ __elastickv_certificates_holders | join(', ') }}, but the controller lacks the CA
      that has issued them: there is no {{ _elastickv_authority }}/ca.crt. Put this directory back, or set elastickv_tls_authority to its path.
      If the CA is lost for ever, add -e elastickv_certificates_replace_authority=true to this command; clients then need the new ca.crt
      (docs/tls.md)
  when:
    - __elastickv_certificates_holders | length > 0 and _elastickv_certificates_files | first is not exists
    - not elastickv_certificates_replace_authority | bool
  run_once: true

- name: Keep the keys of the CA out of Git
  elastickv.cluster.elastickv_authority:
    path: "{{ item }}"
    signs: "{{ item == _elastickv_authority }}"
  loop: "{{ _elastickv_certificates_directories }}"
  register: __elastickv_certificates_protected
  run_once: true

- name: Warn about keys that Git has
  vars:
    __elastickv_certificates_in_git: "{{ __elastickv_certificates_protected.results | map(attribute='in_git') | flatten }}"
  ansible.builtin.debug:
    msg: "WARNING: {{ __elastickv_certificates_in_git | join('. ') }}"
  when: __elastickv_certificates_in_git | length > 0
  run_once: true

- name: Create missing CAs on the controller
  ansible.builtin.include_tasks: authority.yml
  loop: "{{ _elastickv_certificates_files | reject('exists') | map('dirname') | list }}"
  loop_control:
    loop_var: __elastickv_certificates_authority
  run_once: true

- name: Check that the nodes and clients can trust each other during the change
  vars:
    __elastickv_certificates_end: -----END CERTIFICATE-----
    __elastickv_certificates_trusted: "{{ _elastickv_host.files.authorities or '' }}"
  ansible.builtin.assert:
    that: >-
      not __elastickv_certificates_trusted
      or (__elastickv_certificates_trusted.split(__elastickv_certificates_end) | first in _elastickv_certificates_authorities
      and _elastickv_certificates_authorities.split(__elastickv_certificates_end) | first in __elastickv_certificates_trusted)
    quiet: true
    fail_msg: >-
      No certificate was changed, because the nodes would not trust each other. Replace the CA in three steps (docs/tls.md): add the new
      CA to elastickv_certificates_trusted; exchange the values of that variable and elastickv_tls_authority; remove the old CA from
      elastickv_certificates_trusted. If the old CA is lost, add
      -e elastickv_certificates_replace_authority=true to this command instead. After each of the three steps:
      {{ _elastickv_ansible }} elastickv.cluster.certificates
  when: not elastickv_certificates_replace_authority | bool

- name: Install what Ansible needs to create keys
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: packages
  vars:
    _elastickv_packages: "{{ elastickv_certificates_packages | elastickv.cluster._elastickv_names }}"
  when: not _elastickv_host.certificate_modules

- name: Create the directory for the certificate
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ _elastickv_tls_path }}", state: directory, owner: "{{ _elastickv_owner }}", mode: "{{ '0700' if _elastickv_processes else '0500' }}"}

- name: Create the private key
  # The module writes the key into a temporary file first.
  environment: "{{ {'TMPDIR': '/dev/shm'} if _elastickv_encrypted else {} }}"
  community.crypto.openssl_privatekey:
    path: "{{ _elastickv_tls_path }}/node.key"
    type: ECC
    curve: secp256r1
    owner: "{{ _elastickv_owner or omit }}"
    group: "{{ _elastickv_owner or omit }}"
    mode: "0400"

- name: Create the request for the certificate
  community.crypto.openssl_csr_pipe:
    privatekey_path: "{{ _elastickv_tls_path }}/node.key"
    common_name: "{{ elastickv_id }}"
    subject_alt_name: "{{ _elastickv_certificates_names }}"
    key_usage: [digitalSignature]
    key_usage_critical: true
    extended_key_usage: [serverAuth, clientAuth]
  register: __elastickv_certificates_request
  changed_when: false

- name: Issue the certificate
  vars:
    ansible_become: false
    # With pipelining, Ansible writes the arguments of a module, and so a decrypted key, into no temporary file.
    ansible_pipelining: true
    __elastickv_certificates_lasts: >-
      {{ _elastickv_host.files.certificate is not none and
      (_elastickv_host.files.certificate | community.crypto.x509_certificate_info).not_after
      > '%Y%m%d%H%M%SZ' | strftime(now().timestamp() + elastickv_certificates_renew_days | int * 86400, utc=true) }}
  community.crypto.x509_certificate_pipe:
    provider: ownca
    # If the names and the CA are still the same, the module returns the present certificate.
    content: "{{ _elastickv_host.files.certificate if __elastickv_certificates_lasts else omit }}"
    csr_content: "{{ __elastickv_certificates_request.csr }}"
    ownca_path: "{{ _elastickv_authority }}/ca.crt"
    ownca_privatekey_content: "{{ lookup('ansible.builtin.file', _elastickv_authority ~ '/ca.key') }}"
    # The clocks of clients may be slow.
    ownca_not_before: "-1d"
    ownca_not_after: "+{{ elastickv_certificates_days }}d"
  register: __elastickv_certificates_issued
  delegate_to: localhost
  become: false

- name: Write the certificate and the trusted CAs
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ _elastickv_tls_path }}/ca.crt", content: "{{ _elastickv_certificates_authorities }}", owner: "{{ _elastickv_owner }}", mode: "0400"}
      - path: "{{ _elastickv_tls_path }}/node.crt"
        content: "{{ __elastickv_certificates_issued.certificate }}"
        owner: "{{ _elastickv_owner }}"
        mode: "0400"

- name: Let the running node use these files
  ansible.builtin.include_tasks: reload.yml
  when:
    - not ansible_check_mode
    - _elastickv_host.container.running | default(false)
    - _elastickv_host.container.arguments | select('match', '--tls=') | list | length > 0
