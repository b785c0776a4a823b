"""The kinds of requests. Each is a method of `Caller`, which checks what the replies alone can show.

| tokens | take effect as |
|---|---|
| push | elements of the list `log` |
| count | counters with their names |
| job | elements of the list `jobs`, until a BLMOVE takes them |
| move | lists with their names, to which BLMOVE moves a job |
| event | entries of the stream `events` |
| item | items of the DynamoDB table |
"""

from __future__ import annotations

import asyncio
from collections import Counter
from itertools import chain, islice
from random import Random
from typing import TYPE_CHECKING, Any

from elastickv.thresholds import THRESHOLDS
from tests.kit.sim.forwarding import impatience
from tests.kit.sim.forwarding.connections import DynamoConnection, RedisConnection, Trouble
from tests.kit.sim.front_end import SHORTEST_SHARE
from tests.kit.sim.node import SimNode
from tests.kit.sim.streams import ResetStream
from tests.kit.sim.violation import expect

if TYPE_CHECKING:
    from tests.kit.sim.forwarding.cluster import ForwardingCluster

PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])"
PUSH_AND_ECHO = "return {redis.call('RPUSH', KEYS[1], ARGV[1]), table.concat(ARGV, '', 2)}"
TABLE = "counters"
USED_COMMANDS = (
    "blmove eval exec get hget hmget hset incr llen lrange mget multi rpush set unwatch watch xadd xrange xread"
)
"""The nodes of these runs have no others."""

KINDS = (
    "push",
    "count",
    "pipeline",
    "transaction",
    "split_transaction",
    "transactions",
    "watch",
    "script",
    "large_reply",
    "large_read",
    "large_request",
    "take_job",
    "read_event",
    "update_item",
    "impatient_set",
    "impatient_put",
)
FEEDERS = {"take_job": "add_job", "read_event": "add_event"}
"""The kinds that wait, each with the kind that ends the wait."""


def normal(*replies: object) -> bool:
    return not any(type(reply) is Trouble for reply in replies)


