"""What this release writes in one format version: every kind of record, and the stored data of all APIs.

`python -m tests.formats.recording` writes it to version-N.txt, one record in each line. docs/recipes.md says when.
Only the versions in `SUPPORTED` can be written. `records` and `Api.read` also read the files of all older ones.
"""

from __future__ import annotations

import ast
import io
import itertools
import sys
import tempfile
import uuid
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple
from unittest import mock

import xxhash

from elastickv.errors import Fault
from elastickv.formats import SUPPORTED, FormatRange, Since
from elastickv.kv.raw_kv import transactions
from elastickv.kv.raw_kv import versions as raw
from elastickv.kv.replication import effects
from elastickv.kv.time_corrections import CORRECTIONS_KEY, Corrections
from elastickv.kv.views.layers import Layer
from elastickv.kv.views.view import View
from elastickv.metadata import access_keys, revocations
from elastickv.problems import Code
from elastickv.raft.types import (
    REPAIR_REQUEST,
    SNAPSHOT_REQUEST,
    ConfChange,
    ConfChangeKind,
    ConfChangeStep,
    ConfState,
    Entry,
    EntryKind,
    HardState,
    Kind,
    Member,
    Message,
    SnapshotMeta,
    Transition,
)
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.stream.entries import ENTRY
from elastickv.redis_api.values.stream.tallies import Counting
from elastickv.relay import frames
from elastickv.runtime.comparing import records as comparisons
from elastickv.runtime.copies import digests
from elastickv.runtime.leadership.reports import FollowerReport, Trouble
from elastickv.storage import backup_file, checksums, codec, data_dir, deleted_ranges, snapshot_file
from elastickv.storage.compression import catalog as catalogs
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.engine import Applied
from elastickv.storage.log import segment as log_segment
from elastickv.storage.mark import Mark, decode_mark
from elastickv.thresholds import THRESHOLDS
from elastickv.transport import wire
from elastickv.transport.base import Hello, Refusal
from tests.formats import extended_search, search_index
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.dynamo_store import DynamoStore
from tests.kit.clients.examples import TURN_ON_MODULES, large_keys
from tests.kit.clients.resp import words
from tests.kit.fakes.view import FakeView
from tests.kit.thresholds import thresholds
from tests.surface.format_versions import HOW_TO_ADD_A_VERSION, last_released

Recording = dict[str, bytes]

FORMER_MESSAGES = ("message of digests", "standing")
"""The files of released versions have these messages, which no node of a supported version sends."""


def path_of(version: int) -> Path:
    return Path(__file__).with_name(f"version-{version}.txt")


def read(version: int) -> Recording:
    lines = (line.split("\t") for line in path_of(version).read_text().splitlines())
    return {name: ast.literal_eval(value) for name, value in lines if name not in FORMER_MESSAGES}


def record(version: int) -> Recording:
    recorded = {name: each.encoded for name, each in records(version).items()}
    recorded |= {f"identity {number}": text for number, text in enumerate(_identities(version))}
    for api in APIS:
        data, replies = api.write(version)
        recorded |= {f"{api.name} key {key!r}": value for key, value in sorted(data.items())}
        recorded |= {f"{api.name} reply {request}": reply for request, reply in replies.items()}
    return recorded


# -- records ----------------------------------------------------------------------------------------------------------


class Encoded(NamedTuple):
    encoded: bytes
    decode: Callable[[bytes], object]
    value: object
    """What `decode` returns."""


def records(version: int) -> dict[str, Encoded]:
    return dict(_records(version))


def _read_backup(data: bytes) -> object:
    reader = backup_file.BackupReader(io.BytesIO(data), "backup")
    return reader.header, list(reader.pairs())


def _read_backup_header(data: bytes) -> object:
    return backup_file.BackupReader(io.BytesIO(data), "backup").header


def _read_corrections(data: bytes) -> object:
    return Corrections.decode(data.removeprefix(CORRECTIONS_KEY))


class _Receipts(NamedTuple):
    origin: bytes
    encode: Callable[[], bytes]


def _fields(packet: frames.Frames) -> object:
    return packet.kinds, packet.ids, packet.heads, packet.bodies, packet.index, packet.deadline_ms


def _read_frames(data: bytes) -> object:
    return _fields(frames.decode(data))


def _relay_records(layer: Layer) -> Iterator[tuple[str, Encoded]]:
    receipts = frames.Frames()
    receipts.add(frames.ANSWER, 1, b"1", b"+OK\r\n")
    receipts.add(frames.INTERIM, 2, b"1", b":1\r\n")
    receipts.add(frames.EXECUTED, 3, b"", b"")
    entry = effects.encode(layer, 5, [_Receipts(b"origin", receipts.encode)])
    changes = effects.Effects(layer.puts, layer.ranges, 5, {b"origin": receipts.encode()})
    yield "effects with receipts", Encoded(entry, effects.decode, changes)

    packet = frames.Frames()
    packet.index = 7
    apis = (frames.REDIS, frames.DYNAMODB, frames.GRPC)
    kinds = [api + kind for api in apis for kind in (frames.READ, frames.WRITE, frames.SIGNAL)]
    kinds += [frames.ANSWER, frames.INTERIM, frames.EXECUTED, frames.FAILURE, frames.CANCELLED, frames.PIECE]
    for request_id, kind in enumerate(kinds):
        packet.add(kind, request_id, b"head", b"body")
    yield "relay frames", Encoded(packet.encode(), _read_frames, _fields(packet))


