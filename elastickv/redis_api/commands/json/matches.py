"""What the JSON commands have in common: their declaration, and how they answer for the matches of a path."""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import partial
from typing import Any, Final

from elastickv.redis_api.codecs.errors import RedisError, wrong_arity
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.json.document import Document, Location
from elastickv.redis_api.values.json.kind import KIND
from elastickv.redis_api.values.json.locations import Locations
from elastickv.redis_api.values.json.path_syntax import Path, parse_path
from elastickv.redis_api.values.json.selection import select
from elastickv.redis_api.values.json.stored import type_of
from elastickv.redis_api.values.records import RecordType

command = partial(COMMANDS.command, group="json", module=KIND.module)
read_command = partial(command, flags=Flag.READONLY, key_access=("RO ACCESS",))
growing_command = partial(command, flags=Flag.WRITE | Flag.DENYOOM | Flag.AT_ONCE, key_access=("RW ACCESS UPDATE",))
changing_command = partial(
    command, flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.AT_ONCE, key_access=("RW ACCESS UPDATE",)
)
shrinking_command = partial(
    command, flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.AT_ONCE, key_access=("RW ACCESS UPDATE",)
)

NO_KEY: Final = RedisError(b"ERR could not perform this operation on a key that doesn't exist")


def optional_path(call: Call, at: int, most_words: int) -> Path:
    """Parse the path in `argv[at]`, which defaults to the legacy path of the root. Refuses more than `most_words`
    words."""
    argv = call.argv
    if len(argv) > most_words:
        raise wrong_arity(argv[0].decode().lower())
    return parse_path(argv[at] if at < len(argv) else b".")


def read(call: Call, key: bytes) -> Document | None:
    record = call.db.read_typed(key, RecordType.JSON)
    return None if record is None else Document(call.db, record)


def to_edit(call: Call, key: bytes) -> Document:
    return Document(call.db, call.db.typed(key, RecordType.JSON))


def existing(call: Call) -> Document:
    document = to_edit(call, call.argv[1])
    if not document.exists:
        raise NO_KEY
    return document


def save(call: Call, document: Document, path: Path, event: bytes = b"") -> None:
    """Store the document if the command has changed it, and publish `event`, which defaults to the command's name.

    Search indexes are told that only the matches of the path have changed.
    """
    if document.changed:
        key = call.argv[1]
        document.finish(key)
        document.save(key)
        call.db.note_edit(path.query)
        call.db.notify(events.MODULE, event or call.argv[0].lower(), key)


def no_such_path(path: Path) -> RedisError:
    return RedisError(b"ERR Path '%b' does not exist" % path.shown())


def wrong_type(expected: str, value: Any) -> RedisError:
    return RedisError(f"WRONGTYPE wrong type of path value - expected {expected} but found {type_of(value)}".encode())


def answer_each(
    document: Document, path: Path, wanted: str, answer: Callable[[Any], Reply], may_lack: bool = False
) -> Reply:
    """Build the reply of a read: `answer` for each match of the `wanted` type, and nil for each other match.

    A legacy path is answered only for its first match. Without a match, the reply is nil if `may_lack`, and otherwise
    an error.
    """
    matches = select(document, path.query)
    if not path.legacy:
        return [answer(value) if type_of(value) == wanted else None for _, value in matches]
    for _, value in matches:
        if type_of(value) != wanted:
            raise wrong_type(wanted, value)
        return answer(value)
    if may_lack:
        return None
    raise no_such_path(path)


def edit_each(
    document: Document, path: Path, wanted: Collection[str], edit: Callable[[Location], Any], what: str
) -> list[Any]:
    """Edit the matches of the wanted types. Returns the results in the order of the matches, with None for the other
    types. A legacy path leaves the other types out, and needs at least one match. `what` names the wanted types in the
    error message."""
    results: list[Any] = []
    locations = Locations(document.values.parts)
    for location, value in select(document, path.query):
        if type_of(value) in wanted:
            locations.add(location, len(results))
        elif path.legacy:
            continue
        results.append(None)
    if path.legacy and not results:
        raise RedisError(b"ERR Path '%b' does not exist or not %b" % (path.shown(), what.encode()))
    for number, location in locations.deepest_first():
        results[number] = edit(location)
    return results


def one_or_all(path: Path, results: list[Any]) -> Reply:
    return results[-1] if path.legacy else results
