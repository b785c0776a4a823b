# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Derives the targets of Prometheus from the inventory, and lets several clusters share Prometheus and Alertmanager."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any


def _address(own: Mapping[str, Any]) -> str:
    return str(own.get("elastickv_metrics_address") or "")


def _uses_tls(own: Mapping[str, Any]) -> bool:
    return str(own.get("elastickv_tls", False)).lower() in ("true", "yes", "on", "1")


def targets(hosts: Sequence[str], hostvars: Mapping[str, Any], cluster: str, job: str = "") -> list[dict[str, Any]]:
    """Return the nodes in the format of `file_sd_configs`. The label `job` replaces the name of their job."""
    return [
        {
            "targets": [_address(hostvars[host])],
            "labels": {"cluster": cluster, "__scheme__": "https" if _uses_tls(hostvars[host]) else "http"}
            | ({"job": job} if job else {}),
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


def jobs(own: Sequence[Mapping[str, Any]], present: Any, target_files: Sequence[str]) -> list[Mapping[str, Any]]:
    """Return the `scrape_configs` of this cluster, and those of other clusters in the `present` configuration of
    Prometheus. A cluster whose file is not among the `target_files` was removed."""
    others = {
        job["job_name"]: job
        for job in (present or {}).get("scrape_configs") or ()
        if re.fullmatch(r"elastickv(-.+)?", job["job_name"])
        and any(file in target_files for source in job.get("file_sd_configs", ()) for file in source["files"])
    }
    by_name = others | {job["job_name"]: job for job in own}
    return [by_name[name] for name in sorted(by_name)]


def routes(receiver: Mapping[str, Any], present: Any, suffix: str, label: str) -> dict[str, Any]:
    """Return the configuration of Alertmanager with the receiver of this cluster, and those of other clusters in the
    `present` configuration. `suffix` comes from the name of the cluster, and `label` is its label in the alerts.

    The receiver of the cluster without a name also gets the alerts of all clusters that have no receiver."""
    present, own = present or {}, f"operators{suffix}"
    receivers = {"operators": {"name": "operators"}} | {
        receiver["name"]: receiver
        for receiver in present.get("receivers") or ()
        if re.fullmatch(r"operators(-.+)?", receiver["name"])
    }
    by_receiver = {route.get("receiver"): route for route in (present.get("route") or {}).get("routes") or ()}
    receivers[own] = {"name": own} | {key: value for key, value in receiver.items() if key != "name"}
    by_receiver[own] = {"receiver": own, "matchers": [f"cluster={json.dumps(label, ensure_ascii=False)}"]}
    if suffix and not receiver:
        del receivers[own]
    named = [by_receiver[name] for name in sorted(receivers) if name != "operators" and name in by_receiver]
    return {
        "route": {"receiver": "operators", "group_by": ["cluster", "alertname"]} | ({"routes": named} if named else {}),
        "receivers": [receivers[name] for name in sorted(receivers)],
    }


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_monitoring_targets": targets,
            "_elastickv_monitoring_problems": problems,
            "_elastickv_monitoring_jobs": jobs,
            "_elastickv_monitoring_routes": routes,
        }