def _late_packet_records() -> Iterator[tuple[str, Encoded]]:
    packet = frames.Frames()
    packet.deadline_ms = 1_700_000_000_000
    packet.add(frames.LATE, 0, b"", b"")
    packet.add(frames.WANTED, 0, b"9 7 8", b"")
    yield "relay frames with a deadline", Encoded(packet.encode(), _read_frames, _fields(packet))


def _failure_records(version: int) -> Iterator[tuple[str, Encoded]]:
    def read(head: bytes) -> tuple[Fault, Code]:
        error = frames.read_failure(head, b"why")
        return error.fault, error.code

    head = frames.failure_head(frames.dropped(Fault.OVERLOAD))
    yield "head of a failure in the relay", Encoded(head, read, (Fault.OVERLOAD, Code.DROPPED))
    if version >= 6:
        yield from _late_packet_records()


def _damage_records(applied: bytes) -> Iterator[tuple[str, Encoded]]:
    stored = checksums.with_checksum(b"key", b"value")
    yield "record with checksum", Encoded(stored, lambda data: checksums.checked(b"key", data), b"value")
    for name, bound in (("some", b"key"), ("all", checksums.ALL_KEYS)):
        mark = checksums.join_mark(bound, applied)
        yield f"applied mark, {name} records have checksums", Encoded(mark, checksums.split_mark, (bound, applied))

    request = Message(Kind.APPEND_REPLY, "n2", "n1", 3, 2, reject=True, reject_hint=7, context=REPAIR_REQUEST)
    packet = wire.write_messages([request])
    yield "request for a repair", Encoded(packet, lambda data: wire.read_messages(data, "n1", "n2"), [request])

    digest = digests.digest_of_pairs(7, [[(b"a", b"value"), (b"b", b"")]]).value
    results = comparisons.Results(1000, {"n1": digest}, 900)
    yield f"record {comparisons.RESULTS_KEY!r}", Encoded(results.encode(), comparisons.Results.decode, results)
    # Before format 6, a comparison had only a name, and meant the whole state.
    yield f"record {comparisons.BEGIN_KEY!r}", Encoded((1000).to_bytes(8), comparisons.Range.decode, None)


def _range_records() -> Iterator[tuple[str, Encoded]]:
    digest = digests.digest_of_pairs(7, [[(b"a", b"value")]]).value
    part = comparisons.Range(1200, 1 << 20, b"a")
    yield f"record {comparisons.BEGIN_KEY!r} with a range", Encoded(part.encode(), comparisons.Range.decode, part)
    for reading in (comparisons.Reading(1200, digest, 6, b"a\0"), comparisons.Reading(1200)):
        name = f"message of {comparisons.SERVICE}{'' if reading.digest else ', missed'}"
        yield name, Encoded(reading.encode(), comparisons.Reading.decode, reading)
    position = comparisons.Position(1200, 1100, ["n1"], 90, 60, 30, "61", ["n2"], {"n1": digest}, 1300)
    results = comparisons.Results(1000, {}, 900, position)
    name = f"record {comparisons.RESULTS_KEY!r} with a position"
    yield name, Encoded(results.encode(), comparisons.Results.decode, results)


def _zone_records() -> Iterator[tuple[str, Encoded]]:
    hello = Hello(
        "c", "n1", "i", "host:1", "0.3.0", False, formats=FormatRange(1, 3), zone="a", leader_zones=("a", "b")
    )
    yield "hello with zones", Encoded(wire.write_probe_answer(hello), wire.read_probe_answer, hello)
    standing = FollowerReport(fit=True, holds=False, majority_seconds=0.25).encode()[:6]  # any bytes would do
    reply = Message(Kind.HEARTBEAT_REPLY, "n2", "n1", 3, unix_ms=9, standing=standing)
    packet = wire.write_messages([reply])
    yield "reply with a standing", Encoded(packet, lambda data: wire.read_messages(data, "n1", "n2"), [reply])


def _slow_disk_records(version: int, applied: bytes) -> Iterator[tuple[str, Encoded]]:
    if version < 7:
        return
    report = FollowerReport(False, True, 0.25, Trouble.LIMITED, 1024.0, 1.5)
    yield "report of a follower", Encoded(report.encode(), FollowerReport.decode, report)
    ranges = [(b"", b"a"), (b"b\0", b"")]
    mark = deleted_ranges.join_deleted(ranges, applied)
    yield "deleted ranges in the applied mark", Encoded(mark, deleted_ranges.split_deleted, (ranges, applied))
    catalog = catalogs.Catalog(70_000, (catalogs.Entry(b"digest:8", 3, b"R\0\0\0\1"),))
    mark = Mark(checksums.ALL_KEYS, deleted_ranges.NONE_DELETED, catalog, applied).encoded()
    yield "mark with dictionaries", Encoded(mark, lambda data: decode_mark(data).catalog, catalog)


