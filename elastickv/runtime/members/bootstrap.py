"""Creates a new cluster, exactly once.

`--raftBootstrap` may stay on the command line, because a node that has data ignores it. A node without data creates the
cluster only after a majority of the listed members has answered, and only when all that answered have no data either.
When one of them already belongs to a cluster, this node must have lost its disk: it waits until that cluster contacts
it, and reports the loss (see `peers`). So a node that lost its disk cannot create a second cluster as long as it
reaches a member of the first one.

Several nodes may have the flag, so such a *founder* also needs the *promises* of a majority. A node gives its promise
to the first founder that asks, which may be itself, and stores it. A founder that has not created the cluster gives way
when one with a smaller ID asks, and so passes on all promises that it has or will get. No other promise ever changes.
So each node counts for one founder at a time, and split promises come together (docs/decisions/0012-founding.md).

The first configuration contains the instance IDs of the members that answered. They can elect a leader; the vote of a
member without a recorded instance ID only counts when all other members vote, too (see `raft.tracker`).
"""

from __future__ import annotations

import asyncio
import logging
import secrets
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from elastickv.errors import Fault, KvError
from elastickv.kv.replication.effects import encode
from elastickv.kv.views.layers import Layer
from elastickv.marks import reached
from elastickv.problems import NO_PROBLEM, Code, Problem
from elastickv.process.tasks import cancel
from elastickv.raft.types import ConfChange, ConfChangeKind, ConfChangeStep, Entry, EntryKind, HardState, Member, NodeId
from elastickv.runtime.identity.upgrades import conflict
from elastickv.runtime.replica import Replica
from elastickv.storage.codec import encode_conf_change
from elastickv.transport.base import Hello, PeerTransport

_log = logging.getLogger(__name__)

INITIAL_TERM = 1
_INTERVAL_SECONDS = 0.3
_PROBE_TIMEOUT_SECONDS = 0.5


def initial_log(
    members: Sequence[Member], format_version: int, records: Sequence[tuple[bytes, bytes]]
) -> tuple[Entry, HardState]:
    """Return the first log entry of a new cluster, which makes all initial members voters. It is already committed.

    There is only one entry for all members. With one entry for each, a node that had received only the first ones could
    be elected by a majority of too few voters. For a similar reason, the entry also has the first `records`: a second
    entry could be lost, and a node could be ready before it has applied that entry.
    """
    steps = tuple(
        ConfChangeStep(ConfChangeKind.ADD_VOTER, member.id, member.address, member.instance) for member in members
    )
    change = ConfChange(steps, format_version=format_version)
    layer = Layer()
    layer.merge_parts(dict(records), [])
    effects = encode(layer) if records else b""
    entry = Entry(INITIAL_TERM, 1, encode_conf_change(change, effects), EntryKind.CONFIG)
    return entry, HardState(term=INITIAL_TERM, commit=entry.index)


def founder_of(node_id: NodeId, promises: Mapping[NodeId, NodeId]) -> NodeId:
    """Follow the promise of a node through the founders that have given way, as far as that is known."""
    for _ in promises:
        node_id = promises.get(node_id) or node_id
    return node_id


def _problem_of(error: KvError) -> Problem:
    return Problem(Code.DISK_FULL if error.fault is Fault.DISK_FULL else error.code, error.message)


