---
elastickv_image: molecule-elastickv:built
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"
elastickv_json_and_search: true
# In CI, other tests keep the processor and the disk busy, which must not cause an election. These are the timeouts STEADY of
# tests/kit/clusters/local_cluster.py. The other scenarios have the default timeouts.
elastickv_extra_flags: {electionTimeout: 5s, heartbeatInterval: 250ms, requestTimeout: 30s}
