"""What all parts of a trial share: the cluster, what was done to it, and what was found."""

from __future__ import annotations

import asyncio
import math
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from typing import TypeVar

from elastickv.drill.clients import NotExecuted, OutcomeUnknown
from elastickv.drill.history import Recorder
from tests.endurance.mixture import Mixture
from tests.kit.clusters.local_cluster import LocalCluster, Node

T = TypeVar("T")
PATIENCE_SECONDS = 300
"""Nothing in a trial takes this long without progress, even on a busy machine."""


class Finding(Exception):
    """The cluster has broken a promise."""


def expect(what: str, answer: object, right: object) -> None:
    if answer != right:
        raise Finding(f"wrong answer to {what}: {_shown(answer)} instead of {_shown(right)}")


def _shown(value: object) -> str:
    size = f" (length {len(value)})" if isinstance(value, list | set | dict | bytes) else ""
    return f"{value!r:.200}{size}"


@dataclass
class Harm:
    """A fault that the trial has caused."""

    kind: str
    node: Node
    hit_leader: bool
    began: float
    ended: float = math.inf
    """The node was started or continued just after this time."""
    healed: float = math.inf
    has_healed: asyncio.Event = field(default_factory=asyncio.Event)


@dataclass
class Scene:
    mixture: Mixture
    cluster: LocalCluster
    authority: Path | None
    judges_speed: bool
    """Whether the machine is quiet enough that a node must stay ready."""
    began: float = field(default_factory=time.monotonic)
    recorder: Recorder = field(default_factory=lambda: Recorder(time.monotonic))
    harms: list[Harm] = field(default_factory=list)
    outages: list[tuple[float, float]] = field(default_factory=list)
    """The periods in which the leader has changed, or a node has dropped writes and said so."""
    findings: list[str] = field(default_factory=list)
    done: Counter[str] = field(default_factory=Counter)
    """How often each kind of work has succeeded."""
    leader_id: str = ""
    """The last leader that a node has named."""
    commit_index: int = 0
    """The highest one that a node has reported."""
    peak_memory_mb: int = 0
    is_ending: bool = False
    seconds: float = 0.0
    """How long the clients have run."""

    def __str__(self) -> str:
        verdict = f"{len(self.findings)} findings" if self.findings else "passed"
        work = ", ".join(f"{name} {count:,}" for name, count in sorted(self.done.items()))
        return (
            f"seed {self.mixture.seed}: {verdict} after {self.seconds:.0f} s, at most {self.peak_memory_mb} MB; {work}"
        )

    def rng(self, name: str) -> Random:
        return Random(f"{self.mixture.seed} {name}")

    def note(self, text: str) -> None:
        print(f"[{time.monotonic() - self.began:6.1f} s] {text}", flush=True)

    def found(self, text: str) -> None:
        self.findings.append(text)
        self.note(f"FINDING: {text}")

    def any_node(self, rng: Random) -> Node:
        """Few requests go to a harmed node, because otherwise all clients would soon wait there."""
        harmed = [harm.node for harm in self.harms[-1:] if harm.ended == math.inf and rng.random() > 0.02]
        return rng.choice([node for node in self.cluster.nodes if node not in harmed])

    def was_harmed(self, start: float, end: float) -> bool:
        return any(harm.began <= end and start <= harm.healed for harm in self.harms)

    def was_calm(self, start: float, end: float) -> bool:
        had_outage = any(first <= end and start <= last for first, last in self.outages)
        return not had_outage and not self.was_harmed(start, end)

    async def repeat(self, step: Callable[[], Awaitable[object]], pause_seconds: float) -> None:
        """Run steps until the end of the trial. A fault of the cluster may end a step early."""
        while not self.is_ending:
            try:
                await step()
            except (NotExecuted, OutcomeUnknown):
                self.done["interrupted steps"] += 1
                await asyncio.sleep(0.2)
            except Finding as finding:
                self.found(str(finding))
            await asyncio.sleep(pause_seconds)


async def insist(what: str, request: Callable[[], Awaitable[T]]) -> T:
    """Repeat an idempotent request until it is answered."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            return await request()
        except (NotExecuted, OutcomeUnknown) as error:
            if time.monotonic() > deadline:
                raise Finding(f"{what} has no answer after {PATIENCE_SECONDS} s: {error}") from None
            await asyncio.sleep(0.3)


async def until(what: str, condition: Callable[[], Awaitable[object]]) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not await insist(what, condition):
        if time.monotonic() > deadline:
            raise Finding(f"waited {PATIENCE_SECONDS} s in vain for {what}")
        await asyncio.sleep(0.3)
