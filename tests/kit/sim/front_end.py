"""A Redis client of the simulated nodes.

It sends single commands, MULTI and scripts to any node, and uses keys that expire. Followers forward the
requests.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any

import hiredis

from elastickv.drill.clients import certainly_had_no_effect
from elastickv.drill.history import Pending, Value
from elastickv.raft.types import NodeId
from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.sim.violation import Violation

if TYPE_CHECKING:
    from tests.kit.sim.cluster import Cluster

COMPARE_AND_SET = (
    "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) return 1 end return 0"
)
SHORTEST_SHARE = 0.85
"""A key may expire after this share of its time to live, because the clocks run at different speeds."""


def port_of(node: NodeId) -> int:
    return 7000 + int(node[1:])


class RedisClient(asyncio.Protocol):
    """A connection with one request at a time. Keys that begin with c are counters, those with l are lists, and those
    with e belong to this client and expire. All others are registers."""

    def __init__(self, cluster: Cluster, name: str, home: NodeId, rng: Random) -> None:
        self._cluster = cluster
        self._name = name
        self.home = home
        self._rng = rng
        self._transport: asyncio.Transport | None = None
        self._reader = hiredis.Reader()
        self._replies: list[Any] = []
        self._wanted = 0
        self._pending: Pending | None = None
        self._result: Callable[[list[Any]], Value] = lambda replies: None
        self._number = 0
        self._last_seen = ""
        self._expiring: tuple[float, float] | None = None
        """When the request to set the expiring key was sent, and its time to live. None if the outcome is unknown."""
        self.stopped = False

    def begin(self) -> None:
        self._think(0.0)

    def _think(self, pause: float) -> None:
        delay = self._rng.expovariate(1.0) * self._cluster.profile.think_seconds
        self._cluster.world.after(delay + pause, self._ask)

    def _ask(self) -> None:  # noqa: C901
        if self.stopped or self._pending is not None:
            return
        cluster, rng = self._cluster, self._rng
        if self._transport is None or self._transport.is_closing():
            self._reader, self._replies = hiredis.Reader(), []
            loop = cluster.client_loop
            with loop.inside():
                self._transport = cluster.streams.connect(loop, self, port_of(self.home))
            if self._transport is None:
                self._think(0.1)
                return
        number = rng.randrange(cluster.profile.keys)
        value = f"v{cluster.next_command()}"
        register, counter, listed = f"r{number}", f"c{number}", f"l{number}"
        draw = rng.randrange(11)
        match draw:
            case 0 | 1:
                self._send("get", register, None, ["GET", register], result=self._seen)
            case 2:
                self._send("set", register, value, ["SET", register, value], result=_nothing)
            case 3:
                self._send("delete", register, None, ["DEL", register], result=lambda replies: bool(replies[0]))
            case 4:
                script = ["EVAL", COMPARE_AND_SET, "1", register, self._last_seen, value]
                swap = (self._last_seen, value)
                self._send("cas", register, swap, script, result=lambda replies: bool(replies[0]))
            case 5:
                self._send("add", counter, 1, ["INCR", counter], result=lambda replies: int(replies[0]))
            case 6:
                transaction = ["MULTI"], ["INCRBY", counter, "2"], ["GET", counter], ["EXEC"]
                self._send("add", counter, 2, *transaction, result=self._executed)
            case 7:
                self._send("total", counter, None, ["GET", counter], result=lambda replies: int(replies[0] or 0))
            case 8:
                self._send("push", listed, value, ["RPUSH", listed, value], result=lambda replies: int(replies[0]))
            case 9:
                read = ["LRANGE", listed, "0", "-1"]
                self._send("list", listed, None, read, result=lambda replies: tuple(one.decode() for one in replies[0]))
            case _:
                self._expire()

    def _seen(self, replies: list[Any]) -> Value:
        value = None if replies[0] is None else str(replies[0].decode())
        self._last_seen = value or ""
        return value

    def _executed(self, replies: list[Any]) -> Value:
        total, shown = replies[-1]
        if int(shown) != total:
            self._cluster.world.fail(Violation(f"MULTI is not atomic: INCRBY said {total}, GET {shown}"))
        return int(total)

    def _expire(self) -> None:
        """Check a key that only this client writes. It may expire too late, but never too early."""
        key, now = f"e{self._name}", self._cluster.world.now
        if self._expiring is None:
            seconds = self._rng.choice([0.5, 3.0, 10.0])

            def written(replies: list[Any]) -> Value:
                self._expiring = now, seconds
                return None

            self._send("set", key, "here", ["SET", key, "here", "PX", str(int(seconds * 1000))], result=written)
            return
        since, seconds = self._expiring

        def read(replies: list[Any]) -> Value:
            if replies[0] is None:
                self._expiring = None
                passed = self._cluster.world.now - since
                if passed < seconds * SHORTEST_SHARE:
                    message = f"{key} was to live for {seconds} s and is gone after {passed:.3f} s"
                    self._cluster.world.fail(Violation(message))
            return None

        self._send("get", key, None, ["GET", key], result=read)

    def _send(
        self, kind: str, key: str, argument: Value, *commands: list[str], result: Callable[[list[Any]], Value]
    ) -> None:
        assert self._transport is not None
        self._pending = pending = self._cluster.recorder.invoke(self._name, kind, key, argument)
        self._result, self._wanted, self._replies = result, len(commands), []
        with self._cluster.client_loop.inside():
            self._transport.write(b"".join(encode_command([word.encode() for word in one]) for one in commands))
        patience = 2 * self._cluster.profile.request_seconds + 1.0
        self._cluster.world.after(patience, partial(self._give_up, pending))

    def _give_up(self, pending: Pending) -> None:
        if pending is self._pending:
            self.disconnect()

    def disconnect(self) -> None:
        if self._transport is not None:
            self._transport.abort()
            self._end("unknown")

    def data_received(self, data: bytes) -> None:
        self._reader.feed(data)
        while (reply := self._reader.gets()) is not False:
            self._replies.append(reply)
        if self._pending is None or len(self._replies) < self._wanted:
            return
        last = self._replies[-1]
        if isinstance(last, hiredis.ReplyError):
            self._cluster.note(self._name, "refused", last)
            self._end("fail" if certainly_had_no_effect(str(last)) else "unknown")
        else:
            self._end("ok", self._result(self._replies))

    def connection_lost(self, error: Exception | None) -> None:
        self._transport = None
        self._end("unknown")

    def _end(self, outcome: str, result: Value = None) -> None:
        pending, self._pending = self._pending, None
        if pending is None:
            return
        if pending.key.startswith("e"):
            # `_expire` checks these keys, because the checker has no model for them.
            pending.fail()
            if outcome != "ok":
                self._expiring = None
        elif outcome == "ok":
            self._cluster.acknowledged += 1
            pending.ok(result)
        elif outcome == "fail":
            pending.fail()
        else:
            pending.unknown()
        if not self.stopped:
            self._think(0.0 if outcome == "ok" else 0.1)


def _nothing(replies: list[Any]) -> Value:
    return None
