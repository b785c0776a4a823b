"""The Redis clients. Each kind of request is a method, and a seed uses a few of them.

Besides the keys of the generators, they use some whose types never change, so that no write goes unnoticed: the
counters `from`, `to` and `ends`, the string `text`, the hash `fields`, the lists `jobs` and `done`, the sorted set
`ranks`, the stream `events`, the document `json`, and the strings `large0` to `large5`.
"""

from __future__ import annotations

import asyncio
from itertools import chain
from typing import TYPE_CHECKING

from tests.conformance.words import Words, key
from tests.kit.clients.resp import OK, decode, words
from tests.kit.references.redis_server import Server
from tests.kit.sim.node import SimNode
from tests.kit.sim.server import bloom_and_suggestions, documents
from tests.kit.sim.server.commands import LOADED, SMALL_ENCODINGS, Script, hungry_body, load_library, parse
from tests.kit.sim.server.connection import Connection
from tests.kit.sim.server.history import Request
from tests.kit.sim.server.replies import NILS

if TYPE_CHECKING:
    from tests.kit.sim.server.cluster import ServerCluster

DATABASES = (0, 1)
TEXT = "0" * 40
READ_OF = {
    b"from": "GET from",
    b"to": "MGET to to",
    b"text": "GET text",
    b"fields": "HGETALL fields",
    b"jobs": "LRANGE jobs 0 -1",
    documents.HOT_KEY: "JSON.GET json $.log",
}
CHANGE_OF = {
    b"from": "DECRBY from {}",
    b"to": "INCRBY to {}",
    b"text": "SETRANGE text 20 {:03}",
    b"fields": "HINCRBY fields f1 {}",
    b"jobs": "RPUSH jobs {}",
    documents.HOT_KEY: "JSON.ARRAPPEND json $.log {}",
}
FINAL_READS = {
    Server.VALKEY: ("DUMP KEY", "PEXPIRETIME KEY"),
    # Redis dumps streams with other details.
    Server.REDIS_8: ("GET KEY", "HGETALL KEY", "LRANGE KEY 0 -1", "ZUNION 1 KEY WITHSCORES", "XINFO STREAM KEY FULL"),
}
WAITS = (
    ("BLPOP jobs {seconds}", "RPUSH jobs {}"),
    ("BRPOP done jobs {seconds}", "LPUSH jobs {}"),
    ("BLMOVE jobs done LEFT RIGHT {seconds}", "RPUSH jobs {} more"),
    ("BLMPOP {seconds} 1 jobs LEFT COUNT 2", "RPUSH jobs {}"),
    ("BZPOPMIN ranks {seconds}", "ZADD ranks {0} m{0}"),
    ("XREAD BLOCK {ms} STREAMS events {number}-0", "XADD events {}-1 f v"),
    ("XREADGROUP GROUP all one BLOCK {ms} STREAMS events >", "XADD events {}-1 f v"),
)
"""Blocking commands, each with a command that ends its wait."""


def transaction(queue: list[Words], **facts) -> Request:
    return Request([b"EXEC"], queue, **facts)


