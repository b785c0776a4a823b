# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Says which clusters have data in the repository and the archive, before any machine is set up.

`archive` is the result of the module elastickv_archive_info, and `repository` that of elastickv_restic with the step
`list`. Either is empty, or that of a skipped task, if the inventory has no such place.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_restore import time_text

IDLE_SECONDS = 75
"""An idle cluster writes to its archive once in a minute."""

Result = Mapping[str, Any]


def _places(archive: Result, repository: Result) -> dict[str, Result]:
    return {"the archive": archive, "the repository": repository}


def contents(archive: Result, repository: Result) -> list[str]:
    """Return a line for each cluster that has data in the archive or the repository, and for each error."""
    lines = []
    for place, found in _places(archive, repository).items():
        for cluster_id, written in sorted(found.get("clusters", {}).items(), key=lambda pair: pair[1]):
            owner = f"cluster {cluster_id}" if cluster_id else "a cluster of an earlier release"
            lines.append(f"{place} has data of {owner}, last written at {time_text(written * 1000)}")
        if found.get("error"):
            lines.append(f"{place} cannot be read: {found['error']}")
        elif found.get("deleted"):
            lines.append(
                f"{place} was deleted at about {time_text(found['deleted'] * 1000)}, but the bucket has its versions. "
                "To recover from them, add -e elastickv_restore_as_of=<a time before the deletion began>"
            )
        elif found.get("clusters") == {}:
            lines.append(f"{place} is empty")
    return lines


def obstacles(archive: Result, repository: Result) -> list[str]:
    """Return why no new cluster may be created, and the choices; nothing if the archive and the repository are free."""
    places = _places(archive, repository).values()
    override = "add -e elastickv_backup_take_over=true to this command"
    if any(found.get("clusters") or found.get("deleted") for found in places):
        return [
            *contents(archive, repository),
            "A new, empty cluster would take over these backups. Choose one:",
            "- The cluster is lost, and you want its data back: ansible-playbook elastickv.cluster.recover",
            "- This is another cluster, such as staging. Give it its own elastickv_backup_repository and "
            "elastickv_backup_archive_path",
            f"- The other cluster is gone, and this one is to begin empty; {override}. The other's data are kept",
        ]
    if any(found.get("error") for found in places):
        return [*contents(archive, repository), f"Another cluster may use it. Correct the settings, or {override}"]
    return []


def idle_seconds(archive: Result) -> int:
    """Return how long it takes until a cluster that still runs, but is idle, has written to the archive again."""
    written = max(archive.get("clusters", {}).values(), default=0)
    return min(max(math.ceil(written + IDLE_SECONDS - time.time()), 0), IDLE_SECONDS)


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_archive_idle_seconds": idle_seconds,
            "_elastickv_backup_contents": contents,
            "_elastickv_backup_obstacles": obstacles,
        }
