# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Derives the targets of Prometheus from the inventory, and finds nodes that Prometheus could not reach."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any


def _address(own: Mapping[str, Any]) -> str:
    return str(own.get("elastickv_metrics_address") or "")


def _uses_tls(own: Mapping[str, Any]) -> bool:
    return str(own.get("elastickv_tls", False)).lower() in ("true", "yes", "on", "1")


def targets(hosts: Sequence[str], hostvars: Mapping[str, Any], cluster: str) -> list[dict[str, Any]]:
    """Return the nodes in the format of `file_sd_configs`."""
    return [
        {
            "targets": [_address(hostvars[host])],
            "labels": {"cluster": cluster, "__scheme__": "https" if _uses_tls(hostvars[host]) else "http"},
        }
        for host in hosts
    ]


def problems(hosts: Sequence[str], hostvars: Mapping[str, Any]) -> list[str]:
    """Return the mistakes in the settings with which Prometheus would monitor these hosts."""
    found = [
        f"{host}: its metrics are only available on the machine itself; set elastickv_metrics_address to "
        '"{{ ansible_host }}:9090" and elastickv_metrics_token to a secret, and run site.yml'
        for host in hosts
        if _address(hostvars[host]).rpartition(":")[0] in ("", "localhost")
    ]
    if len({hostvars[host].get("elastickv_metrics_token") or "" for host in hosts}) > 1:
        found.append("the nodes have different values of elastickv_metrics_token; set it for the group elastickv")
    return found


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"elastickv_monitoring_targets": targets, "elastickv_monitoring_problems": problems}
