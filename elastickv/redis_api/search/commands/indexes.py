"""FT.CREATE, FT.ALTER, FT.DROPINDEX and the commands for aliases."""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.acl.rules import READ, WRITE
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.execution.session import AwaitsWork, Call
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.search import loading
from elastickv.redis_api.search.commands.access import UNKNOWN_INDEX, check_permissions, command, find_index
from elastickv.redis_api.search.rows.backfill import backfilled_share, begin_backfill
from elastickv.redis_api.search.rows.catalog import Index, read_catalog
from elastickv.redis_api.search.rows.documents import delete_documents
from elastickv.redis_api.search.rows.filtering import parse_filter
from elastickv.redis_api.search.rows.layout import read_head, read_manifest
from elastickv.redis_api.search.schema.arguments import Arguments, not_supported
from elastickv.redis_api.search.schema.syntax import parse_definition, with_fields
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Flag, Reply

MAX_INDEXES: Final = 1000
MAX_NAMES: Final = 2000
"""The names of indexes and aliases. Both limits count those of all databases."""
MAX_PARTS: Final = 65_536
"""The `Definition.parts` of all indexes, which a new leader parses in one step."""
MAX_NAME_BYTES: Final = 256
_LEAST_DELETION_BYTES: Final = 14
"""What deleting one key adds to a log entry."""

_EXISTS: Final = RedisError(b"Index already exists")
"""Libraries compare this whole text."""
_ALIAS_EXISTS: Final = RedisError(b"Alias already exists")
_NO_ALIAS: Final = RedisError(b"Alias does not exist")
_STILL_DELETING: Final = RedisError(
    b"ERR FT.DROPINDEX has dropped the index, but was interrupted; the rest of its documents are deleted in the "
    b"background, so do not repeat the command"
)


def _check_new_name(call: Call, name: bytes) -> None:
    if not 0 < len(name) <= MAX_NAME_BYTES:
        raise RedisError(b"ERR the name of an index or alias must have 1 to %d bytes" % MAX_NAME_BYTES)
    catalog = read_catalog(call.view)
    if len(catalog) + catalog.alias_count >= MAX_NAMES:
        raise RedisError(b"ERR a cluster may have %d indexes and aliases at most" % MAX_NAMES)


def _check_parts(call: Call, added: int) -> None:
    if call.state.indexes.parts + added > MAX_PARTS:
        text = b"ERR the indexes of a cluster may have %d fields, steps of paths and prefixes together"
        raise RedisError(text % MAX_PARTS)


@manual("""
    FT.CREATE index:string [ON <data-type: HASH | JSON>] [prefixes: PREFIX count prefix...] [LANGUAGE language]
        [FILTER filter] [LANGUAGE_FIELD language-field] [SCORE_FIELD score-field] [TEMPORARY seconds]
        [SCORE score] [stopwords: STOPWORDS count word...] [SKIPINITIALSCAN] <SCHEMA>
        <field: identifier [AS name] <type: TEXT | TAG | NUMERIC | GEO | GEOSHAPE | VECTOR> [option]...>...
    Creates a search index over the hashes or JSON documents whose keys have certain prefixes.
    since: 8.0.0, complexity: O(N) in the background for a database with N keys
    key (index): FT.CREATE index PREFIX 1 indexed: SCHEMA text TEXT tag TAG number NUMERIC ;
        [HSET indexed:{j} text m{j} tag t{j%10} number {j}]
    example (once): FT.CREATE new PREFIX 1 nothing: SCHEMA text TEXT
    large: FT.CREATE all-hashes SCHEMA field TAG
    many: FT.CREATE many SCHEMA [f{j} TAG]*{min(n,1000)}
""")
@command("ft.create", arity=-5, flags=Flag.WRITE | Flag.DENYOOM)
def ft_create(call: Call) -> Reply:
    name, catalog, indexes = call.argv[1], read_catalog(call.view), call.state.indexes
    if catalog.find(call.db.generation, name) is not None:
        raise _EXISTS
    definition = parse_definition(call.argv[2:])
    check_permissions(call, definition.prefixes, READ | WRITE)
    if len(catalog) >= MAX_INDEXES:
        raise RedisError(b"ERR a cluster may have %d indexes at most" % MAX_INDEXES)
    _check_new_name(call, name)
    _check_parts(call, definition.parts)
    if definition.filter:
        parse_filter(definition.filter)
    loading.check()
    index = indexes.create(call.db, name, definition)
    if b"SKIPINITIALSCAN" not in definition.options:
        begin_backfill(indexes, call.db, index)
    return OK


