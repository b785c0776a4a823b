"""The `Kind` of dictionaries of suggestions. Each suggestion is one string, in the order of the sort keys:

score:4  length of the text:2  text  payload
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from struct import Struct
from typing import Any, Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.rdb import BadFormat
from elastickv.redis_api.table import modules
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.own_kind import OwnKind
from elastickv.redis_api.values.pieces import Piece, RdbValue, ReplicationRules
from elastickv.redis_api.values.records import Record
from elastickv.redis_api.values.suggestions.dictionary import Dictionary
from elastickv.redis_api.values.suggestions.entries import check_payload, rounded, sort_key, text_of
from elastickv.redis_api.values.suggestions.nodes import Node

_HEAD: Final = Struct(">fH")


def packed(text: bytes, score: float, payload: bytes) -> bytes:
    return _HEAD.pack(score, len(text)) + text + payload


def _unpacked(string: bytes) -> tuple[bytes, float, bytes]:
    if len(string) > _HEAD.size:
        score, length = _HEAD.unpack_from(string)
        if (end := _HEAD.size + length) <= len(string):
            return string[_HEAD.size : end], score, string[end:]
    raise BadFormat("a suggestion is incomplete")


class SuggestionsKind(OwnKind):
    name = "trietype0"
    rdb_type = 111

    def strings(self, db: Database, record: Record) -> Iterator[bytes]:
        dictionary = Dictionary(db, record)
        for key, score in dictionary.entries(dictionary.root):
            text = text_of(key)
            yield packed(text, score, dictionary.payload(text) or b"")

    def checked(self, strings: Iterator[bytes]) -> Iterator[bytes]:
        previous = ""
        for string in strings:
            text, score, payload = _unpacked(string)
            try:
                key = sort_key(text)
                rounded(score)
                check_payload(payload)
            except RedisError as error:
                raise BadFormat(error.text.decode().removeprefix("ERR ")) from None
            if key <= previous:
                raise BadFormat("the suggestions are not in order")
            previous = key
            yield string

    def save(self, db: Database, key: bytes, value: Any, deadline: int) -> None:
        dictionary = Dictionary(db, None)
        keys, scores = [], []
        for text, score, payload in map(_unpacked, db.view.counted(value)):
            keys.append(sort_key(text))
            scores.append(score)
            if payload:
                dictionary.set_payload(text, payload)
        dictionary.fill(Node(True, keys, scores))
        dictionary.count = len(keys)
        dictionary.save(key, deadline)

    def memory(self, db: Database, record: Record, samples: int) -> int:
        return Dictionary(db, record).size_bytes

    def pieces(self, value: RdbValue) -> Iterator[Piece]:
        for text, score, payload in map(_unpacked, value.each(partial(self.elements, value.kind))):
            options = [b"PAYLOAD", payload] if payload else []
            yield Piece([self.add_command, value.name, text, b"%r" % score, *options], 1)


KIND: Final = SuggestionsKind(
    (b"FT.SUGADD", b"FT.SUGLEN", b"FT.SUGGET  MAX 100"),  # the prefix is empty
    {SuggestionsKind.rdb_type: ("", None)},
    following=ReplicationRules(refused={b"FT.SUGADD": "a dictionary of suggestions of another server"}),
    module=modules.SEARCH,
)
