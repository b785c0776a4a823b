"""The dictionaries of FT.SPELLCHECK. Like an index, a dictionary belongs to the generation of a database.

m redis-dictionaries       a JSON array with [generation, name, incarnation, number of terms] for each dictionary
E <dictionary:8> <term>    empty
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

import orjson

from elastickv.kv.keyspace import META, prefix_end, read_u64, u64
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.rows.layout import prefix_of
from elastickv.redis_api.values.database import Database, Databases

DICTIONARIES_KEY: Final = META + b"redis-dictionaries"
MAX_DICTIONARIES: Final = 256
MAX_TERM_BYTES: Final = 256
"""The size of a term, and of the name of a dictionary."""


class Dictionary(NamedTuple):
    generation: int
    name: bytes
    incarnation: int
    size: int

    def terms(self, view: View) -> Iterator[bytes]:
        prefix = prefix_of(self.incarnation)
        return (key[len(prefix) :] for key, _ in view.scan(prefix, prefix_end(prefix)))


def read_dictionaries(view: View) -> list[Dictionary]:
    return [
        Dictionary(generation, name.encode("latin-1"), incarnation, size)
        for generation, name, incarnation, size in orjson.loads(view.get(DICTIONARIES_KEY) or b"[]")
    ]


def _write_dictionaries(view: View, dictionaries: list[Dictionary]) -> None:
    rows = [
        (generation, name.decode("latin-1"), incarnation, size) for generation, name, incarnation, size in dictionaries
    ]
    if rows:
        view.put(DICTIONARIES_KEY, orjson.dumps(rows))
    else:
        view.delete(DICTIONARIES_KEY)


def find_dictionary(db: Database, name: bytes) -> Dictionary | None:
    dictionaries = read_dictionaries(db.view)
    return next((found for found in dictionaries if found.generation == db.generation and found.name == name), None)


def add_terms(databases: Databases, db: Database, name: bytes, terms: list[bytes]) -> int:
    """Return the number of new terms. Raises RedisError before anything is written."""
    view = db.view
    if not all(0 < len(word) <= MAX_TERM_BYTES and b"\0" not in word for word in view.counted([name, *terms])):
        raise RedisError(b"ERR a dictionary's name or term needs 1 to %d bytes, and no zero byte" % MAX_TERM_BYTES)
    dictionary = find_dictionary(db, name)
    if dictionary is None:
        if len(read_dictionaries(view)) >= MAX_DICTIONARIES:
            raise RedisError(b"ERR a cluster may have %d dictionaries at most" % MAX_DICTIONARIES)
        dictionary = Dictionary(db.generation, name, read_u64(databases.new_incarnation()), 0)
    added, prefix = 0, prefix_of(dictionary.incarnation)
    for term in terms:
        if view.get(prefix + term) is None:
            view.put(prefix + term, b"")
            added += 1
    _change_size(view, dictionary, added)
    return added


def delete_terms(view: View, dictionary: Dictionary, terms: list[bytes]) -> int:
    """Return the number of deleted terms. A dictionary ends with its last term."""
    deleted, prefix = 0, prefix_of(dictionary.incarnation)
    for term in view.counted(terms):
        if len(term) <= MAX_TERM_BYTES and view.get(prefix + term) is not None:
            view.delete(prefix + term)
            deleted += 1
    _change_size(view, dictionary, -deleted)
    return deleted


def _change_size(view: View, dictionary: Dictionary, change: int) -> None:
    if change:
        others, size = [other for other in read_dictionaries(view) if other != dictionary], dictionary.size + change
        _write_dictionaries(view, [*others, dictionary._replace(size=size)] if size else others)


def drop_dictionaries(databases: Databases, generation: int) -> None:
    dictionaries = read_dictionaries(databases.view)
    dropped = [dictionary for dictionary in dictionaries if dictionary.generation == generation]
    for dictionary in dropped:
        databases.clearing.drop(u64(dictionary.incarnation))
    if dropped:
        reached("a flush drops a dictionary")
        _write_dictionaries(databases.view, [kept for kept in dictionaries if kept.generation != generation])
