"""The indexes of all databases, in one record. An index belongs to a generation, so it follows SWAPDB."""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache
from typing import Final, NamedTuple

import orjson
from xxhash import xxh3_64_intdigest

from elastickv.kv.keyspace import META
from elastickv.kv.view import View
from elastickv.redis_api.search.rows.layout import DEFINITION, existing, prefix_of, read_manifest
from elastickv.redis_api.search.schema.definition import Definition
from elastickv.redis_api.search.schema.syntax import parse_definition
from elastickv.thresholds import THRESHOLDS

CATALOG_KEY: Final = META + b"redis-indexes"
_DEFINITIONS: Final[dict[int, Definition]] = {}
"""Parsed definitions by their digests."""


class CatalogEntry(NamedTuple):
    """What the catalog says about an index."""

    generation: int
    name: bytes
    """Empty if the index `is_dropped`."""
    incarnation: int
    digest: int
    """The digest of the stored definition."""
    aliases: tuple[bytes, ...] = ()


@dataclass(frozen=True, slots=True)
class Index:
    listing: CatalogEntry
    prefix: bytes
    """The keys of all records of the index begin with this."""
    definition: Definition
    is_dropped: bool = False
    """The index has no name, and its documents are being deleted. A key that is written meanwhile leaves the index."""


class Catalog:
    def __init__(self, listings: list[CatalogEntry]) -> None:
        self.listings = listings
        self._named = {
            (listing.generation, name): listing
            for listing in listings
            for name in (listing.name, *listing.aliases)
            if name
        }

    def find(self, generation: int, name: bytes) -> CatalogEntry | None:
        """Return the index with this name or alias."""
        return self._named.get((generation, name))

    def of_generation(self, generation: int) -> list[CatalogEntry]:
        return [listing for listing in self.listings if listing.generation == generation]


def read_catalog(view: View) -> Catalog:
    return _catalog_in(view.get_often(CATALOG_KEY) or b"[]")


@lru_cache(8)
def _catalog_in(record: bytes) -> Catalog:
    return Catalog(
        [
            CatalogEntry(generation, name.encode("latin-1"), incarnation, digest, tuple(_as_bytes(aliases)))
            for generation, name, incarnation, digest, aliases in orjson.loads(record)
        ]
    )


def write_catalog(view: View, listings: list[CatalogEntry]) -> None:
    rows = [
        (
            listing.generation,
            listing.name.decode("latin-1"),
            listing.incarnation,
            listing.digest,
            _as_text(list(listing.aliases)),
        )
        for listing in listings
    ]
    if rows:
        view.put(CATALOG_KEY, orjson.dumps(rows))
    else:
        view.delete(CATALOG_KEY)


def write_definition(view: View, incarnation: int, definition: Definition) -> int:
    """Store a definition, and return its digest."""
    record = orjson.dumps(_as_text(definition.arguments))
    view.put(prefix_of(incarnation) + DEFINITION, record)
    return xxh3_64_intdigest(record)


def open_index(view: View, listing: CatalogEntry) -> Index:
    prefix = prefix_of(listing.incarnation)
    definition = _DEFINITIONS.get(listing.digest)
    if definition is None:
        definition = parse_definition(_as_bytes(orjson.loads(existing(view, prefix + DEFINITION))))
        if len(_DEFINITIONS) >= THRESHOLDS.cached_definitions:
            del _DEFINITIONS[next(iter(_DEFINITIONS))]
        _DEFINITIONS[listing.digest] = definition
    return Index(listing, prefix, definition, not listing.name)


def incarnations_of(view: View, listing: CatalogEntry) -> list[int]:
    """All incarnations that have records of the index."""
    manifest = read_manifest(view, prefix_of(listing.incarnation))
    return [listing.incarnation, *manifest.building, *[entry.incarnation for entry in manifest.segments]]


def _as_text(words: list[bytes]) -> list[str]:
    return [word.decode("latin-1") for word in words]


def _as_bytes(words: list[str]) -> list[bytes]:
    return [word.encode("latin-1") for word in words]
