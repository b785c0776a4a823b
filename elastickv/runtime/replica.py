"""This node's copy of a group: its log, its state, its Raft core and its identity.

`Group` and its parts share a `Replica`. The replica makes no decisions and does not know its users.
"""

from __future__ import annotations

import asyncio
import logging
import random
from collections import deque
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from math import inf

from elastickv.clock import Clock
from elastickv.errors import Fault, KvError
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.keyspace import AFTER_META, META
from elastickv.kv.replication.state_machine import StateMachine
from elastickv.kv.time_corrections import Corrections
from elastickv.kv.views.fixed_view import FixedFlushedState
from elastickv.kv.views.view import FlushedState, View
from elastickv.long_work import LongWork
from elastickv.marks import reached
from elastickv.metadata.archives import ARCHIVES_KEY, Archives
from elastickv.problems import Code
from elastickv.raft.node import DropReason, ProposalDropped, RawNode
from elastickv.raft.types import ConfState, NodeId, Role, SnapshotMeta
from elastickv.runtime.cluster_clock import ClusterClock
from elastickv.runtime.group_log import GroupLog
from elastickv.runtime.identity.peers import Peers
from elastickv.runtime.settings import GroupSettings
from elastickv.runtime.states import Condition, Phase
from elastickv.storage import damage
from elastickv.storage.codec import Corruption, DamagedState
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.first_start import discard_unfinished_state
from elastickv.storage.io.durable import remove_tree
from elastickv.storage.io.page_cache import page_faults
from elastickv.storage.losses import has_entry, lost_part
from elastickv.storage.state.environment import DATA_FILE, MIN_MAP_BYTES
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.storage.state.rescue import Rescue
from elastickv.thresholds import THRESHOLDS
from elastickv.transport.base import Hello

_log = logging.getLogger(__name__)

_STAND_IN = "stand-in.draft"
_INSTALLING = (Phase.INSTALLING, Phase.STOPPING_DURING_INSTALLATION)
_STOPPING = (Phase.STOPPING, Phase.STOPPING_DURING_INSTALLATION)


