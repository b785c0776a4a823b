---
# The role elastickv_preflight reports the same among its other findings.
- name: Check the secrets of the inventory
  vars:
    __elastickv_findings: "{{ inventory_hostname | elastickv.cluster._elastickv_secret_findings }}"
  any_errors_fatal: true
  block:
    - name: Refuse secrets that cannot be used
      ansible.builtin.fail:
        msg: "Nothing was changed. {{ __elastickv_findings.problems | join('. ') }}"
      when: __elastickv_findings.problems | length > 0

    - name: Warn about secrets that may be misread
      ansible.builtin.debug:
        msg: "WARNING: {{ __elastickv_findings.warnings | join('. ') }}"
      run_once: true
      when: __elastickv_findings.warnings | length > 0
