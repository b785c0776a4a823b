"""A client that replaces the rules and the password of a user, and logs in as that user at any node."""

from __future__ import annotations

import asyncio
from random import Random
from typing import TYPE_CHECKING

from tests.kit.clients.resp import OK, words
from tests.kit.sim.server.connection import Connection
from tests.kit.sim.server.history import Request
from tests.kit.sim.violation import expect

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster

VERSIONS = 4
MAX_PATTERNS = 20


class UserChanges:
    def __init__(self, cluster: ServerCluster) -> None:
        self._cluster = cluster
        self._rng = Random(f"users/{cluster.seed}")

    async def work(self) -> None:
        cluster, rng = self._cluster, self._rng
        for version in range(VERSIONS):
            await asyncio.sleep(rng.random() * 8 * cluster.profile.think_seconds)
            admin, user = (Connection(cluster, rng.choice(list(cluster.nodes.values()))) for _ in range(2))
            patterns = [f"~{version}:{number}" for number in range(rng.randint(1, MAX_PATTERNS))]
            rules = ["reset", "on", f">{version}", *patterns, "(~other +get)", "+acl|getuser"]
            change = Request(words("ACL", "SETUSER", "app", *rules))
            is_acknowledged = await admin.send(change) and change.reply == OK
            if is_acknowledged:
                await self._try_old_password(user, version - 1)
                await self._log_in(user, version)
            admin.close()
            user.close()
            if change.unknown:
                return  # it may still replace a later version

    async def _try_old_password(self, user: Connection, version: int) -> None:
        """A node that cannot confirm its users may answer OK, but the session must never get anything."""
        login, read = Request(words("AUTH", "app", version)), Request(words("ACL", "GETUSER", "app"))
        if await user.send(login):
            self._cluster.counts["logins with old passwords"] += 1
            if login.reply == OK and await user.send(read):
                expect(read.reply.startswith(b"-"), f"{user.node.id} has opened a session for an old password")

    async def _log_in(self, user: Connection, version: int) -> None:
        """No node calls a password wrong that was acknowledged."""
        login = Request(words("AUTH", "app", version))
        if await user.send(login):
            expect(login.reply == OK, f"{user.node.id} refuses the newest password: {login.reply}")
            self._cluster.counts["logins with changed passwords"] += login.reply == OK