class Caller:
    """A client of one node."""

    def __init__(self, cluster: ForwardingCluster, node: SimNode, rng: Random) -> None:
        self.redis = RedisConnection(cluster, node)
        self.dynamo = DynamoConnection(cluster, node)
        self._cluster = cluster
        self._ledger = cluster.ledger
        self._rng = rng
        self._large = "".join(f"{number:09}," for number in range(cluster.entry_bytes // 18))
        """A value that fits into an entry, but not into a receipt. It is kept in a hash, because a string in tiny
        chunks would not fit."""
        self._copies = min(THRESHOLDS.relay_piece_bytes, 256 * THRESHOLDS.piece_bytes) // len(self._large) + 1
        """So many large values are sent in pieces. They are fewer if a reply would take thousands of turns."""

    async def send(self, kind: str) -> None:
        """Send one request of this kind, if the node listens."""
        if (self.dynamo if kind == "update_item" else self.redis).open():
            self._cluster.counts[f"request: {kind}"] += 1
            await getattr(self, kind)()
        else:
            await asyncio.sleep(0.1)

    # -- writes -------------------------------------------------------------------------------------------------------

    def _begin_push(self) -> tuple[str, int]:
        return self._ledger.token("push"), self._ledger.longest

    async def push(self) -> None:
        token, before = self._begin_push()
        self._ledger.pushed(token, (await self.redis.ask(f"RPUSH log {token}"))[0], before)

    async def count(self) -> None:
        token = self._ledger.token("count")
        (reply,) = await self.redis.ask(f"INCR {token}")
        self._ledger.replies[token] = reply
        expect(reply == 1 or not normal(reply), f"the first INCR of {token} got {reply}")

    async def pipeline(self) -> None:
        """Each read must see the writes before it, and none after it."""
        ledger = self._ledger
        length = ledger.longest
        tokens = [ledger.token("push") if self._rng.random() < 0.5 else "" for _ in range(self._rng.randint(2, 6))]
        replies = await self.redis.ask(*[f"RPUSH log {token}" if token else "LLEN log" for token in tokens])
        for token, reply in zip(tokens, replies, strict=True):
            if token:
                ledger.pushed(token, reply, length)
            else:
                ledger.saw_length(reply, length)
            length = reply if normal(reply) else length

    async def transaction(self, *, split: bool = False) -> None:
        ledger = self._ledger
        (token, before), counter = self._begin_push(), ledger.token("count")
        commands = ["MULTI", "LLEN log", f"RPUSH log {token}", f"INCR {counter}", "EXEC"]
        while split and len(commands) > 1:
            size = self._rng.randint(1, len(commands) - 1)
            await self.redis.ask(*commands[:size])
            del commands[:size]
        reply = (await self.redis.ask(*commands))[-1]
        ledger.replies[token] = ledger.replies[counter] = reply
        if normal(reply):
            expect(reply is not None and reply[1:] == [reply[0] + 1, 1], f"the transaction of {token} got {reply}")
            ledger.pushed(token, reply[1], before)

    async def split_transaction(self) -> None:
        await self.transaction(split=True)

    async def transactions(self) -> None:
        """Transactions and single writes of one pipeline take effect in its order."""
        ledger = self._ledger
        length = ledger.longest
        tokens = {ledger.token("push"): self._rng.random() < 0.7 for _ in range(self._rng.randint(2, 5))}
        requests = [
            ["MULTI", "LLEN log", f"RPUSH log {token}", "EXEC"] if whole else [f"RPUSH log {token}"]
            for token, whole in tokens.items()
        ]
        replies = iter(await self.redis.ask(*chain(*requests)))
        for token, commands in zip(tokens, requests, strict=True):
            *queued, reply = islice(replies, len(commands))
            if queued and normal(reply):
                expect(queued == ["OK", "QUEUED", "QUEUED"], f"the commands of {token} were answered with {queued}")
                expect(reply[1] == reply[0] + 1, f"the transaction of {token} got {reply}")
                reply = reply[1]
            ledger.pushed(token, reply, length)
            length = reply if normal(reply) else length

    async def watch(self) -> None:
        watched, seen = await self.redis.ask("WATCH guarded", "GET guarded")
        if not normal(watched, seen):
            await self.redis.ask("UNWATCH")  # otherwise the next EXEC may answer nil
            return
        token, before = self._begin_push()
        reply = (await self.redis.ask("MULTI", "INCR guarded", f"RPUSH log {token}", "EXEC"))[-1]
        if isinstance(reply, list):
            expect(reply[0] == int(seen or 0) + 1, f"{token} watched the value {seen}, and INCR got {reply[0]}")
            reply = reply[1]
        self._ledger.pushed(token, reply, before)

    async def script(self) -> None:
        token, before = self._begin_push()
        self._ledger.pushed(token, (await self.redis.ask(["EVAL", PUSH, "1", "log", token]))[0], before)

    async def update_item(self) -> None:
        token = self._ledger.token("item")
        reply = self._ledger.replies[token] = await self.dynamo.ask(
            "UpdateItem",
            TableName=TABLE,
            Key={"id": {"S": token}},
            UpdateExpression="ADD n :one",
            ExpressionAttributeValues={":one": {"N": "1"}},
            ReturnValues="UPDATED_NEW",
        )
        expect(not normal(reply) or reply == {"Attributes": {"n": {"N": "1"}}}, f"the first ADD to {token} got {reply}")

    async def hasty_count(self) -> None:
        """Only for runs without an outage: the write must take effect, although its client has closed."""
        connection = RedisConnection(self._cluster, self.redis.node)
        if connection.open(far_class=ResetStream):
            token = self._ledger.token("count")
            self._ledger.replies[token] = 1
            connection.send_and_leave(f"INCR {token}\r\n".encode())
            await self.count()

    async def impatient_set(self, *, uses_dynamodb: bool = False) -> None:
        client = impatience.ImpatientClient(self._cluster, uses_dynamodb=uses_dynamodb)
        await client.write_twice(self.redis.node, self._rng.choice([0.1, 0.3, 1.0]))

    async def impatient_put(self) -> None:
        await self.impatient_set(uses_dynamodb=True)

    # -- large requests and replies -----------------------------------------------------------------------------------

    async def large_reply(self) -> None:
        token, before = self._begin_push()
        reply = (await self.redis.ask("MULTI", f"RPUSH log {token}", "HGET large value", "EXEC"))[-1]
        self._pushed_with(token, reply, before, self._large)

    async def large_read(self) -> None:
        """The write has a receipt, and the read after it can be repeated."""
        token, before = self._begin_push()
        copies = self._rng.choice([1, 1, self._copies])
        length, values = await self.redis.ask(f"RPUSH log {token}", "HMGET large" + " value" * copies)
        self._ledger.pushed(token, length, before)
        expect(not normal(values) or values == [self._large] * copies, f"the values after {token} are damaged")

    async def large_request(self) -> None:
        token, before = self._begin_push()
        (reply,) = await self.redis.ask(["EVAL", PUSH_AND_ECHO, "1", "log", token, *[self._large] * self._copies])
        self._pushed_with(token, reply, before, self._large * self._copies)

    def _pushed_with(self, token: str, reply: Any, before: int, value: str) -> None:
        if normal(reply):
            expect(reply is not None and reply[1] == value, f"the value in the reply to {token} is damaged")
            reply = reply[0]
        self._ledger.pushed(token, reply, before)

    # -- blocking commands --------------------------------------------------------------------------------------------

    async def add_job(self) -> None:
        token = self._ledger.token("job")
        (self._ledger.replies[token],) = await self.redis.ask(f"RPUSH jobs {token}")

    async def take_job(self, seconds: float | None = None) -> object:
        seconds = self._rng.choice([0, 0.1, 1.0]) if seconds is None else seconds
        token = self._ledger.token("move")
        reply = self._ledger.replies[token] = await self._wait(f"BLMOVE jobs {token} LEFT RIGHT {seconds}", seconds)
        return reply

    async def add_event(self) -> None:
        ledger = self._ledger
        token = ledger.token("event")
        (reply,) = await self.redis.ask(f"XADD events * token {token}")
        ledger.replies[token] = reply
        if normal(reply):
            ledger.newest_event = max(ledger.newest_event, _event_id(reply))

    async def read_event(self, seconds: float | None = None) -> Any:
        seconds = self._rng.choice([0, 0.1, 1.0]) if seconds is None else seconds
        newest = self._ledger.newest_event
        reply = await self._wait(f"XREAD BLOCK {int(seconds * 1000)} STREAMS events $", seconds)
        if isinstance(reply, list):
            expect(_event_id(reply[0][1][0][0]) > newest, f"XREAD with $ after {newest} got {reply}")
        return reply

    async def _wait(self, command: str, seconds: float) -> Any:
        began = self._cluster.world.now
        (reply,) = await self.redis.ask(command)
        waited = self._cluster.world.now - began
        expect(reply is not None or 0 < seconds * SHORTEST_SHARE <= waited, f"{command} ended after {waited:.3f} s")
        return reply

    # -- the beginning and the end ------------------------------------------------------------------------------------

    async def prepare(self, kinds: tuple[str, ...]) -> None:
        """Create what these kinds of requests need."""
        replies = []
        if "large_reply" in kinds or "large_read" in kinds:
            self.redis.open()
            replies += await self.redis.ask(f"HSET large value {self._large}")
        tables = {"update_item": TABLE, "impatient_put": impatience.TABLE}
        for table in [table for kind, table in tables.items() if kind in kinds]:
            self.dynamo.open()
            created = await self.dynamo.ask(
                "CreateTable",
                TableName=table,
                KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                BillingMode="PAY_PER_REQUEST",
            )
            replies.append(created)
        expect(normal(*replies), f"a cluster without faults has answered {replies}")

    async def audit(self) -> bool:
        """Read all data, and have the ledger check it. Return False if the node could not answer."""
        ledger = self._ledger
        counters, moves = ledger.tokens("count"), ledger.tokens("move")
        self.redis.open()
        reads = [f"LRANGE {key} 0 -1" for key in ("log", "jobs", *moves)]
        replies = await self.redis.ask("MULTI", ["MGET", "none", *counters], "XRANGE events - +", *reads, "EXEC")
        table: Any = {"Items": []}
        if ledger.tokens("item"):
            self.dynamo.open()
            table = await self.dynamo.ask("Scan", TableName=TABLE, ConsistentRead=True)
        if not normal(replies[-1], table) or not await self._audit_last_values():
            return False
        counts, events, log, jobs, *taken = replies[-1]
        effects = Counter([*log, *jobs, *[job for some in taken for job in some], *[event[1][1] for event in events]])
        effects.update({token: int(count or 0) for token, count in zip(counters, counts[1:], strict=True)})
        effects.update({token: len(some) for token, some in zip(moves, taken, strict=True)})
        effects.update({item["id"]["S"]: int(item["n"]["N"]) for item in table["Items"]})
        ledger.check(effects, log, dict(zip(moves, taken, strict=True)))
        return True

    async def _audit_last_values(self) -> bool:
        ledger = self._ledger
        strings: Any = []
        table: Any = {"Items": []}
        if ledger.last_strings:
            (strings,) = await self.redis.ask(["MGET", *ledger.last_strings])
        if ledger.last_items:
            self.dynamo.open()
            table = await self.dynamo.ask("Scan", TableName=impatience.TABLE, ConsistentRead=True)
        if not normal(strings, table):
            return False
        items = {item["id"]["S"]: item["v"]["S"] for item in table["Items"]}
        ledger.check_last_values(dict(zip(ledger.last_strings, strings, strict=True)), items)
        return True


def _event_id(text: str) -> tuple[int, int]:
    milliseconds, _, number = text.partition("-")
    return int(milliseconds), int(number)
