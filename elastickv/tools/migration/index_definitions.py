"""The definition of an index as arguments of FT.CREATE, from the reply to FT.INFO or from its parsed form."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Any, Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.schema.definition import NUMERIC, STOP_WORDS, TAG, VECTOR, Definition, Field
from elastickv.redis_api.search.schema.letters import folded
from elastickv.redis_api.search.schema.syntax import parse_definition
from elastickv.tools.migration.errors import key_text

_FLAGS: Final = (
    b"NOSTEM",
    b"CASESENSITIVE",
    b"WITHSUFFIXTRIE",
    b"INDEXEMPTY",
    b"INDEXMISSING",
    b"SORTABLE",
    b"UNF",
    b"NOINDEX",
)
"""The flags of a field. Redis wants the last three at the end of the field."""
_FLAGS_OF_VALKEY: Final = {b"NO_STEM": b"NOSTEM", b"WITH_SUFFIX_TRIE": b"WITHSUFFIXTRIE"}
_OPTIONS: Final = {
    b"FILTER": (b"FILTER", b""),
    b"DEFAULT_LANGUAGE": (b"LANGUAGE", b""),
    b"LANGUAGE_FIELD": (b"LANGUAGE_FIELD", b"__language"),
    b"DEFAULT_SCORE": (b"SCORE", b""),
    b"SCORE_FIELD": (b"SCORE_FIELD", b"__score"),
    b"PAYLOAD_FIELD": (b"PAYLOAD_FIELD", b"__payload"),
}
"""The options of FT.CREATE by their names in FT.INFO, each with the value that some servers show if it is not set."""
_UNSET: Final = dict(_OPTIONS.values())
_TUNING: Final = (b"M", b"EF_CONSTRUCTION", b"EF_RUNTIME")
_ESCAPED: Final = re.compile(rb'[^ -~]|["\\]')

Synonyms = frozenset[tuple[bytes, bytes]]
"""Pairs of a group's ID and a term."""


@dataclass(frozen=True, slots=True)
class SearchIndex:
    database: int
    name: bytes
    arguments: tuple[bytes, ...]
    """The arguments of FT.CREATE after the name, but never TEMPORARY: an unused copy would delete its keys."""
    aliases: tuple[bytes, ...] = ()
    problem: str = ""
    """Why Elastickv cannot have this index."""
    meaning: tuple[bytes, ...] = ()
    """The arguments without those that only tune the index, and without the `details`."""
    details: tuple[bytes, ...] | None = None
    """The rest of the meaning, such as PHONETIC. It is None for other servers, whose FT.INFO does not tell it."""
    temporary_seconds: int = 0
    synonyms: Synonyms = frozenset()
    synonyms_problem: str = ""
    """Why the server does not show the synonyms."""

    def __str__(self) -> str:
        return f"the search index {key_text(self.name)} of database {self.database}"

    @property
    def place(self) -> tuple[int, bytes]:
        return self.database, self.name

    def is_like(self, other: SearchIndex) -> bool:
        """Whether both definitions find the same, as far as their servers tell."""
        same_details = self.details is None or other.details is None or self.details == other.details
        return bool(self.meaning) and self.meaning == other.meaning and same_details

    def commands(self) -> list[tuple[bytes, ...]]:
        aliases = [(b"FT.ALIASADD", alias, self.name) for alias in self.aliases]
        return [(b"FT.CREATE", self.name, *self.arguments), *aliases]

    def synonym_commands(self, copy: SearchIndex | None = None) -> list[tuple[bytes, ...]]:
        """Return the commands that add the synonyms which `copy` lacks."""
        known = set() if copy is None else {(group, folded(term)) for group, term in copy.synonyms}
        missing = sorted((group, term) for group, term in self.synonyms if (group, folded(term)) not in known)
        return [
            (b"FT.SYNUPDATE", self.name, group, *[term for _, term in pairs])
            for group, pairs in groupby(missing, lambda pair: pair[0])
        ]

    def with_synonyms(self, groups_of_terms: Iterable[tuple[bytes, list[bytes]]]) -> SearchIndex:
        pairs = frozenset((_word(group), term) for term, groups in groups_of_terms for group in groups)
        return replace(self, synonyms=pairs)

    def omissions(self) -> Iterator[str]:
        """Say what a copy of this index lacks."""
        if self.temporary_seconds:
            yield f"TEMPORARY {self.temporary_seconds} is left out of {self}, because its expiry would delete the keys"
        if self.synonyms_problem:
            yield f"the synonyms of {self} are left out, if it has any: {self.synonyms_problem}"


