"""The indexes of all databases, in one record. An index belongs to a generation, so it follows SWAPDB."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

import orjson
from xxhash import xxh3_64_intdigest

from elastickv.kv.keyspace import META
from elastickv.kv.views.view import View
from elastickv.redis_api.search.rows.layout import DEFINITION, existing, prefix_of, read_manifest
from elastickv.redis_api.search.schema.definition import Definition
from elastickv.redis_api.search.schema.syntax import parse_definition
from elastickv.thresholds import THRESHOLDS

CATALOG_KEY: Final = META + b"redis-indexes"
_DEFINITIONS: Final[dict[int, Definition]] = {}
"""Parsed definitions by their digests."""
_CATALOGS: Final[dict[bytes, Catalog]] = {}
"""The latest catalogs by their records."""
_CACHED_CATALOGS: Final = 8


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
    """A catalog never changes. The next one is a copy, for which only the changed entries are encoded."""

    def __init__(self) -> None:
        self._listings: dict[int, CatalogEntry] = {}
        self._encoded: dict[int, bytes] = {}
        """Both by the incarnation."""
        self._named: dict[tuple[int, bytes], CatalogEntry] = {}
        self.alias_count = 0

    def __len__(self) -> int:
        return len(self._listings)

    @property
    def listings(self) -> list[CatalogEntry]:
        return list(self._listings.values())

    def find(self, generation: int, name: bytes) -> CatalogEntry | None:
        """Return the index with this name or alias."""
        return self._named.get((generation, name))

    def of_generation(self, generation: int) -> list[CatalogEntry]:
        return [listing for listing in self._listings.values() if listing.generation == generation]

    def changed(self, stored: Sequence[CatalogEntry], dropped: Sequence[CatalogEntry] = ()) -> Catalog:
        """A `stored` entry takes the place of the one with its incarnation, or else the last place."""
        new = Catalog()
        new._listings, new._encoded, new._named = self._listings.copy(), self._encoded.copy(), self._named.copy()
        new.alias_count = self.alias_count
        for listing in (*stored, *dropped):
            if (former := self._listings.get(listing.incarnation)) is not None:
                new.alias_count -= len(former.aliases)
                for name in _names_of(former):
                    del new._named[name]
        for listing in dropped:
            del new._listings[listing.incarnation], new._encoded[listing.incarnation]
        for listing in stored:
            new._listings[listing.incarnation] = listing
            new._encoded[listing.incarnation] = _encode(listing)
            new._named.update(dict.fromkeys(_names_of(listing), listing))
            new.alias_count += len(listing.aliases)
        return new

    def encode(self) -> bytes:
        return b"[%b]" % b",".join(self._encoded.values())


def _names_of(listing: CatalogEntry) -> list[tuple[int, bytes]]:
    return [(listing.generation, name) for name in (listing.name, *listing.aliases) if name]


def _encode(listing: CatalogEntry) -> bytes:
    generation, name, incarnation, digest, aliases = listing
    return orjson.dumps((generation, name.decode("latin-1"), incarnation, digest, _as_text(list(aliases))))


def read_catalog(view: View) -> Catalog:
    record = view.get_often(CATALOG_KEY) or b"[]"
    catalog = _CATALOGS.get(record)
    if catalog is None:
        listings = [
            CatalogEntry(generation, name.encode("latin-1"), incarnation, digest, tuple(_as_bytes(aliases)))
            for generation, name, incarnation, digest, aliases in orjson.loads(record)
        ]
        _remember(record, catalog := Catalog().changed(listings))
    return catalog


def write_catalog(view: View, catalog: Catalog) -> None:
    if len(catalog):
        view.put(CATALOG_KEY, record := catalog.encode())
        _remember(record, catalog)
    else:
        view.delete(CATALOG_KEY)


def _remember(record: bytes, catalog: Catalog) -> None:
    _CATALOGS[record] = catalog
    if len(_CATALOGS) > _CACHED_CATALOGS:
        del _CATALOGS[next(iter(_CATALOGS))]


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
