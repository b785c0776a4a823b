"""The loads of Redis clients, and those of background work. Each has `write`, and `run` for when the data are cold."""

from __future__ import annotations

import asyncio

from tests.kit.clients.resp import ErrorLine
from tests.kit.sim.pressure.clients import Client
from tests.kit.sim.violation import expect

RECORDS = 500
"""Reading them one after the other takes twice as long as a pause may."""
NUMBERS = range(RECORDS)
CLIENTS = 50
DECLARED_KEYS = "local values = {} for at, key in ipairs(KEYS) do values[at] = redis.call('GET', key) end return values"
COMPUTED_KEYS = "local sum = 0 for n = 0, ARGV[1] - 1 do sum = sum + #redis.call('GET', 'key' .. n) end return sum"


def key(number):
    return b"key%d" % number


def value(number):
    """Too long for the compact form of a collection."""
    return b"%0100d" % number


def pairs(numbers):
    return [word for number in numbers for word in (key(number), value(number))]


class Load:
    removes_any_key = False

    def __init__(self, cluster, rng):
        self.cluster = cluster
        self.rng = rng

    async def write(self):
        await self.ask(["MSET", *pairs(NUMBERS)])

    async def ask(self, *commands):
        """Send a pipeline on a new connection to any node. No command may fail."""
        replies = await Client(self.cluster).ask(*commands)
        errors = [reply for reply in replies if isinstance(reply, ErrorLine)]
        expect(not errors, f"{commands[0][0]} or a later command fails: {errors[:1]}")
        return replies

    async def expect_reply(self, right_reply, *commands):
        """Check the reply to the last command."""
        reply = (await self.ask(*commands))[-1]
        expect(reply == right_reply, f"{commands[-1][0]} answers {reply!s:.200} instead of {right_reply!s:.200}")

    def shuffled(self, count=RECORDS):
        return self.rng.sample(NUMBERS, count)

    def shares(self, clients):
        """Divide all records among this many clients."""
        numbers = self.shuffled()
        return [numbers[client::clients] for client in range(clients)]

    async def until(self, is_done):
        """Wait without being a client."""
        while not is_done(await self.cluster.serving()):  # noqa: ASYNC110  # no event reports this
            await asyncio.sleep(0.05)

    async def until_backlogs_are_empty(self):
        def is_idle(leader):
            with leader.loop.inside():
                chores = [chore for scheduler in leader.process.schedulers for chore in scheduler.chores]
                return not leader.store.view.peek(lambda _: any(chore.backlog() for chore in chores))

        await self.until(is_idle)


class LargeMgets(Load):
    async def run(self):
        batches = [self.shuffled(self.rng.choice([400, RECORDS])) for _ in range(self.rng.choice([1, 6]))]
        await asyncio.gather(*(self.expect_reply([*map(value, some)], ["MGET", *map(key, some)]) for some in batches))


class ManyClients(Load):
    """No single request is long, but all arrive at the same time."""

    async def run(self):
        await asyncio.gather(*map(self._use, self.shares(CLIENTS)))

    async def _use(self, numbers):
        if self.rng.random() < 0.5:
            await self.expect_reply([*map(value, numbers)], ["MGET", *map(key, numbers)])
        else:
            replies = await self.ask(*(["GET", key(number)] for number in numbers))
            expect(replies == [*map(value, numbers)], "a pipeline of GETs has wrong replies")


class LongPipeline(Load):
    async def run(self):
        numbers = self.shuffled()
        forms = self.rng.choice([[("GET",)], [("GETDEL",)], [("GET",), ("GETSET", "new"), ("GETEX", "EX", 1000)]])
        commands = [[name, key(number), *rest] for number in numbers for name, *rest in [self.rng.choice(forms)]]
        expect(await self.ask(*commands) == [*map(value, numbers)], "a long pipeline has wrong replies")


class LargeWrites(Load):
    async def run(self):
        await asyncio.gather(*map(self._change, self.shares(self.rng.choice([1, 1, CLIENTS]))))

    async def _change(self, numbers):
        if self.rng.random() < 0.5:
            await self.ask(["MSET", *pairs(numbers)])
        await self.expect_reply(len(numbers), [self.rng.choice(["DEL", "UNLINK"]), *map(key, numbers)])


