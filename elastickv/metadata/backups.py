"""The failures that the timers of the backups have reported (`elastickv backup --failed`).

They are part of the data, so every node knows them.
"""

from __future__ import annotations

import re
from typing import Final

import orjson

from elastickv.kv.keyspace import META
from elastickv.kv.views.view import View
from elastickv.observability.status import BackupFailure

FAILURES_KEY: Final = META + b"backup-failures"
"""A JSON object with the `cluster_id` and the `failures` by task. A restored cluster still has the record
of the former cluster."""
MAX_CHARACTERS: Final = 500
_LOGIN: Final = re.compile(r"(://|\bsftp:(?!//))\S+@")


def note(view: View, cluster_id: str, task: str, reason: str) -> None:
    """Record that a task has failed or, without a reason, that it has succeeded. The other task is not affected."""
    failures = failures_in(view.get(FAILURES_KEY), cluster_id)
    if reason:
        failures[task] = {"time": view.now_ms / 1000, "reason": short_line(reason)}
    elif failures.pop(task, None) is None:
        return
    view.put(FAILURES_KEY, orjson.dumps({"cluster_id": cluster_id, "failures": failures}))


def short_line(text: str) -> str:
    """Return the beginning of a text that another program has reported, as one printable line. Everybody can read it
    in the status, so the users and passwords of URLs are left out."""
    text = _LOGIN.sub(r"\1***@", text[: 4 * MAX_CHARACTERS])
    return " ".join("".join(char if char.isprintable() else " " for char in text[:MAX_CHARACTERS]).split())


def failures_in(record: bytes | None, cluster_id: str) -> dict[str, BackupFailure]:
    found = orjson.loads(record) if record else {}
    return found["failures"] if found.get("cluster_id") == cluster_id else {}
