"""Counts and reads the numbered databases of a server. A connection is never assumed to have selected one of them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple

import redis

from elastickv.tools.migration.errors import TransferError
from elastickv.tools.migration.rdb_file import Key

SAMPLE_KEYS: Final = 1000
"""How many values are compared."""
MAX_SAMPLED_BYTES: Final = 1 << 20
"""Larger values are not compared, because DUMP would block a server that an application still uses."""
SAMPLE_BYTES: Final = 64 << 20

_KEYS_PER_SCAN: Final = 500
_GONE: Final = -2
"""The reply of PEXPIRETIME for a key that does not exist."""
_INFO_OF_LEADER: Final = "return redis.call('INFO', 'replication', 'keyspace')"
"""A follower answers INFO from its own state, which may be old. Scripts run on the leader."""


class Count(NamedTuple):
    keys: int = 0
    expiring: int = 0
    """At most so many of the keys have an expiry time."""
    with_expiring_fields: int = 0
    """At most so many of the keys are hashes whose fields expire."""


class Census(NamedTuple):
    counts: dict[int, Count]
    """The databases that have keys."""
    log_index: int | None
    """The leader's replication offset, which every write increases; None if it is not known."""


def ask(client: redis.Redis, database: int, commands: Iterable[Sequence[Any]], *, strict: bool = True) -> list[Any]:
    """Execute commands in a database. Without `strict`, errors are returned like replies."""
    pipeline: Any = client.pipeline(transaction=False)
    pipeline.select(database)
    for words in commands:
        pipeline.execute_command(*words)
    selected, *answers = pipeline.execute(raise_on_error=False)
    if isinstance(selected, Exception):
        hint = "; all nodes need a larger --redisDatabases" if "out of range" in str(selected) else ""
        raise TransferError(f"database {database} cannot be selected: {selected}{hint}")
    for answer in answers if strict else ():
        if isinstance(answer, Exception):
            raise answer
    return list(answers)


def counts_in(info: Mapping[str, Any]) -> dict[int, Count]:
    """Return the section Keyspace of INFO."""
    return {
        int(name[2:]): Count(line["keys"], line["expires"], line.get("keys_with_volatile_items", 0))
        for name, line in info.items()
        if name.startswith("db") and name[2:].isdigit()
    }


def census(cluster: redis.Redis) -> Census:
    """Count the keys that the cluster has now, also through a node that is behind."""
    with suppress(redis.ResponseError):  # for example, the user may not run scripts
        # The first call stores the script, which is a write.
        text = ask(cluster, 0, [("EVAL_RO", _INFO_OF_LEADER, 0)] * 2)[1]
        info: Any = cluster.response_callbacks["INFO"](text)
        return Census(counts_in(info), info["master_repl_offset"])
    counts: dict[int, Count] = {}
    for database in range(1 << 14):
        try:
            (size,) = ask(cluster, database, [("DBSIZE",)])
        except TransferError as error:
            if "out of range" in str(error):
                break
            raise
        if size:
            counts[database] = Count(size, size, size)
    return Census(counts, None)


def most_bytes(cluster: redis.Redis) -> int | None:
    """Return --raftMaxEntryBytes, or None if the cluster does not tell it."""
    (answer,) = ask(cluster, 0, [(b"CONFIG", "GET", "raft-max-entry-bytes")], strict=False)
    return int(answer[1]) if isinstance(answer, list) and answer else None


def scan(client: redis.Redis, database: int, *options: str) -> Iterator[list[bytes]]:
    """Yield the names of all keys, in batches. `options` are those of SCAN."""
    cursor = -1
    while cursor:
        ((cursor, names),) = ask(client, database, [("SCAN", max(cursor, 0), "COUNT", _KEYS_PER_SCAN, *options)])
        yield names


def read(cluster: redis.Redis, database: int, names: Sequence[bytes]) -> list[Key | None]:
    """Return the keys with these names, and None for each that does not exist."""
    answers = ask(cluster, database, [(command, name) for name in names for command in ("DUMP", "PEXPIRETIME")])
    return [
        None if payload is None or expires_ms == _GONE else Key(database, name, payload, max(expires_ms, 0))
        for name, payload, expires_ms in zip(names, answers[::2], answers[1::2], strict=True)
    ]


def sample(client: redis.Redis, counts: Mapping[int, Count], parts: int = 1) -> list[tuple[int, bytes]]:
    """Choose keys of every database at random. `parts` servers share the sample."""
    chosen: list[tuple[int, bytes]] = []
    # The smallest databases come first, and leave the rest of their share to the others.
    for done, (database, count) in enumerate(
        sorted(counts.items(), key=lambda database_and_count: database_and_count[1])
    ):
        wanted = max((SAMPLE_KEYS // parts - len(chosen)) // (len(counts) - done), 10)
        bytes_left = max(SAMPLE_BYTES // parts // len(counts), MAX_SAMPLED_BYTES)
        if count.keys > wanted:
            names = set(ask(client, database, [("RANDOMKEY",)] * wanted)) - {None}
        else:
            names = {name for batch in scan(client, database) for name in batch}
        sizes = ask(client, database, [("MEMORY", "USAGE", name) for name in names], strict=False)
        for name, answer in zip(names, sizes, strict=True):
            size = answer if isinstance(answer, int) else 0
            if size <= min(bytes_left, MAX_SAMPLED_BYTES):
                bytes_left -= size
                chosen.append((database, name))
    return chosen