def _records(version: int) -> Iterator[tuple[str, Encoded]]:
    member = Member("n1", "host:1", "instance", "host:2", "host:3")
    state = ConfState(("n1",), ("n2",), ("n3",), ("n4",), True, (member,), version)
    meta = SnapshotMeta(7, 3, state)

    layer = Layer()
    layer.puts = {b"a": b"value", b"b": None}
    layer.ranges = [(b"c", b"d"), (b"e", b"")]
    changes = effects.Effects(layer.puts, layer.ranges, 5)
    yield "effects", Encoded(effects.encode(layer, 5), effects.decode, changes)
    yield "effects, empty", Encoded(effects.encode(Layer()), effects.decode, effects.Effects({}, [], 0))
    if version >= 2:
        yield from _relay_records(layer)
    if version >= 4:
        yield from _failure_records(version)

    changed = [ConfChange((), Transition.AUTO), ConfChange((), Transition.AUTO, version)]
    for transition in Transition:
        changed.append(ConfChange((ConfChangeStep(ConfChangeKind.REMOVE, "n1"),), transition))
    for kind in ConfChangeKind:
        changed.append(ConfChange((ConfChangeStep(kind, "n1", "host:1", "instance", "host:2", ""),)))
    for change in changed:
        yield f"change {change}", Encoded(codec.encode_conf_change(change), codec.decode_conf_change, change)

    if version >= 4:
        first = effects.encode(layer)
        data = codec.encode_conf_change(ConfChange(format_version=version), first)
        yield "first entry", Encoded(data, lambda data: codec.effects_in(Entry(1, 1, data, EntryKind.CONFIG)), first)

    applied = Applied(7, 3, state, 5, "instance")
    yield "applied mark", Encoded(codec.encode_applied(applied), codec.decode_applied, applied)
    if version >= 3:
        yield from _damage_records(codec.encode_applied(applied))
        yield from _zone_records()
        yield from _slow_disk_records(version, codec.encode_applied(applied))
    yield from _range_records() if version >= 6 else ()
    part = snapshot_file.SnapshotPart("data.mdb", 4096, "c0ffee")
    snapshot = snapshot_file.Snapshot(Path("/s"), meta, 5, "cluster", (part,))
    yield (
        "snapshot manifest",
        Encoded(
            snapshot_file.encode_manifest(snapshot),
            lambda data: snapshot_file.decode_manifest(data, Path("/s")),
            snapshot,
        ),
    )

    yield from _one_pass_records(version, snapshot)

    header = backup_file.Header(version, "0.1.0", "cluster", 7, 3, 1000)
    pair = backup_file.encode_pair(b"key", b"value")
    end = backup_file.encode_end(header, backup_file.End(1, xxhash.xxh3_128_hexdigest(pair)))
    yield (
        "backup",
        Encoded(backup_file.encode_header(header) + pair + end, _read_backup, (header, [(b"key", b"value")])),
    )

    if version >= 3:
        corrections = Corrections(((9000, 700), (9300, 900)))
        yield "corrections of the time", Encoded(CORRECTIONS_KEY + corrections.encode(), _read_corrections, corrections)
        header = replace(header, time_corrections=corrections.steps)
        data = backup_file.encode_header(header)
        yield "header of a backup after them", Encoded(data, _read_backup_header, header)

    entries = tuple(Entry(3, 6 + int(kind), b"data", kind) for kind in EntryKind)
    logged = log_segment.Record(9, HardState(3, "n2", 4), 5, 2, list(entries))
    encoded = bytes(log_segment.encode(b"8 random", logged))
    yield "log record", Encoded(encoded, lambda data: log_segment.decode(b"8 random", data), (logged, len(encoded)))

    hello = Hello("c", "n1", "i", "host:1", "0.1.0", True, 7, "host:2", "host:3", FormatRange(1, version), version)
    yield "hello", Encoded(wire.write_hello(hello, "n2", b"nonce"), wire.read_opening, wire.Opening(hello, "n2"))
    yield "answer to a probe", Encoded(wire.write_probe_answer(hello), wire.read_probe_answer, hello)
    refusal = Refusal("removed", "why", 7)
    yield "refusal", Encoded(wire.write_refusal(refusal), wire.read_opening, refusal)
    yield "proof", Encoded(wire.write_proof(b"p"), wire.read_credentials, wire.Credentials(proof=b"p"))
    yield "secret", Encoded(wire.write_secret(b"s"), wire.read_credentials, wire.Credentials(secret=b"s"))
    for message_kind in Kind:
        message = Message(
            message_kind, "n2", "n1", 3, 2, 5, entries, 4, True, 3, meta, context=b"context", round=8, unix_ms=9
        )
        packet = wire.write_messages([message])
        yield (
            f"message {message_kind.name}",
            Encoded(packet, lambda data: wire.read_messages(data, "n1", "n2"), [message]),
        )

    if version >= 2:
        request = Message(Kind.APPEND_REPLY, "n2", "n1", 3, 2, commit=7, reject=True, context=SNAPSHOT_REQUEST)
        yield (
            "request for a snapshot",
            Encoded(wire.write_messages([request]), lambda data: wire.read_messages(data, "n1", "n2"), [request]),
        )

    offer = Message(Kind.SNAPSHOT, "n2", "n1", 3, 2, 5, commit=4, snapshot=meta, context=b"context", round=8)
    file = wire.FileInfo("data.mdb", 4096, b"digest")
    for name, packet, value in (
        ("begin", wire.write_snapshot_begin(offer, [file]), wire.SnapshotBegin(offer, (file,))),
        ("resume", wire.write_snapshot_resume(wire.SnapshotResume((5,))), wire.SnapshotResume((5,))),
        ("chunk", wire.write_snapshot_chunk(1, 2, 3, b"data"), wire.SnapshotChunk(1, 2, 3, memoryview(b"data"))),
        (
            "end",
            wire.write_snapshot_end(wire.SnapshotEnd(False, "c", "r", True)),
            wire.SnapshotEnd(False, "c", "r", True),
        ),
    ):
        yield f"snapshot {name}", Encoded(packet, lambda data: wire.read_snapshot(data, "n1", "n2"), value)


