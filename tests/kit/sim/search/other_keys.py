"""Indexes over the keys of the other clients, which change them with all commands for hashes, JSON and keys.

The real server has these keys, so the model gets them from there. It does not follow the indexes through FLUSHDB and
SWAPDB: they may be missing, or still being filled.
"""

from __future__ import annotations

from math import inf
from random import Random

from tests.conformance.words import Words
from tests.kit.clients.resp import decode, words
from tests.kit.search.conditions import Everything, Missing, Range, Tags
from tests.kit.search.databases import Create, Database, Index, Key
from tests.kit.search.schemas import Field, Schema
from tests.kit.search.searches import Page, Query, Search
from tests.kit.sim.server import documents
from tests.kit.sim.server.history import Request
from tests.kit.sim.server.reference import Reference

_OF_TAGS = ("INDEXMISSING", "CASESENSITIVE", "SORTABLE")
SCHEMAS = {
    b"hashes": Schema(False, tuple(Field(name, "TAG", name, flags=_OF_TAGS) for name in ("f1", "f2", "a", "b"))),
    b"documents": Schema(
        True,
        (Field("log", "NUMERIC", "log", "[*]", ("INDEXMISSING",)), Field("b", "TAG", "b", flags=_OF_TAGS)),
    ),
}


def creations() -> list[Words]:
    return [Create(name, schema) for name, schema in SCHEMAS.items()]


def search(rng: Random, name: bytes) -> Words:
    field = rng.choice(SCHEMAS[name].fields)
    condition = Tags(field, ["0", "1", "a*", "*b"]) if field.type == "TAG" else Range(field, rng.randrange(30), inf)
    query = Query(rng.choice([Everything(), Everything(), Missing(field), condition]))
    return Search(name, query, Page(sort_by=field, limit=(0, 1000), returned=[]))


def has_no_index(reply: bytes | None) -> bool:
    return reply is not None and (reply.startswith(b"-Unknown index name") or reply.endswith(b": no such index\r\n"))


def database_in(reference: Reference, number: int) -> Database:
    def ask(*argv):
        return decode(reference.execute(Request(words(*argv), database=number)))

    database = Database(indexes={name: Index(name, schema, True) for name, schema in SCHEMAS.items()})
    for name in ask("KEYS", "*"):
        if isinstance(pairs := ask("HGETALL", name), list):
            fields = {field: (value, inf) for field, value in zip(pairs[::2], pairs[1::2], strict=True)}
            is_document = name in (documents.HOT_KEY, *documents.KEYS)
            database.keys[name] = Key(fields[b"text"][0] if is_document else fields)
    return database
