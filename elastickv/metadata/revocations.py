"""The access keys and gRPC tokens that were removed from the file of a node, and that no node may accept any more.

Each node announces the *marks* (hashes) of its files when it has read them (`grpc_api.announcements`). The leader
compares them with the marks that the same data directory has announced before. So only a change of a file has an
effect, and an old file has none.

The record is JSON, with a section for each kind of file:

    cluster   the ID of the cluster that has written it
    clock     a number that rises with each revocation
    revoked   each revoked mark, with the clock at its revocation; oldest first
    files     for each member: its instance ID, its marks, and the clock when it announced them

Decision: docs/decisions/0153-confirmed-logins.md#files-with-access-keys-and-tokens
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import Any, Final

import orjson

from elastickv.kv.keyspace import META
from elastickv.kv.ports import Store
from elastickv.kv.views.view import View

RECORD: Final = META + b"revocations"
MAX_UNUSED = 1000
"""How many revoked marks of each kind are kept although no member has them. A new node may still bring one."""


@dataclass(frozen=True, slots=True)
class Announcement:
    cluster: str
    node: str
    instance: str
    kind: str
    marks: list[str]
    """What the file contains now."""
    dropped: list[str]
    """What the running node has removed since its last announcement. The leader may never have heard of these."""


def apply(view: View, announcement: Announcement, members: Collection[str]) -> bool:
    """Revoke what has left a node's file, and restore what was put back. Return whether the file has revoked marks."""
    before = view.get(RECORD)
    record: dict[str, Any] = orjson.loads(before or b"{}")
    section = record.setdefault(announcement.kind, {"cluster": "", "clock": 0, "revoked": {}, "files": {}})
    revoked: dict[str, int] = section["revoked"]
    marks = set(announcement.marks)
    gone = set(announcement.dropped) - marks
    last = section["files"].get(announcement.node)
    if last is not None and last["instance"] == announcement.instance:
        gone |= set(last["marks"]) - marks
        # The file of a node that has been silent since a revocation may have been written before it.
        added = marks - set(last["marks"])
        revoked = {mark: clock for mark, clock in revoked.items() if mark not in added or clock > last["clock"]}
    elif section["cluster"] != announcement.cluster:
        # The first file after a restore. A mark may have been put back since the backup, which no change would show.
        revoked = {mark: clock for mark, clock in revoked.items() if mark not in marks}
    if newly := sorted(gone - revoked.keys()):
        section["clock"] += 1
        revoked |= dict.fromkeys(newly, section["clock"])

    files = {node: file for node, file in section["files"].items() if node in members}
    files[announcement.node] = {"instance": announcement.instance, "clock": section["clock"], "marks": sorted(marks)}
    used = {mark for file in files.values() for mark in file["marks"]}
    for mark in [mark for mark in revoked if mark not in used][:-MAX_UNUSED]:
        del revoked[mark]
    section.update(cluster=announcement.cluster, revoked=revoked, files=files)
    if (after := orjson.dumps(record)) != before:
        view.put(RECORD, after)
    return not marks.isdisjoint(revoked)


class Revocations:
    """This node's copy of the revoked marks. It is as new as the node's data."""

    def __init__(self, store: Store) -> None:
        self.marks: frozenset[bytes] = frozenset()
        self.on_change: Callable[[], None] = lambda: None
        store.observe(RECORD, self._use)

    def _use(self, record: bytes | None) -> None:
        sections = orjson.loads(record or b"{}").values()
        marks = frozenset(mark.encode() for section in sections for mark in section["revoked"])
        if marks != self.marks:
            self.marks = marks
            self.on_change()
