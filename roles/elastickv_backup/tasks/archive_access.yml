---
# Writes what opens an archive in object storage into the directory _elastickv_archive_access. A container uses it with
#   --volume DIRECTORY:/run/archive:ro --env-file DIRECTORY/environment
- name: Check that the archive has a password
  ansible.builtin.assert:
    that:
      - elastickv_backup_password | default('', true) | string | trim | regex_findall('.+') | length == 1
      # Without quotes, 01234567 would encrypt it with 342391.
      - elastickv_backup_password is not number
    fail_msg: An archive in object storage is encrypted. Set elastickv_backup_password to one line of text, in quotes if it looks like a number.
    quiet: true

- name: Read the certificates that restic trusts, and its file with access keys
  vars:
    __elastickv_backup_paths:
      authorities: "{{ elastickv_backup_environment.AWS_CA_BUNDLE | default(elastickv_backup_environment.RESTIC_CACERT) | default('') }}"
      system: /etc/ssl/certs/ca-certificates.crt
      credentials: "{{ elastickv_backup_environment.AWS_SHARED_CREDENTIALS_FILE | default('') }}"
  ansible.builtin.slurp:
    src: "{{ item.value }}"
  loop: "{{ __elastickv_backup_paths | dict2items | selectattr('value') }}"
  register: __elastickv_backup_read
  failed_when: false  # the next task names the files that are missing
  no_log: true

- name: Check that these files exist
  vars:
    __elastickv_backup_unread: >-
      {{ __elastickv_backup_read.results | rejectattr('content', 'defined') | map(attribute='item') | rejectattr('key', 'eq', 'system')
      | map(attribute='value') | list }}
  ansible.builtin.fail:
    msg: elastickv_backup_environment names {{ __elastickv_backup_unread | join(' and ') }}, which cannot be read on this machine.
  when: __elastickv_backup_unread | length > 0

- name: Write the password and the access keys of the archive
  vars:
    __elastickv_backup_found: "{{ __elastickv_backup_read.results | selectattr('content', 'defined') | list }}"
    __elastickv_backup_authorities: >-
      {{ __elastickv_backup_found | rejectattr('item.key', 'eq', 'credentials') | map(attribute='content') | map('b64decode') | list }}
    __elastickv_backup_texts:
      # Between tabs, a password may begin with #.
      password: |
        {% for password in [elastickv_backup_password, elastickv_backup_previous_password | default('', true)] | map('string') | map('trim') | select %}
        {{ '%c%s%c' | format(9, password, 9) }}
        {% endfor %}
      credentials: |
        {% if 'AWS_ACCESS_KEY_ID' in elastickv_backup_environment %}
        [{{ elastickv_backup_environment.AWS_PROFILE | default('default') }}]
        {% for name in ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'] if name in elastickv_backup_environment %}
        {{ name | lower }} = {{ elastickv_backup_environment[name] | string | trim }}
        {% endfor %}
        {% else %}
        {{ __elastickv_backup_found | selectattr('item.key', 'eq', 'credentials') | map(attribute='content') | map('b64decode') | join }}
        {% endif %}
      authorities: |
        {% for text in __elastickv_backup_authorities %}
        {{ text }}
        {% endfor %}
      # `docker inspect` shows these, so none is a secret.
      environment: |
        ELASTICKV_ARCHIVE_PASSWORD_FILE=/run/archive/password
        AWS_SHARED_CREDENTIALS_FILE=/run/archive/credentials
        {% if __elastickv_backup_authorities %}
        AWS_CA_BUNDLE=/run/archive/authorities
        {% endif %}
        {% for name in ['AWS_REGION', 'AWS_DEFAULT_REGION', 'AWS_PROFILE', 'AWS_ENDPOINT_URL', 'AWS_EC2_METADATA_DISABLED'] %}
        {% if name in elastickv_backup_environment %}
        {{ name }}={{ elastickv_backup_environment[name] | string | trim }}
        {% endif %}
        {% endfor %}
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ _elastickv_archive_access }}", state: directory, owner: "{{ elastickv_user_id }}", mode: "0700"}
      - path: "{{ _elastickv_archive_access }}/password"
        content: "{{ __elastickv_backup_texts.password }}"
        owner: "{{ elastickv_user_id }}"
        mode: "0400"
      - path: "{{ _elastickv_archive_access }}/credentials"
        content: "{{ __elastickv_backup_texts.credentials }}"
        owner: "{{ elastickv_user_id }}"
        mode: "0400"
      - {path: "{{ _elastickv_archive_access }}/authorities", content: "{{ __elastickv_backup_texts.authorities | default('', true) }}", mode: "0444"}
      - {path: "{{ _elastickv_archive_access }}/environment", content: "{{ __elastickv_backup_texts.environment }}", mode: "0444"}
  register: __elastickv_backup_access_written
  changed_when: __elastickv_backup_access_written is changed and not __elastickv_backup_only_trying | default(false)
  no_log: true