class Transactions(Load):
    async def run(self):
        await asyncio.gather(*map(self._transact, self.shares(self.rng.choice([1, 1, CLIENTS]))))

    async def _transact(self, numbers):
        name = self.rng.choice(["GET", "GETDEL"])
        watch = [["WATCH", *map(key, numbers)]] * self.rng.randrange(2)
        commands = [*watch, ["MULTI"], *([name, key(number)] for number in numbers), ["EXEC"]]
        await self.expect_reply([*map(value, numbers)], *commands)


class Scripts(Load):
    async def run(self):
        name = self.rng.choice(["EVAL", "EVAL_RO"])
        if self.rng.random() < 0.5:
            await self.expect_reply(RECORDS * len(value(0)), [name, COMPUTED_KEYS, 0, RECORDS])
        else:
            await asyncio.gather(
                *(
                    self.expect_reply([*map(value, some)], [name, DECLARED_KEYS, len(some), *map(key, some)])
                    for some in self.shares(self.rng.choice([1, CLIENTS]))
                )
            )


class Queue(Load):
    """Scripts pop IDs, and compute the keys of their jobs."""

    JOBS = 80
    POP = """local id = redis.call('LPOP', KEYS[1])
        return {redis.call('GET', 'job:' .. id), redis.call('DEL', id .. ':lock')}"""

    async def write(self):
        jobs = [word for number in range(self.JOBS) for word in (f"job:{number}", value(number))]
        await self.ask(["MSET", *jobs], ["RPUSH", "queue", *range(self.JOBS)])

    async def run(self):
        for number in range(self.JOBS):
            await self.expect_reply([value(number), 0], ["EVAL", self.POP, 1, "queue"])


class Scans(Load):
    async def run(self):
        if self.rng.random() < 0.5:
            [keys] = await self.ask(["KEYS", "key*"])
        else:
            cursor, keys = None, []
            while cursor != b"0":
                [[cursor, page]] = await self.ask(["SCAN", cursor or 0, "MATCH", "key*", "COUNT", 1000])
                keys += page
        expect(set(keys) == {*map(key, NUMBERS)}, f"a scan finds {len(set(keys))} of {RECORDS} keys")


class LargeCollection(Load):
    """One command uses all elements of a hash, a list, a set or a sorted set."""

    def __init__(self, cluster, rng):
        super().__init__(cluster, rng)
        fields, values = [*map(key, self.shuffled())], [*map(value, self.shuffled())]
        scored = [word for number in NUMBERS for word in (number, value(number))]
        self._creation, commands = rng.choice(
            [
                (["HSET", *pairs(NUMBERS)], [["HGETALL"], ["HMGET", *fields], ["HDEL", *fields], ["HSCAN", 0]]),
                (["HSET", *pairs(NUMBERS)], [["HSET", *pairs(self.shuffled())], ["HVALS"], ["COPY", "copy"], ["DUMP"]]),
                (["RPUSH", *values], [["LRANGE", 0, -1], ["LPOP", RECORDS], ["LREM", 0, "none"], ["LTRIM", 1, 1]]),
                (["SADD", *values], [["SMEMBERS"], ["SMISMEMBER", *values], ["SREM", *values], ["SPOP", RECORDS - 1]]),
                (["ZADD", *scored], [["ZRANGE", 0, -1], ["ZREM", *values], ["ZPOPMIN", RECORDS], ["ZADD", *scored]]),
            ]
        )
        self._command = rng.choice(commands)
        cluster.note("", "command", self._command[0])

    async def write(self):
        await self.ask([self._creation[0], "large", *self._creation[1:]])

    async def run(self):
        await self.ask([self._command[0], "large", *self._command[1:]], ["DEL", "large"])
        await self.until_backlogs_are_empty()


