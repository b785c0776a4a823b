"""Migrates a data directory of format 0 (commit eccaadb) when its node starts.

Format 0 differs in these points:

- identity.json has no cluster secret, although it says `"format": 1`.
- The log is an LMDB environment. Members have no Redis and DynamoDB addresses, which the leader records later.
- Redis keys are hashed with the seed 0, which is not stored.
- The record of the users contains a secret, and not which --redisRequirePass was applied.
- The trees of large sorted sets have other slots and counts.

Each node migrates by itself, and cannot know which of its last entries are committed. So these entries are converted
instead of applied, and keep their indexes, their terms and the node's vote. Raft decides about them as after any
restart. For this, converting a state and then applying converted entries must give the same bytes as applying the old
entries and converting then.

The steps can be repeated after a crash:

1. Write the new log beside the old one. Format 0 ignores it, so the old release can still run.
   The migration ends here if another member still runs that release.
2. Replace identity.json by one that old releases refuse, and that says that the migration is unfinished.
3. Convert the state in one transaction.
4. Delete the old log, and note in identity.json that the migration is finished.
"""

from __future__ import annotations

import hashlib
import logging
import os
import secrets
from bisect import insort
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from pathlib import Path
from struct import Struct
from typing import Any, Final

import orjson
from xxhash import xxh3_64_intdigest

from elastickv import __version__
from elastickv.admin.client import AdminClient, AdminError
from elastickv.kv.keyspace import prefix_end
from elastickv.kv.replication import effects
from elastickv.kv.views.layers import Layer, Puts
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.problems import Code, Problem
from elastickv.raft.types import ConfState, Entry, EntryKind, HardState, SnapshotMeta
from elastickv.redis_api.acl.users import hash_passwords
from elastickv.redis_api.values.tree.nodes import Leaf, leaf_record, read_leaf
from elastickv.storage import codec
from elastickv.storage.codec import Corruption
from elastickv.storage.data_dir import (
    IDENTITY,
    MIGRATING,
    SECRET_FILE,
    DataDirectory,
    DataDirectoryError,
    needs_migration,
    read_secret_file,
    take_lock,
    write_identity,
)
from elastickv.storage.engine import Applied
from elastickv.storage.io.durable import disk_faults, remove_tree
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.log.segment import SUFFIX
from elastickv.storage.pages.checking import APPLIED_KEY, DATA, MARK
from elastickv.storage.snapshot_file import repair_install
from elastickv.storage.state.environment import DATA_FILE, LOCK_FILE, LmdbEnvironment, ReadTransaction, WriteTransaction
from elastickv.storage.state.lmdb_engine import put_sorted

_log = logging.getLogger(__name__)

PUBLIC_SECRET: Final = Problem(
    Code.PUBLIC_SECRET,
    "the cluster secret can be calculated from the cluster ID, because the data were migrated without a file "
    f"{SECRET_FILE}; see docs/upgrades.md",
)

_MIGRATED_FORMAT: Final = 2
_ASK_SECONDS: Final = 2.0
_RECORD_BYTES: Final = 1 << 20
"""How many bytes of entries are written to the new log at a time."""

Get = Callable[[bytes], bytes | None]


def migrate(path: Path, node_id: str, require_pass: str) -> None:
    """Migrate the directory if it has format 0 and belongs to this node. `require_pass` is --redisRequirePass.

    Raises DataDirectoryError, Corruption and KvError(DISK_FULL). Then nothing is lost, and it can be called again.
    """
    path = path.absolute()
    if _identity_to_migrate(path, node_id) is None:
        return
    with disk_faults(f"to migrate {path}"), ExitStack() as stack:
        try:
            stack.callback(os.close, take_lock(path))
        except PermissionError as error:
            raise DataDirectoryError(f"data directory {path} cannot be used: {error.strerror}") from error
        identity = _identity_to_migrate(path, node_id)  # another process may have had the lock
        if identity is None:
            return
        _log.warning("migrating %s from format 0; all members must be migrated before they can talk", path)
        repair_install(path / "state")
        state = stack.enter_context(closing(LmdbEnvironment(path / "state", databases=(DATA, MARK))))
        flag = hash_passwords(require_pass.encode())
        if MIGRATING not in identity:
            chosen_secret = read_secret_file(path)
            with state.begin(DATA) as old:
                mark = _read_mark(old.get(APPLIED_KEY, db=state.handle(MARK)), path)
                members = _convert_log(path / "log", mark, old.get, flag)
            cluster_id, secret = identity["cluster_id"], ""
            _require_stopped(cluster_id, {name: address for name, address in members.items() if name != node_id})
            if cluster_id:
                # Each member has to find the same secret, and format 0 has nothing that only the members know.
                secret = chosen_secret or (_public_secret(cluster_id) if len(members) != 1 else secrets.token_hex(32))
            identity |= {
                "format": _MIGRATED_FORMAT,
                "release": __version__,
                "cluster_secret": secret,
                "log_began": bool(cluster_id),
                MIGRATING: True,
            }
            write_identity(path, identity)
        state.transact(lambda transaction: _convert_state(state, transaction, flag))
        for name in (DATA_FILE, LOCK_FILE):
            remove_tree(path / "log" / name)
        del identity[MIGRATING]
        write_identity(path, identity)
    _log.warning("%s was migrated; the release that wrote it cannot open it any more", path)


