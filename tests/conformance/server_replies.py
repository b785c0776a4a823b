"""Removes from the replies of commands about the server what differs between two correct servers: IDs, addresses,
times, sizes, and the order of sets. The RESP types stay."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import NamedTuple


class Reply(NamedTuple):
    mark: str
    """The first byte in RESP."""
    value: str | tuple[Reply, ...]

    def __repr__(self) -> str:
        if isinstance(self.value, str):
            return self.mark + self.value.replace("\r", "").replace("\n", "\\n")
        return f"{self.mark}[{', '.join(map(repr, self.value))}]"


def parse(wire: bytes, at: int = 0) -> tuple[Reply, int]:
    """Return the reply that begins at `at`, and its end."""
    stop = wire.index(b"\r\n", at)
    mark, rest, end = chr(wire[at]), wire[at + 1 : stop].decode("latin-1"), stop + 2
    if mark in "$=" and rest != "-1":
        return Reply(mark, wire[end : end + int(rest)].decode("latin-1")), end + int(rest) + 2
    if mark in "*~>%" and rest != "-1":
        items = []
        for _ in range(int(rest) * (2 if mark == "%" else 1)):
            item, end = parse(wire, end)
            items.append(item)
        return Reply(mark, tuple(items)), end
    return Reply(mark, rest), end


Normaliser = Callable[[Reply], Reply]


def _texts(change: Callable[[str], str]) -> Normaliser:
    def changed(reply: Reply) -> Reply:
        value = reply.value
        return Reply(reply.mark, change(value) if isinstance(value, str) else tuple(map(changed, value)))

    return changed


def _items(change: Callable[[tuple[Reply, ...]], object]) -> Normaliser:
    return lambda reply: reply if isinstance(reply.value, str) else Reply(reply.mark, tuple(change(reply.value)))


def _pairs(items: tuple[Reply, ...]) -> list[tuple[Reply, Reply]]:
    return list(zip(items[::2], items[1::2], strict=True))


def _fields(**changes: Normaliser) -> Normaliser:
    """Change the values of some fields of a map. An underscore in a name also stands for a hyphen."""

    def changed(name: Reply, value: Reply) -> tuple[Reply, Reply]:
        change = changes.get(str(name.value).replace("-", "_"))
        return name, change(value) if change else value

    return _items(lambda items: [one for pair in _pairs(items) for one in changed(*pair)])


def _each(change: Normaliser) -> Normaliser:
    return _items(lambda items: map(change, items))


def _type(reply: Reply) -> Reply:
    return Reply(reply.mark, "...")


def _client_line(text: str) -> str:
    """The fields that go-redis refuses in CLIENT INFO are left out; `test_like_valkey` compares them."""
    text = re.sub(r" (capa|watch|tot-net-in|tot-net-out|tot-cmds)=\S*", "", text)
    text = re.sub(r"redir=[1-9]\d*", "redir=ID", text)
    return re.sub(r"\b(id|l?addr|fd|age|idle|qbuf|qbuf-free|rbs|rbp|obl|oll|\w+-mem|omem|events)=\S+", r"\1", text)


def _sections(text: str) -> str:
    """`test_versions` compares the fields."""
    return " ".join(re.findall(r"^txt:|# [\w ]+", text))


def _help(reply: Reply) -> Reply:
    """The first line. The others describe this server."""
    return _items(lambda lines: lines[:1])(reply)


_numbers = _texts(lambda text: re.sub(r"(?<!-)\b\d[\d.]*(e[-+]?\d+)?", "N", text))
_ids = _texts(lambda text: re.sub(r"^[1-9]\d*$", "ID", text))
_unordered = _items(lambda items: sorted(items, key=repr))
_unordered_map = _items(lambda items: [one for pair in sorted(_pairs(items), key=repr) for one in pair])

_NORMALISERS: dict[str, Normaliser] = {
    "acl|cat": _unordered,
    "acl|genpass": _texts(lambda text: re.sub("[0-9a-f]", "x", text)),
    "acl|log": _each(
        _fields(
            age_seconds=_type,
            client_info=_texts(_client_line),
            entry_id=_type,
            timestamp_created=_type,
            timestamp_last_updated=_type,
        )
    ),
    "client|getredir": _ids,
    "client|id": _ids,
    "client|info": _texts(_client_line),
    "client|list": _texts(_client_line),
    "client|trackinginfo": _ids,
    "command|count": _type,
    "command|list": _unordered,
    "config|get": _unordered_map,
    "debug|object": _type,
    "function|dump": _type,
    "hello": _fields(id=_ids),
    "info": _texts(_sections),
    "lastsave": _numbers,
    "latency|doctor": _type,
    "latency|histogram": _fields(echo=_fields(calls=_type, histogram_usec=_type)),
    "lolwut": _type,
    "memory|doctor": _type,
    "memory|malloc-stats": _type,
    "memory|stats": _numbers,
    "memory|usage": _numbers,
    "role": _numbers,
    "time": _numbers,
    "wait": _numbers,
    "waitaof": _numbers,
}


def _sorted_inside(reply: Reply) -> Reply:
    """The sets and maps of RESP3 have no order."""
    reply = _each(_sorted_inside)(reply)
    return {"~": _unordered, "%": _unordered_map}.get(reply.mark, lambda same: same)(reply)


def normalised(command: str, reply: Reply) -> Reply:
    """`command` is the name in the command table."""
    if reply.mark == "-" or reply == Reply("+", "QUEUED"):
        return reply
    change = _help if command.endswith("|help") else _NORMALISERS.get(command)
    return _sorted_inside(change(reply) if change else reply)
