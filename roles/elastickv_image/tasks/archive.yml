---
- name: Copy the archive
  ansible.builtin.copy:
    src: "{{ __elastickv_image_file | default(_elastickv_image_archive.path) }}"
    dest: "{{ elastickv_image_staging_path }}.tar"
    mode: "0600"

- name: Load the archive
  ansible.builtin.command:
    argv: [docker, load, --input, "{{ elastickv_image_staging_path }}.tar"]
  changed_when: true

- name: Remove the copy, and record the checksum of the archive
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ elastickv_image_staging_path }}.tar", state: absent}
      - path: "{{ elastickv_image_staging_path }}.sha256"
        content: "{{ _elastickv_image_archive.sha256 if elastickv_image_source == 'archive' else 'built' }}\n"