def _one_pass_records(version: int, snapshot: snapshot_file.Snapshot) -> Iterator[tuple[str, Encoded]]:
    if version >= 6:
        unchecked = replace(snapshot, parts=(replace(snapshot.parts[0], checksum=""),), name="name")
        read_manifest = partial(snapshot_file.decode_manifest, directory=Path("/s"))
        yield "snapshot manifest, one pass", Encoded(snapshot_file.encode_manifest(unchecked), read_manifest, unchecked)
        checking = wire.SnapshotChecking(1, 2)
        yield "snapshot checking", Encoded(wire.write_snapshot_checking(checking), wire.read_snapshot, checking)


def _identities(version: int) -> Iterator[bytes]:
    """The identity file of a new node, and later."""
    numbers = itertools.count()
    with (
        tempfile.TemporaryDirectory() as root,
        mock.patch.object(data_dir, "secrets", mock.Mock(token_hex=lambda _: f"random {next(numbers)}")),
        mock.patch.object(data_dir, "__version__", "0.0.0"),
    ):
        directory = DataDirectory.open(root, "n1", FormatRange(1, version))
        file = Path(root) / "identity.json"
        yield file.read_bytes()
        directory.set_cluster("cluster", b"secret")
        directory.set_log_began()
        directory.set_lost("the log")
        directory.set_format(version)
        directory.set_awaited(7, 2)
        directory.add_repair(1000, "why")
        yield file.read_bytes()
        directory.close()


# -- stored data ------------------------------------------------------------------------------------------------------

Data = dict[bytes, bytes]
Replies = dict[str, bytes]


class Api(NamedTuple):
    name: str
    write: Callable[[int], tuple[Data, Replies]]
    """Write values of every type in a format version. Returns the stored data, and replies that contain all of it."""
    read: Callable[[Data], Replies]
    """Return the replies again, from stored data."""


def _fill(view: View, data: Data) -> None:
    for key, value in data.items():
        view.put(key, value)


def _many(form: str, count: int = 300) -> list[str]:
    return [form.format(number) for number in range(count)]


REDIS_WRITES: tuple[tuple[object, ...], ...] = (
    ("SET", "text", "hello"),
    ("SET", "number", 42),
    ("SET", "long key " * 50, "v"),
    ("SET", "expiring", "v", "PXAT", 1_900_000_000_000),
    ("APPEND", "edited", "abc"),
    ("SETBIT", "bits", 100, 1),
    ("PFADD", "hyperloglog", *_many("{}", 20)),
    ("RPUSH", "list", "a", 1, -70000),
    ("RPUSH", "long list", *_many("element {}")),
    ("HSET", "hash", "field", "value", "number", 1),
    ("HSET", "large hash", *itertools.chain.from_iterable(zip(_many("field {}"), _many("{}"), strict=True))),
    ("SADD", "set", "a", "b"),
    ("SADD", "integers", 1, 2, 300),
    ("SADD", "large set", *_many("member {}")),
    ("ZADD", "sorted set", 1, "a", "-2.5", "b", "inf", "c"),
    ("ZADD", "large sorted set", *itertools.chain.from_iterable(zip(_many("{}.5"), _many("member {}"), strict=True))),
    ("GEOADD", "places", "13.361389", "38.115556", "Palermo"),
    ("XADD", "stream", "1-1", "field", "value"),
    ("XADD", "stream", "2-0", "field", "value", "other", 7),
    ("XADD", "stream", "3-0", "a", "b"),
    ("XDEL", "stream", "3-0"),
    ("XGROUP", "CREATE", "stream", "group", 0),
    ("XREADGROUP", "GROUP", "group", "consumer", "COUNT", 1, "STREAMS", "stream", ">"),
)
FIRST_TYPES = ("string", "list", "set", "zset", "hash", "stream")
LATER_TYPES = [type.name.lower() for type in KINDS if type.name.lower() not in FIRST_TYPES]
"""Their example keys are written in each version. A version before their own must refuse that."""
REDIS_READS: tuple[tuple[object, ...], ...] = (
    *(("GET", key) for key in ("text", "number", "long key " * 50, "expiring", "edited", "bits")),
    ("PEXPIRETIME", "expiring"),
    ("OBJECT", "ENCODING", "edited"),
    ("PFCOUNT", "hyperloglog"),
    ("LRANGE", "list", 0, -1),
    ("LRANGE", "long list", 0, -1),
    ("HGETALL", "hash"),
    ("HGETALL", "large hash"),
    ("SMEMBERS", "set"),
    ("SMEMBERS", "integers"),
    ("SMEMBERS", "large set"),
    ("ZRANGE", "sorted set", 0, -1, "WITHSCORES"),
    ("ZRANGE", "large sorted set", 0, -1, "WITHSCORES"),
    ("GEOHASH", "places", "Palermo"),
    ("XRANGE", "stream", "-", "+"),
    ("XINFO", "STREAM", "stream", "FULL"),
    ("DBSIZE",),
)


