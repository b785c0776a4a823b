"""JSON.SET, JSON.MSET, JSON.MERGE, JSON.DEL and JSON.CLEAR, which replace and remove values of any type."""

from __future__ import annotations

from collections.abc import Callable
from itertools import groupby
from typing import Any, Final

from elastickv.redis_api.codecs.errors import RedisError, wrong_arity
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.commands.json.matches import (
    command,
    existing,
    growing_command,
    optional_path,
    save,
    shrinking_command,
    to_edit,
)
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Flag, KeySpan, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.json.document import Document, Location, argument
from elastickv.redis_api.values.json.locations import Locations
from elastickv.redis_api.values.json.path_syntax import Path, parse_path
from elastickv.redis_api.values.json.precision import ROUNDINGS, with_precision
from elastickv.redis_api.values.json.selection import follow, select
from elastickv.redis_api.values.json.stored import ARRAY, INTEGER, NUMBER, OBJECT, type_of
from elastickv.redis_api.values.paced_sorting import paced_sorted

_OF_SET: Final = Syntax("NX | XX", "FPHA type")
_CLEARED: Final[dict[str, Callable[[], Any]]] = {ARRAY: list, OBJECT: dict, INTEGER: int, NUMBER: int}
_ONLY_ROOT: Final = RedisError(b"ERR new objects must be created at the root")
_NOT_STATIC: Final = RedisError(
    b"ERR wrong static path: the path matches nothing, and only a path of single names and indexes can add a member"
)
_NO_PARENT: Final = b"ERR the parent of the path '%b' does not exist in the key '%b'; nothing was set"
_NO_SUCH_INDEX: Final = RedisError(b"ERR index out of bounds")
_NO_SUCH_TYPE: Final = RedisError(b"ERR the type of FPHA must be FP16, BF16, FP32 or FP64")


def _locations(document: Document, path: Path, wanted: Callable[[Any], bool] | None = None) -> Locations:
    locations = Locations(document.values.parts)
    for location, value in select(document, path.query):
        if wanted is None or wanted(value):
            locations.add(location)
    return locations


def _outermost(locations: Locations, path: Path) -> Locations:
    return locations.outermost() if path.query.may_overlap else locations


def _new_member(document: Document, path: Path) -> Location | None:
    """Return the location of the member that a path without a match would add; None if the parent object is missing."""
    keys = path.query.keys
    if keys is None:
        raise _NOT_STATIC
    parent = follow(document, document.root(), keys[:-1])
    if parent is None or type_of(parent[1]) != (ARRAY if type(keys[-1]) is int else OBJECT):
        return None
    if type(keys[-1]) is int:
        raise _NO_SUCH_INDEX
    return (*parent[0], keys[-1])


def _set(call: Call, document: Document, path: Path, text: bytes, may_add: bool, may_replace: bool) -> bool:
    """Set the matches of the path to the JSON text, or add a new value. Returns whether a value was set."""
    if path.is_root and (may_replace if document.exists else may_add):
        document.replace(text)
        return True
    if not document.exists:
        if may_add:
            raise _ONLY_ROOT
    elif found := _locations(document, path):
        if may_replace:
            for _, location in _outermost(found, path).deepest_first():
                document.set(location, document.parse(text, len(location)))
            return True
    elif may_add and (new := _new_member(document, path)):
        document.set(new, document.parse(text, len(new)))
        return True
    argument(call.db, text)  # invalid JSON is an error even if nothing is set
    return False


@manual("""
    JSON.SET key path value [condition: NX | XX] [FPHA type]
    Sets the values at a path, adds a member to an object, or creates a document.
    since: 8.0.0, complexity: O(N) for new and replaced values of N bytes, and for a path that visits N values
    key (json): JSON.SET json $ {{"number":1,"flag":true,"text":"","object":{{}},"array":[]}} ;
        JSON.MSET [json $.object.m{j} {j}] ; JSON.ARRAPPEND json $.array [{q}m{j}{q}]
    example: JSON.SET json $.object.m{i} {q}changed{q}
    example: JSON.SET json $.object.new{i} true NX
    example: JSON.SET new{i} $ {{"a":1}}
    large: JSON.SET json $.object.* 0
    large: JSON.SET new $ {q}{'x'*length}{q}
""")
@growing_command("json.set", arity=-4)
def json_set(call: Call) -> Reply:
    argv = call.argv
    text = argv[3]
    may_add = may_replace = True
    if len(argv) > 4:
        options = Options(_OF_SET, argv, 4)
        while option := options.next():
            if option == b"FPHA" and options.value.upper() not in ROUNDINGS:
                raise _NO_SUCH_TYPE
        if b"FPHA" in options.given:
            text = with_precision(argument(call.db, text), options.given[b"FPHA"].upper())
        may_add, may_replace = b"XX" not in options.given, b"NX" not in options.given
    path = parse_path(argv[2])
    document = to_edit(call, argv[1])
    if not _set(call, document, path, text, may_add, may_replace):
        return None
    save(call, document, path)
    return OK


