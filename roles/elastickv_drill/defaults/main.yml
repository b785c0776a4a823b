---
elastickv_drill_stop: []
elastickv_drill_zone: ""
elastickv_drill_beyond_quorum: false
elastickv_drill_seconds: 10
elastickv_drill_before_seconds: 5
elastickv_drill_alert: ""
elastickv_drill_report_path: "{{ lookup('ansible.builtin.env', 'PWD') }}/build/drills{{ _elastickv_suffix }}"