def _write_redis(version: int) -> tuple[Data, Replies]:
    redis = DirectClient.alone()
    redis.store.view.format_version = version
    # A hash stores the encoding that this parameter chooses. All releases read both; 0.3.0 had this default.
    redis.databases.limits.hash_entries = 128
    for command in REDIS_WRITES:
        redis.run(*command)
    redis.reply(words(*TURN_ON_MODULES))
    for name, size in itertools.product(LATER_TYPES, (3, 300)):
        for call in (*large_keys(size)[name], ("RENAME", name, f"later {name} {size}")):
            redis.reply(words(*call))
    return dict(redis.store.engine.data), _read_redis(redis.store.engine.data)


def _read_redis(data: Data, commands: tuple[tuple[object, ...], ...] = REDIS_READS) -> Replies:
    redis = DirectClient.alone()
    redis.store.engine.data.clear()
    redis.store.engine.data.update(data)
    redis.databases.load()
    redis.state.shared.reload()
    commands += tuple(("DUMP", key.decode()) for key in sorted(redis.run("KEYS", "later *")))
    return {" ".join(map(str, command)): repr(redis.run(*command)).encode() for command in commands}


def _write_documents(version: int) -> tuple[Data, Replies]:
    """Arrays, objects and strings in parts."""
    redis = DirectClient.alone()
    redis.run(*TURN_ON_MODULES)
    members = ",".join(_many('"m{0}":{0}', 24))
    text = f'{{"array":[{",".join(_many("{}.5", 60))}],"object":{{{members}}},"text":"{"ä" * 60}"}}'
    with thresholds(document_part_bytes=32, document_children=4, document_bucket_members=4):
        redis.run("JSON.SET", "document", "$", text)
        redis.run("JSON.DEL", "document", "$.object[?(@ < 20)]")
    return dict(redis.store.engine.data), _read_documents(redis.store.engine.data)


def _read_documents(data: Data) -> Replies:
    paths = ("$.array[41]", "$.object.m20", "$.object.m23", "$.object.m3")
    commands = (("JSON.GET", "document"), ("JSON.GET", "document", *paths), ("JSON.STRLEN", "document", "text"))
    return _read_redis(data, commands) if data else {}


def _write_extended_search(version: int) -> tuple[Data, Replies]:
    data = extended_search.with_extended_index(version).store.engine.data
    return dict(data), _read_extended_search(data)


def _read_extended_search(data: Data) -> Replies:
    return _read_redis(data, extended_search.READS) if data else {}


def _write_index(version: int) -> tuple[Data, Replies]:
    data = search_index.with_index(version).store.engine.data
    return dict(data), _read_index(data)


@thresholds(**search_index.WITH_SIGNS)
def _read_index(data: Data) -> Replies:
    return _read_redis(data, search_index.READS) if data else {}


def _write_oversized_document(version: int) -> tuple[Data, Replies]:
    if version < Since.OVERSIZED_DOCUMENTS:
        return {}, {}
    redis = DirectClient.alone()
    redis.run("CONFIG", "SET", "json-and-search", "yes")
    redis.run("HSET", "large", "text", "x" * 6000)
    redis.store.view.most_bytes = 10_000
    redis.run("FT.CREATE", "index", "SCHEMA", "text", "TEXT")
    return dict(redis.store.engine.data), _read_oversized_document(redis.store.engine.data)


def _read_oversized_document(data: Data) -> Replies:
    search = ("EVAL", "return redis.pcall('FT.SEARCH', 'index', '*').err or 'no error'", 0)
    return _read_redis(data, (search, ("DEL", "large"), ("FT.SEARCH", "index", "*"))) if data else {}


def _write_users(version: int) -> tuple[Data, Replies]:
    """Users that may only use some databases."""
    redis = DirectClient.alone()
    redis.run("ACL", "SETUSER", "user", "on", "+@read", "~*", "db=2,1", "(+set resetdbs)", "(+get alldbs)")
    if version >= 8:
        redis.run("ACL", "DELUSER", "user")
        redis.run("ACL", "SETUSER", "user", "on", "+@read", "~*", "db=2,1", "(+set resetdbs)", "(+get alldbs)")
    return dict(redis.store.engine.data), _read_users(redis.store.engine.data)


