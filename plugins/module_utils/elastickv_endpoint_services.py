# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Writes the systemd units of an endpoint, and the configuration of keepalived.

The units are not those of the packages, so that the machine can use HAProxy and keepalived for something else, too.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

HAPROXY, KEEPALIVED = "/usr/sbin/haproxy", "/usr/sbin/keepalived"

PROXY_UNIT = """\
# Ansible managed
[Unit]
Description=HAProxy for the clients of Elastickv
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart={haproxy} -Ws -f /etc/{service}/haproxy.cfg
ExecReload={haproxy} -c -q -f /etc/{service}/haproxy.cfg
ExecReload=-/etc/{service}/status --save
ExecReload=/bin/kill -USR2 $MAINPID
RuntimeDirectory={service}
KillMode=mixed
SuccessExitStatus=143
Restart=always
RestartSec=1

[Install]
WantedBy=multi-user.target
"""

ADDRESS_UNIT = """\
# Ansible managed
[Unit]
Description=keepalived for the virtual IP address of Elastickv
# When HAProxy ends, keepalived hands the address to another machine at once. It starts again with HAProxy.
BindsTo={service}.service
After={service}.service
StartLimitIntervalSec=0

[Service]
ExecStart={keepalived} --dont-fork --vrrp --use-file /etc/{service}/keepalived.conf \\
    --pid /run/{service}-address/keepalived.pid --vrrp_pid /run/{service}-address/vrrp.pid
ExecReload=/bin/kill -HUP $MAINPID
RuntimeDirectory={service}-address
KillMode=mixed
Restart=always
RestartSec=1

[Install]
WantedBy={service}.service
"""

VRRP = """\
# Ansible writes this file. docs/endpoint.md of Elastickv describes it.
global_defs {{
    vrrp_version 3
    enable_script_security
    script_user root
    # In case a switch or a client has missed the move of the address.
    vrrp_garp_master_refresh 10
}}

# Fails if HAProxy hangs, or if this machine reaches no node. A move ends all connections, so a busy machine gets time.
vrrp_script status {{
    script "{directory}/status"
    interval 1
    timeout 5
    fall 3
    rise 1
    init_fail
}}

vrrp_instance endpoint {{
    # A machine that returns does not take the address back, because that would end all connections again.
    state BACKUP
    nopreempt
    interface {interface}
    virtual_router_id {router_id}
    priority {priority}
    advert_int 0.5
{unicast}    virtual_ipaddress {{
        {virtual_ip}
    }}
    track_script {{
        status
    }}
}}
"""


def units(service: str) -> dict[str, str]:
    """Return the text of both units by their names, HAProxy's first."""
    return {
        f"{service}.service": PROXY_UNIT.format(service=service, haproxy=HAPROXY),
        f"{service}-address.service": ADDRESS_UNIT.format(service=service, keepalived=KEEPALIVED),
    }


def keepalived_configuration(endpoint: Mapping[str, Any], directory: str) -> str:
    """Return keepalived.conf. Many networks do not forward multicast, so the machines address each other."""
    peers = "".join(f"        {peer}\n" for peer in endpoint["peers"])
    unicast = f"    unicast_src_ip {endpoint['machine']}\n    unicast_peer {{\n{peers}    }}\n" if peers else ""
    return VRRP.format(**endpoint, directory=directory, unicast=unicast)