@manual("""
    FT.ALTER index:string <SCHEMA> <ADD>
        <field: identifier [AS name] <type: TEXT | TAG | NUMERIC | GEO | GEOSHAPE | VECTOR> [option]...>...
    Adds fields to a search index.
    since: 8.0.0, complexity: O(N) in the background for a database with N keys
    example (once): FT.ALTER index SCHEMA ADD field TAG
    large: FT.ALTER index SCHEMA ADD other TAG
    many: FT.CREATE many SCHEMA text TEXT => FT.ALTER many SCHEMA ADD [f{j} TAG]*{min(n,1000)}
""")
@command("ft.alter", arity=-6, flags=Flag.WRITE | Flag.DENYOOM)
def ft_alter(call: Call) -> Reply:
    index, arguments = find_index(call, call.argv[1], READ | WRITE), Arguments(call.argv, 2)
    if arguments.accept(b"SKIPINITIALSCAN"):
        raise not_supported(b"SKIPINITIALSCAN in FT.ALTER")
    if not (arguments.accept(b"SCHEMA") and arguments.accept(b"ADD")):
        raise RedisError(b"ERR FT.ALTER needs SCHEMA ADD and the new fields after the name of the index")
    definition = with_fields(index.definition, call.argv[arguments.at :])
    _check_parts(call, definition.parts - index.definition.parts)
    begin_backfill(call.state.indexes, call.db, call.state.indexes.redefine(index.listing, definition))
    return OK


@manual("""
    FT.DROPINDEX index:string [DD]
    Drops a search index and, with DD, deletes its documents.
    since: 8.0.0, complexity: O(1), and O(N) for N documents with DD
    example: FT.CREATE dropped PREFIX 1 nothing: SKIPINITIALSCAN SCHEMA text TEXT ; FT.DROPINDEX dropped DD
    large: FT.DROPINDEX index DD
""")
@command("ft.dropindex", arity=-2, flags=Flag.WRITE | Flag.NEVER_GROWS, categories=("dangerous",))
def ft_dropindex(call: Call) -> Reply:
    arguments = Arguments(call.argv, 2)
    deletes = arguments.accept(b"DD")
    if arguments and arguments.value(b"FT.DROPINDEX"):  # redis-py adds an empty argument
        raise arguments.unknown(b"in FT.DROPINDEX")
    index = find_index(call, call.argv[1], READ | WRITE, UNKNOWN_INDEX)
    if deletes:
        _check_filled(call, index)
        documents = read_head(call.view, index.prefix).documents
        is_large = documents > call.state.indexes.max_atomic_drop
        if is_large and not call.session.in_exec and call.state.indexes.drop_in_steps(index):
            return AwaitsWork(partial(_ok_after_deletion, call.state, index.prefix), _STILL_DELETING)
        call.view.check_size(documents * _LEAST_DELETION_BYTES)
    call.state.indexes.drop([index.listing])
    if deletes:
        delete_documents(call.db, index)
    return OK


async def _ok_after_deletion(state: ServerState, prefix: bytes) -> Reply:
    await state.until_documents_are_deleted(prefix)
    return OK


def _check_filled(call: Call, index: Index) -> None:
    manifest = read_manifest(call.view, index.prefix)
    if manifest.backfill_from is not None:
        raise RedisError(
            b"ERR DD would delete only a part of the documents, because the index is still being filled (%d %%)"
            % (100 * backfilled_share(manifest))
        )


def _remove_alias(call: Call, alias: bytes) -> None:
    listing = find_index(call, alias, READ | WRITE, _NO_ALIAS).listing
    if alias not in listing.aliases:
        raise _NO_ALIAS
    call.state.indexes.replace(
        listing, listing._replace(aliases=tuple([name for name in listing.aliases if name != alias]))
    )


@manual("""
    FT.ALIASADD alias index:string
    Gives a search index a further name.
    since: 8.0.0, complexity: O(1)
    example: FT.ALIASADD alias{i} index
    large: none

    FT.ALIASUPDATE alias index:string
    Gives a search index a further name, which another index loses at the same time.
    since: 8.0.0, complexity: O(1)
    example: FT.ALIASUPDATE alias index
    large: none
""")
@command("ft.aliasadd", arity=3, flags=Flag.WRITE | Flag.DENYOOM)
@command("ft.aliasupdate", arity=3, flags=Flag.WRITE | Flag.DENYOOM)
def ft_aliasadd(call: Call) -> Reply:
    alias, name = call.argv[1], find_index(call, call.argv[2], READ | WRITE).listing.name
    taken = read_catalog(call.view).find(call.db.generation, alias)
    if taken is None:
        _check_new_name(call, alias)
    elif taken.name == alias:
        raise RedisError(b"ERR the alias, which is the first argument, is the name of an index")
    elif call.argv[0].lower() == b"ft.aliasadd":
        raise _ALIAS_EXISTS
    else:
        _remove_alias(call, alias)
    listing = find_index(call, name).listing
    call.state.indexes.replace(listing, listing._replace(aliases=(*listing.aliases, alias)))
    return OK


@manual("""
    FT.ALIASDEL alias
    Removes an alias of a search index.
    since: 8.0.0, complexity: O(1)
    example: FT.ALIASUPDATE removed index ; FT.ALIASDEL removed
    large: none
""")
@command("ft.aliasdel", arity=2, flags=Flag.WRITE | Flag.NEVER_GROWS)
def ft_aliasdel(call: Call) -> Reply:
    _remove_alias(call, call.argv[1])
    return OK