def _read_users(data: Data) -> Replies:
    redis = DirectClient.alone()
    redis.store.engine.data.update(data)
    redis.state.users.reload()
    return {"ACL LIST": repr(redis.run("ACL", "LIST")).encode()} if data else {}


def _write_streams(version: int) -> tuple[Data, Replies]:
    """Released entries, the order of deliveries, and idempotent IDs."""
    redis = DirectClient.alone()
    for number in range(3):
        redis.run("XADD", "stream", "IDMP", "producer", number, "*", "field", number)
    redis.run("XADD", "stream", "IDMPAUTO", "other", "*", "field", "value")
    redis.run("XGROUP", "CREATE", "stream", "group", 0)
    redis.run("XREADGROUP", "GROUP", "group", "consumer", "CLAIM", 1000, "COUNT", 3, "STREAMS", "stream", ">")
    redis.run("XNACK", "stream", "group", "FAIL", "IDS", 2, f"{redis.now_ms}-2", f"{redis.now_ms}-1")
    return dict(redis.store.engine.data), _read_streams(redis.store.engine.data)


def _read_streams(data: Data) -> Replies:
    commands = (
        ("XINFO", "STREAM", "stream", "FULL"),
        ("XADD", "stream", "IDMP", "producer", 1, "*", "field", 1),
        ("XADD", "stream", "IDMPAUTO", "other", "*", "field", "value"),
        ("XREADGROUP", "GROUP", "group", "next", "CLAIM", 0, "STREAMS", "stream", ">"),
    )
    return _read_redis(data, commands) if data else {}


