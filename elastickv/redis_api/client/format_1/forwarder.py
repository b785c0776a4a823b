"""Forwards the commands of a follower's client to the leader's Redis listener, until the cluster has format 2.

Each client has its own connection to the leader ("upstream"), opened when it is first needed. So replies stay in order,
and WATCH and SELECT work as usual. Pipelines that consist only of commands for the leader are sent as the bytes in
which they came. Replies are passed on unchanged. `upstream` describes what else the nodes send to each other.

Which commands are sent again, and for how long, follows the rules of `kv.replication.forwarding`, with two exceptions:

- If the outcome of a blocking command is unknown, the client is disconnected, as by a Redis server that dies: queue
  workers handle this, but not an error reply (docs/decisions/0035-blocked-clients.md).
- The request timeout does not apply to blocking commands, and scripts and commands on many elements may take longer
  (`Format1Forwarder._working_seconds`).

Decision: docs/decisions/0030-forwarding.md#format-1
"""

from __future__ import annotations

import asyncio
import logging
from functools import partial
from math import inf
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.kv.replication.forwarding import FIRST_PAUSE, connect
from elastickv.network.writing import write_or_abort
from elastickv.redis_api.client.format_1.unblocking import UNBLOCK
from elastickv.redis_api.client.format_1.upstream import Upstream
from elastickv.redis_api.client.forwarding.forwarder import (
    COPY_SECONDS,
    LEADER_SILENT,
    Forwarder,
    executed_commands,
)
from elastickv.redis_api.client.forwarding.rules import ForwardingRules, watches
from elastickv.redis_api.client.forwarding.transactions import PackedTransaction
from elastickv.redis_api.client.general_loop import GeneralLoop
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.client.output import Output
from elastickv.redis_api.client.owner import Owner
from elastickv.redis_api.client.pending import Answered, Entry, first_commands
from elastickv.redis_api.codecs.errors import UNBLOCKED, RedisError, from_fault
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.codecs.resp import Words, encode_command
from elastickv.redis_api.execution.monitor import feed
from elastickv.redis_api.table.registry import ONE_KEY
from elastickv.thresholds import THRESHOLDS

log = logging.getLogger(__name__)

OLD_LEADER_SECONDS: Final = 1.0
"""How long a former leader may take to answer the commands that it has received."""
BLOCKED_CHECK_SECONDS: Final = 1.0
"""How often a command that waits for keys at the leader is checked."""
LONG_SECONDS: Final = 60.0
"""How long the leader may work on a command of many elements before it sends anything."""

OUTCOME_UNKNOWN: Final = from_fault(
    KvError(Fault.OUTCOME_UNKNOWN, "the connection to the leader was lost after the command was sent")
)