def warnings(directory: DataDirectory) -> list[Problem]:
    """Log and return what the status has to say about a migrated directory."""
    if directory.cluster_secret.decode() != _public_secret(directory.cluster_id):
        return []
    _log.warning(PUBLIC_SECRET)
    return [PUBLIC_SECRET]


def _identity_to_migrate(path: Path, node_id: str) -> dict[str, Any] | None:
    try:
        identity: dict[str, Any] = orjson.loads((path / IDENTITY).read_bytes())
    except (OSError, ValueError):
        return None  # `DataDirectory.open` creates it, or reports what is wrong
    return identity if needs_migration(identity) and identity["node_id"] == node_id else None


def _require_stopped(cluster_id: str, members: dict[str, str]) -> None:
    """Raise DataDirectoryError if one of these members runs the release of format 0, which has no handshake in common
    with this one. Only that release reports no format version."""
    for name, address in members.items():
        with suppress(AdminError), AdminClient(address, _ASK_SECONDS) as client:
            stats = client.call(pb.StatsRequest(), pb.StatsResponse).stats
            if stats.get("cluster_id") == cluster_id and "format_version" not in stats:
                raise DataDirectoryError(
                    f"the data have the format version 0, and node {name} at {address} still runs with it: start this "
                    f"node with its former release, or stop all nodes once, and start them with {__version__}"
                )


def _public_secret(cluster_id: str) -> str:
    return hashlib.sha256(f"format 0 of cluster {cluster_id}".encode()).hexdigest()


# -- the configuration ------------------------------------------------------------------------------------------------


def _read_mark(raw: bytes | None, path: Path) -> Applied:
    if raw is None:
        return Applied()
    record = codec.load_object(raw, "the applied mark")
    if "writer" in record:
        raise DataDirectoryError(f"{path / IDENTITY} is damaged: cluster_secret is missing")
    return _converted_mark(record)


def _converted_mark(record: dict[str, Any]) -> Applied:
    for member in record["conf_state"]["members"]:
        member |= {"redis_address": "", "dynamo_address": ""}
    return codec.decode_applied(orjson.dumps(record | {"writer": ""}))


def _converted_change(data: bytes) -> bytes:
    record = codec.load_object(data, "a configuration entry")
    for step in record["steps"]:
        step |= {"redis_address": None, "dynamo_address": None}
    return codec.encode_conf_change(codec.decode_conf_change(orjson.dumps(record)))


# -- the log ----------------------------------------------------------------------------------------------------------

_U64: Final = Struct(">Q")
_THREE: Final = Struct(">BQQ")
"""The beginning of every record of the log: an entry's kind, term and checksum; or a version and two numbers."""
_HARD_STATE_KEY: Final = b"\0" * 2
_COMPACTED_KEY: Final = b"\0" * 3