class Bootstrap:
    """Creates the cluster of a group as soon as that is safe."""

    def __init__(self, replica: Replica, transport: PeerTransport, created: Callable[[], None]) -> None:
        """`created` is called when the log has its first entry."""
        self._replica = replica
        self._transport = transport
        self._created = created
        self._task: asyncio.Task[None] | None = None
        self.problem = NO_PROBLEM
        """Why the cluster has not been created yet; empty when this node creates none."""

    def begin(self, members: Sequence[Member]) -> None:
        """Create a cluster of these voters, or only of this node when `members` is empty. This node has no data."""
        replica = self._replica
        own = Member(replica.settings.node_id, replica.settings.address, replica.data_dir.instance)
        voters = tuple(own if member.id == own.id else member for member in members) or (own,)
        if len(voters) == 1:
            self._found(voters, replica.settings.formats.newest)
        else:
            self._task = replica.loop.create_task(self._found_when_safe(voters), name="founding")

    async def stop(self) -> None:
        await cancel(self._task)

    def name_cluster(self) -> None:
        """Choose the cluster's ID and secret. This is the second and last step of creating a cluster."""
        self._replica.data_dir.set_cluster(secrets.token_hex(16), secrets.token_hex(32).encode())

    def promise(self, founder: NodeId) -> None:
        """Give this node's promise to a founder, if it still can."""
        replica = self._replica
        own_id, given = replica.settings.node_id, replica.data_dir.promised_to
        # With a first entry, this node has created the cluster, even if the disk has refused the second step.
        if not self._may_found() or not replica.log.is_new():
            return
        if given == own_id and founder < own_id:
            reached("a founder gives way to another one")
        elif given:
            return
        try:
            replica.data_dir.set_promised_to(founder)
        except KvError as error:
            self.report(_problem_of(error))

    def joined(self) -> None:
        """Note that this node has joined a cluster, and so waits for nothing."""
        self.report(NO_PROBLEM)

    def report(self, problem: Problem) -> None:
        if problem != self.problem:
            if problem:
                _log.warning("the cluster is not created yet: %s", problem)
            self.problem = problem
            self._replica.notify()

    def _found(self, voters: Sequence[Member], format_version: int) -> None:
        """Create the cluster now. Can be repeated after a KvError(DISK_FULL)."""
        replica = self._replica
        if replica.log.is_new():  # otherwise the last attempt failed between the two steps
            entry, hard_state = initial_log(voters, format_version, replica.settings.first_records)
            replica.log.bootstrap([entry], hard_state)
        self.name_cluster()
        _log.info(
            "created a new cluster",
            extra={"cluster": replica.data_dir.cluster_id, "members": ",".join(voter.id for voter in voters)},
        )
        self._created()

    async def _found_when_safe(self, voters: Sequence[Member]) -> None:
        replica = self._replica
        try:
            while self._may_found():
                try:
                    problem = await self._try(voters)
                except KvError as error:
                    problem = _problem_of(error)
                if not self._may_found():
                    break
                self.report(problem)
                await asyncio.sleep(_INTERVAL_SECONDS)
        except Exception as error:
            _log.critical("the cluster cannot be created; this node stops", exc_info=error)
            replica.fatal(f"the cluster cannot be created: {error}")
            return
        self.report(NO_PROBLEM)

    async def _try(self, voters: Sequence[Member]) -> Problem:
        """Create the cluster, or return why not. No member is asked for a promise before a majority answers."""
        replica, own_id = self._replica, self._replica.settings.node_id
        others = [member for member in voters if member.id != own_id]
        answers = await asyncio.gather(
            *(self._transport.probe(peer.address, _PROBE_TIMEOUT_SECONDS) for peer in others)
        )
        if (problem := self._obstacle(others, answers)) or not self._may_found():
            return problem
        if not replica.data_dir.promised_to:
            replica.data_dir.set_promised_to(own_id)
        if replica.data_dir.promised_to == own_id:
            answers = await asyncio.gather(*map(self._ask, others, answers))
        known = [replica.hello(), *(hello for hello in answers if hello is not None)]
        problem = self._obstacle(others, answers) or self._lacking_promises(known, len(voters))
        if not problem and self._may_found():
            disks = {hello.node_id: hello.instance for hello in known}
            self._found(
                [replace(voter, instance=disks.get(voter.id, voter.instance)) for voter in voters],
                min(hello.formats.newest for hello in known),
            )
        return problem

    async def _ask(self, member: Member, hello: Hello | None) -> Hello | None:
        """Ask a member for its promise, and return its newest answer."""
        if hello is None:
            return None
        return await self._transport.probe(member.address, _PROBE_TIMEOUT_SECONDS, self._replica.hello()) or hello

    def _lacking_promises(self, known: Sequence[Hello], voters: int) -> Problem:
        """Return which promises this node waits for; empty when it has those of a majority."""
        own_id = self._replica.settings.node_id
        promises = {hello.node_id: hello.promised_to for hello in known}
        founders = {node_id: founder_of(node_id, promises) for node_id in promises}
        if promises[own_id] == own_id and list(founders.values()).count(own_id) > voters // 2:
            return NO_PROBLEM
        if rivals := {founders[node_id] for node_id in promises if promises[node_id]} - {own_id}:
            return Problem(Code.AWAITS_FOUNDER, f"waiting for {min(rivals)}, which has begun to create the cluster")
        missing = ", ".join(node_id for node_id in promises if not promises[node_id])
        return Problem(Code.AWAITS_CONSENT, f"waiting for the consent of {missing} to create the cluster")

    def _may_found(self) -> bool:
        """Report whether this node still has no data; another cluster may have added it in the meantime."""
        return self._replica.fresh and not self._replica.stopping

    def _obstacle(self, others: Sequence[Member], answers: Sequence[Hello | None]) -> Problem:
        """Return why the cluster must not be created yet; empty when it is safe."""
        fresh = set()
        for member, hello in zip(others, answers, strict=True):
            if hello is None:
                continue
            if hello.node_id != member.id:
                return Problem(
                    Code.WRONG_INITIAL_MEMBER, f"{member.address} answers as node {hello.node_id}, not as {member.id}"
                )
            if hello.cluster_id or not hello.fresh:
                return Problem(
                    Code.CLUSTER_EXISTS,
                    f"node {member.id} already belongs to cluster {hello.cluster_id or '(unnamed)'}: this node's data "
                    "directory is new; waiting to be contacted by that cluster",
                )
            if reason := conflict(self._replica.hello(), hello):
                return Problem(Code.NO_COMMON_FORMAT, reason)
            fresh.add(member.id)
        initial_members = len(others) + 1
        if len(fresh) + 1 <= initial_members // 2:
            missing = ", ".join(member.id for member in others if member.id not in fresh)
            text = f"waiting for a majority of the {initial_members} initial members; not answering: {missing}"
            return Problem(Code.AWAITS_MAJORITY, text)
        return NO_PROBLEM
