"""The variables and the nodes of an inventory like that of the guide."""

from __future__ import annotations

from typing import Any

from tests.ansible.plugins import filters


def inventory(count: int = 5, **changes: dict[str, Any]) -> dict[str, dict[str, Any]]:
    hosts: dict[str, dict[str, Any]] = {
        f"n{i}": {"ansible_host": f"10.0.0.{10 + i}", "inventory_hostname": f"n{i}"} for i in range(1, count + 1)
    }
    for host, own in changes.items():
        hosts[host] |= own
    return hosts


def nodes_of(count: int = 3, **changes: dict[str, Any]) -> list[dict[str, Any]]:
    hosts = inventory(count, **changes)
    return list(filters("elastickv_topology").topology(list(hosts), hosts))
