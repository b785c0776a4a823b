---
ansible_user: admin
ansible_become: true
ansible_ssh_extra_args: -o ConnectTimeout=10 -o ServerAliveInterval=5 -o ServerAliveCountMax=3
