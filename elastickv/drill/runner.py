"""Runs a drill: clients send requests, the status of each node is sampled, and events are read from the events file.

Everything is written to the drill's directory immediately, so `elastickv drill report` works after a drill was killed.
The drill itself injects no faults. A playbook or an operator does, and records them with `elastickv drill mark`. The
drill ends after its duration, at `elastickv drill stop`, or at SIGINT or SIGTERM.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import secrets
import signal
import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, TextIO

from elastickv.admin.client import AdminClient, AdminError, Report
from elastickv.admin.cluster import ask_members, summary
from elastickv.config.kinds import Address, parse_address
from elastickv.drill.clients import NO_PERMISSION, Client, Closer, Keys, SharedState, SteadyClient
from elastickv.drill.history import Recorder
from elastickv.drill.recording import (
    END,
    ENDPOINT,
    EVENTS,
    FINAL,
    HISTORY,
    NOTE,
    REMOVED,
    SAMPLES,
    TRANSACTIONS,
    Mark,
    Node,
    Recording,
    Run,
    Sample,
    append_event,
    marks_of,
    sample_line,
    save_run,
)
from elastickv.drill.transaction_clients import Counters, TransactionClient, TransactionCloser
from elastickv.process.tasks import cancel

REDIS_PORT = 6379
SAMPLE_SECONDS = 1.0
"""Deadline of a status query. A node that does not answer within it is recorded as unreachable."""
EVENTS_POLL_SECONDS = 0.1
PROCESS_POLL_SECONDS = 0.5


class DrillError(Exception):
    """The drill could not start; the message is for the operator."""


@dataclass(frozen=True, slots=True)
class Plan:
    """The settings of a drill. Durations are in seconds."""

    title: str
    address: Address
    chosen: Sequence[str]
    """IDs of the nodes that clients use; empty means all voters."""
    redis_map: Mapping[str, str]
    duration: float
    """0 means until the drill is stopped."""
    pid: int
    """The drill also ends when this process has ended; 0 is none."""
    steady: int
    roaming: int
    pause: float
    timeout: float
    sample_interval: float
    key_lifetime: float
    keep_keys: bool
    transactions: bool
    long_transaction: float
    user: str | None
    """The Redis user; None is the default user."""
    passwords: Sequence[str | None]
    tls: Mapping[str, Any]
    """The TLS parameters for redis-py; empty if the clients do not use TLS."""
    options: Mapping[str, str]
    """The flags as the operator wrote them, for the report."""
    endpoint: Address | None = None
    """The Redis address that all clients use instead of those of the nodes."""


async def members(
    address: Address, redis_map: Mapping[str, str], known: Sequence[Node] = (), timeout: float = 5.0
) -> list[Node]:
    """Ask one node for the members of the cluster, and each member for the address of its Redis listener. Raises
    DrillError. The addresses of `known` nodes are used for members that do not answer."""
    try:
        reports = await asyncio.to_thread(ask_members, [str(address)], timeout)
    except AdminError as error:
        raise DrillError(str(error)) from None
    redis = {node.address: node.redis for node in known}
    redis |= {report["address"]: report["redis_address"] for report in reports if report.get("redis_address")}
    redis |= redis_map
    found = [
        Node(
            member["id"],
            member["address"],
            redis.get(member["address"]) or str(Address(parse_address(member["address"]).host, REDIS_PORT)),
            member["suffrage"],
        )
        for member in summary(reports)["members"]
    ]
    if not found:
        raise DrillError(f"{address} belongs to no cluster yet")
    return found


async def drill(plan: Plan, directory: Path, show: Callable[[str], object]) -> Recording:
    """Run a drill that records to `directory`, which exists and contains no drill yet. Raises DrillError."""
    nodes = await members(plan.address, plan.redis_map)
    unknown = sorted(set(plan.chosen) - {node.id for node in nodes})
    if unknown:
        raise DrillError(f"{', '.join(unknown)}: not a member; members are {', '.join(node.id for node in nodes)}")
    with (
        (directory / HISTORY).open("x", buffering=1, encoding="utf-8") as history,
        (directory / TRANSACTIONS).open("x", buffering=1, encoding="utf-8") as transactions,
        (directory / SAMPLES).open("x", buffering=1, encoding="utf-8") as samples,
    ):
        return await _Drill(plan, directory, nodes, history, transactions, samples, show).run()


class _Drill:
    def __init__(
        self,
        plan: Plan,
        directory: Path,
        nodes: list[Node],
        history: TextIO,
        transactions: TextIO,
        samples: TextIO,
        show: Callable[[str], object],
    ) -> None:
        self._plan = plan
        self._directory = directory
        self._show = show
        self._samples_file = samples
        self._samples: list[Sample] = []
        self._marks: list[Mark] = []
        self._began = time.monotonic()
        self._run = Run(plan.title, time.time(), nodes, dict(plan.options))
        self._members: list[Node] = []
        self._configuration = 0
        """The index of the newest configuration that a node has reported."""
        self._configuration_source = plan.address
        self._configuration_changed = asyncio.Event()
        self._watchers: dict[str, asyncio.Task[None]] = {}
        """The tasks that query the status of each member, by its address."""
        self._group = asyncio.TaskGroup()
        """The tasks of the clients."""
        self._numbers = itertools.count()
        self._recorder = Recorder(self._now, history.write)
        self._stopping = asyncio.Event()
        self._shared = SharedState(
            recorder=self._recorder,
            nodes=[],
            keys=Keys(f"drill:{secrets.token_hex(6)}"),
            timeout=plan.timeout,
            pause=plan.pause,
            user=plan.user,
            passwords=plan.passwords,
            tls=plan.tls,
            stopping=self._stopping,
        )
        self._transactions = replace(
            self._shared,
            recorder=Recorder(self._now, transactions.write),
            keys=Counters(self._shared.keys.prefix),
            errors=Counter(),
        )
        """The nodes that were asked for their status."""
        if not plan.transactions:
            self._run.transactions_unchecked = "--transactions is off"

    def _now(self) -> float:
        return time.monotonic() - self._began

    async def run(self) -> Recording:
        self._stop_at_signals()
        background_tasks = [
            asyncio.create_task(self._follow_events()),
            asyncio.create_task(self._follow_members()),
            asyncio.create_task(self._renew_keys()),
            asyncio.create_task(self._follow_process()),
        ]
        try:
            async with self._group:
                self._use(self._run.nodes)
                nodes = self._shared.nodes
                for number in range(self._plan.roaming):
                    self._start(Client, nodes[number % len(nodes)])
                self._show(f"clients use {', '.join(node.id for node in nodes)}; {self._until()}")
                self._group.create_task(self._stop_after_duration())
            self._run.ended_at = round(self._now(), 4)
            await self._close()
        finally:
            await cancel(*background_tasks, *self._watchers.values())
            self._run.errors, self._run.transaction_errors = _errors(self._shared), _errors(self._transactions)
            save_run(self._directory, self._run)
        transactions = self._transactions.recorder.history()
        return Recording(self._run, self._recorder.history(), self._samples, self._marks, transactions)

    def _start(self, kind: type[Client], node: Node) -> None:
        name = f"{'s' if kind is SteadyClient else 'r'}{next(self._numbers)}"
        self._group.create_task(kind(self._shared, name, node).run())

    def _use(self, members: list[Node]) -> None:
        """Watch these members from now on, and let the clients use them."""
        before, self._members = self._members, members
        known = {node.id: node for node in self._run.nodes} | {node.id: node for node in members}
        self._run.nodes = list(known.values())
        save_run(self._directory, self._run)
        for node in before:
            if node.address not in {member.address for member in members}:
                self._watchers.pop(node.address).cancel()
                self._record(Sample(round(self._now(), 4), node.id, state=REMOVED))
        for node in members:
            if node.address not in self._watchers:
                self._watchers[node.address] = asyncio.create_task(self._watch(node))

        chosen = self._plan.chosen
        usable = [node for node in members if (node.id in chosen if chosen else node.suffrage == "voter")]
        if self._plan.endpoint:
            usable = [Node(ENDPOINT, "", str(self._plan.endpoint), "")]
        added = [node for node in usable if node not in self._shared.nodes]
        self._shared.nodes = self._transactions.nodes = usable or self._shared.nodes
        for node in added * self._plan.steady:
            self._start(SteadyClient, node)
        for node in added * (2 if len(usable) == 1 else 1):  # a conflict needs two clients
            name, seconds = f"t{next(self._numbers)}", self._plan.long_transaction
            client = TransactionClient(self._transactions, name, node, seconds, self._checks_transactions)
            self._group.create_task(client.run())

    def _checks_transactions(self) -> bool:
        for _, text in self._transactions.errors:
            if text.startswith(NO_PERMISSION) and not self._run.transactions_unchecked:
                self._run.transactions_unchecked = f"the user lacks a permission: {text}"
                save_run(self._directory, self._run)
        return not self._run.transactions_unchecked

    def _until(self) -> str:
        if self._plan.duration:
            return f"for {self._plan.duration:g} s, or until Ctrl-C"
        return "until Ctrl-C or `elastickv drill stop`"

    def _stop_at_signals(self) -> None:
        # Signal handlers can only be installed in the main thread; tests run the loop in others.
        with suppress(ValueError, NotImplementedError, RuntimeError):
            for number in (signal.SIGINT, signal.SIGTERM):
                asyncio.get_running_loop().add_signal_handler(number, self._stopping.set)

    async def _stop_after_duration(self) -> None:
        with suppress(TimeoutError):
            await asyncio.wait_for(self._stopping.wait(), self._plan.duration or None)
        self._stopping.set()

    async def _close(self) -> None:
        closer = Closer(self._shared, FINAL, self._shared.nodes[0])
        counters = TransactionCloser(self._transactions, FINAL, self._shared.nodes[0])
        try:
            if not await closer.read_all():
                self._show("no node answers: the final values were not read, and the drill's keys were not deleted")
                return
            if self._checks_transactions() and not await counters.read_all() and self._checks_transactions():
                self._show("no node answers: the final values of the transactions were not read")
            if not self._plan.keep_keys and not (await closer.delete_all() and await counters.delete_all()):
                self._show(f"the keys {self._shared.keys.prefix}:* could not be deleted")
        finally:
            await closer.close()
            await counters.close()

    # ---- background tasks -------------------------------------------------------------------------------------------

    async def _renew_keys(self) -> None:
        while True:
            await asyncio.sleep(self._plan.key_lifetime)
            if not self._stopping.is_set():
                self._shared.keys.epoch += 1
                self._transactions.keys.epoch += 1

    async def _follow_process(self) -> None:
        while self._plan.pid:
            if not _exists(self._plan.pid):
                self._show(f"process {self._plan.pid} has ended")
                self._stopping.set()
                return
            await asyncio.sleep(PROCESS_POLL_SECONDS)

    async def _follow_members(self) -> None:
        """Ask for the members whenever a node reports a newer configuration, and record what has changed."""
        while True:
            await self._configuration_changed.wait()
            self._configuration_changed.clear()
            try:
                found = await members(self._configuration_source, self._plan.redis_map, self._run.nodes)
            except DrillError:
                await asyncio.sleep(self._plan.sample_interval)
                self._configuration_changed.set()
                continue
            if self._stopping.is_set():
                return
            before = {node.id: node.suffrage for node in self._members}
            after = {node.id: node.suffrage for node in found}
            texts = [f"{id} is a {suffrage}" for id, suffrage in after.items() if before.get(id) != suffrage]
            texts += [f"{id} has left the cluster" for id in before if id not in after]
            for text in texts:
                append_event(self._directory, text, NOTE)
            self._use(found)

    async def _watch(self, node: Node) -> None:
        with AdminClient(node.address, SAMPLE_SECONDS) as client:
            while True:
                at = round(self._now(), 4)
                try:
                    report = await asyncio.to_thread(client.report)
                except AdminError as error:
                    self._record(Sample(at, node.id, error=str(error)))
                else:
                    self._record(_sample(at, node.id, report))
                    if report["configuration_index"] > self._configuration:
                        self._configuration = report["configuration_index"]
                        self._configuration_source = parse_address(node.address)
                        self._configuration_changed.set()
                await asyncio.sleep(max(0.0, at + self._plan.sample_interval - self._now()))

    def _record(self, sample: Sample) -> None:
        self._samples.append(sample)
        self._samples_file.write(sample_line(sample))

    async def _follow_events(self) -> None:
        """Read events as they are appended. The file may be created at any time."""
        path, position, partial_line = self._directory / EVENTS, 0, ""
        while True:
            if path.exists():
                with path.open(encoding="utf-8") as file:
                    file.seek(position)
                    partial_line += file.read()
                    position = file.tell()
                *lines, partial_line = partial_line.split("\n")
                for mark in marks_of(lines, self._run.began):
                    self._marks.append(mark)
                    if mark.kind == END:
                        self._stopping.set()
                    elif mark.kind != NOTE or mark.text:
                        self._show(f"{mark.at:8.2f} s  {mark.kind}: {mark.text}")
            await asyncio.sleep(EVENTS_POLL_SECONDS)


def _errors(shared: SharedState) -> list[tuple[str, str, int]]:
    return [(node, text, count) for (node, text), count in sorted(shared.errors.items())]


def _exists(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        return True  # it belongs to another user
    return True


def _sample(at: float, node_id: str, report: Report) -> Sample:
    return Sample(
        at,
        node_id,
        state=report["state"],
        leader=report["leader_id"],
        term=report["term"],
        commit=report["commit_index"],
        applied=report["applied_index"],
    )