def _write_backlog(version: int) -> tuple[Data, Replies]:
    """What trimming with ACKED remembers of pending entries."""
    redis = DirectClient.alone()
    for number in range(1, 4):
        redis.run("XADD", "stream", number, "field", number)
    redis.run("XGROUP", "CREATE", "stream", "group", 0)
    redis.run("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">")
    with thresholds(few_pending=1):
        redis.run("XTRIM", "stream", "ACKED", "MAXLEN", 0)
    redis.run("XACK", "stream", "group", 2)
    return dict(redis.store.engine.data), _read_backlog(redis.store.engine.data)


def _write_interrupted_work(version: int) -> tuple[Data, Replies]:
    """What an import and a large trim leave if they do not finish: the suspension of expiry, and tallies."""
    redis = DirectClient.alone()
    redis.run("CLIENT", "SETNAME", "elastickv-import")
    redis.run("EXPIRYMODE", "SUSPEND", "source:6379")
    for number in range(1, 9):
        redis.run("XADD", "stream", number, "field", number)
    entry = next(key for key in redis.store.engine.data if key.endswith(ENTRY + (1 << 64).to_bytes(16)))
    with thresholds(cleared_records=2):
        counting = Counting(entry[-25:-17], 6, 1 << 127)
        while counting.step(redis.store.view):
            redis.run("PING")
    redis.run("XDEL", "stream", 4)
    return dict(redis.store.engine.data), _read_interrupted_work(redis.store.engine.data)


def _read_interrupted_work(data: Data) -> Replies:
    commands = (("EXPIRYMODE", "RESUME", "another"), ("XTRIM", "stream", "MAXLEN", 1), ("XLEN", "stream"))
    with thresholds(trimmed_singly=0):
        return _read_redis(data, commands) if data else {}


def _read_backlog(data: Data) -> Replies:
    commands = (("XACK", "stream", "group", 3), ("XTRIM", "stream", "ACKED", "MINID", 4))
    return _read_redis(data, commands) if data else {}


@thresholds()
def _write_field_deadlines(version: int) -> tuple[Data, Replies]:
    """A small and a large hash whose fields expire."""
    redis = DirectClient.alone()
    redis.run("HSETEX", "small", "PXAT", 1_900_000_000_000, "FIELDS", 2, "a", 1, "b", "value")
    THRESHOLDS.inline_bytes = 100
    redis.run("HSET", "large", "a", 1, "b", "value", "long field " * 50, 3)
    redis.run("HPEXPIREAT", "large", 1_900_000_000_001, "FIELDS", 2, "a", "long field " * 50)
    return dict(redis.store.engine.data), _read_field_deadlines(redis.store.engine.data)


def _read_field_deadlines(data: Data) -> Replies:
    commands = (
        ("HGETALL", "small"),
        ("HPEXPIRETIME", "small", "FIELDS", 2, "a", "b"),
        ("HGETALL", "large"),
        ("HPEXPIRETIME", "large", "FIELDS", 3, "a", "b", "long field " * 50),
        ("HPERSIST", "large", "FIELDS", 1, "a"),
    )
    return _read_redis(data, commands) if data else {}


@thresholds()
def _write_large_strings(version: int) -> tuple[Data, Replies]:
    """Blocks with a gap, pages above them, and pages alone."""
    redis = DirectClient.alone()
    redis.run("SETBIT", "bitmap", 8 * 100_000, 1)
    THRESHOLDS.string_bytes, THRESHOLDS.page_bytes, THRESHOLDS.block_pages = 16, 2, 4
    redis.run("SET", "text", b"a block:" + bytes(8) + b"the third one", "PXAT", 1_900_000_000_000)
    redis.run("SETRANGE", "text", 3, "L")
    redis.run("APPEND", "text", "!")
    return dict(redis.store.engine.data), _read_large_strings(redis.store.engine.data)


def _read_large_strings(data: Data) -> Replies:
    commands = (("GET", "text"), ("PEXPIRETIME", "text"), ("STRLEN", "bitmap"), ("BITPOS", "bitmap", 1))
    return _read_redis(data, commands) if data else {}


ITEM: Mapping[str, Any] = {
    "pk": {"S": "partition"},
    "sk": {"N": "-1.50"},
    "binary": {"B": "AAEC"},
    "true": {"BOOL": True},
    "null": {"NULL": True},
    "list": {"L": [{"S": "a"}, {"N": "1e100"}, {"L": []}]},
    "map": {"M": {"a": {"S": "b"}, "empty": {"M": {}}}},
    "strings": {"SS": ["a", "b"]},
    "numbers": {"NS": ["1", "-2.5"]},
    "binaries": {"BS": ["AA==", "AQ=="]},
    "owner": {"S": "me"},
    "ttl": {"N": "1900000000"},
}


def _write_dynamodb(version: int) -> tuple[Data, Replies]:
    store = DynamoStore()
    store.view.format_version = version
    with mock.patch.object(uuid, "uuid4", return_value=uuid.UUID(int=1)):
        key = [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}]
        store.call(
            "CreateTable",
            TableName="table",
            KeySchema=key,
            AttributeDefinitions=[
                {"AttributeName": name, "AttributeType": kind}
                for name, kind in (("pk", "S"), ("sk", "N"), ("owner", "S"))
            ],
            BillingMode="PAY_PER_REQUEST",
            LocalSecondaryIndexes=[
                {
                    "IndexName": "local",
                    "KeySchema": [key[0], {"AttributeName": "owner", "KeyType": "RANGE"}],
                    "Projection": {"ProjectionType": "ALL"},
                }
            ],
            GlobalSecondaryIndexes=[
                {
                    "IndexName": "global",
                    "KeySchema": [{"AttributeName": "owner", "KeyType": "HASH"}],
                    "Projection": {"ProjectionType": "KEYS_ONLY"},
                }
            ],
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
            Tags=[{"Key": "k", "Value": "v"}],
        )
    stream = store.call("DescribeTable", TableName="table")["Table"]["LatestStreamArn"]
    store.call("TagResource", ResourceArn=stream, Tags=[{"Key": "of", "Value": "stream"}])
    store.call("UpdateTimeToLive", TableName="table", TimeToLiveSpecification={"AttributeName": "ttl", "Enabled": True})
    store.call("PutItem", TableName="table", Item=ITEM)
    store.call("PutItem", TableName="table", Item={**ITEM, "sk": {"N": "2"}, "large": {"S": "x" * 2000}})
    store.call("DeleteItem", TableName="table", Key={"pk": ITEM["pk"], "sk": {"N": "2"}})
    with mock.patch.object(uuid, "uuid4", return_value=uuid.UUID(int=2)):
        store.call("CreateBackup", TableName="table", BackupName="backup")
    enabled = {"PointInTimeRecoveryEnabled": True}
    store.call("UpdateContinuousBackups", TableName="table", PointInTimeRecoverySpecification=enabled)
    store.call("DeleteItem", TableName="table", Key={"pk": ITEM["pk"], "sk": ITEM["sk"]})
    store.call("PutItem", TableName="table", Item=ITEM)
    store.call(
        "TransactWriteItems",
        ClientRequestToken="token",
        TransactItems=[{"Put": {"TableName": "table", "Item": {"pk": {"S": "other"}, "sk": {"N": "3"}}}}],
    )
    _begin_filling(store)
    options = {"secret": "secret", "permission": "write", "tables": ["table", "shop-*"]}
    store.view.run(lambda view: access_keys.change(view, "shop", **options))
    for mark in ("0" * 32, "1" * 32) if version >= 8 else ():
        announcement = revocations.Announcement("cluster", "n1", "instance", "keys", [mark], [])
        store.view.run(lambda view, announcement=announcement: revocations.apply(view, announcement, {"n1"}))
    data = store.view.dump()
    return data, _read_dynamodb(data)


def _begin_filling(store: DynamoStore) -> None:
    """Leave the position of an index that has the first of two items."""
    store.table("filling", "pk:S")
    for name in "ab":
        store.call("PutItem", TableName="filling", Item={"pk": {"S": name}})
    with thresholds(filled_items=1):
        store.call(
            "UpdateTimeToLive", TableName="filling", TimeToLiveSpecification={"AttributeName": "ttl", "Enabled": True}
        )


BACKUP = "arn:aws:dynamodb:us-east-1:123456789012:table/table/backup/01700000000000-00000000"