class Replica:
    def __init__(
        self,
        settings: GroupSettings,
        data_dir: DataDirectory,
        clock: Clock,
        loop: asyncio.AbstractEventLoop,
        rng: random.Random,
    ) -> None:
        """Open the log and the state, and make them match after a crash."""
        self.settings = settings
        self.data_dir = data_dir
        self.clock = ClusterClock(clock, tolerance=settings.max_clock_offset)
        self.loop = loop
        self.rng = rng
        self.peers = Peers(settings.node_id, self.hello, self.clock.monotonic)
        self.long_work = LongWork(self.clock.monotonic)
        self.phase = Phase.RUNNING
        self.condition = Condition.SOUND
        self.damage = ""
        """Why the state is damaged; empty when no damage is known."""
        self.on_damage: Callable[[str], None] = self.distrust_state
        """Called with the reason, on any thread, by whatever notices damage (`healing`)."""
        self.on_error: Callable[[BaseException], None] = lambda error: None
        """Called on the loop's thread when an unexpected error has interrupted a change (`emergency_stop`)."""
        self.log = GroupLog(
            data_dir.log_dir, cache_bytes=settings.log_cache_bytes, segment_bytes=settings.log_segment_bytes
        )
        if not (data_dir.cluster_id or self.log.begun):
            discard_unfinished_state(data_dir.state_dir)
        self.engine = self._open_sound_engine() or self._open_stand_in()
        self._reconcile()
        applied = self.engine.applied()
        self.conf_state: ConfState = applied.conf_state
        self.conf_index = applied.conf_index
        self.previewed_members = ConfState(), 0
        """The configuration after the last CONFIG entry that `repair.preview` has found, and its index."""
        self.log.set_conf_state(applied.conf_state, applied.index)
        self.view = View(self.flushed_state(), HybridClock(self.clock))
        self.view.most_bytes = settings.max_entry_bytes
        self.view.cache_bytes = min(settings.memtable_bytes, THRESHOLDS.read_cache_bytes)
        self.view.format_version = applied.conf_state.format_version
        self.machine = StateMachine(self.view, applied.index, applied.term)
        self.archives = Archives()
        self.machine.observe(ARCHIVES_KEY, self.archives.use)
        if applied.index < data_dir.awaited[0] and not self.damage:
            self.condition = Condition.DELETED
        self.node = self._new_node()
        self.replaced_at = 0
        """The index at which this node was replaced after a loss of data. From there on, its state is whole again."""
        self.failure = ""
        """Why this node must stop; empty while it can run."""
        self.on_fatal: Callable[[str], None] = lambda reason: None
        """Called with the reason when this node must stop."""
        self.watchers: list[Callable[[], None]] = []
        """Called when the leader, the members or the health of this node may have changed."""

    @property
    def paused(self) -> bool:
        """Whether a snapshot is being installed."""
        return self.phase in _INSTALLING

    @property
    def stopping(self) -> bool:
        return self.phase in _STOPPING

    @property
    def awaits_snapshot(self) -> bool:
        """Whether reads are forbidden, because the data are damaged, deleted for a snapshot, or uncertain."""
        return self.condition is not Condition.SOUND

    @property
    def lacks_metadata(self) -> bool:
        return self.condition is Condition.WITHOUT_METADATA

    @property
    def has_old_format(self) -> bool:
        """Whether the data are too old to serve requests, because this node has not applied the entry that raises their
        format version. Until then, it writes its files as the release of that version does."""
        return self.conf_state.format_version < self.settings.formats.oldest

    def pause(self) -> None:
        """Note that the installation of a snapshot begins."""
        self.phase = Phase.STOPPING_DURING_INSTALLATION if self.stopping else Phase.INSTALLING

    def resume(self) -> None:
        """Note that the snapshot is installed."""
        self.phase = Phase.STOPPING if self.stopping else Phase.RUNNING

    def begin_to_stop(self) -> None:
        self.phase = Phase.STOPPING_DURING_INSTALLATION if self.paused else Phase.STOPPING

    def distrust_memory(self) -> None:
        """Stop using the data in memory, which an unexpected error may have left inconsistent, and begin to stop."""
        self.condition = Condition.UNCERTAIN
        self.begin_to_stop()

    def use_corrections(self, corrections: Corrections) -> None:
        """Set the cluster time according to these corrections."""
        view = self.view
        view.now_ms = max(0, view.steady_ms - corrections.lead_ms)
        view.corrections = corrections
        view.hybrid_clock.lead_ms = corrections.lead_ms
        self.clock.set_lead(corrections.lead_ms)

    def open_engine(self) -> LmdbEngine:
        engine = LmdbEngine(
            self.data_dir.state_dir,
            first_map_bytes=self.settings.map_bytes,
            on_damage=self._damaged,
            compresses=self.settings.compresses,
        )
        engine.on_error = self._failed
        return engine

    # The simulation replaces the next three methods, to put a page cache of its own before the engine.

    def flushed_state(self) -> FlushedState:
        return self.engine

    def fixed_state(self) -> FixedFlushedState:
        return self.engine.fixed_state()

    def page_faults(self) -> int:
        return page_faults()

    def _failed(self, error: BaseException) -> None:
        self.on_error(error)

    def _damaged(self, reason: str) -> None:
        self.on_damage(reason)

    def _open_sound_engine(self) -> LmdbEngine | None:
        """Open the state. Return None if it is damaged, or needs log entries that are damaged."""
        file = self.data_dir.state_dir / DATA_FILE
        reason = damage.recorded(file.parent)
        if not reason and self.log.first_index() > 1 and file.exists() and not file.stat().st_size:
            reason = f"{file} is empty"
        if not reason:
            try:
                with ExitStack() as stack:
                    engine = stack.enter_context(closing(self.open_engine()))
                    # The start needs these records. If the key of the users' record were damaged, everybody
                    # could log in.
                    deque(engine.scan(META, AFTER_META), maxlen=0)
                    if self._lacks_committed_entries(engine.applied()):
                        return None
                    stack.pop_all()
                    return engine
            except DamagedState as error:
                if not self.data_dir.cluster_id:
                    raise
                reason = error.message
        self.distrust_state(reason)
        return None

    def _lacks_committed_entries(self, applied: Applied) -> bool:
        """Take the state out of use if it needs log entries that the disk has damaged, and a snapshot can replace them.

        The node still has its term, its vote and the end of its log, so Raft has lost nothing. If the entries may not
        be committed, no snapshot need ever contain them: then this is a loss of data (`_reconcile`)."""
        log, before_log = self.log, self.log.first_index() - 1
        others = set(applied.conf_state.voters) - {self.settings.node_id}
        if not log.damage or not others or not applied.index < before_log <= log.initial_state()[0].commit:
            return False
        reached("a node starts with a state that needs damaged log entries")
        # The state itself is intact, so no damage is recorded. The next start comes to the same result.
        self.condition = Condition.DAMAGED
        self.damage = f"{log.damage}; the state ends at index {applied.index}, and needs these entries"
        _log.critical("this node is not used until a snapshot has repaired it: %s", self.damage)
        return True

    def _open_stand_in(self) -> LmdbEngine:
        """Return a temporary state that matches the log and has no data of clients. The damaged state stays until a
        snapshot replaces it."""
        reached("a node starts with a damaged state")
        batch = self._rescue_metadata()
        if batch is None:
            reached("a node starts without its metadata")
            _log.error("the users are unknown, so this node opens only its gRPC port until its state is repaired")
            self.condition = Condition.WITHOUT_METADATA
            index = max(self.log.initial_state()[0].commit, self.log.first_index() - 1)
            batch = WriteBatch(Applied(index, self.log.term(index)))
        engine = LmdbEngine(self.data_dir.state_dir / _STAND_IN, first_map_bytes=MIN_MAP_BYTES)
        engine.write(batch)
        engine.refresh()
        return engine

    def _rescue_metadata(self) -> WriteBatch | None:
        """Read the metadata from a damaged state, or return None. With the users and the access keys, this node can
        still authenticate clients and forward their requests."""
        with suppress(Corruption, OSError), closing(Rescue(self.data_dir.state_dir)) as state:
            if has_entry(self.log, state.applied):
                return WriteBatch(state.applied, state.whole_range(META, AFTER_META))
        return None

    def distrust_state(self, reason: str) -> None:
        """Take the state out of use because it is damaged, and record the reason on disk."""
        if not self.damage:
            _log.critical("the state of this node is damaged, and is not used until it is repaired: %s", reason)
            self.damage = reason
            if self.condition is not Condition.UNCERTAIN:
                self.condition = Condition.DAMAGED
            damage.record(self.data_dir.state_dir, reason)

    def _new_node(self) -> RawNode:
        """Create the Raft core, which reads the log's state only at this time."""
        now = self.clock.monotonic()
        node = RawNode(self.settings.raft_config(), self.log, self.rng, applied=self.engine.applied().index, now=now)
        if self.engine.applied().index < self.data_dir.awaited[0]:
            node.awaited = self.data_dir.awaited
        node.damaged = bool(self.damage)
        return node

    def _reconcile(self) -> None:
        """Make the log match the state after a crash between two commits, or after a loss of data.

        When the log does not contain the last entry of the state, a snapshot was installed just before a crash. Then
        the log begins again after the state. This also happens after a loss of data, but then this node does not vote
        until it has been replaced.
        """
        applied = self.engine.applied()
        if lost := lost_part(self.data_dir, self.log, applied):
            self.data_dir.set_lost(lost)
            if applied.index < self.log.first_index() - 1:
                self.log.clear()
        if not has_entry(self.log, applied):
            _log.warning("the log begins again after the state, at index %d", applied.index)
            self.log.install_snapshot(SnapshotMeta(applied.index, applied.term, applied.conf_state))
        self.log.begin()
        self.data_dir.set_log_began()

    def log_created(self) -> None:
        """Start the Raft core again, because the log has got its first entry."""
        self.node = self._new_node()

    def await_snapshot(self, meta: SnapshotMeta) -> None:
        """Use neither the state nor new entries until a snapshot of at least this index is installed."""
        if not self.awaits_snapshot:
            self.condition = Condition.DELETED
            self.node.awaited = meta.index, meta.term
            self.notify()

    def state_replaced(self) -> None:
        """Use the state of a snapshot, which has replaced the files of the closed engine."""
        self.engine = self.open_engine()
        applied = self.engine.applied()
        self.view.use_flushed(self.flushed_state())
        self.machine.restore(applied.index, applied.term)
        self.conf_state, self.conf_index = applied.conf_state, applied.conf_index
        if self.damage:
            self._repaired()
        if self.condition not in (Condition.SOUND, Condition.UNCERTAIN):
            self.condition = Condition.SOUND
            with suppress(KvError):  # the record has no effect on a state that contains the entry
                self.data_dir.set_awaited(0, 0)

    def _repaired(self) -> None:
        reason, self.damage = self.damage, ""
        reached("a damaged state is repaired")
        _log.warning("the state is repaired with a snapshot from the leader; the damage was: %s", reason)
        damage.record(self.data_dir.state_dir, "")
        with suppress(KvError, OSError):
            remove_tree(self.data_dir.state_dir / _STAND_IN)
            self.data_dir.add_repair(self.clock.wall_ms(), reason)

    def use_format(self) -> None:
        """Write in the format version of the configuration from now on. The data directory records the version first,
        so that older releases refuse the directory. Raises KvError when this release does not know the version."""
        settings, version = self.settings, self.conf_state.format_version
        if not self.conf_state.voters:
            return  # this node does not know any cluster yet
        if version > settings.formats.newest:
            raise KvError(
                Fault.INTERNAL,
                f"the cluster now uses the format version {version}, but release {settings.version} knows only "
                f"{settings.formats}: start this node with the release of the other nodes",
            )
        self.data_dir.set_format(version)
        self.view.format_version = version

    def close(self) -> None:
        self.log.close()
        self.engine.close()
        self.data_dir.close()

    @property
    def members(self) -> tuple[ConfState, int]:
        """The configuration whose members are in effect, and its index. It is newer than `conf_state` while its entry
        waits in the log."""
        is_previewed = self.previewed_members[1] > self.conf_index
        return self.previewed_members if is_previewed else (self.conf_state, self.conf_index)

    @property
    def fresh(self) -> bool:
        """Whether this node is new: it has no cluster, no vote and no log."""
        return not self.data_dir.cluster_id and self.node.term == 0 and self.node.last_index == 0

    def current_hellos(self) -> dict[NodeId, Hello]:
        """Return the hellos of this node and of the nodes that answer. That of a silent node may be outdated."""
        heard = {node_id: hello for node_id, hello in self.peers.identities.items() if self.answers(node_id)}
        heard[self.settings.node_id] = self.hello()
        return heard

    def hello(self) -> Hello:
        conf_state, conf_index = self.members
        return Hello(
            cluster_id=self.data_dir.cluster_id,
            node_id=self.settings.node_id,
            instance=self.data_dir.instance,
            address=self.settings.address,
            version=self.settings.version,
            fresh=self.fresh,
            # After a loss of data, the configuration of this node does not count. Nor does it if this node is a copy of
            # a member.
            configuration_index=0 if self.data_dir.lost or self.peers.addresses.displaced else conf_index,
            redis_address=self.settings.redis_address,
            dynamo_address=self.settings.dynamo_address,
            formats=self.settings.formats,
            format_version=conf_state.format_version,
            promised_to=self.data_dir.promised_to if self.fresh else "",
            zone=self.settings.zone,
            leader_zones=self.settings.leader_zones,
            encrypted=self.settings.encrypted,
        )

    def answers(self, node_id: NodeId) -> bool:
        """Report whether this node has received a message from the member within the last election timeout."""
        heard_at = self.peers.last_message_at.get(node_id, -inf)
        return self.clock.monotonic() - heard_at <= self.settings.election_timeout

    def last_contact(self) -> float:
        """Return when this node last heard from its leader, or as the leader from a majority of the voters."""
        heard_at, own_id = self.peers.last_message_at, self.settings.node_id
        if self.node.leader != own_id:
            return heard_at.get(self.node.leader, -inf)
        now = self.clock.monotonic()
        times = sorted([now if voter == own_id else heard_at.get(voter, -inf) for voter in self.peers.voters])
        return times[(len(times) - 1) // 2] if times else -inf

    def applied_mark(self) -> Applied:
        return Applied(
            self.machine.index, self.machine.term, self.conf_state, self.conf_index, writer=self.data_dir.instance
        )

    def last_log_term(self) -> int:
        return self.node.term if self.node.role is Role.LEADER else self.log.term(self.log.last_index())

    def notify(self) -> None:
        for watcher in list(self.watchers):
            watcher()

    def fatal(self, reason: str) -> None:
        """Stop this node because of a fatal error, so that its supervisor restarts it."""
        self.failure = reason
        self.notify()
        self.on_fatal(reason)

    def dropped(self, dropped: ProposalDropped) -> KvError:
        """Return the error for a dropped proposal."""
        if dropped.reason is DropReason.UNCOMMITTED_LIMIT:
            return KvError(Fault.OVERLOAD, "too many writes wait for a majority")
        if dropped.reason is DropReason.CONFIG_PENDING:
            return KvError(Fault.CONFLICT, "a configuration change is pending")
        if dropped.reason is DropReason.ALREADY_JOINT:
            return KvError(Fault.CONFLICT, "the configuration is joint")
        if dropped.reason is DropReason.NOT_JOINT:
            return KvError(Fault.CONFLICT, "the configuration is not joint")
        if dropped.reason is DropReason.TRANSFERRING:
            return KvError(Fault.CONFLICT, "the leadership is being transferred", code=Code.NOT_LEADER)
        return self.not_leader()

    def not_leader(self) -> KvError:
        leader = self.node.leader
        address = self.address_of(leader)
        message = f"node {self.settings.node_id} is not the leader"
        message += f"; the leader is {leader} at {address}" if leader else "; no leader is known"
        return KvError(Fault.NOT_LEADER, message, leader_id=leader, leader_address=address)

    def address_of(self, node_id: str) -> str:
        member = self.peers.members.get(node_id)
        return member.address if member is not None else ""
