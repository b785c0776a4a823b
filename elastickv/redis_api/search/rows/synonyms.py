"""The synonym groups of an index. A query expands its words, so a new synonym needs no backfill.

The lists in the records (`layout`) are joined by zero bytes, and have case-folded terms. The functions return the terms
in lower case, as they were first added.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from elastickv.kv.keyspace import prefix_end
from elastickv.kv.views.view import View
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.analysis.tokenizer import escaped
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.layout import SYNONYM, SYNONYM_GROUP, SYNONYM_SPELLING
from elastickv.redis_api.search.schema.arguments import shown
from elastickv.redis_api.search.schema.letters import folded, lowered, may_be_folded, with_final_sigmas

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
    spellings: dict[bytes, bytes] = {}
    for spelling in map(lowered, terms):
        spellings.setdefault(folded(spelling), spelling)
    groups_by_term = {term: _read_list(view, index.prefix + SYNONYM + term) for term in spellings if term not in known}
    if len(known) + len(groups_by_term) > MAX_GROUP_TERMS:
        raise too_many
    for term, groups in groups_by_term.items():
        if len(groups) == MAX_GROUPS_OF_TERM:
            raise RedisError(
                b"ERR the term %b may be in %d synonym groups at most" % (shown(spellings[term]), MAX_GROUPS_OF_TERM)
            )
    for term, groups in groups_by_term.items():
        view.put(index.prefix + SYNONYM + term, b"\0".join([*groups, group]))
        if not groups and spellings[term] != with_final_sigmas(term):
            view.put(index.prefix + SYNONYM_SPELLING + term, spellings[term])
    if groups_by_term:
        view.put(index.prefix + SYNONYM_GROUP + group, b"\0".join([*known, *groups_by_term]))


def _spelling(view: View, index: Index, term: bytes) -> bytes:
    if not may_be_folded(term):
        return term
    return view.get(index.prefix + SYNONYM_SPELLING + term) or with_final_sigmas(term)


def synonyms_of(view: View, index: Index, word: bytes) -> list[bytes]:
    """Return the other terms in the groups of a word, which is in lower case. Terms may have escapes."""
    term = folded(word)
    if len(term) > MAX_TERM_BYTES:
        return []
    own_terms = dict.fromkeys([term, escaped(term)])
    groups = [group for own in own_terms for group in _read_list(view, index.prefix + SYNONYM + own)]
    members = [other for group in groups for other in _read_list(view, index.prefix + SYNONYM_GROUP + group)]
    return [_spelling(view, index, other) for other in dict.fromkeys(members) if other not in own_terms]


def all_synonyms(view: View, index: Index) -> Iterator[tuple[bytes, list[bytes]]]:
    """Yield each term with the IDs of its groups."""
    prefix = index.prefix + SYNONYM
    for key, record in view.scan(prefix, prefix_end(prefix)):
        yield _spelling(view, index, key[len(prefix) :]), record.split(b"\0")