def _read_dynamodb(data: Data) -> Replies:
    store = DynamoStore()
    store.view.run(lambda view: _fill(view, data))
    owner = {
        "KeyConditionExpression": "#o = :o",
        "ExpressionAttributeNames": {"#o": "owner"},
        "ExpressionAttributeValues": {":o": ITEM["owner"]},
    }
    requests: tuple[tuple[str, dict[str, Any]], ...] = (
        ("DescribeTable", {"TableName": "table"}),
        ("DescribeTimeToLive", {"TableName": "table"}),
        ("Scan", {"TableName": "table"}),
        ("Scan", {"TableName": "table", "IndexName": "local"}),
        ("Query", {"TableName": "table", "IndexName": "global", **owner}),
        ("DescribeContinuousBackups", {"TableName": "table"}),
        ("ListBackups", {}),
        ("RestoreTableFromBackup", {"TargetTableName": "restored", "BackupArn": BACKUP}),
        ("Scan", {"TableName": "restored"}),
    )
    keys = store.view.run(access_keys.read)
    replies = {"access keys": repr([(key, key.secret) for key in keys.values()]).encode()}
    with mock.patch.object(uuid, "uuid4", return_value=uuid.UUID(int=3)):
        replies |= {f"{name} {request}": repr(store.call(name, **request)).encode() for name, request in requests}
    return replies


def _write_raw(version: int) -> tuple[Data, Replies]:
    view = FakeView()
    view.format_version = version
    for key, value in ((b"a", b"1"), (b"a", b"2"), (b"large", b"x" * 2000), (b"large", b"3"), (b"deleted", b"4")):
        view.run(lambda view, key=key, value=value: raw.put(view, key, value))
    view.run(lambda view: raw.delete(view, b"deleted"))
    data = view.dump()
    return data, _read_raw(data)


def _read_raw(data: Data) -> Replies:
    view = FakeView()
    view.run(lambda view: _fill(view, data))
    page = view.run(lambda view: raw.scan(view, b"", b"", 10))
    return {
        "scan": f"Page(pairs={page.pairs}, resume={page.resume}, ts={page.ts}, size={page.size})".encode(),
        "versions": repr([value for key, value in data.items() if key.startswith(raw.VERSION)]).encode(),
    }


def _write_transactions(version: int) -> tuple[Data, Replies]:
    """One transaction each that is committed, rolled back, expired and pending, and one with a refused part."""
    view = FakeView()
    view.format_version = version
    for number in range(4):
        start_ts = view.run(View.timestamp)
        mutations = {b"put %d" % number: b"value", b"deleted %d" % number: None}
        transactions.prewrite(view, start_ts, mutations, 0 if number == 2 else 1000, 1000)
        if number == 1:
            transactions.rollback(view, start_ts, 1000)
        elif number < 3:
            transactions.commit(view, start_ts, mutations, 1000)
    if version >= Since.REFUSED_PREWRITES:
        start_ts = view.run(View.timestamp)
        transactions.prewrite(view, start_ts, {b"accepted": b"value"}, 1000, 1000)
        assert transactions.prewrite(view, start_ts, {b"put 3": b"locked"}, 1000, 1000)
    return view.dump(), _read_transactions(view.dump())


def _read_transactions(data: Data) -> Replies:
    view = FakeView()
    view.format_version = SUPPORTED.newest
    view.run(lambda view: _fill(view, data))
    starts = [int.from_bytes(key[-8:], "big") for key in data if key.startswith(transactions.RECORD)]
    if not starts:
        return {}
    view.hybrid_clock.observe(max(starts))
    outcomes = {ts: transactions.commit(view, ts, (), 1000) for ts in starts}
    replies = {f"commit {ts}": str(getattr(one, "reason", one)).encode() for ts, one in outcomes.items()}
    return replies | {"scan": repr(raw.scan(view, b"", b"", 10).pairs).encode()}


APIS = (
    Api("redis", _write_redis, _read_redis),
    Api("streams", _write_streams, _read_streams),
    Api("stream backlog", _write_backlog, _read_backlog),
    Api("interrupted work", _write_interrupted_work, _read_interrupted_work),
    Api("users", _write_users, _read_users),
    Api("field deadlines", _write_field_deadlines, _read_field_deadlines),
    Api("large strings", _write_large_strings, _read_large_strings),
    Api("documents", _write_documents, _read_documents),
    Api("index", _write_index, _read_index),
    Api("oversized document", _write_oversized_document, _read_oversized_document),
    Api("extended search", _write_extended_search, _read_extended_search),
    Api("dynamodb", _write_dynamodb, _read_dynamodb),
    Api("rawkv", _write_raw, _read_raw),
    Api("transactions", _write_transactions, _read_transactions),
)


def main() -> int:
    if last_released() == SUPPORTED.newest:
        sys.exit(f"The format version {SUPPORTED.newest} is released: add the next one ({HOW_TO_ADD_A_VERSION}).")
    path = path_of(SUPPORTED.newest)
    path.write_text("".join(f"{name}\t{value!r}\n" for name, value in record(SUPPORTED.newest).items()))
    sys.stdout.write(f"written: {path}\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
