"""Parses the conditions for fields that are no TEXT: `{red | blue}`, `[1 (5]`, `[13.4 52.5 10 km]`, and vectors."""

from __future__ import annotations

import math
import re
from typing import Final

from elastickv.redis_api.codecs.arguments import string_to_float
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.geohash import LATITUDE_LIMIT
from elastickv.redis_api.search.analysis.tokenizer import as_tag, unescaped
from elastickv.redis_api.search.query.nodes import (
    Circle,
    Node,
    Not,
    Or,
    Pattern,
    PatternKind,
    Range,
    Spatial,
    Tags,
    VectorQuery,
)
from elastickv.redis_api.search.query.options import MAX_RESULTS
from elastickv.redis_api.search.query.scanner import Scanner, form_with_stars, without_escapes
from elastickv.redis_api.search.schema.arguments import Arguments, real_number, shown, whole_number
from elastickv.redis_api.search.schema.definition import GEO, GEOSHAPE, NUMERIC, TAG, VECTOR, Field

MAX_TAG_BYTES: Final = 64 << 10
"""The size of a tag in the text of a query, where it is parsed without a pause."""
_EXPECTED_TAG: Final = b"a tag of up to %d bytes, and then | or }; escape these signs with a backslash" % MAX_TAG_BYTES
_RELATIONS: Final = (b"WITHIN", b"CONTAINS", b"INTERSECTS", b"DISJOINT")
_METERS: Final = {b"M": 1.0, b"KM": 1000.0, b"MI": 1609.34, b"FT": 0.3048}
_TAG: Final = re.compile(
    rb"""\s*+(?:
        w'(?P<wildcard>(?>(?:[^'\\]++|\\.)*))'
      | (?P<before>\*)?(?:
            "(?P<quoted>(?>(?:[^"\\]++|\\.)*))"
          | '(?P<single>(?>(?:[^'\\|}]++|\\.)*))'
          | \$(?P<parameter>\w++)
          | (?P<plain>(?>(?:[^|{}\\*]++|\\.|\*(?!\s*+[|}]))+))
        )(?P<after>\*)?
    )\s*+(?P<end>[|}])""",
    re.VERBOSE | re.DOTALL,
)
_IN_BRACKETS: Final = re.compile(rb"([^\[\]]{0,4096})\]")
_find_bracket_words: Final = re.compile(rb"(?:\(\s*)?[^\s,(]+").findall
_NUMBER: Final = re.compile(rb"\s*([-+]?[$\w.]+(?:(?<=[eE])[-+]\d+)?)")


def tags(scanner: Scanner, name: bytes) -> Node:
    """Parse `red | blue}`. The opening brace has been consumed."""
    field = scanner.field(name, TAG)
    patterns = []
    while True:
        found = scanner.expect(_TAG, _EXPECTED_TAG, MAX_TAG_BYTES + 1)
        if field is not None:
            patterns += _tag(scanner, field, found)
        if found["end"] == b"}":
            return Or() if field is None else Tags(field, patterns)


def _tag(scanner: Scanner, field: Field, found: re.Match[bytes]) -> list[Pattern]:
    if found["wildcard"] is not None:
        return [scanner.pattern(PatternKind.WILDCARD, as_tag(field, scanner.quoted(found["wildcard"])))]
    typed = found["plain"] or found["quoted"] or found["single"] or b""
    if found["parameter"]:
        texts = scanner.spellings(found["parameter"])
    elif not found["plain"] and scanner.quoted(typed) is not typed:
        texts = scanner.spellings(typed[1:])
    else:
        texts = [without_escapes(typed)]
    texts = [text if found["before"] else text.lstrip() for text in texts]
    texts = [text if found["after"] else text.rstrip() for text in texts]
    form = form_with_stars(bool(found["before"]), bool(found["after"]), PatternKind.EXACT)
    if not texts[0] and form is PatternKind.EXACT and not found["plain"]:
        check_empty(field)
    return [scanner.pattern(form, as_tag(field, text)) for text in texts]


def check_empty(field: Field) -> None:
    if b"INDEXEMPTY" not in field.flags:
        raise RedisError(
            b"ERR Use `INDEXEMPTY` in field creation to index and query empty strings in %b" % shown(field.name)
        )


def bracket_words(scanner: Scanner) -> list[bytes]:
    """Return the words up to `]`. The opening bracket has been consumed."""
    return _find_bracket_words(scanner.expect(_IN_BRACKETS, b"]")[1])