def command_line(words: Sequence[bytes]) -> str:
    """Return a command as a line for redis-cli, with quotes where they are needed."""

    def quoted(word: bytes) -> str:
        if re.fullmatch(rb"[\w$.:*\[\]-]+", word):
            return word.decode()
        return '"' + _ESCAPED.sub(lambda found: b"\\x%02x" % found[0][0], word).decode() + '"'

    return " ".join(map(quoted, words))


# from the parsed form


def index_of(database: int, name: bytes, definition: Definition, aliases: Sequence[bytes] = ()) -> SearchIndex:
    """Return the index for a parsed definition.

    The arguments lack SKIPINITIALSCAN, and all that has its default value, which not every server accepts.
    """
    arguments, meaning = (tuple(_arguments(definition, tuned=tuned)) for tuned in (True, False))
    details = [option for option, _ in _document_fields(definition)]
    details += [field.phonetic for field in definition.by_name.values()]
    return SearchIndex(
        database,
        name,
        arguments,
        tuple(aliases),
        meaning=meaning,
        details=tuple(details),
        temporary_seconds=definition.max_idle_seconds,
    )


def _document_fields(definition: Definition) -> list[tuple[bytes, bytes]]:
    """Return the options that name a field of the documents, each with its argument."""
    fields = {b"LANGUAGE_FIELD": definition.language_field, b"SCORE_FIELD": definition.score_field}
    return [(option, field.identifier) for option, field in fields.items() if field is not None]


def _counted(option: bytes, words: Sequence[bytes]) -> list[bytes]:
    return [option, b"%d" % len(words), *words]


def _arguments(definition: Definition, *, tuned: bool) -> Iterator[bytes]:
    yield from (b"ON", b"JSON" if definition.on_json else b"HASH")
    if definition.prefixes != (b"",):
        yield from _counted(b"PREFIX", definition.prefixes)
    if definition.language != b"english":
        yield from (b"LANGUAGE", definition.language)
    if definition.score != 1:
        yield from (b"SCORE", b"%r" % definition.score)
    if definition.filter:
        yield from (b"FILTER", definition.filter)
    for option, identifier in _document_fields(definition):
        if tuned or identifier != _UNSET[option]:
            yield from (option, identifier)
    if tuned:
        yield from sorted(definition.options - {b"SKIPINITIALSCAN"})
    if definition.stop_words != STOP_WORDS:
        yield from _counted(b"STOPWORDS", sorted(definition.stop_words))
    yield b"SCHEMA"
    for field in definition.by_name.values():
        yield from _field_arguments(field, on_json=definition.on_json, tuned=tuned)


def _field_arguments(field: Field, *, on_json: bool, tuned: bool) -> Iterator[bytes]:
    yield field.identifier
    if field.name != field.identifier:
        yield from (b"AS", field.name)
    yield field.type
    if field.coordinate_system:
        yield field.coordinate_system
    if field.phonetic and tuned:
        yield from (b"PHONETIC", field.phonetic)
    if field.weight != 1:
        yield from (b"WEIGHT", b"%r" % field.weight)
    if field.type == TAG and field.separator != (b"" if on_json else b","):
        yield from (b"SEPARATOR", field.separator)
    if field.type == VECTOR:
        words = [b"TYPE", field.number_type, b"DIM", b"%d" % field.dimensions, b"DISTANCE_METRIC", field.metric]
        for name, value in field.tuning.items() if tuned else ():
            words += [name, b"%r" % value]
        yield from _counted(field.algorithm, words)
    implied = {b"UNF"} if on_json or field.type == NUMERIC else set()
    flags = field.flags - implied - (set() if tuned else {b"WITHSUFFIXTRIE"})
    yield from (flag for flag in _FLAGS if flag in flags)


# from FT.INFO


