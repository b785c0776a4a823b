"""Clients that cache what they read, with every option of CLIENT TRACKING."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from tests.kit.clients.resp import decode, words
from tests.kit.sim.node import SimNode
from tests.kit.sim.server.clients import READ_OF, Client, transaction
from tests.kit.sim.server.commands import Script, parse
from tests.kit.sim.server.connection import Connection
from tests.kit.sim.server.history import Request

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster

MODES = ("", "", "BCAST", "BCAST PREFIX t PREFIX f PREFIX j", "OPTIN", "OPTOUT")
"""The prefixes cover all keys of READ_OF."""
FORMS = ("pipeline", "pipeline", "transaction", "script")


class CachingClient(Client):
    def __init__(self, cluster: ServerCluster, node: SimNode) -> None:
        super().__init__(cluster, node)
        self._rng = rng = Random(cluster.rng.random())
        self._mode, self._noloop, self._redirects = rng.choice(MODES), rng.random() < 0.5, rng.random() < 0.25
        self._writes_left = rng.choice([0, 2, 4])

    async def _greet(self) -> None:
        connection, options = self.connection, self._mode + " NOLOOP" * self._noloop
        connection.cache = {}
        await super()._greet("HELLO 3" if not self._redirects or self._rng.random() < 0.5 else "HELLO 2")
        if self._redirects:
            options += f" REDIRECT {await self._open_receiver()}"
        await connection.send(tracking := Request(parse(f"CLIENT TRACKING ON {options}")))
        if tracking.reply == b"+OK\r\n":
            connection.hears_own_writes = not (self._noloop or self._redirects)
            self._cluster.counts.update(f"tracking: {word}" for word in options.split() if word.isupper())
        else:
            connection.close()

    async def _open_receiver(self) -> int:
        """Open the connection that gets the invalidations, and return its ID; 0 if that has failed."""
        receiver = Connection(self._cluster, self.connection.node)
        receiver.redirected_from, self.connection.receiver = self.connection, receiver
        asked = Request(parse("CLIENT ID"))
        listen = Request(parse(self._rng.choice(["HELLO 3", "SUBSCRIBE __redis__:invalidate"])))
        if await receiver.send(asked, listen) and not listen.reply.startswith(b"-"):
            return decode(asked.reply)
        return 0

    async def cached_read(self) -> None:
        """Read a key that is not cached, perhaps after changing it in the same pipeline, transaction or script."""
        rng, cluster, connection = self._rng, self._cluster, self.connection
        missing = [name for name in cluster.hot_keys if name not in connection.cache]
        writes = self._writes_left > 0 and rng.random() < 0.4
        if not (missing or writes):
            await connection.wait_for_invalidation(0.1)
            return
        self._writes_left -= writes
        name = rng.choice(cluster.hot_keys if writes else missing)
        changes = [self._change(name)] * writes
        requests = self._requests(rng.choice(FORMS), changes, parse(READ_OF[name]))
        if writes:
            requests[0].changes = name
        caches = not self._mode.startswith("OPT") or rng.random() < 0.8
        if caches:
            requests[-1].cached_as = name
        if self._mode == ("OPTIN" if caches else "OPTOUT"):
            requests.insert(-1, Request(words("CLIENT", "CACHING", "YES" if caches else "NO")))
        await connection.send(*requests)
        if writes and connection.hears_own_writes and self._mode != "OPTIN":
            await self._change_own_key()

    async def _change_own_key(self) -> None:
        """No other client changes this key, so only the own write can invalidate it."""
        connection, name = self.connection, f"t{self.connection.name}"
        read, write = Request(parse(f"GET {name}")), Request(parse(f"INCR {name}"))
        read.cached_as = write.changes = name.encode()
        for request in (read, write, Request(parse("CLIENT ID"))):  # the own node answers the last one at once
            await connection.send(request)
        connection.cache.pop(name.encode(), None)

    def _requests(self, form: str, changes: list, read: list) -> list[Request]:
        if form == "script" and "scripts" in self._features:
            return [Request(Script("EVAL", [*changes, read], "call"))]
        if form == "transaction":
            return [transaction([*changes, read])]
        return [Request(argv) for argv in (*changes, read)]
