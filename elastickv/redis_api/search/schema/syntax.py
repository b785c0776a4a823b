"""Parses the arguments of FT.CREATE. They are also the stored form, so what was accepted once must stay accepted."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.schema.arguments import Arguments, not_supported, shown
from elastickv.redis_api.search.schema.definition import (
    COSINE,
    FLAT,
    GEO,
    GEOSHAPE,
    HNSW,
    IP,
    L2,
    LANGUAGES,
    NUMBER_BYTES,
    NUMERIC,
    SPHERICAL,
    TAG,
    TEXT,
    VECTOR,
    Definition,
    Field,
)
from elastickv.redis_api.search.schema.letters import lowered
from elastickv.redis_api.values.json.path_syntax import WILDCARD, Query, parse_path

MAX_BYTES: Final = 64 << 10
MAX_FIELDS: Final = 1024
MAX_PREFIXES: Final = 128
MAX_PREFIX_BYTES: Final = 256
"""A prefix is compared with physical keys, which keep only the beginning of a long key (`collections.folded`)."""
MAX_DIMENSIONS: Final = 32_768
MAX_WEIGHT: Final = 1e9
MAX_FILTER_BYTES: Final = 4096

_OPTIONS: Final = (b"MAXTEXTFIELDS", b"NOOFFSETS", b"NOHL", b"NOFIELDS", b"NOFREQS", b"SKIPINITIALSCAN")
_REFUSED: Final = {
    b"PAYLOAD_FIELD": b"use an ordinary field with RETURN",
    b"INDEXALL": b"",
}
_OF_SCALARS: Final = (b"SORTABLE", b"UNF", b"NOINDEX", b"INDEXMISSING")
_FLAGS: Final[dict[bytes, tuple[bytes, ...]]] = {
    TEXT: (*_OF_SCALARS, b"INDEXEMPTY", b"WITHSUFFIXTRIE", b"NOSTEM"),
    TAG: (*_OF_SCALARS, b"INDEXEMPTY", b"WITHSUFFIXTRIE", b"CASESENSITIVE"),
    NUMERIC: _OF_SCALARS,
    GEO: _OF_SCALARS,
    VECTOR: (b"INDEXMISSING",),
    GEOSHAPE: (b"NOINDEX", b"INDEXMISSING"),
}
_PHONETIC_MATCHERS: Final = (b"DM:EN", b"DM:FR", b"DM:PT", b"DM:ES")
_TUNING: Final[dict[bytes, tuple[bytes, ...]]] = {
    FLAT: (b"INITIAL_CAP", b"BLOCK_SIZE"),
    HNSW: (b"INITIAL_CAP", b"BLOCK_SIZE", b"M", b"EF_CONSTRUCTION", b"EF_RUNTIME"),
}
_OPTION_NAMES: Final = frozenset(
    b"ON PREFIX LANGUAGE SCORE STOPWORDS WEIGHT SEPARATOR TYPE DIM DISTANCE_METRIC EPSILON FILTER SCORE_FIELD "
    b"LANGUAGE_FIELD TEMPORARY PHONETIC".split()
).union(_OPTIONS, *_FLAGS.values(), *_TUNING.values())


def parse_definition(words: list[bytes]) -> Definition:
    """`words` follow the name of the index. Raises RedisError."""
    if _is_too_large(words):
        raise RedisError(b"ERR the definition of an index may have %d bytes at most" % MAX_BYTES)
    definition, arguments = Definition(words), Arguments(words)
    outside_schema: dict[bytes, bytes] = {}
    while not arguments.accept(b"SCHEMA"):
        if not arguments:
            raise RedisError(b"ERR No schema found: the fields must follow the word SCHEMA")
        if arguments.peek() in (b"SCORE_FIELD", b"LANGUAGE_FIELD"):
            option = arguments.keyword()
            outside_schema[option] = arguments.value(option)
        else:
            _read_option(definition, arguments)
    definition.score_field = _add_unnamed_field(definition, outside_schema.get(b"SCORE_FIELD"), NUMERIC)
    definition.language_field = _add_unnamed_field(definition, outside_schema.get(b"LANGUAGE_FIELD"), TAG)
    if not arguments:
        raise RedisError(b"ERR Fields arguments are missing: SCHEMA needs at least one field")
    while arguments:
        _read_field(definition, arguments)
    return definition


def _add_unnamed_field(definition: Definition, identifier: bytes | None, type: bytes) -> Field | None:
    """Add a field that rows have, but that no query can name."""
    if not identifier:
        return None
    path = parse_path(identifier).query if definition.on_json else None
    definition.fields.append(Field(len(definition.fields), identifier, identifier, type, path, flags={b"NOINDEX"}))
    return definition.fields[-1]


def with_fields(definition: Definition, words: list[bytes]) -> Definition:
    """The definition after FT.ALTER has added these fields."""
    if not words or words[0].upper() in _FLAGS[definition.fields[-1].type]:
        raise RedisError(b"ERR ADD needs a field, which must not have the name of an option such as SORTABLE")
    _read_field(
        Definition([], on_json=definition.on_json), Arguments(words)
    )  # `WEIGHT 2` must not change the last field
    return parse_definition(definition.arguments + words)


def as_temporary(definition: Definition) -> Definition | None:
    """Return the definition with the option TEMPORARY; None if it would exceed the size limit."""
    if definition.max_idle_seconds:
        return definition
    words = [b"TEMPORARY", b"1", *definition.arguments]
    return None if _is_too_large(words) else parse_definition(words)


def _is_too_large(words: list[bytes]) -> bool:
    return len(words) + sum(map(len, words)) > MAX_BYTES


def language_named(word: bytes) -> bytes:
    if word.lower() not in LANGUAGES:
        raise not_supported(b"the language %b" % shown(word), b"these are: " + b", ".join(sorted(LANGUAGES)))
    return word.lower()


def _read_option(definition: Definition, arguments: Arguments) -> None:
    option = arguments.keyword()
    if option == b"ON":
        definition.on_json = arguments.choice(option, (b"HASH", b"JSON")) == b"JSON"
    elif option == b"PREFIX":
        definition.prefixes = tuple(arguments.counted(option, MAX_PREFIXES)) or (b"",)
        if max(map(len, definition.prefixes)) > MAX_PREFIX_BYTES:
            raise RedisError(b"ERR a PREFIX may have %d bytes at most" % MAX_PREFIX_BYTES)
    elif option == b"LANGUAGE":
        definition.language = language_named(arguments.value(option))
    elif option == b"SCORE":
        definition.score = arguments.real(option, 0, 1)
    elif option == b"STOPWORDS":
        definition.stop_words = frozenset(map(lowered, arguments.counted(option)))
    elif option == b"FILTER":
        definition.filter = arguments.value(option)
        if len(definition.filter) > MAX_FILTER_BYTES:
            raise RedisError(b"ERR the FILTER of an index may have %d bytes at most" % MAX_FILTER_BYTES)
    elif option == b"TEMPORARY":
        definition.max_idle_seconds = arguments.integer(option, 1)
    elif option in _OPTIONS:
        definition.options.add(option)
    elif option in _REFUSED:
        raise not_supported(option + b" in FT.CREATE", _REFUSED[option])
    else:
        raise arguments.unknown(b"before SCHEMA")


def _read_field(definition: Definition, arguments: Arguments) -> None:
    identifier = arguments.value(b"SCHEMA")
    name = arguments.value(b"AS") if arguments.accept(b"AS") else identifier
    if arguments.peek() not in _FLAGS and (identifier.upper() in _OPTION_NAMES or not arguments):
        raise _without_type(identifier)
    type = arguments.choice(b"the type of the field %b" % shown(identifier), _FLAGS)
    if name in definition.by_name:
        raise RedisError(b"ERR Duplicate field in schema - %b" % name)
    if len(definition.by_name) == MAX_FIELDS:
        raise RedisError(b"ERR an index may have %d fields at most" % MAX_FIELDS)
    path = parse_path(identifier).query if definition.on_json else None
    field = Field(len(definition.fields), identifier, name, type, path, None if path is None else _members_in(path))
    if type == TAG and not definition.on_json:
        field.separator = b","
    if type == VECTOR:
        _read_vector(field, arguments)
    if type == GEOSHAPE:
        field.coordinate_system = SPHERICAL
    while _read_field_option(field, arguments):
        pass
    if b"SORTABLE" in field.flags and (definition.on_json or type == NUMERIC or b"CASESENSITIVE" in field.flags):
        field.flags.add(b"UNF")
    definition.fields.append(field)
    definition.by_name[name] = field


def _without_type(word: bytes) -> RedisError:
    if word.upper() not in _OPTION_NAMES:
        return RedisError(b"ERR the field %b lacks its type: %b" % (shown(word), b", ".join(_FLAGS)))
    return RedisError(
        b"ERR the option %b does not fit here. Options of the index come before SCHEMA, each type of field has its "
        b"own, and those of a vector are counted by the number after FLAT or HNSW" % shown(word)
    )


def _members_in(path: Query) -> list[str] | None:
    selectors = [step.selectors[0] if len(step.selectors) == 1 and not step.descends else None for step in path.steps]
    if selectors[-1:] == [WILDCARD]:
        selectors.pop()
    names = [selector for selector in selectors if isinstance(selector, str)]
    return names if len(names) == len(selectors) else None


def _begins_field(field: Field, arguments: Arguments) -> bool:
    """Whether the next word is a name, as in `weight NUMERIC`. In `area GEOSHAPE FLAT tag TAG`, FLAT is no name."""
    rest, keywords = Arguments(arguments.words, arguments.at + 1), (*_FLAGS, b"AS")
    if field.type != GEOSHAPE or rest.peek() == b"AS":
        return rest.peek() in keywords
    # Fields named like types come in pairs, as `tag TAG` does. In an odd run, the first type belongs to the next word.
    types = 0
    while rest.peek() in _FLAGS:
        types, rest.at = types + 1, rest.at + 1
    return (types + (rest.peek() == b"AS")) % 2 == 1


def _read_field_option(field: Field, arguments: Arguments) -> bool:
    """Read one option of a field. Return False at the beginning of the next field."""
    if arguments.peek() in _FLAGS[field.type]:
        field.flags.add(arguments.keyword())
    elif _begins_field(field, arguments):
        return False
    elif field.type == TEXT and arguments.accept(b"WEIGHT"):
        field.weight = arguments.real(b"WEIGHT", 0, MAX_WEIGHT)
    elif field.type == TEXT and arguments.accept(b"PHONETIC"):
        field.phonetic = arguments.choice(b"PHONETIC", _PHONETIC_MATCHERS).lower()
    elif field.type == GEOSHAPE and arguments.peek() in (FLAT, SPHERICAL):
        field.coordinate_system = arguments.keyword()
    elif field.type == GEOSHAPE and arguments.accept(b"COORD_SYSTEM"):  # node-redis sends this word
        field.coordinate_system = arguments.choice(b"COORD_SYSTEM", (FLAT, SPHERICAL))
    elif field.type == TAG and arguments.accept(b"SEPARATOR"):
        field.separator = arguments.value(b"SEPARATOR")
        if len(field.separator) != 1 or not field.separator.isascii():
            raise RedisError(b"ERR SEPARATOR must be one ASCII character, not %b" % shown(field.separator))
    else:
        return False
    return True


def _read_vector(field: Field, arguments: Arguments) -> None:
    if arguments.peek() == b"SVS-VAMANA":
        raise not_supported(b"SVS-VAMANA", b"use HNSW or FLAT")
    field.algorithm = arguments.choice(b"the algorithm of a VECTOR", _TUNING)
    attributes = Arguments(arguments.counted(field.algorithm))
    while attributes and not len(attributes.words) % 2:
        name = attributes.keyword()
        if name == b"TYPE":
            field.number_type = attributes.choice(name, NUMBER_BYTES)
        elif name == b"DIM":
            field.dimensions = attributes.integer(name, 1, MAX_DIMENSIONS)
        elif name == b"DISTANCE_METRIC":
            field.metric = attributes.choice(name, (L2, IP, COSINE))
        elif name in _TUNING[field.algorithm]:
            field.tuning[name] = attributes.integer(name)
        elif name == b"EPSILON" and field.algorithm == HNSW:
            field.tuning[name] = attributes.real(name, 0, MAX_WEIGHT)
        else:
            raise attributes.unknown(b"for a %b vector" % field.algorithm)
    if not (field.number_type and field.dimensions and field.metric):
        raise RedisError(
            b"ERR the vector %b needs TYPE, DIM and DISTANCE_METRIC; the number after %b counts all their words"
            % (shown(field.name), field.algorithm)
        )
