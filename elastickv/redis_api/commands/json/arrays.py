"""The commands for arrays in documents."""

from __future__ import annotations

from typing import Any, Final

from elastickv.redis_api.codecs.arguments import integer
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.commands.json.matches import (
    NO_KEY,
    answer_each,
    edit_each,
    existing,
    growing_command,
    one_or_all,
    optional_path,
    read,
    read_command,
    save,
    shrinking_command,
)
from elastickv.redis_api.commands.json.reads import length
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Reply
from elastickv.redis_api.values.json.document import Location, argument
from elastickv.redis_api.values.json.path_syntax import parse_path
from elastickv.redis_api.values.json.stored import ARRAY

_ARRAYS: Final = (ARRAY,)
_OUT_OF_BOUNDS: Final = RedisError(b"ERR index out of bounds")


def _nearest(index: int, length: int) -> int:
    """The existing element that is nearest to an index, which counts from the end if it is negative."""
    return max(0, length + index if index < 0 else min(index, length - 1))


def _insert(call: Call, index: int | None, texts: list[bytes]) -> Reply:
    path = parse_path(call.argv[2])
    document = existing(call)

    def insert(location: Location) -> int:
        before = len(document.at(location))
        at = before if index is None else index + before if index < 0 else index
        if not 0 <= at <= before:
            raise _OUT_OF_BOUNDS
        document.insert(location, at, [document.parse(text, len(location) + 1) for text in texts])
        return before + len(texts)

    lengths = edit_each(document, path, _ARRAYS, insert, "an array")
    for text in () if document.changed else call.view.counted(texts):
        argument(call.db, text)  # invalid JSON is an error even if no array matches
    save(call, document, path)
    return one_or_all(path, lengths)


@manual("""
    JSON.ARRAPPEND key path value...
    Appends values to the arrays at a path.
    since: 8.0.0, complexity: O(N) for values of N bytes, and for a path that visits N values
    example: JSON.ARRAPPEND json $.array 1 true
    large: JSON.ARRAPPEND json $.array [{j}]
""")
@growing_command("json.arrappend", arity=-4)
def json_arrappend(call: Call) -> Reply:
    return _insert(call, None, call.argv[3:])


@manual("""
    JSON.ARRINSERT key path index value...
    Inserts values before an index into the arrays at a path.
    since: 8.0.0, complexity: O(N) for values of N bytes, and for a path that visits N values
    example: JSON.ARRINSERT json $.array {middle} null
    large: JSON.ARRINSERT json $.array 1 [{j}]
""")
@growing_command("json.arrinsert", arity=-5)
def json_arrinsert(call: Call) -> Reply:
    return _insert(call, integer(call.argv[3]), call.argv[4:])


@manual("""
    JSON.ARRPOP key [element: path [index]]
    Removes and returns an element of the arrays at a path; by default the last one.
    since: 8.0.0, complexity: O(N) for elements of N bytes, and for a path that visits N values
    example: JSON.ARRPOP json $.array
    example: JSON.ARRPOP json .array 0
    large: JSON.ARRPOP json $..*
""")
@shrinking_command("json.arrpop", arity=-2)
def json_arrpop(call: Call) -> Reply:
    path = optional_path(call, 2, 4)
    index = integer(call.argv[3]) if len(call.argv) > 3 else -1
    document = existing(call)

    def pop(location: Location) -> bytes | None:
        array = document.at(location)
        if not len(array):
            return None
        at = _nearest(index, len(array))
        text = document.text_of(document.values.child(array, at))
        document.delete(location, (at,))
        return text

    popped = edit_each(document, path, _ARRAYS, pop, "an array")
    save(call, document, path)
    return one_or_all(path, popped)


@manual("""
    JSON.ARRTRIM key path start:integer stop:integer
    Keeps only a range of the elements of the arrays at a path.
    since: 8.0.0, complexity: O(N) for removed elements of N bytes, and for a path that visits N values
    example: JSON.ARRTRIM json $.array 1 -1
    large: JSON.ARRTRIM json $.array 1 2
""")
@shrinking_command("json.arrtrim", arity=5)
def json_arrtrim(call: Call) -> Reply:
    path, start, stop = parse_path(call.argv[2]), integer(call.argv[3]), integer(call.argv[4])
    document = existing(call)

    def trim(location: Location) -> int:
        before = len(document.at(location))
        first, last = _nearest(start, before), _nearest(stop, before)
        if start >= before or first > last or not before:
            document.set(location, [])
            return 0
        document.delete(location, range(before - 1, last, -1))
        document.delete(location, range(first - 1, -1, -1))
        return last - first + 1

    lengths = edit_each(document, path, _ARRAYS, trim, "an array")
    save(call, document, path)
    return one_or_all(path, lengths)


@manual("""
    JSON.ARRLEN key [path]
    Returns the lengths of the arrays at a path.
    since: 8.0.0, complexity: O(N) for a path that visits N values
    example: JSON.ARRLEN json $.array
    large: JSON.ARRLEN json $..*
""")
@read_command("json.arrlen", arity=-2)
def json_arrlen(call: Call) -> Reply:
    return length(call, ARRAY)


@manual("""
    JSON.ARRINDEX key path value [range: start:integer [stop:integer]]
    Returns the first index of a value in the arrays at a path, or -1.
    since: 8.0.0, complexity: O(N) for N elements, and for a path that visits N values
    example: JSON.ARRINDEX json $.array {q}m1{q}
    large: JSON.ARRINDEX json $.array null
""")
@read_command("json.arrindex", arity=-4)
def json_arrindex(call: Call) -> Reply:
    path = optional_path(call, 2, 6)
    start, stop = [*map(integer, call.argv[4:]), 0, 0][:2]
    sought = argument(call.db, call.argv[3])
    document = read(call, call.argv[1])
    if document is None:
        raise NO_KEY
    values, wanted = document.values, sought.root()

    def find(array: Any) -> int:
        indexes = range(len(array))[_nearest(start, len(array)) : stop or None]
        for index, element in values.elements(array, indexes):
            if values.equal(element, wanted, sought.values, False):
                return index
        return -1

    return answer_each(document, path, ARRAY, find)