class Client:
    def __init__(self, cluster: ServerCluster, node: SimNode) -> None:
        self._cluster = cluster
        self._rng = cluster.rng
        self._features = cluster.features
        self._commands = cluster.commands
        self.connection = Connection(cluster, node)

    async def work(self, kinds: list[str]) -> None:
        cluster, rng = self._cluster, self._rng
        await self._greet()
        while await cluster.next_request(counted="cached_read" not in kinds):
            if not self.connection.open:
                self.connection = Connection(cluster, cluster.running_node())
                await self._greet()
            kind = rng.choice(kinds)
            cluster.counts[f"request: {kind}"] += 1
            await getattr(self, kind)()

    async def _greet(self, *commands: str) -> None:
        connection, greeting = self.connection, list(commands)
        if not greeting and self._rng.random() < 0.2:
            greeting = ["HELLO 3"]
        if greeting and not await connection.send(*[Request(parse(one)) for one in greeting]):
            connection.close()

    async def _send(self, *requests: Request) -> bool:
        # The reports of the nodes could not tell equal requests apart.
        different = {one.name if one.name == b"XREAD" else tuple(one.argv): one for one in requests}
        long = any(one.queue or isinstance(one.argv, Script) for one in requests)
        self._cluster.aimed_faults.aim_at(self.connection, long)
        return await self.connection.send(*different.values())

    # -- parts of requests --------------------------------------------------------------------------------------------

    def _change(self, name: bytes = b"") -> Words:
        rng, cluster = self._rng, self._cluster
        if not name and "blocking" in self._features and rng.random() < 0.4:
            return parse(cluster.wait[1].format(cluster.next_command()))
        return parse(CHANGE_OF[name or rng.choice(cluster.hot_keys)].format(cluster.next_command()))

    def _of_databases(self) -> Words:
        choices = ["SELECT 0", "SELECT 0", "SELECT 1", "SELECT 1", "DBSIZE", "MOVE from 1"]
        if "flushes" in self._features:
            choices += ["FLUSHDB", "FLUSHDB", "FLUSHDB" if "search" in self._features else "FLUSHALL"]
            choices += ["SWAPDB 0 1"] * ("tracking" not in self._features)  # as in Valkey, it invalidates nothing
        return parse(self._rng.choice(choices))

    def _large(self) -> Words:
        rng = self._rng
        name = f"large{rng.randint(1, 5)}"
        return rng.choice([parse(f"COPY large0 {name} REPLACE"), words("SET", name, self._large_value())])

    def _large_value(self) -> bytes:
        return b"%04d" % self._cluster.next_command() * (self._cluster.large_bytes // 4)

    def _body(self) -> list[Words]:
        """Return the commands of a transaction or script. The first and the last show whether it is whole."""
        rng = self._rng
        body = self._commands.several(4)
        most = 12 if "disconnects" in self._features else 3  # it must still run when the leader hears of that
        body += [parse(f"APPEND text {rng.randrange(10)}")] * rng.choice([0, 0, 1, most])
        if "databases" in self._features:
            body += [self._of_databases() for _ in range(rng.randint(0, 2))]
        if "large" in self._features and rng.random() < 0.3:
            body += [self._large() for _ in range(rng.randint(1, 3))]
        if "messages" in self._features:
            body.append(words("PUBLISH", "news", self._cluster.next_command()))
        rng.shuffle(body)
        return [self._change(), *body, rng.choice([self._change(), parse("INCR ends")])]

    def _script(self) -> Script:
        limit = self._cluster.script_bytes
        if limit and self._rng.random() < 0.4:
            body = hungry_body(int(limit * self._rng.uniform(0.1, 1.2)))
            return Script("EVAL", self._body(), self._rng.choice(["call", "pcall"]), body)
        name = self._rng.choice(["EVAL", "EVALSHA", "FCALL"] if "functions" in self._features else ["EVAL"])
        return Script(name, self._body(), self._rng.choice(["call", "pcall", "pcall"]))

    def _queue(self) -> list[Words]:
        rng, queue = self._rng, self._body()
        if "scripts" in self._features and rng.random() < 0.3:
            queue.insert(rng.randrange(len(queue)), self._script())
        if "functions" in self._features and rng.random() < 0.2:
            queue.insert(0, load_library(self._cluster.next_command()))
        return queue

    def _single(self) -> Request:
        rng = self._rng
        chance = rng.random()
        if chance < 0.15:
            return Request(self._change(), small=True)
        if chance < 0.3:
            return Request(parse(READ_OF[rng.choice(self._cluster.hot_keys)]))
        if chance < 0.4 and "databases" in self._features:
            return Request(self._of_databases())
        return Request(self._commands.single())

    def _singles(self, least: int, most: int) -> list[Request]:
        return [self._single() for _ in range(self._rng.randint(least, most))]

    # -- kinds of requests --------------------------------------------------------------------------------------------

    async def command(self) -> None:
        await self._send(self._single())

    async def change(self) -> None:
        await self._send(Request(self._change(), small=True))

    async def pipeline(self) -> None:
        await self._send(*self._singles(2, 8))

    async def multi(self) -> None:
        queue = self._queue()
        selects = any(argv[0] == b"SELECT" for argv in queue)
        await self._send(*self._singles(0, 1), transaction(queue), *self._singles(0, 0 if selects else 1))

    async def examples(self) -> None:
        await self._send(transaction([self._change(), *self._commands.example(), parse("INCR ends")]))

    async def scripts(self) -> None:
        await self._send(*self._singles(0, 1), Request(self._script()), *self._singles(0, 1))

    async def functions(self) -> None:
        read = Script(self._rng.choice(["EVAL_RO", "EVALSHA_RO"]), [parse("GET from"), parse("GET text")], "call")
        await self._send(Request(parse("FCALL_RO version 0")), Request(read))

    async def modes(self) -> None:
        """Change within a pipeline how replies are sent."""
        rng = self._rng
        change = rng.choice(
            [Request(words("HELLO", 5 - self.connection.protocol)), Request(self._change(), silent=True)]
        )
        await self._send(*self._singles(0, 2), change, Request(parse("HMGET fields f1 none")), *self._singles(0, 1))

    async def large(self) -> None:
        """Send requests that fit into an entry alone, but not together."""
        requests = [Request(self._large()) for _ in range(self._rng.randint(3, 8))]
        requests += [Request(self._change(), small=True), Request(parse("GET large1"))]
        self._rng.shuffle(requests)
        await self._send(*requests)

    async def watch(self) -> None:
        """Read a key, and change it unless another client has."""
        rng = self._rng
        name = rng.choice(self._cluster.hot_keys)
        watch = Request([b"WATCH", name, *[key(rng)] * (rng.random() < 0.3)])
        queue = [self._change(name), *(self._queue() if rng.random() < 0.3 else [])]
        read = Request(parse(READ_OF[name]))
        commit = transaction(queue, watch=watch, small=len(queue) == 1)
        steps = rng.choice([*[[[watch], [read], [commit]]] * 3, [[watch, read], [commit]], [[watch, read, commit]]])
        for step in steps:
            if not await self._send(*step) and commit.reply not in NILS:
                self.connection.close()  # it may still watch

    async def wait(self) -> None:
        cluster, ms = self._cluster, self._rng.choice([0, 0, 5, 50])
        await self._send(
            Request(parse(cluster.wait[0].format(seconds=ms / 1000, ms=ms, number=cluster.next_command())))
        )

    # -- the beginning and the end ------------------------------------------------------------------------------------

    async def prepare(self) -> None:
        commands = [parse(f"SET text {TEXT}"), parse("HSET fields f1 0 f2 0 f3 0 f4 0 f5 0 f6 0")]
        if "encodings" in self._features:
            commands.insert(0, words("CONFIG", "SET", *chain(*SMALL_ENCODINGS.items())))
        if "blocking" in self._features and "GROUP" in self._cluster.wait[0]:
            commands += [parse("XGROUP CREATE events all 0 MKSTREAM"), parse("XGROUP CREATECONSUMER events all one")]
        if "functions" in self._features:
            commands += [load_library(0), words("SCRIPT", "LOAD", LOADED)]
        if "large" in self._features:
            commands.append(words("SET", "large0", self._large_value()))
        if self._commands.documents:
            await self.turn_on_modules()
            commands += self._commands.documents.preparation()
        if self._commands.ranges:
            commands += self._commands.ranges.preparation()
        await self.connection.send(*map(Request, commands))

    async def turn_on_modules(self) -> None:
        while not await self.connection.send(request := Request(documents.TURN_ON)) or request.reply != OK:
            await asyncio.sleep(0.05)
            self.connection = Connection(self._cluster, await self._cluster.serving())
        # A follower knows the commands only after it has applied the setting. No event reports that, so poll.
        for node in self._cluster.nodes.values():
            while node.running and not node.process.redis.state.routes.has_modules:  # noqa: ASYNC110
                await asyncio.sleep(0.001)

    async def change_once(self) -> bool:
        """Return whether the write was executed."""
        return await self.connection.send(Request(self._change(), small=True))

    async def subscribe(self) -> None:
        await self.connection.send(Request(parse("HELLO 3")), Request(parse("SUBSCRIBE news")))

    def _final_reads(self, name: bytes) -> tuple[str, ...]:
        if name in bloom_and_suggestions.FINAL_READS:
            return bloom_and_suggestions.FINAL_READS[name]
        is_document = name in (documents.HOT_KEY, *documents.KEYS)
        return documents.FINAL_READS if is_document else FINAL_READS[self._cluster.server]

    async def read_everything(self) -> bool:
        """Add all data to the history. Return False if the node could not answer."""
        await self._greet()
        for number in DATABASES:
            keys = Request(parse("KEYS *"))
            if not await self.connection.send(Request(words("SELECT", number)), Request([b"DBSIZE"]), keys):
                return False
            reads = [
                Request([name if word == b"KEY" else word for word in parse(read)])
                for name in decode(keys.reply)
                for read in self._final_reads(name)
            ]
            if reads and not await self.connection.send(*reads):
                return False
        return True
