"""The synonym groups of an index. A query expands its words, so a new synonym needs no backfill.

Each record (`layout`) is a list that is joined by zero bytes.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from elastickv.kv.keyspace import prefix_end
from elastickv.kv.view import View
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import SYNONYM, SYNONYM_GROUP
from elastickv.redis_api.search.schema.arguments import shown
from elastickv.redis_api.search.schema.letters import folded, lowered

MAX_TERM_BYTES: Final = 256
MAX_GROUP_TERMS: Final = 256
MAX_GROUPS_OF_TERM: Final = 64


def _read_list(view: View, key: bytes) -> list[bytes]:
    record = view.get(key)
    return [] if record is None else record.split(b"\0")


def add_synonyms(view: View, index: Index, group: bytes, terms: list[bytes]) -> None:
    """Raises RedisError before anything is written."""
    too_many = RedisError(b"ERR a synonym group may have %d terms at most" % MAX_GROUP_TERMS)
    if len(terms) > MAX_GROUP_TERMS:
        raise too_many
    for word in (group, *terms):
        if not 0 < len(word) <= MAX_TERM_BYTES or b"\0" in word:
            raise RedisError(b"ERR a synonym or its group's ID needs 1 to %d bytes, and no zero byte" % MAX_TERM_BYTES)
    known = _read_list(view, index.prefix + SYNONYM_GROUP + group)
    new_terms = [term for term in map(folded, map(lowered, terms)) if term not in known]
    groups_by_term = {term: _read_list(view, index.prefix + SYNONYM + term) for term in new_terms}
    if len(known) + len(groups_by_term) > MAX_GROUP_TERMS:
        raise too_many
    for term, groups in groups_by_term.items():
        if len(groups) == MAX_GROUPS_OF_TERM:
            raise RedisError(b"ERR the term %b may be in %d synonym groups at most" % (shown(term), MAX_GROUPS_OF_TERM))
    for term, groups in groups_by_term.items():
        view.put(index.prefix + SYNONYM + term, b"\0".join([*groups, group]))
    if groups_by_term:
        view.put(index.prefix + SYNONYM_GROUP + group, b"\0".join([*known, *groups_by_term]))


def synonyms_of(view: View, index: Index, word: bytes) -> list[bytes]:
    """Return the other terms in the groups of a word, which is in lower case."""
    term = folded(word)
    groups = view.get(index.prefix + SYNONYM + term) if len(term) <= MAX_TERM_BYTES else None
    if groups is None:
        return []
    members = [
        other for group in groups.split(b"\0") for other in _read_list(view, index.prefix + SYNONYM_GROUP + group)
    ]
    return [other for other in dict.fromkeys(members) if other != term]


def all_synonyms(view: View, index: Index) -> Iterator[tuple[bytes, list[bytes]]]:
    """Yield each term with the IDs of its groups."""
    prefix = index.prefix + SYNONYM
    for key, record in view.scan(prefix, prefix_end(prefix)):
        yield key[len(prefix) :], record.split(b"\0")
