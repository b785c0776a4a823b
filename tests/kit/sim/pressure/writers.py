"""The writes of the combined load, and what its clients know about the size of the data that they leave."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from struct import pack

from tests.kit.sim.pressure.clients import Client
from tests.kit.sim.pressure.other_apis import DynamoClient, GrpcClient
from tests.kit.sim.violation import expect

DIMENSIONS = 950
PART = "p" * 4 * DIMENSIONS
"""Like a vector, it nearly fills a page of LMDB. A value of three parts is split."""
PART_COST = 4608
"""The most space that a part takes, with the small records around it."""
SMALL_COST = 1024
DOCUMENT_COST = 2 * PART_COST + SMALL_COST
"""A hash with a vector, and its row."""
TTL_SECONDS = 2.5
"""Usually, the disk is full and the other program has come by then."""
LONG_TTL_SECONDS = 3600
RAW_KEYS = 3
REFUSALS = (b"disk full", b"OOM", b"EXECABORT")


@dataclass(slots=True)
class Datum:
    key: str
    least_bytes: int
    most_bytes: int
    """Bounds of the space that it takes while it is live, including its rows in an index."""
    delete: Callable[[], Awaitable[None]]
    lasting_bytes: int = 0
    """The part of `most_bytes` that stays after a deletion, because the manual promises that."""
    bytes_after_ttl: int | None = None
    """What is left of `most_bytes` after `TTL_SECONDS`; None if nothing expires."""
    refusal: bytes = b""
    """The error, if the write was refused. A part of a pipeline may still have been executed."""

    @property
    def live_bytes(self):
        return self.most_bytes if self.refusal or self.bytes_after_ttl is None else self.bytes_after_ttl


class Writer:
    """A client of all APIs. Each public method writes one `Datum`, which does not grow if a request is sent again."""

    def __init__(self, load, client):
        self._load = load
        self._client = client
        self._dynamo, self._grpc = DynamoClient(load.cluster), GrpcClient(load.cluster)
        self.ttl_seconds = 0
        """The TTL of the following Redis keys; 0 for none."""

    def _key(self, name):
        return f"{name}:{self._load.next_number()}"

    async def _send(self, key, least_bytes, most_bytes, *commands, bytes_after_ttl=None):
        if self.ttl_seconds:
            commands += (["PEXPIRE", key, int(self.ttl_seconds * 1000)],)
            bytes_after_ttl = 0 if self.ttl_seconds == TTL_SECONDS else bytes_after_ttl
        errors = await self._client.send(commands)
        expect(not self._load.unexpected(errors, *REFUSALS), f"{commands[0][0]} fails: {errors[:1]}")
        delete = partial(self._delete_key, key)
        return Datum(key, least_bytes, most_bytes, delete, 0, bytes_after_ttl, b"; ".join(errors))

    async def _delete_key(self, key):
        await self._load.cluster.insist(self._client, "DEL", key)

    # strings and hashes

    async def string(self):
        key = self._key("string")
        return await self._send(key, 2 * len(PART), 2 * PART_COST, ["SET", key, 2 * PART])

    def _document(self):
        """Return a key that an index covers, if there is one, and a vector."""
        number = self._load.next_number()
        return self._load.key(number), pack("<f", number + 1) * DIMENSIONS

    async def document(self):
        key, vector = self._document()
        return await self._send(key, len(PART), DOCUMENT_COST, ["HSET", key, "text", "a b", "n", 1, "v", vector])

    async def _expire_fields(self, key, most_bytes, bytes_after_ttl, *fields, before=()):
        command = ["HSETEX", key, "PX", int(TTL_SECONDS * 1000), "FIELDS", len(fields) // 2, *fields]
        return await self._send(key, 0, most_bytes, *before, command, bytes_after_ttl=bytes_after_ttl)

    async def expiring_hash(self):
        return await self._expire_fields(self._key("hash"), 2 * PART_COST, 0, "a", PART, "b", PART)

    async def expiring_document(self):
        key, vector = self._document()
        return await self._expire_fields(key, DOCUMENT_COST + PART_COST, 0, "v", vector, "other", PART)

    async def document_with_expiring_field(self):
        key, vector = self._document()
        field = ("v", vector) if self._load.rng.random() < 0.3 else ("other", 2 * PART)
        staying = ["HSET", key, "text", "a b", "n", 1]
        return await self._expire_fields(key, DOCUMENT_COST, SMALL_COST, *field, before=[staying])

    # split values

    async def _send_large(self, key, *commands):
        return await self._send(key, 3 * len(PART), 4 * PART_COST, *commands)

    async def large_hash(self):
        key = self._key("large-hash")
        return await self._send_large(key, ["HSET", key, "a", PART, "b", PART, "c", PART])

    async def large_list(self):
        key = self._key("list")
        return await self._send_large(key, ["RPUSH", key, PART, PART, PART], ["LTRIM", key, 0, 2])

    async def large_set(self):
        key = self._key("set")
        return await self._send_large(key, ["SADD", key, *(PART + end for end in "abc")])

    async def large_sorted_set(self):
        key, member = self._key("sorted-set"), PART[: len(PART) // 2]
        command = ["ZADD", key, 1, member + "a", 2, member + "b", 3, member + "c"]
        return await self._send(key, 3 * len(member), 5 * PART_COST, command)

    async def large_string(self):
        key = self._key("large-string")
        return await self._send(key, 3 * len(PART), 6 * PART_COST, ["SET", key, 3 * PART])

    async def large_json(self):
        key = self._key("json")
        return await self._send_large(key, ["JSON.SET", key, "$", f'["{PART}","{PART}","{PART}"]'])

    async def bloom_filter(self):
        key = self._key("bloom")
        return await self._send_large(key, ["BF.INSERT", key, "CAPACITY", 9600, "ERROR", 0.01, "ITEMS", *range(100)])

    async def stream(self):
        key = self._key("stream")
        return await self._send_large(key, *[["XADD", key, "MAXLEN", 3, "*", "field", PART]] * 3)

    # the other APIs

    async def expiring_item(self):
        seconds = self._load.cluster.running_node().clock.wall_ms() // 1000
        return await self._item(ttl={"N": str(seconds + int(TTL_SECONDS))})

    async def lasting_item(self):
        return await self._item()

    async def _item(self, **ttl):
        """The record in the table's stream stays for a day."""
        load, number = self._load, self._load.next_number()
        is_written = await self._dynamo.put(number, 2 * PART, **ttl)
        lasting_bytes = SMALL_COST + 2 * PART_COST * load.stream_view.count("IMAGE")
        if load.stream_view == "NEW_AND_OLD_IMAGES":  # the item moves into the record of its deletion
            lasting_bytes += 2 * PART_COST
        most_bytes = max(lasting_bytes, SMALL_COST + 2 * PART_COST * (1 + load.stream_view.count("NEW")))
        delete = partial(self._delete_item, number)
        refusal = b"" if is_written else b"disk full"
        return Datum(f"item {number}", 0, most_bytes, delete, lasting_bytes, lasting_bytes if ttl else None, refusal)

    async def _delete_item(self, number):
        may_grow = "OLD" in self._load.stream_view
        expect(await self._dynamo.delete(number) or may_grow, "DeleteItem is refused on a full disk")

    async def _put_raw(self, number, most_bytes):
        refusal = b"" if await self._grpc.put(number, 2 * PART) else b"disk full"
        return Datum(f"raw {number}", 0, most_bytes, partial(self._delete_raw, number), refusal=refusal)

    async def _delete_raw(self, number):
        expect(await self._grpc.delete(number), "RawDelete is refused on a full disk")

    async def raw_key(self):
        return await self._put_raw(RAW_KEYS + self._load.next_number(), 2 * PART_COST)

    async def raw_version(self):
        """It replaces a value, so it only adds history."""
        return await self._put_raw(self._load.rng.randrange(RAW_KEYS), 0)


def careful_writer(load):
    """Return a writer whose keys never exist without their TTL."""
    writer = Writer(load, Client(load.cluster, "transaction"))
    writer.ttl_seconds = LONG_TTL_SECONDS if load.features.key_ttls else 0
    return writer


LARGE_KINDS = [
    Writer.large_hash,
    Writer.large_list,
    Writer.large_set,
    Writer.large_sorted_set,
    Writer.large_string,
    Writer.large_json,
    Writer.bloom_filter,
]
