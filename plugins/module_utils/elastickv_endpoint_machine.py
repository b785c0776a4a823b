# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""What an endpoint needs from the rest of its machine: from the kernel, needrestart and SELinux."""

from __future__ import annotations

import os

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_paths as paths

PORT_REUSE = "/proc/sys/net/ipv4/tcp_tw_reuse"
SELINUX = "/sys/fs/selinux"

SYSCTL_FILE = "{etc}/sysctl.d/60-{service}.conf"
SYSCTL = """\
# Ansible managed
# HAProxy may use the source port of a closed connection again after a second instead of a minute, also with IPv6.
net.ipv4.tcp_tw_reuse = 1
"""

NEEDRESTART_FILE = "{etc}/needrestart/conf.d/{service}.conf"
NEEDRESTART = """\
# Ansible managed
# A restart after the update of a library would close the connections of all clients.
$nrconf{{override_rc}}{{qr(^{service}(-address)?\\.service$)}} = 0;
"""


def prepare(module: AnsibleModule, etc: str, service: str) -> bool:
    """This function and the next two return whether they have changed something."""
    sysctl, needrestart = (file.format(etc=etc, service=service) for file in (SYSCTL_FILE, NEEDRESTART_FILE))
    if not os.path.isdir(os.path.dirname(sysctl)):
        paths.make_directory(module, os.path.dirname(sysctl))
    changed = paths.write(module, sysctl, SYSCTL)
    if os.path.isdir(os.path.dirname(needrestart)):
        changed |= paths.write(module, needrestart, NEEDRESTART.format(service=service))
    return reuse_ports(module) or changed


def reuse_ports(module: AnsibleModule) -> bool:
    if paths.read(PORT_REUSE) == "1\n":
        return False
    if not module.check_mode:
        try:
            with open(PORT_REUSE, "w", encoding="ascii") as setting:
                setting.write("1\n")
        except OSError as error:
            module.warn(
                f"net.ipv4.tcp_tw_reuse cannot be set to 1: {error.strerror}. Without it, the endpoint can open only "
                "about 470 connections a second to a node. If this machine is a container, set it from outside."
            )
            return False
    return True


def clean_up(module: AnsibleModule, etc: str, service: str) -> bool:
    """The kernel keeps its setting until the next boot, because another endpoint may need it."""
    removed = [paths.remove(module, file.format(etc=etc, service=service)) for file in (SYSCTL_FILE, NEEDRESTART_FILE)]
    return any(removed)


def warn_about_selinux(module: AnsibleModule) -> None:
    """This is no refusal, because the machine may have a policy of its own that allows the endpoint."""
    if (paths.read(f"{SELINUX}/enforce") or "").strip() == "1":
        module.warn(
            "SELinux is enforcing, and its standard policy denies HAProxy the ports of the endpoint, and keepalived "
            "its check. If the endpoint does not start, or no machine takes the virtual IP address, run "
            "`semanage permissive -a haproxy_t` and `semanage permissive -a keepalived_t`, and then site.yml again."
        )
