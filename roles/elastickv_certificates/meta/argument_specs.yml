---
argument_specs:
  main:
    short_description: Issue and renew the certificates of the nodes
    description:
      - >-
        Creates a private key on each host, which never leaves it, and issues the certificate on the controller. Running
        nodes use a new certificate at once, without a restart.
      - To use a CA of your own, put its certificate and its key into O(elastickv_tls_authority).
    options:
      elastickv_certificates_trusted:
        type: list
        elements: path
        default: []
        description: >-
          Directories like O(elastickv_tls_authority) of other CAs that nodes trust while one replaces another
          (docs/tls.md).
      elastickv_certificates_replace_authority:
        type: bool
        default: false
        description: >-
          For one run, if the CA of the nodes is lost: use the CA in O(elastickv_tls_authority) at once, and create it if it is
          missing. Clients cannot connect until they trust it.
      elastickv_certificates_names:
        type: list
        elements: str
        default: []
        description: >-
          Further names in the certificates, with their kind, such as C(DNS:db.example.com) for the name of a load balancer.
      elastickv_certificates_days:
        type: int
        default: 825
        description: How long a new certificate is valid. Clients on macOS and iOS refuse more than 825 days.
      elastickv_certificates_renew_days:
        type: int
        default: "{{ 760 if elastickv_certificates_days | int >= 825 else elastickv_certificates_days | int // 2 }}"
        description: Certificates that are valid for fewer days are renewed. So each run leaves two years, or half of a shorter lifetime.
      elastickv_certificates_packages:
        type: list
        elements: str
        default: [python3-cryptography]
        description: Packages that Ansible's modules need to create keys. They are only installed if they are missing.
