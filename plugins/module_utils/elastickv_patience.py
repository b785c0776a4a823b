# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Decides how long a module waits for a cluster, and shows what it waits for."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.module_utils import elastickv_progress_file as progress_file
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_codes import nodes_of_problems

ROUND_SECONDS = 15
"""How long the program waits before the module looks at the progress, and how often that is shown."""
_MAX_RESTARTS = 3
"""A node whose snapshot has begun again more often makes no progress, although bytes flow."""

Status = Mapping[str, Any]


class Patience:
    """A wait of `seconds`. If it is `renewed`, this time begins again whenever the awaited work makes progress."""

    def __init__(self, seconds: float, renewed: bool) -> None:
        self._seconds, self._renewed = seconds, renewed
        self._began = self._since = self._shown_at = time.monotonic()
        self._goal = 0
        """The commit index after the first round."""
        self._applied: dict[str, int] = {}
        self._least_lags: dict[str, int] = {}
        self._has_steady_lag = False
        self._lines: list[str] = []
        self._snapshot_bytes: dict[tuple[str, str, str], int] = {}
        self._restarts: Counter[tuple[str, str, str]] = Counter()
        """Both are by the receiver, the kind of the work and its step."""

    @property
    def seconds_left(self) -> float:
        return self._since + self._seconds - time.monotonic()

    def next_round(self, stable_seconds: float = 0) -> float:
        """Return how long the program may wait now. No round is too short to see a stable leader."""
        seconds = ROUND_SECONDS + stable_seconds
        # Each round waits for newer entries, which a node with a steady lag reaches only in a long round.
        if self.seconds_left > 2 * seconds and not self._has_steady_lag:
            return seconds
        return max(self.seconds_left, min(self._seconds, stable_seconds + 1))

    def note_catching_up(self, status: Status) -> None:
        """Only the nodes with a problem count. Other work, such as a backup, does not make the cluster healthy."""
        troubled, self._lines = set(nodes_of_problems(status)) if status.get("nodes") else set(), []
        for node, work in _work(status, ("sending_snapshot", "sending_log", "receiving_snapshot")):
            receiver = node if work["kind"] == "receiving_snapshot" else work["member"]
            if receiver in troubled:
                self._count_restart(receiver, work)
                if receiver not in self._repeating():
                    self._note(node, work)
        for receiver in sorted(troubled & self._repeating()):
            self._lines.append(f"the snapshot for {receiver} begins again and again")
            troubled.remove(receiver)
        self._note_backlogs([node for node in status.get("nodes", ()) if "applied_index" in node], troubled)
        self._show("; ".join(status["problems"]))

    def note_backups(self, status: Status, awaited: str) -> None:
        self._lines = []
        for node, work in _work(status, ("backup",)):
            self._note(node, work)
        self._show(awaited)

    def failure(self, what: str, cause: str) -> str:
        """Return the message for the end of the wait."""
        text = f"{what} after {self._seconds:g} s"
        if self._since > self._began:
            text += " without progress"
        return "; ".join([f"{text}: {cause}", *self._lines])

    def _note_backlogs(self, nodes: Sequence[Status], troubled: Collection[str]) -> None:
        """A node also has a backlog when it has received all entries, and earlier releases report no work.

        To apply entries is progress until the node has reached the goal, and after that only while its lag shrinks."""
        committed = max((node["commit_index"] for node in nodes), default=0)
        self._has_steady_lag = False
        for node in nodes:
            name, applied = node["id"], node["applied_index"]
            lag = committed - applied
            has_applied = self._applied.get(name, applied) < applied
            least_lag = self._least_lags[name] if has_applied else lag  # the lag grows during a snapshot
            if name in troubled and lag > 0 and has_applied:
                if applied < self._goal or lag < least_lag:
                    self._advanced(0)
                else:
                    self._has_steady_lag = True
            self._applied[name] = applied
            self._least_lags[name] = min(lag, least_lag)
        self._goal = self._goal or committed

    def _count_restart(self, receiver: str, work: Mapping[str, Any]) -> None:
        if work["kind"] != "sending_log":
            step = receiver, work["kind"], work["step"]
            self._restarts[step] += work["done_bytes"] < self._snapshot_bytes.get(step, 0)
            self._snapshot_bytes[step] = work["done_bytes"]

    def _repeating(self) -> set[str]:
        return {step[0] for step, count in self._restarts.items() if count > _MAX_RESTARTS}

    def _note(self, node: str, work: Mapping[str, Any]) -> None:
        self._lines.append(f"{node}: {progress_file.line_of(work)}")
        # A transfer that fails at once is begun again and again.
        if work["done_bytes"]:
            self._advanced(work["idle_seconds"])

    def _advanced(self, seconds_ago: float) -> None:
        if self._renewed:
            self._since = max(self._since, time.monotonic() - seconds_ago)

    def _show(self, awaited: str) -> None:
        if time.monotonic() - self._shown_at >= ROUND_SECONDS:
            self._shown_at = time.monotonic()
            for line in self._lines or [f"waiting: {awaited}"]:
                progress_file.show(line)


def _work(status: Status, kinds: Collection[str]) -> Iterator[tuple[str, Mapping[str, Any]]]:
    for node in status.get("nodes", ()):
        yield from ((node["id"], work) for work in node.get("long_work") or () if work["kind"] in kinds)
