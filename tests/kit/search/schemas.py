"""Fields and indexes, and their values in a document. A hash is a tuple of pairs, and a JSON document is its text."""

import json
import math
import struct
from collections import Counter
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain

from tests.kit.search.texts import STOP_WORDS, stem, words_of

NUMBER_FORMATS = {"FLOAT32": "f", "FLOAT64": "d", "FLOAT16": "e", "BFLOAT16": "f", "INT8": "b", "UINT8": "B"}


class WrongType(Exception):
    """The document is not indexed."""


@dataclass(frozen=True, eq=False)
class Field:
    name: str
    type: str
    source: str
    """The field of a hash, or the member of a JSON document."""
    steps: str = ""
    """The rest of its JSON path: nothing, `[*]` or `[*].v`."""
    flags: tuple[str, ...] = ()
    weight: float = 1
    separator: str = ""
    algorithm: str = ""
    number_type: str = ""
    dimensions: int = 0
    metric: str = ""

    @property
    def has_stems(self):
        return self.type == "TEXT" and not {"NOSTEM", "NOINDEX"} & {*self.flags}

    @property
    def inflected_weight(self):
        return max(min(self.weight, 1), self.weight // 5)

    def words(self, on_json):
        identifier = f"$.{self.source}{self.steps}" if on_json else self.source
        words = [identifier, *["AS", self.name] * (identifier != self.name), self.type]
        if self.type == "VECTOR":
            words += [self.algorithm, 6, "TYPE", self.number_type, "DIM", self.dimensions]
            words += ["DISTANCE_METRIC", self.metric]
        words += ["WEIGHT", self.weight] * (self.weight != 1) + ["SEPARATOR", self.separator] * bool(self.separator)
        return [*words, *self.flags]

    def packed(self, numbers):
        parts = [struct.pack("<" + NUMBER_FORMATS[self.number_type], number) for number in numbers]
        return b"".join(part[2:] if self.number_type == "BFLOAT16" else part for part in parts)

    def unpacked(self, data):
        if self.number_type == "BFLOAT16":
            data = b"".join(b"\0\0" + data[at : at + 2] for at in range(0, len(data), 2))
        try:
            return struct.unpack(f"<{self.dimensions}{NUMBER_FORMATS[self.number_type]}", data)
        except struct.error:
            raise WrongType from None

    def selected(self, root):
        """The matches of its JSON path."""
        found = _members([root], self.source)
        if self.steps:
            containers = [one.values() if isinstance(one, dict) else one for one in found if type(one) in (dict, list)]
            found = [child for one in containers for child in one]
        return _members(found, "v") if self.steps == "[*].v" else found


def _members(values, name):
    return [value[name] for value in values if isinstance(value, dict) and name in value]


@dataclass(frozen=True)
class Schema:
    on_json: bool
    fields: tuple[Field, ...]
    prefixes: tuple[str, ...] = ()
    language: str = "english"
    stop_words: frozenset[str] = STOP_WORDS
    score: float = 1

    def words(self, *options):
        """The arguments of FT.CREATE after the name."""
        words = ["ON", "JSON" if self.on_json else "HASH", *options]
        words += ["PREFIX", len(self.prefixes), *self.prefixes] * bool(self.prefixes)
        words += ["LANGUAGE", self.language] * (self.language != "english") + ["SCORE", self.score] * (self.score != 1)
        words += ["STOPWORDS", len(self.stop_words), *sorted(self.stop_words)] * (self.stop_words != STOP_WORDS)
        return [*words, "SCHEMA", *[word for field in self.fields for word in field.words(self.on_json)]]

    def covers(self, key):
        return key.startswith(tuple(prefix.encode() for prefix in self.prefixes) or b"")


class Document:
    """What an index sees of a key."""

    def __init__(self, schema, key, content):
        self.key, self.content = key, content
        self.root = json.loads(content) if schema.on_json else dict(content)
        read = _in_json if schema.on_json else _in_hash
        self.values = {field: read(field, self.root) for field in schema.fields}
        self.words = {
            field: [_words(schema, field, text) for text in texts]
            for field, texts in self.values.items()
            if field.type == "TEXT" and "NOINDEX" not in field.flags
        }
        """The words of each text."""
        self.length = sum(field.weight * len(words) for field, texts in self.words.items() for words in texts)
        self._default_separator = "" if schema.on_json else ","

    def highest_frequency(self, language):
        """Return the weighted frequency of the commonest word, or of the inflected forms of one stem."""
        frequencies = Counter()
        for field, texts in self.words.items():
            for word in chain(*texts):
                frequencies[word] += field.weight
                if field.has_stems and stem(word, language) != word:
                    frequencies["inflected", stem(word, language)] += field.inflected_weight
        return max(frequencies.values(), default=0)

    def tags(self, field):
        separator = field.separator or self._default_separator
        tags = [tag.strip() for text in self.values[field] for tag in (text.split(separator) if separator else [text])]
        return tags if "CASESENSITIVE" in field.flags else [tag.lower() for tag in tags]

    def distance(self, field, vector):
        """That of the nearest vector, or None."""
        finite = [one for one in self.values[field] if all(map(math.isfinite, one))]
        return min((_distance(field.metric, one, vector) for one in finite), default=None)


def _words(schema, field, text):
    if not text and "INDEXEMPTY" in field.flags:
        return [""]
    return [word for word in words_of(text) if word not in schema.stop_words]


@lru_cache(4096)
def document_of(schema, key, content):
    """Return None if the index does not have this key."""
    if not schema.covers(key) or not isinstance(content, bytes if schema.on_json else tuple):
        return None
    try:
        return Document(schema, key, content)
    except WrongType:
        return None


def _distance(metric, one, other):
    if metric == "L2":
        return math.fsum((x - y) ** 2 for x, y in zip(one, other, strict=True))
    product = math.fsum(x * y for x, y in zip(one, other, strict=True))
    lengths = math.hypot(*one) * math.hypot(*other) if metric == "COSINE" else 1
    return 1 - product / lengths if lengths else 1


def _number(text):
    try:
        number = float(text)
    except ValueError:
        raise WrongType from None
    if math.isnan(number):
        raise WrongType
    return number


def _point(text):
    point = tuple(map(_number, text.split(",")))
    if len(point) != 2 or abs(point[0]) > 180 or abs(point[1]) > 85.05112878:
        raise WrongType
    return point


def _in_hash(field, fields):
    value = fields.get(field.source.encode())
    if value is None:
        return []
    if field.type == "VECTOR":
        return [field.unpacked(value)]
    return [{"NUMERIC": _number, "GEO": _point}.get(field.type, str)(value.decode(errors="surrogateescape"))]


def _in_json(field, root):
    values = []
    for match in field.selected(root):
        has_several = isinstance(match, list) and (field.type != "VECTOR" or not match or isinstance(match[0], list))
        values += match if has_several else [match]
    return [_json_value(field, value) for value in values if value is not None]


def _json_value(field, value):
    if field.type == "TAG" and isinstance(value, bool):
        return json.dumps(value)
    if field.type in ("TEXT", "TAG", "GEO") and isinstance(value, str):
        return _point(value) if field.type == "GEO" else value
    if field.type == "NUMERIC" and type(value) in (int, float):
        return float(value)
    if field.type == "VECTOR" and isinstance(value, list) and all(type(one) in (int, float) for one in value):
        try:
            return field.unpacked(field.packed(value))
        except struct.error:
            raise WrongType from None
    raise WrongType