class Format1Forwarder(Forwarder):
    """Forwards the commands of one client. In all states but "ready" and "sent", further ones wait in the backlog.

    | state      | known by                        | next                                                          |
    |------------|---------------------------------|---------------------------------------------------------------|
    | idle       | `upstream` is None              | connecting, when there are a command and a leader             |
    | connecting | `_connecting`                   | syncing; idle if that fails                                   |
    | syncing    | `upstream.syncing`              | ready; idle if the leader refuses the session or is silent    |
    | ready      | `upstream.is_synced`            | sent or holding; syncing or idle if session or leader changes |
    | sent       | `upstream.unanswered`           | ready after the last reply; idle after `upstream_lost`        |
    | holding    | `_held_command`                 | ready when the reply is passed on; idle after `upstream_lost` |
    """

    def __init__(
        self, hub: Hub, owner: Owner, output: Output, rules: ForwardingRules, general_loop: GeneralLoop
    ) -> None:
        super().__init__(hub, owner, output, rules, general_loop)
        self.now = hub.loop.time
        self.advance = owner.advance
        self.upstream: Upstream | None = None
        self.congested = False
        self._connecting: asyncio.Task[None] | None = None
        self._next_attempt = 0.0
        self._next_check: asyncio.TimerHandle | None = None
        self._waiting_since = 0.0
        """Loop time since which the first command of the backlog waits for a leader; 0 when it does not."""
        self._refused_since = 0.0
        """Loop time of the first NOTLEADER since the last other reply; 0 when there was none."""
        self._held_command: Words | None = None
        """The last command, if its reply is passed on later than usual: a transaction's reply when it is complete, and
        the reply to a change of users or settings when this node has applied the change."""
        self._held_reply: list[bytes] = []
        self._copy_task: asyncio.Task[None] | None = None
        self._leader_changed_at = 0.0
        """Loop time since which the upstream node is no longer the leader but still has commands to answer; else 0."""
        self._wait_ended = False
        """This node is stopping and has ended the blocking command that waits at the leader."""

    @property
    def unanswered(self) -> bool:
        upstream = self.upstream
        return upstream is not None and (bool(upstream.unanswered) or self._held_command is not None)

    @property
    def waits_for_keys(self) -> bool:
        upstream = self.upstream
        if upstream is None or not upstream.unanswered:
            return False
        route = self.hub.router.get(upstream.unanswered[0])
        return route is not None and route.blocking

    def unblock(self, how: bytes) -> None:
        assert self.upstream is not None
        write_or_abort(self.upstream.transport, encode_command([UNBLOCK, how]))

    def end_wait(self) -> None:
        self._wait_ended = True
        self.unblock(b"ERROR")

    @property
    def between_replies(self) -> bool:
        upstream = self.upstream
        return upstream is None or upstream.between_replies or not upstream.unanswered

    def _stop_clock(self) -> None:
        self._waiting_since = self._refused_since = 0.0

    def leave(self) -> bool:
        self._stop_clock()
        if self.upstream is None:
            return True
        if self.unanswered:
            self.hub.wait(self)
            return False
        self._drop(self.upstream)
        return True

    # sending

    def _ready_upstream(self) -> Upstream | None:
        """Return the connection to the current leader once it has the state of the session; None until then."""
        if not self._waiting_since:
            self._waiting_since = self._refused_since or self.now()
        address = self._leader_address()
        if not address:
            return None
        session = self.owner.session
        upstream = self.upstream
        if upstream is not None and (upstream.lost or upstream.address != address) and not self.unanswered:
            self._drop(upstream)
            upstream = None
        if upstream is None:
            now = self.now()
            if self._connecting is None and now >= self._next_attempt:
                self._next_attempt = now + FIRST_PAUSE
                self._connecting = self.hub.loop.create_task(self._connect(address))
        elif upstream.address == address and upstream.is_synced(session):
            return upstream
        elif not upstream.syncing and not self.unanswered:
            upstream.sync(session)
        self.hub.wait(self)
        return None

    def _leader_address(self) -> str:
        """Return the address of the leader's Redis listener. If there is none, the first command of the backlog waits
        or is answered with an error."""
        state = self.hub.state
        leader = state.leader()
        if leader is None and state.store.exclusion:
            exclusion = state.store.exclusion.encode()
            self._answer_head(RedisError(b"CLUSTERDOWN this node is excluded from its cluster: " + exclusion))
        elif leader is None or leader.id == state.facts.id:
            self.hub.wait(self)  # it also checks whenever the leader changes
        elif address := state.redis_address(leader):
            return address
        else:
            self._answer_head(
                RedisError(
                    b"ERR the leader %b at %b has no Redis listener that other nodes can reach: give it a "
                    b"--redisAddress that is not on loopback, or name it in this node's --raftRedisMap"
                    % (leader.id.encode(), leader.address.encode())
                )
            )
        return ""

    def _answer_head(self, error: RedisError) -> None:
        """Replace the first command of the backlog with an error reply, and continue."""
        self.refuse(0, error)
        self._waiting_since = 0.0
        self.hub.loop.call_soon(self.advance)

    def forward(self) -> bool:
        upstream = self._ready_upstream()
        if upstream is None:
            return False
        session, backlog = self.owner.session, self.owner.backlog
        free = THRESHOLDS.forwarded_commands - len(upstream.unanswered)
        if (
            self.congested
            or free <= 0
            or self._held_command is not None
            or (upstream.unanswered and self.output.has_pushes)  # pushes can only be sent between replies
            or self.waits_for_keys  # later commands wait here, where the client's limits apply to them
        ):
            self.hub.wait(self)
            return False
        if not session.ordinary:
            return self._send_alone(upstream)
        if self.drop_replies:
            if upstream.unanswered:
                return False
            self.drop_replies = False
        run, writes, plain = self.rules.take_run(backlog, free)
        if not run:
            return self._send_alone(upstream)
        if not plain and watches(run):
            session.remote_watch = upstream.watching = True
        data = self.raw_input(run) or b"".join(map(encode_command, run))
        self._send(upstream, data, run, writes=writes, may_wait=not plain and self.rules.may_wait(run[0]))
        return True

    def _send_alone(self, upstream: Upstream) -> bool:
        """Send one command whose reply cannot simply be passed on."""
        if upstream.unanswered:
            return False
        argv = self.take_alone()
        upstream.watching = upstream.watching and type(argv) is not PackedTransaction  # EXEC ends the watches
        hold = argv.needs_this_node if type(argv) is PackedTransaction else self.rules.awaits_copy(argv)
        self._held_command = argv if hold else None
        writes, may_wait = not self.rules.only_reads(argv), self.rules.may_wait(argv)
        self._send(upstream, encode_command(argv), [argv], writes=writes, may_wait=may_wait)
        return True

    def _send(self, upstream: Upstream, data: bytes, commands: list[Words], *, writes: bool, may_wait: bool) -> None:
        """Send `commands`, which are encoded in `data`."""
        state = self.hub.state
        session = self.owner.session
        if session.tracking is not None:
            self.track(commands)
        if state.monitors:
            feed(session, executed_commands(commands))
        state.stats.forwarded += len(commands)
        session.commands += len(commands)
        session.last_command = commands[-1]
        self._waiting_since = 0.0
        upstream.send(data, commands, 0 if may_wait else session.arrived_at, writes=writes)
        self.hub.wait(self)

    # replies

    def replies(self, upstream: Upstream, data: bytes) -> None:
        """Pass on `data`, which may end in the middle of a reply."""
        self._refused_since = 0.0
        for sent in upstream.take_answered():
            if sent.arrived_at:
                self.output.count_replies(sent.commands, self.hub.state.stopwatch_ns() - sent.arrived_at, sent.writes)
        if self._wait_ended and not upstream.unanswered and data == encode(UNBLOCKED):
            self.owner.end_without_reply()
            return
        if self._held_command is None:
            self._pass_on(data)
            return
        self._held_reply.append(data)
        if upstream.unanswered:
            return
        data, self._held_reply = b"".join(self._held_reply), []
        if self.rules.awaits_copy(self._held_command):
            self._copy_task = self.hub.loop.create_task(self._reply_after_copy(self._held_command, data))
        else:
            self._release(self._held_command, data)

    def _release(self, argv: Words, data: bytes) -> None:
        """Pass on the reply `data` to the command that was held."""
        data = b"".join(self.completed(argv, [data]))
        if type(argv) is PackedTransaction and argv.selects and self.upstream is not None:
            self.upstream.forget_settings()
        self._held_command = None
        self._pass_on(data)
        self.general_loop.announce()

    def _pass_on(self, data: bytes) -> None:
        if not self.drop_replies:
            self.output.pass_through(data)
        if self.output.paused:
            self._wait_for_client()

    def _wait_for_client(self) -> None:
        """Read no replies while the client does not. This time does not count against the leader."""
        self._stop_clock()
        if self.upstream is not None:
            self.upstream.transport.pause_reading()
            self.output.on_resume = partial(self._read_again, self.upstream)

    def _read_again(self, upstream: Upstream) -> None:
        if not upstream.lost:
            upstream.waiting_since = self.now()
            upstream.transport.resume_reading()

    async def _reply_after_copy(self, argv: Words, data: bytes) -> None:
        """Pass on the reply `data` after this node has applied the change that the command made."""
        await self.wait_for_copy()
        self._copy_task = None
        self._release(argv, data)
        self.advance()

    def upstream_lost(self, upstream: Upstream, *, refused: bool, silent: bool = False) -> None:
        """Repeat or fail the unanswered commands. If the node has `refused` them, none of them was executed."""
        if self.upstream is not upstream or self._copy_task is not None:
            return  # in the second case there is a last reply, which must be passed on before later ones
        self.upstream = None
        self._held_command = None
        self._held_reply = []
        self._leader_changed_at = 0.0
        self.congested = False
        owner = self.owner
        owner.session.lose_watches()
        unanswered = upstream.unanswered
        if not refused and unanswered and not self.drop_replies and upstream.cut_short():
            log.warning("the leader at %s was lost in the middle of a reply; client closed", upstream.address)
            owner.abort()
            return
        if not refused and any(map(self.rules.may_wait, unanswered)):
            log.info(
                "the leader at %s was lost while client %d waited; client closed", upstream.address, owner.session.id
            )
            owner.abort()
            return
        fails = silent
        for argv in reversed(unanswered):
            owner.backlog.appendleft(self._repeat_or_fail(argv, refused, fails))
            fails = fails or not (refused or self.rules.only_reads(argv))  # an earlier read could see this write
        unanswered.clear()
        if owner.backlog and isinstance(owner.backlog[0], Answered):
            self._stop_clock()
        elif refused and owner.backlog:
            now = self.now()
            if not self._refused_since or now - upstream.waiting_since > OLD_LEADER_SECONDS:
                self._refused_since = now  # the node was still the leader when it received the commands
            self._waiting_since = self._refused_since
            # `Hub` checks this regularly, but perhaps always while the commands are being sent to a former leader.
            self._check(now)
        self.hub.loop.call_later(FIRST_PAUSE, self.advance)

    def _repeat_or_fail(self, argv: Words, refused: bool, fails: bool) -> Entry:
        """Return the unanswered command if it may be sent again, otherwise its reply."""
        stats = self.hub.state.stats
        if not refused and not self.rules.only_reads(argv):
            stats.outcome_unknown += 1
            return self.error_reply(argv, OUTCOME_UNKNOWN)
        if fails:
            return self.error_reply(argv, LEADER_SILENT)
        stats.forward_retries += 1
        return self.to_repeat(argv)

    def sync_refused(self, upstream: Upstream, text: str) -> None:
        """The leader has refused ELASTICKV.SESSION: unknown user, too many clients, or it is no longer the leader."""
        self.upstream = None
        waited = self.now() - self._waiting_since if self._waiting_since else 0.0
        if text.startswith("NOTLEADER") or (text.startswith("WRONGPASS") and waited < COPY_SECONDS):
            # After WRONGPASS, this node may not have applied yet that the user was deleted.
            self.hub.loop.call_later(FIRST_PAUSE, self.advance)
            return
        log.warning("the leader at %s refuses this node: %s", upstream.address, text)
        if first_commands(self.owner.backlog, 1):
            self._answer_head(RedisError(b"ERR the leader refuses this node: " + text.encode()))

    # time

    def continue_waiting(self, now: float) -> None:
        """Implements `owner.Waiter`."""
        self._check(now)
        self.advance()
        if self.backlog or self._leader_changed_at or (self.unanswered and not self.waits_for_keys):
            return
        self.hub.forget(self)
        if self.unanswered and self._next_check is None:
            self._next_check = self.hub.loop.call_later(BLOCKED_CHECK_SECONDS, self._check_blocked)

    def _check_blocked(self) -> None:
        self._next_check = None
        self.hub.wait(self)

    def _check(self, now: float) -> None:
        """Fail commands that have waited too long."""
        if self.output.paused:
            self._wait_for_client()
            return
        timeout = self.hub.state.facts.request_timeout
        upstream = self.upstream
        if upstream is not None and upstream.unanswered:
            self._check_unanswered(upstream, now, timeout)
        elif upstream is not None and upstream.syncing and now - upstream.waiting_since > timeout:
            self._drop(upstream)
        late = now - self._waiting_since > timeout or self.hub.state.store.leaderless
        if self._waiting_since and late and not self.unanswered:
            self._stop_clock()
            self.fail_backlog()

    def _check_unanswered(self, upstream: Upstream, now: float, timeout: float) -> None:
        """Close the connection when the next reply takes too long."""
        state = self.hub.state
        leader = state.leader()
        waited = now - upstream.waiting_since
        if state.store.serving or (leader is not None and state.redis_address(leader) not in ("", upstream.address)):
            self._leader_changed_at = self._leader_changed_at or now
        else:
            self._leader_changed_at = 0.0
        silent = not self._leader_changed_at or min(waited, now - self._leader_changed_at) <= OLD_LEADER_SECONDS
        if silent:
            if waited <= timeout + 0.2 or self.waits_for_keys:
                return
            if leader is not None and waited <= self._working_seconds(upstream.unanswered[0]):
                return
        upstream.close()
        self.upstream_lost(upstream, refused=False, silent=silent)

    def _working_seconds(self, argv: Words) -> float:
        """How long a healthy leader may take to answer the command. The request timeout is enough for one string."""
        longest = 0.0
        for command in executed_commands([argv]):
            route = self.hub.router.get(command)
            if route is not None and route.job:
                return inf
            if route is not None and (route.command.group, route.command.keys) != ("string", ONE_KEY):
                longest = LONG_SECONDS
        return longest

    # the connection

    async def _connect(self, address: str) -> None:
        try:
            facts = self.hub.state.facts
            upstream = await connect(address, partial(Upstream, self, address), facts.request_timeout, facts.tls)
        except KvError as error:
            log.debug("the leader's Redis listener at %s", error.message)
            return
        finally:
            self._connecting = None
        self.upstream = upstream
        self.advance()

    def _drop(self, upstream: Upstream) -> None:
        self.upstream = None
        upstream.close()
        self.owner.session.lose_watches()

    def close(self) -> None:
        self.hub.forget(self)
        if self._next_check is not None:
            self._next_check.cancel()
        if self._connecting is not None:
            self._connecting.cancel()
        if self._copy_task is not None:
            self._copy_task.cancel()
        if self.upstream is not None:
            self.upstream.close()
            self.upstream = None