def index_in(database: int, name: bytes, reply: Any) -> SearchIndex:
    """Return the index that a reply to FT.INFO describes, in RESP2, from Redis, valkey-search or Elastickv."""
    try:
        info = named(reply)
        arguments = list(_arguments_in(info))
    except (KeyError, TypeError, AttributeError, ValueError) as error:
        lacking = f" lacks {error.args[0].decode().lower()}" if isinstance(error, KeyError) else " has an unknown form"
        return SearchIndex(database, name, (), problem=f"the reply to FT.INFO{lacking}")
    try:
        index = index_of(database, name, parse_definition(arguments), info.get(b"ALIASES", ()))
    except RedisError as error:
        problem = error.text.removeprefix(b"ERR ").decode(errors="replace")
        return SearchIndex(database, name, tuple(arguments), problem=problem)
    if _is_of_elastickv(info):
        return replace(index, temporary_seconds=info.get(b"TEMPORARY_SECONDS", 0))
    return replace(index, details=None)


def _is_of_elastickv(info: dict[bytes, Any]) -> bool:
    return b"UNSEALED_ROWS" in info


def named(reply: list[Any]) -> dict[bytes, Any]:
    """The values of a flat list of pairs, by their names in upper case."""
    return {name.upper(): value for name, value in pairs_in(reply)}


def pairs_in(reply: list[Any]) -> Iterator[tuple[bytes, Any]]:
    return zip(reply[::2], reply[1::2], strict=True)


def _word(value: Any) -> bytes:
    return value if isinstance(value, bytes) else b"%d" % value


def _arguments_in(info: dict[bytes, Any]) -> Iterator[bytes]:
    options = named(info[b"INDEX_DEFINITION"])
    if b"LANGUAGE" in info:  # Valkey
        options[b"DEFAULT_LANGUAGE"] = info[b"LANGUAGE"]
    yield from (b"ON", options[b"KEY_TYPE"])
    yield from _counted(b"PREFIX", options[b"PREFIXES"])
    for name, (option, unset) in _OPTIONS.items():
        value = options.get(name, b"")
        if value != b"" and (value != unset or _is_of_elastickv(info)):
            yield from (option, _word(value))
    yield from info.get(b"INDEX_OPTIONS", ())
    stop_words = info.get(b"STOPWORDS_LIST", info.get(b"STOP_WORDS"))
    if stop_words is not None:
        yield from _counted(b"STOPWORDS", stop_words)
    yield b"SCHEMA"
    phonetic = dict(pairs_in(info.get(b"PHONETIC", [])))
    for attribute in info[b"ATTRIBUTES"]:
        yield from _field_in(attribute, phonetic)


def _field_in(attribute: list[Any], phonetic: dict[bytes, bytes]) -> Iterator[bytes]:
    """Yield the arguments of FT.CREATE for one attribute in FT.INFO.

    Redis lists the flags that a field has. Valkey lists all, each followed by 0 or 1.
    """
    values: dict[bytes, Any] = {}
    rest = attribute[::-1]
    while rest:
        name = rest.pop().upper()
        name = _FLAGS_OF_VALKEY.get(name, name)
        has_value = bool(rest) and (name not in _FLAGS or rest[-1] in (b"0", b"1", 0, 1))
        values[name] = rest.pop() if has_value else 1
    yield from (values[b"IDENTIFIER"], b"AS", values[b"ATTRIBUTE"], values[b"TYPE"])
    if b"COORD_SYSTEM" in values:
        yield values[b"COORD_SYSTEM"]
    if matcher := phonetic.get(values[b"ATTRIBUTE"]):
        yield from (b"PHONETIC", matcher)
    for option in (b"WEIGHT", b"SEPARATOR"):
        if values.get(option, b"") != b"":
            yield from (option, _word(values[option]))
    if values[b"TYPE"] == VECTOR:
        yield from _vector_in(values)
    yield from (flag for flag in _FLAGS if values.get(flag) in (b"1", 1))


def _vector_in(values: dict[bytes, Any]) -> list[bytes]:
    if b"INDEX" in values:  # Valkey
        values = named(values[b"INDEX"])
        algorithm = named(values[b"ALGORITHM"])
        values |= algorithm | {b"ALGORITHM": algorithm[b"NAME"], b"DIM": values[b"DIMENSIONS"]}
    words = [b"TYPE", values[b"DATA_TYPE"], b"DIM", values[b"DIM"], b"DISTANCE_METRIC", values[b"DISTANCE_METRIC"]]
    words += [word for name in _TUNING if name in values for word in (name, values[name])]
    return _counted(values[b"ALGORITHM"], list(map(_word, words)))
