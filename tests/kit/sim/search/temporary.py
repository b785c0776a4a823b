"""The life of a TEMPORARY index. No request causes the expiry, so the client judges its replies without the model.

The index must not expire early, whoever leads. In the end its documents must be gone, and all other keys must be there.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from tests.conformance.words import Words
from tests.kit.clients.resp import decode, words
from tests.kit.sim.profile import CLOCK_DRIFT
from tests.kit.sim.search.clients import SearchClient
from tests.kit.sim.server.commands import Script
from tests.kit.sim.server.history import Request
from tests.kit.sim.violation import expect

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster

DATABASE = 12
_IDLE_SECONDS = 1
_DOCUMENTS = 12


class TemporaryIndexClient:
    def __init__(self, cluster: ServerCluster) -> None:
        self._cluster = cluster
        self._rng = cluster.search.rng
        self._name = b""
        """Also the prefix of the keys."""
        self._documents: list[bytes] = []
        self._used_at = 0.0
        """When the last request was sent that has certainly used the index."""
        self._has_expired = False
        self._staying: set[bytes] = set()
        self._uncertain: set[bytes] = set()
        """The keys of writes without a reply."""

    async def work(self) -> None:
        await self._create()
        for _ in range(self._rng.randint(1, 3)):
            await asyncio.sleep(self._rng.uniform(0.3, 0.7) * _IDLE_SECONDS)
            await self._rng.choice([self._search, self._search, self._write])()
            self._maybe_change_leader()
        while not self._has_expired:
            await self._wait_until_leader_lacks(self._name)
            await self._write()
        self._maybe_change_leader()
        await self._wait_until_leader_lacks(b"")
        lost = self._staying - await self._keys_after_deletion()
        expect(not lost, f"a temporary index has deleted {sorted(lost)}")
        self._cluster.counts["expired temporary indexes"] += 1

    async def _keys_after_deletion(self) -> set[bytes]:
        """If a document is never deleted, the run fails at its time limit."""
        while True:
            keys = await self._ask(words("KEYS", self._name + b"*"))
            if keys is not None and set(keys) <= self._staying | self._uncertain:
                return set(keys)
            await asyncio.sleep(0.2)

    async def _ask(self, *commands: Words) -> Any:
        """Send a command, or a script with several, to any node. Return the decoded reply, or None after a fault.

        In some seeds, a transaction may have only a few arguments."""
        client = SearchClient(self._cluster, self._cluster.running_node())
        request = Request(Script("EVAL", list(commands), "pcall") if len(commands) > 1 else commands[0])
        was_executed = await client.select(DATABASE, may_use_resp3=False) and await client.send(request)
        client.close()
        await asyncio.sleep(0 if was_executed else 0.05)
        return decode(request.reply) if was_executed else None

    async def _create(self) -> None:
        """Each attempt has its own name, because an attempt without a reply may still be executed."""
        while True:
            self._name = name = b"brief%d:" % self._cluster.history.moment()
            self._documents = [name + b"%d" % number for number in range(_DOCUMENTS)]
            self._used_at, self._staying = self._cluster.world.now, {name + b"rejected"}
            options = ("PREFIX", 1, name, "FILTER", "@n > 0", "TEMPORARY", _IDLE_SECONDS, "SKIPINITIALSCAN")
            writes = [
                words("HSET", key, "n", int(key in self._documents)) for key in (*self._documents, *self._staying)
            ]
            if await self._ask(words("FT.CREATE", name, *options, "SCHEMA", "n", "NUMERIC"), *writes):
                return

    async def _search(self) -> None:
        sent_at = self._cluster.world.now
        if (reply := await self._ask(words("FT.SEARCH", self._name, "*", "LIMIT", 0, 0))) is not None:
            exists = isinstance(reply, list)
            expect(reply == [_DOCUMENTS] if exists else b"no such index" in reply.text, f"a search has got {reply}")
            self._note_use(sent_at, exists)

    async def _write(self) -> None:
        """A write counts even if it changes no indexed value."""
        sent_at, keys = self._cluster.world.now, self._rng.sample(self._documents, 3)
        writes = [words("HSET", key, *self._rng.choice([("n", 1), ("n", 2), ("other", 1)])) for key in keys]
        if (replies := await self._ask(words("FT._LIST"), *writes)) is None:
            self._uncertain.update(keys)
            return
        self._note_use(sent_at, self._name in replies[0])
        if self._has_expired:
            self._staying.update(keys)

    def _note_use(self, sent_at: float, exists: bool) -> None:
        if exists:
            expect(not self._has_expired, "a temporary index is back after its expiry")
            self._used_at = sent_at
        else:
            idle = self._cluster.world.now - self._used_at
            expect(idle * (1 + CLOCK_DRIFT) >= _IDLE_SECONDS, f"a temporary index has expired after {idle:.3f} s")
            self._has_expired = True

    async def _wait_until_leader_lacks(self, name: bytes) -> None:
        """Look into the leader, so that the next request can come between two steps. An expired index is named b""."""
        while True:
            leader = await self._cluster.serving()
            if all(index.listing.name != name for index in leader.process.redis.state.indexes.all):
                return
            await asyncio.sleep(0.003)

    def _maybe_change_leader(self) -> None:
        cluster, faults = self._cluster, self._cluster.faults
        if (leader := cluster.leader()) and self._rng.random() < 0.5:
            [fault] = self._rng.choices([faults.transfer, faults.kill, faults.isolate], [8, 1, 1])
            cluster.note("", "fault", fault.__name__)
            cluster.world.after(0, lambda: fault(leader, 1.5) if leader is cluster.leader() else None)