@manual("""
    JSON.MSET <triplet: key path value>...
    Sets values in several documents, all or none.
    since: 8.0.0, complexity: O(N) for each value, as for JSON.SET
    example: JSON.MSET json $.number 2 new{i} $ 1
    large: JSON.MSET [k{j} $ {j}]
""")
@command(
    "json.mset",
    arity=-4,
    flags=Flag.WRITE | Flag.DENYOOM | Flag.MANY_VALUES,
    keys=KeySpan(1, -1, 3),
    key_access=("RW ACCESS UPDATE",),
)
def json_mset(call: Call) -> Reply:
    argv = call.argv
    if len(argv) % 3 != 1:
        raise wrong_arity("json.mset")
    documents: dict[bytes, Document] = {}
    for at in call.view.counted(range(1, len(argv), 3)):
        key, path, text = argv[at : at + 3]
        if key not in documents:
            documents[key] = to_edit(call, key)
        call.view.count(len(path))
        if not _set(call, documents[key], parse_path(path), text, True, True):
            raise RedisError(_NO_PARENT % (path[:256], key[:128]))
    call.view.check_size(sum([document.finish(key) for key, document in call.view.counted(documents.items())]))
    for key, document in documents.items():
        document.save(key)
        call.db.notify(events.MODULE, b"json.mset", key)
    return OK


@manual("""
    JSON.MERGE key path value
    Merges a value into the values at a path (RFC 7396): members are added or replaced, and null deletes one.
    since: 8.0.0, complexity: O(N) for new and replaced values of N bytes, and for a path that visits N values
    example: JSON.MERGE json $ {{"object":{{"m{i}":null,"new{i}":1}}}}
    large: JSON.MERGE json $.array[*] {{"a":1}}
""")
@growing_command("json.merge", arity=4)
def json_merge(call: Call) -> Reply:
    _, key, path_text, text = call.argv
    path = parse_path(path_text)
    document = to_edit(call, key)
    if document.exists and (locations := _locations(document, path)):
        patch = argument(call.db, text)
        for _, location in locations.deepest_first():
            document.merge(location, patch, patch.root())
    elif not _set(call, document, path, text, True, True):
        return None
    save(call, document, path)
    return OK


@manual("""
    JSON.DEL key [path]
    Deletes the values at a path. Deleting the root or its last member deletes the key.
    since: 8.0.0, complexity: O(N) for deleted values of N bytes and for a path that visits N values; O(1) for the root
    example: JSON.DEL json $.object.m{i}
    example: JSON.DEL json $.array[{i}]
    large: JSON.DEL json $.array[*]

    JSON.FORGET key [path]
    Is another name of JSON.DEL.
    since: 8.0.0, complexity: O(N), as for JSON.DEL
    example: JSON.FORGET json $.object.m{i}
    large: JSON.FORGET json $.object.*
""")
@shrinking_command("json.forget", arity=-2)
@shrinking_command("json.del", arity=-2)
def json_del(call: Call) -> Reply:
    path, key = optional_path(call, 2, 3), call.argv[1]
    document = to_edit(call, key)
    if document.record is None:
        return 0
    deleted = 1 if path.is_root else _delete(call, document, path)
    if path.is_root or (deleted and not len(document.root())):
        call.db.remove(document.record)
        call.db.notify(events.MODULE, b"json.del", key)
    else:
        save(call, document, path, b"json.del")
    return deleted


def _delete(call: Call, document: Document, path: Path) -> int:
    locations = _outermost(_locations(document, path), path)
    # A selection finds all matches within one parent in a row.
    for parent, matches in groupby(locations.deepest_first(), lambda match: match[1][:-1]):
        keys: list[Any] = [location[-1] for _, location in matches]
        document.delete(parent, paced_sorted(call.view, keys, reverse=True) if type(keys[0]) is int else keys)
    return len(locations)


@manual("""
    JSON.CLEAR key [path]
    Empties the arrays and objects at a path, and sets the numbers to 0.
    since: 8.0.0, complexity: O(N) for values of N bytes, and for a path that visits N values
    example (once): JSON.CLEAR json $.number
    large: JSON.CLEAR json $.*
""")
@shrinking_command("json.clear", arity=-2)
def json_clear(call: Call) -> Reply:
    path = optional_path(call, 2, 3)
    document = existing(call)
    locations = _outermost(_locations(document, path, lambda value: type_of(value) in _CLEARED and bool(value)), path)
    for _, location in locations.deepest_first():
        document.set(location, _CLEARED[type_of(document.at(location))]())
    save(call, document, path)
    return len(locations)