def _convert_log(directory: Path, mark: Applied, state: Get, flag: bytes) -> dict[str, str]:
    """Write a new log with the entries after the state. Return the addresses of all nodes that may be members."""
    members = {member.id: member.address for member in mark.conf_state.members}
    if not (directory / DATA_FILE).exists():
        return members  # the node reports the loss of its log, as with any format
    for file in directory.glob(f"*{SUFFIX}"):
        remove_tree(file)
    with (
        closing(LmdbEnvironment(directory)) as environment,
        environment.begin() as old,
        closing(DiskLog(directory)) as log,
    ):
        term, commit, vote = _sealed(old.get(_HARD_STATE_KEY), "the hard state")
        log.persist(
            HardState(term, vote.decode(), min(commit, mark.index)),
            snapshot=SnapshotMeta(mark.index, mark.term, ConfState()) if mark.index else None,
        )
        changes = _Changes(state, flag)
        entries: list[Entry] = []
        size = 0
        for entry in _entries_after(old, mark):
            if entry.kind is EntryKind.NORMAL:
                entry = replace(entry, data=changes.convert(entry.data))
            elif entry.data:
                entry = replace(entry, data=_converted_change(entry.data))
                steps = codec.decode_conf_change(entry.data).steps
                members |= {step.node: step.address or members.get(step.node, "") for step in steps}
            entries.append(entry)
            size += len(entry.data)
            if size >= _RECORD_BYTES:
                log.persist(None, entries)
                entries, size = [], 0
        last = log.last_index() + len(entries)
        log.persist(replace(log.initial_state()[0], commit=max(mark.index, min(commit, last))), entries)
    return members


def _sealed(raw: bytes | None, what: str) -> tuple[int, int, bytes]:
    """Return the two numbers and the rest of a record that ends with its checksum."""
    if raw is None:
        return 0, 0, b""
    body = raw[: -_U64.size]
    if len(body) < _THREE.size or raw[-_U64.size :] != _U64.pack(xxh3_64_intdigest(body)):
        raise Corruption(f"{what} of the log is damaged: its checksum does not match")
    _, first, second = _THREE.unpack_from(body)
    return first, second, body[_THREE.size :]


def _entries_after(log: ReadTransaction, mark: Applied) -> Iterator[Entry]:
    index, term, _ = _sealed(log.get(_COMPACTED_KEY), "the beginning")
    if mark.index < index:
        raise Corruption(f"the state is missing or old: it ends at index {mark.index}, the log begins after {index}")
    if mark.index > index:
        raw = log.get(_U64.pack(mark.index))
        term = _entry(mark.index, raw).term if raw is not None else 0
    if term != mark.term:
        return  # a snapshot was installed just before a crash, and has replaced these entries
    cursor = log.cursor()
    if cursor.set_range(_U64.pack(mark.index + 1)):
        for index, (_, raw) in enumerate(cursor, mark.index + 1):
            yield _entry(index, raw)  # the checksum includes the index, so it also reveals a gap


def _entry(index: int, raw: bytes) -> Entry:
    kind, term, checksum = _THREE.unpack_from(raw.ljust(_THREE.size))
    data = raw[_THREE.size :]
    if xxh3_64_intdigest(data, xxh3_64_intdigest(_THREE.pack(kind, term, index))) != checksum:
        raise Corruption(f"log entry {index} is damaged: its checksum does not match")
    return Entry(term, index, data, EntryKind(kind))


# -- keys and values --------------------------------------------------------------------------------------------------

_USERS_KEY: Final = b"mredis-users"
_SEED: Final[Puts] = {b"mhash-seed": bytes(8)}
"""Every entry writes it, apart from changes of members. So a state has it from term 2 on, the first with a leader."""

_ELEMENTS: Final = b"E"
_KIND_AT: Final = 9
"""The key of a record of a tree is `E <incarnation:8> <kind:1> <id:5>`, and a slot has one more byte."""
_NODE, _COUNTS, _SLOT = b"n", b"c", b"s"
_TREE_KEY_BYTES: Final = {_NODE: 15, _COUNTS: 15, _SLOT: 16}
"""Other types have no keys of these kinds and lengths."""


def _tree_kind(key: bytes) -> bytes:
    """Return the kind of a record of a sorted set's tree; empty for all other keys."""
    kind = key[_KIND_AT : _KIND_AT + 1]
    return kind if key.startswith(_ELEMENTS) and len(key) == _TREE_KEY_BYTES.get(kind) else b""


def _converted(old: Puts, get: Get, flag: bytes) -> Puts:
    """Convert the records in `old`. `get` reads the state of format 0 that contains them."""
    new: Puts = {}
    for key, value in old.items():
        kind = _tree_kind(key)
        if kind in (_NODE, _SLOT):
            # There are no slots any more: each leaf contains their changes.
            node = key[:_KIND_AT] + _NODE + key[_KIND_AT + 1 : _TREE_KEY_BYTES[_NODE]]
            if node not in new:
                new[node] = _with_slots(node, get)
        elif kind == _COUNTS and value is not None:
            new[key] = bytes(5) + value  # generation 0, without slots
        elif key == _USERS_KEY and value is not None:
            # Format 0 ignored the flag from the first change of a user on. It must not undo a change of the password.
            lines = [line for line in value.split(b"\n") if not line.startswith(b"secret ")]
            new[key] = b"\n".join([b"flag " + flag, *lines] if flag else lines)
        else:
            new[key] = value
    return new


