---
elastickv_certificates_trusted: []
elastickv_certificates_replace_authority: false
elastickv_certificates_names: []
elastickv_certificates_days: 90
elastickv_certificates_renew_days: 45
elastickv_certificates_packages: [python3-cryptography]
