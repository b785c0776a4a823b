---
# The CA is on the controller, so the key is created there, too.
- name: Create the key
  community.crypto.openssl_privatekey:
    path: "{{ _elastickv_monitoring_authority }}/prometheus.key"
    type: ECC
    curve: secp256r1
    mode: "0600"
  delegate_to: localhost
  become: false
  vars: {ansible_become: false}
  run_once: true

- name: Create the request for the certificate
  community.crypto.openssl_csr_pipe:
    privatekey_path: "{{ _elastickv_monitoring_authority }}/prometheus.key"
    common_name: prometheus
    key_usage: [digitalSignature]
    key_usage_critical: true
    extended_key_usage: [clientAuth]
  register: __elastickv_monitoring_request
  changed_when: false
  delegate_to: localhost
  become: false
  vars: {ansible_become: false}
  run_once: true

- name: Issue the certificate
  community.crypto.x509_certificate:
    provider: ownca
    path: "{{ _elastickv_monitoring_authority }}/prometheus.crt"
    csr_content: "{{ __elastickv_monitoring_request.csr }}"
    ownca_path: "{{ _elastickv_monitoring_authority }}/ca.crt"
    ownca_privatekey_path: "{{ _elastickv_monitoring_authority }}/ca.key"
    # The clocks of the nodes may be slow. If the certificate expired, nobody would notice it: there would be no metrics.
    ownca_not_before: "-1d"
    ownca_not_after: +3650d
    mode: "0644"
  delegate_to: localhost
  become: false
  vars: {ansible_become: false}
  run_once: true
