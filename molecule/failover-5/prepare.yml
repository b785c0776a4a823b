---
- name: Preload the image
  ansible.builtin.import_playbook: ../shared/preload.yml

# Prometheus loads these copies beside the real rules. They have no `for`, and look back 45 s instead of minutes, which is long
# enough for a drill to see a restart.
- name: Add copies of the alerts that fire and clear sooner
  hosts: elastickv_monitoring
  become: true
  gather_facts: false
  vars:
    molecule_rules: >-
      {{ (lookup('ansible.builtin.file', molecule_project ~ '/monitoring/alerts.yml') | from_yaml).groups | map(attribute='rules') | flatten }}
  tasks:
    - name: Write the rules
      elastickv.cluster.elastickv_files:
        files:
          - {path: /etc/prometheus/rules, state: directory}
          - path: /etc/prometheus/rules/shortened.yml
            content: |
              groups:
                - name: shortened
                  interval: 1s
                  rules:
              {% for rule in molecule_rules if rule.alert | default('') in molecule_shortened_alerts %}
                    - alert: {{ rule.alert }}Shortened
                      expr: {{ rule.expr | regex_replace('[0-9]+m]', '45s]') | to_json }}
              {% endfor %}
