---
elastickv_certificates_trusted: []
elastickv_certificates_replace_authority: false
elastickv_certificates_names: []
elastickv_certificates_days: 825
elastickv_certificates_renew_days: "{{ 760 if elastickv_certificates_days | int >= 825 else elastickv_certificates_days | int // 2 }}"
elastickv_certificates_packages: [python3-cryptography]
