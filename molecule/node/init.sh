#!/bin/sh
# Process 1 of a machine: makes the directories writable that systemd and Docker need, and starts systemd.
#
# The container runs without --privileged, so its cgroups and /proc/sys are read-only at first. The container has its own
# cgroup namespace. With cgroup version 1, each hierarchy is a mount below /sys/fs/cgroup; with version 2, there is only
# one mount. Of /proc/sys, only net/ becomes writable, because most other settings would change the host.
set -eu
mount -o remount,bind,rw /sys/fs/cgroup
for hierarchy in /sys/fs/cgroup/*/; do
    if mountpoint -q "$hierarchy"; then
        mount -o remount,bind,rw "$hierarchy"
    fi
done
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,rw /proc/sys/net
# Without this argument, Debian 13's systemd refuses cgroup version 1.
exec /lib/systemd/systemd SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1