def in_brackets(scanner: Scanner, name: bytes, words: list[bytes]) -> Node:
    scanner.count_term()
    if len(words) == 3 and words[0].upper() == b"VECTOR_RANGE":
        near = _near(scanner, name, words[2])
        near.radius = real_number(scanner.value(words[1]), b"VECTOR_RANGE", 0, math.inf)
        return near
    if words and words[0].upper() in _RELATIONS:
        return _spatial(scanner, name, words)
    if len(words) == 4:
        return _circle(scanner, name, [scanner.value(word) for word in words])
    if not 0 < len(words) <= 2:
        raise scanner.error(b"expected [min max], [longitude latitude radius unit] or [VECTOR_RANGE radius $vector]")
    low, high = _end(scanner, words[0], math.inf), _end(scanner, words[-1], -math.inf)
    field = scanner.field(name, NUMERIC)
    return Or() if field is None else Range(field, low, high)


def _end(scanner: Scanner, word: bytes, inwards: float) -> float:
    """An end of a range, such as `5`, `(5`, `-inf` or `(-$limit`."""
    text = word.removeprefix(b"(").lstrip()
    sign = -1 if text.startswith(b"-$") else 1
    text = scanner.value(text[1:] if text.startswith((b"-$", b"+$")) else text)
    number = string_to_float(text.removeprefix(b"("))
    if number is None:
        raise scanner.error(b"%b is not a number" % shown(text))
    if not (word.startswith(b"(") or text.startswith(b"(")):
        return sign * number
    return math.nan if sign * number == inwards else math.nextafter(sign * number, inwards)


def comparison(scanner: Scanner, name: bytes, operator: bytes) -> Node:
    """Parse the rest of `@price >= 5`. The operator has been consumed."""
    word = scanner.expect(_NUMBER, b"a number")[1]
    end = b"(" + word if operator in (b"<", b">") else word
    low, high = b"-inf" if b"<" in operator else end, b"inf" if b">" in operator else end
    node = in_brackets(scanner, name, [low, high])
    return Not(node) if operator == b"!=" else node


def _spatial(scanner: Scanner, name: bytes, words: list[bytes]) -> Node:
    if len(words) != 2 or not words[1].startswith(b"$"):
        raise scanner.error(b"the shape must be a parameter, such as $shape with PARAMS")
    field = scanner.field(name, GEOSHAPE)
    return Or() if field is None else scanner.add_shape(Spatial(field, words[0].upper(), scanner.value(words[1])))


def _circle(scanner: Scanner, name: bytes, words: list[bytes]) -> Node:
    arguments = Arguments(words)
    longitude = arguments.real(b"the longitude", -180, 180)
    latitude = arguments.real(b"the latitude", -LATITUDE_LIMIT, LATITUDE_LIMIT)
    meters = arguments.real(b"the radius", 0, math.inf) * _METERS[arguments.choice(b"the unit", _METERS)]
    field = scanner.field(name, GEO)
    return Or() if field is None else Circle(field, longitude, latitude, meters)


def _near(scanner: Scanner, name: bytes, parameter: bytes) -> VectorQuery:
    field = scanner.field(name, VECTOR)
    if field is None:
        raise scanner.unusable(name, VECTOR)
    if not parameter.startswith(b"$"):
        raise scanner.error(b"the vector must be a parameter, such as $vector with PARAMS")
    return near_vector(field, scanner.value(parameter))


def near_vector(field: Field, vector: bytes) -> VectorQuery:
    if len(vector) != field.vector_bytes:
        raise RedisError(
            b"ERR the query vector has %d bytes, but the field %b needs %d: %d numbers of type %b"
            % (len(vector), shown(field.name), field.vector_bytes, field.dimensions, field.number_type)
        )
    return VectorQuery(field, vector, effort=int(field.tuning.get(b"EF_RUNTIME", 0)))


def nearest(scanner: Scanner) -> VectorQuery:
    """Parse `KNN 10 @embedding $vector AS distance]`. The opening bracket has been consumed."""
    words = bracket_words(scanner)
    if len(words) < 4 or len(words) % 2 or words[0].upper() != b"KNN" or not words[2].startswith(b"@"):
        raise scanner.error(b"expected [KNN count @field $vector], with further options in pairs")
    near = _near(scanner, unescaped(words[2][1:]), words[3])
    near.count = whole_number(scanner.value(words[1]), b"KNN", 0, MAX_RESULTS)
    near.name = b"__%b_score" % near.field.name
    for option, value in zip(words[4::2], words[5::2], strict=True):
        set_vector_option(near, option.upper(), unescaped(scanner.value(value)))
    return near


def set_vector_option(near: VectorQuery, option: bytes, value: bytes) -> None:
    """The options that tune the graph of Redis are only checked."""
    if option in (b"AS", b"YIELD_DISTANCE_AS"):
        near.name = value
    elif option == b"EF_RUNTIME":
        near.effort = whole_number(value, option)
    elif option == b"BATCH_SIZE":
        whole_number(value, option, 1)
    elif option in (b"EPSILON", b"SHARD_K_RATIO"):
        real_number(value, option, 0, math.inf)
    elif option == b"HYBRID_POLICY":
        Arguments([value]).choice(option, (b"BATCHES", b"ADHOC_BF"))
    else:
        raise RedisError(b"ERR Unknown option %b in a vector query" % shown(option))
