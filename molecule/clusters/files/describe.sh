#!/bin/sh
# Prints all that the cluster without a name has on this machine. With an argument, it omits when the node has started.
set -eu
docker inspect --format "{{.Id}} {{.Image}} {{.State.Status}} $([ $# -gt 0 ] || echo '{{.State.StartedAt}}')" elastickv
nft --stateless list table inet elastickv
systemctl is-active elastickv-backup-create.timer elastickv-backup-verify.timer
find /etc/elastickv /var/lib/elastickv/identity.json /usr/local/sbin/elastickv-backup /etc/systemd/system/elastickv-backup-* \
    /etc/systemd/system/elastickv-firewall.service /etc/systemd/system/docker.service.requires/elastickv-firewall.service \
    /etc/systemd/system/nftables.service.d/elastickv.conf -printf '%p %T@\n' | sort
if [ -d /etc/elastickv-endpoint ]; then
    systemctl show --property=ActiveState,MainPID elastickv-endpoint
    cat /etc/elastickv-endpoint/haproxy.cfg
fi
