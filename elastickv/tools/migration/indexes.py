"""Reads and creates the indexes of a running server or cluster."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

import redis

from elastickv.tools.frame import Show
from elastickv.tools.migration.databases import ask
from elastickv.tools.migration.errors import TransferError, key_text
from elastickv.tools.migration.index_definitions import SearchIndex, index_in, named, pairs_in
from elastickv.tools.migration.progress import Progress

Indexes = dict[tuple[int, bytes], SearchIndex]
"""Search indexes by database and name."""

_MAX_DATABASES: Final = 1 << 14
_DATABASES_AT_ONCE: Final = 32
_PAUSE_SECONDS: Final = 0.1


def has_search(client: redis.Redis) -> bool:
    try:
        client.execute_command("FT._LIST")  # type: ignore[no-untyped-call]
    except redis.ResponseError as error:
        return not str(error).startswith("unknown command")
    return True


def read_indexes(client: redis.Redis, databases: Iterable[int] | None = None) -> Indexes:
    """Return the indexes of these databases, or of all. Raises redis.ResponseError if the user may not see them."""
    found: Indexes = {}
    if not has_search(client):
        return found
    listed = (
        _listed(client)
        if databases is None
        else [(number, *ask(client, number, [("FT._LIST",)])) for number in databases]
    )
    for database, names in listed:
        replies = ask(client, database, [("FT.INFO", name) for name in names], strict=False) if names else []
        for name, reply in zip(names, replies, strict=True):
            if not isinstance(reply, Exception):
                found[database, name] = _with_synonyms(client, index_in(database, name, reply))
            elif name in ask(client, database, [("FT._LIST",)])[0]:  # otherwise it was dropped meanwhile
                raise reply
    return dict(sorted(found.items()))


def _with_synonyms(client: redis.Redis, index: SearchIndex) -> SearchIndex:
    (reply,) = ask(client, index.database, [("FT.SYNDUMP", index.name)], strict=False)
    if not isinstance(reply, Exception):
        return index.with_synonyms(pairs_in(reply))
    if isinstance(reply, redis.exceptions.ClusterDownError):
        raise reply
    if "unknown command" in str(reply):  # valkey-search has no synonyms
        return index
    return replace(index, synonyms_problem=str(reply))


def _listed(client: Any) -> Iterator[tuple[int, list[bytes]]]:
    """Yield the number of each database with the names of its indexes.

    Redis has indexes only in database 0, but lists them in each. A database without keys may have indexes, too.
    """
    count = _MAX_DATABASES
    with suppress(redis.exceptions.NoPermissionError):  # `export` needs no INFO
        count = count if {"valkey_version", "elastickv_version"} & set(client.info()) else 1
    for first in range(0, count, _DATABASES_AT_ONCE):
        numbers, pipeline = range(first, min(count, first + _DATABASES_AT_ONCE)), client.pipeline(transaction=False)
        for number in numbers:
            pipeline.select(number)
            pipeline.execute_command("FT._LIST")
        pipeline.select(0)
        answers = pipeline.execute(raise_on_error=False)
        for number, selected, names in zip(numbers, answers[::2], answers[1::2], strict=False):
            if isinstance(selected, redis.exceptions.NoPermissionError):
                raise selected
            if isinstance(selected, Exception):
                return
            if isinstance(names, Exception):
                raise names
            yield number, names


def create(client: redis.Redis, index: SearchIndex, replaced: SearchIndex | None = None) -> None:
    """Create an index without its aliases and synonyms; the aliases of `replaced` stay. Raises TransferError."""
    commands = index.commands()[:1]
    if replaced is not None:
        commands = [(b"MULTI",), (b"FT.DROPINDEX", index.name), *commands, *replaced.commands()[1:], (b"EXEC",)]
    answers = ask(client, index.database, commands, strict=False)
    for answer in answers + (answers[-1] if isinstance(answers[-1], list) else []):
        if isinstance(answer, Exception):
            raise TransferError(f"{index} cannot be created: {answer}") from answer


def add_synonyms(client: redis.Redis, index: SearchIndex, copy: SearchIndex | None) -> None:
    """Add the synonyms of `index` that `copy` lacks. Raises TransferError after all groups have been tried."""
    commands = index.synonym_commands(copy)
    answers = ask(client, index.database, commands, strict=False) if commands else []
    refused = {
        words[2]: answer for words, answer in zip(commands, answers, strict=True) if isinstance(answer, Exception)
    }
    if refused:
        group, error = next(iter(refused.items()))
        raise TransferError(
            f"{len(refused)} synonym groups of {index} cannot be created, such as {key_text(group)}: {error}"
        ) from error


def wait_until_filled(cluster: redis.Redis, indexes: Iterable[SearchIndex], show: Show) -> None:
    """Wait for the backfill of each index, and warn if the cluster could not index some documents."""
    progress = Progress(show)
    for index in indexes:
        while True:
            (reply,) = ask(cluster, index.database, [("FT.INFO", index.name)], strict=False)
            if isinstance(reply, Exception) and not str(reply).startswith("Unknown index"):
                raise reply
            info = {} if isinstance(reply, Exception) else named(reply)
            if not info.get(b"INDEXING"):
                break
            progress(f"filling {index}: {100 * float(info[b'PERCENT_INDEXED']):.0f} %")
            time.sleep(_PAUSE_SECONDS)
        if failures := info.get(b"HASH_INDEXING_FAILURES"):
            errors = named(info[b"INDEX ERRORS"])
            last = f"{key_text(errors[b'LAST INDEXING ERROR KEY'])}: {key_text(errors[b'LAST INDEXING ERROR'])}"
            show(f"warning: {index} has refused {failures} documents; the last one was {last}")
