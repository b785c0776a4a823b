---
# The CA is on the controller, so the key is created there, too.
- name: Create the certificate on the controller
  delegate_to: localhost
  become: false
  vars:
    ansible_become: false
    # With pipelining, Ansible writes the arguments of a module, and so a decrypted key, into no temporary file.
    ansible_pipelining: true
  run_once: true
  block:
    - name: Keep the keys of the CA out of Git
      elastickv.cluster.elastickv_authority:
        path: "{{ _elastickv_monitoring_authority }}"
        signs: true
      register: __elastickv_monitoring_protected

    - name: Warn about keys that Git has
      ansible.builtin.debug:
        msg: "WARNING: {{ __elastickv_monitoring_protected.in_git | join('. ') }}"
      when: __elastickv_monitoring_protected.in_git | length > 0

    # The module would replace a key that Ansible Vault has encrypted.
    - name: Create the key
      community.crypto.openssl_privatekey:
        path: "{{ _elastickv_monitoring_authority }}/prometheus.key"
        type: ECC
        curve: secp256r1
        mode: "0600"
      when: (_elastickv_monitoring_authority ~ '/prometheus.key') is not exists

    - name: Create the request for the certificate
      community.crypto.openssl_csr_pipe:
        privatekey_content: "{{ lookup('ansible.builtin.file', _elastickv_monitoring_authority ~ '/prometheus.key') }}"
        common_name: prometheus
        key_usage: [digitalSignature]
        key_usage_critical: true
        extended_key_usage: [clientAuth]
      register: __elastickv_monitoring_request
      changed_when: false

    - name: Issue the certificate
      community.crypto.x509_certificate:
        provider: ownca
        path: "{{ _elastickv_monitoring_authority }}/prometheus.crt"
        csr_content: "{{ __elastickv_monitoring_request.csr }}"
        ownca_path: "{{ _elastickv_monitoring_authority }}/ca.crt"
        ownca_privatekey_content: "{{ lookup('ansible.builtin.file', _elastickv_monitoring_authority ~ '/ca.key') }}"
        # The clocks of the nodes may be slow. If the certificate expired, nobody would notice it: there would be no metrics.
        ownca_not_before: "-1d"
        ownca_not_after: +3650d