class LargeRemoval(Load):
    """One command removes most of a key, beside a client that writes another key."""

    MAX_WRITE_SECONDS = 0.15

    def __init__(self, cluster, rng):
        super().__init__(cluster, rng)
        cluster.thresholds |= {"deleted_singly": 50, "trimmed_singly": 50, "uncounted_units": 20, "cleared_records": 50}
        cluster.thresholds |= {"chunk_elements": 2, "page_chunks": 8}
        entries = [["XADD", "large", number + 1, "f", value(number)] for number in NUMBERS]
        scored = [["ZADD", "large", *(word for number in NUMBERS for word in (number, value(number)))]]
        readers = [["XREADGROUP", "GROUP", "g", name, "COUNT", 400, "STREAMS", "large", ">"] for name in "ab"]
        cases = [
            (entries, ["XTRIM", "large", "MINID", 401], 400),
            (scored, ["ZREMRANGEBYSCORE", "large", 50, 449], 400),
            (scored, ["ZREM", "large", *map(value, self.shuffled(400))], 400),
            ([["RPUSH", "large", *map(value, NUMBERS)]], ["LTRIM", "large", 200, 299], b"OK"),
            (
                [*entries, ["XGROUP", "CREATE", "large", "g", 0], *readers],
                ["XGROUP", "DELCONSUMER", "large", "g", "a"],
                400,
            ),
        ]
        self._creation, self._removal, self._reply = cases[cluster.seed // 50 % len(cases)]
        cluster.note("", "command", self._removal[0])

    async def write(self):
        await self.ask(*self._creation)

    async def run(self):
        writer, world = Client(self.cluster), self.cluster.world
        await writer.ask(["SET", "other", 0])
        removal = self.cluster.spawn(self._remove())
        while not removal.done():
            began = world.now
            await writer.ask(["INCR", "other"])
            expect(world.now - began <= self.MAX_WRITE_SECONDS, f"another write has taken {world.now - began:.3f} s")
            await asyncio.sleep(0.01)

    async def _remove(self):
        await self.expect_reply(self._reply, self._removal)
        await self.until_backlogs_are_empty()


class MassExpiry(Load):
    LIFE_SECONDS = 4

    async def write(self):
        await self.ask(*(["SET", key(number), value(number), "EX", self.LIFE_SECONDS] for number in self.shuffled()))

    async def run(self):
        await asyncio.sleep(self.LIFE_SECONDS)
        await self.until_backlogs_are_empty()
        await self.expect_reply(1, ["DBSIZE"])


class FlushAll(Load):
    removes_any_key = True

    async def run(self):
        await self.expect_reply(0, ["FLUSHALL", self.rng.choice(["SYNC", "ASYNC"])], ["DBSIZE"])
        await self.until_backlogs_are_empty()


class Eviction(Load):
    removes_any_key = True

    async def write(self):
        await self.ask(*(["SET", key(number), value(number) * 4, "EX", 1000 + number] for number in NUMBERS))

    async def run(self):
        policy = self.rng.choice(["allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-ttl"])
        maxmemory = RECORDS * len(value(0))
        await self.ask(["CONFIG", "SET", "maxmemory", maxmemory, "maxmemory-policy", policy], ["SET", "new", 1])
        await self.until(lambda leader: leader.process.redis.state.memory.used() <= 1.2 * maxmemory)


class Search(Load):
    async def write(self):
        await self.ask(["CONFIG", "SET", "json-and-search", "yes"])
        for node in self.cluster.nodes.values():
            await self.until(lambda _, node=node: node.process.redis.state.routes.has_modules)
        await self.ask(["FT.CREATE", "index", "PREFIX", 1, "key", "SCHEMA", "n", "NUMERIC"])
        await self.ask(*(["HSET", key(number), "n", number] for number in NUMBERS))

    async def run(self):
        if self.rng.random() < 0.7:
            index = await self._fill_another_index() if self.rng.random() < 0.5 else "index"
            [reply] = await self.ask(["FT.SEARCH", index, "*", "LIMIT", 0, RECORDS])
            documents = dict(zip(reply[1::2], reply[2::2], strict=True))
            expect(documents == {key(n): [b"n", b"%d" % n] for n in NUMBERS}, "a search has wrong results")
        else:
            await self.expect_reply(1, ["FT.DROPINDEX", "index", "DD"], ["DBSIZE"])
        await self.until_backlogs_are_empty()

    async def _fill_another_index(self):
        """Return its name. The steps are short, because another client writes."""
        await self.ask(["FT.CREATE", "another", "PREFIX", 1, "key", "SCHEMA", "n", "TAG"])
        filled = asyncio.ensure_future(self.until_backlogs_are_empty())
        while not filled.done():
            await self.ask(["SET", "hot", 1])
            await asyncio.sleep(0.05)
        await filled
        return "another"


REDIS_LOADS = (
    LargeMgets,
    MassExpiry,
    ManyClients,
    LongPipeline,
    LargeWrites,
    Transactions,
    Scripts,
    Scans,
    LargeCollection,
    FlushAll,
    Eviction,
    Search,
)
