"""Derives the argument tree of COMMAND DOCS from the syntax of a command, written much as in the manual of Redis.

member, min:double      a value; without a type, it has that of `_TYPES`, or is a string
NX, EX seconds          a token, and a token with its value; `<NX> member` are two arguments
[NX], member...         an optional and a repeated argument; in `[GET pattern]...` the token is repeated, too
<name: a b>             a block, and `[name: a b]` an optional one; it may follow a token
<name: a | b>           one of several arguments
CH(change)              the name of an argument, if it is not the word that is shown
destination#1           the number of its key specification, if that is not 0
GET@6.2.0               the version that has added it
"""

from __future__ import annotations

import re
from collections import deque
from typing import Any, Final

Argument = dict[str, Any]
"""An argument of a command, with the fields of COMMAND DOCS."""

_NAMES_BY_TYPE: Final = {
    "key": "key destination source newkey destkey",
    "integer": "count numkeys numfields numids offset index limit seconds milliseconds client-id weight slot",
    "double": "longitude latitude radius width height score",
    "unix-time": "unix-time-seconds unix-time-milliseconds",
    "pattern": "pattern",
}
_TYPES: Final = {name: type for type, names in _NAMES_BY_TYPE.items() for name in names.split()}
_WORD: Final = r"\.\.\.|[@#]\d+(?:\.\d+)*|[\[<](?:[a-z][\w-]*: )?|[\]>|]|[^\s\[\]<>|@#.]+|\S"
_LEAF: Final = rf"([^()]+?)(?:\((.+)\))?(?::(string|{'|'.join(_NAMES_BY_TYPE)}))?"
_FIELDS: Final = ("name", "type", "display_text", "token", "since", "flags", "key_spec_index", "arguments")
_FIELDS_OF_KEY: Final = ("name", "type", "display_text", "key_spec_index", "token", "since", "flags")
_FLAGS: Final = ("optional", "multiple", "multiple_token")


def parse_syntax(text: str) -> list[Argument]:
    """Parse what follows the name of the command. Raises ValueError."""
    words = deque([*re.findall(_WORD, text), ""])
    try:
        return [_in_order(argument) for argument in _sequence(words, "")]
    except (IndexError, ValueError):
        raise ValueError(f"malformed syntax: {text.strip()}") from None


def _sequence(words: deque[str], end: str) -> list[Argument]:
    found = []
    while words[0] != end:
        found.append(_argument(words))
    words.popleft()
    return found


def _argument(words: deque[str]) -> Argument:
    word, token = words.popleft(), {}
    if _is_token(word) and (words[0][:1].islower() or words[0].startswith("<")):
        word, token = words.popleft(), {"token": word}
    argument = (_group(word, words) if word[0] in "[<" else _leaf(word)) | token
    while words[0].startswith((".", "@", "#")):
        mark = words.popleft()
        if mark == "...":
            argument |= {"multiple": True, "multiple_token": word == "["}
        elif mark[0] == "@":
            argument["since"] = mark[1:]
        else:
            argument["key_spec_index"] = int(mark[1:])
    return argument


def _is_token(word: str) -> bool:
    return (word[0].isupper() or word[0] in "$*=~") and ":" not in word


def _leaf(word: str) -> Argument:
    parts = re.fullmatch(_LEAF, word)
    if parts is None or not (_is_token(word) or word[0].isalpha()):
        raise ValueError(word)
    shown, name, type = parts.groups()
    if _is_token(word):
        name = name or shown.lower()
        return {"name": name, "type": "pure-token", "display_text": name, "token": shown}
    return {"name": name or shown, "type": type or _TYPES.get(shown, "string"), "display_text": shown}


def _group(opening: str, words: deque[str]) -> Argument:
    optional, name = opening[0] == "[", opening[1:-2]
    parts = [_argument(words)]
    type = "oneof" if words[0] == "|" else "block"
    while words[0] == "|":
        words.popleft()
        parts.append(_argument(words))
    rest = _sequence(words, "]" if optional else ">")
    if (rest and type == "oneof") or (not name and len(parts + rest) > 1):
        raise ValueError(opening)
    argument = {"name": name, "type": type, "arguments": list(map(_in_order, parts + rest))} if name else parts[0]
    return argument | {"optional": optional}


def _in_order(argument: Argument) -> Argument:
    if flags := [flag for flag in _FLAGS if argument.get(flag)]:
        argument["flags"] = flags
    if argument["type"] == "key":
        argument.setdefault("key_spec_index", 0)
    fields = _FIELDS_OF_KEY if argument["type"] == "key" else _FIELDS
    return {field: argument[field] for field in fields if field in argument}