def _with_slots(key: bytes, get: Get) -> bytes | None:
    """Return the record of a node with the changes in its slots. Inner nodes have none."""
    raw = get(key)
    prefix = key[:_KIND_AT] + _SLOT + key[_KIND_AT + 1 :]
    leaf = Leaf(b"")
    for number in range(256):
        slot = get(prefix + bytes((number,)))
        if raw is None or slot is None or slot[:4] != raw[:4]:  # the generation
            break
        if leaf.entries is None:
            leaf.entries = read_leaf(leaf, raw)
        _apply_slot(leaf.entries, slot)
    return raw if leaf.entries is None else leaf_record(leaf)


def _apply_slot(entries: list[bytes], slot: bytes) -> None:
    """A slot is `<generation:4> 3 <changes>`. An entry is a score of 8 bytes and a member. The changes are:

    add `0 <length:1> <entry>` or `0 255 <length:4> <entry>`, remove `1 <index:1>`, and `2 <index:1> <new score:8>`."""
    if slot[4] != 3:
        raise Corruption("a sorted set was written by a build that was never released")
    at = 5
    while at < len(slot):
        mark, number = slot[at : at + 2]
        at += 2
        if mark == 0:
            if number == 255:
                number = int.from_bytes(slot[at : at + 4])
                at += 4
            insort(entries, slot[at : at + number])
            at += number
        elif mark == 1:
            del entries[number]
        else:
            insort(entries, slot[at : at + 8] + entries.pop(number)[8:])
            at += 8


class _Changes:
    """Converts the log entries that follow a state, in their order."""

    def __init__(self, state: Get, flag: bytes) -> None:
        self._state = state
        self._flag = flag
        self._trees = Layer()
        """What the entries so far have changed in the trees, in format 0."""

    def _get(self, key: bytes) -> bytes | None:
        if key in self._trees.puts:
            return self._trees.puts[key]
        return None if self._trees.masks(key) else self._state(key)

    def convert(self, data: bytes) -> bytes:
        old = effects.decode(data)
        self._trees.merge_parts(
            {key: value for key, value in old.puts.items() if _tree_kind(key)},
            [bounds for bounds in old.ranges if bounds[0].startswith(_ELEMENTS)],
        )
        new = Layer()
        new.puts = _converted(old.puts, self._get, self._flag) | _SEED
        new.ranges = old.ranges
        return effects.encode(new, old.timestamp)


def _convert_state(state: LmdbEnvironment, transaction: WriteTransaction, flag: bytes) -> None:
    data, marks = state.handle(DATA), state.handle(MARK)
    raw = transaction.get(APPLIED_KEY, db=marks)
    if raw is None or "writer" in (record := codec.load_object(raw, "the applied mark")):
        return  # it is empty, or was converted before a crash

    def get(key: bytes) -> bytes | None:
        return transaction.get(key, db=data)

    def convert(old: Puts) -> None:
        put_sorted(transaction, data, dict.fromkeys(old) | _converted(old, get, flag))

    convert({_USERS_KEY: get(_USERS_KEY)})
    if record["term"] > 1:
        put_sorted(transaction, data, _SEED)
    start = _ELEMENTS
    while True:
        # One collection at a time. Its members are skipped, so the time does not depend on the size of the data.
        with transaction.cursor(data) as cursor:
            if not cursor.set_range(start) or not cursor.key().startswith(_ELEMENTS):
                break
            collection = cursor.key()[:_KIND_AT]
            old: Puts = {}
            for kind in (_COUNTS, _SLOT):
                found = cursor.set_range(collection + kind)
                while found and cursor.key().startswith(collection) and _tree_kind(cursor.key()) == kind:
                    old[cursor.key()] = cursor.value() if kind == _COUNTS else None
                    found = cursor.next()
        convert(old)
        start = prefix_end(collection)
    transaction.put(APPLIED_KEY, codec.encode_applied(_converted_mark(record)), db=marks)
