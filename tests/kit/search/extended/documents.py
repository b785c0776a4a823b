"""The options of an index, and what the index sees of a key."""

import json
import math
import re
import struct
from dataclasses import dataclass

from tests.kit.search.texts import STOP_WORDS

TEXT_FIELDS = ("text", "name")
LANGUAGES = ("english", "german", "chinese")
CHINESE_WORDS = ("我们", "喜欢", "苹果")
"""In any order, these can be split in only one way."""
CHINESE_COMMA = "\N{FULLWIDTH COMMA}"
FILTERS = {
    "": lambda key, values: True,
    '@state == "open"': lambda key, values: values.get("state") == "open",
    'exists(@text) && @__key != "a:1"': lambda key, values: "text" in values and key != b"a:1",
}


def word_pattern(language):
    return "|".join([*CHINESE_WORDS, "[A-Za-zä]+"]) if language == "chinese" else r"[^\s,.]+"


def split(text, language):
    return [word for word in re.findall(word_pattern(language), text.lower()) if word not in STOP_WORDS]


def wkt_of(box):
    left, bottom, right, top = box
    if left == right:
        return f"POINT({left} {top})"
    return f"POLYGON(({left} {bottom}, {right} {bottom}, {right} {top}, {left} {top}, {left} {bottom}))"


@dataclass(frozen=True)
class Options:
    """With the defaults, format 4 can store the index."""

    on_json: bool
    filter: str = ""
    language: str = "english"
    has_language_field: bool = False
    has_score_field: bool = False
    is_phonetic: bool = False
    has_shapes: bool = False
    score: float = 0.5

    def words(self, *options):
        root = "$." * self.on_json
        words = ["ON", "JSON" if self.on_json else "HASH", "PREFIX", 1, "a:", *options]
        words += ["LANGUAGE", self.language, "SCORE", self.score] + ["FILTER", self.filter] * bool(self.filter)
        words += ["LANGUAGE_FIELD", root + "language"] * self.has_language_field
        words += ["SCORE_FIELD", root + "rank"] * self.has_score_field
        fields = [
            "text AS text TEXT",
            "name AS name TEXT" + " PHONETIC dm:en" * self.is_phonetic,
            f"tags{'[*]' * self.on_json} AS tags TAG",
            "v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2",
            *["area AS area GEOSHAPE FLAT"] * self.has_shapes,
        ]
        return [*words, "SCHEMA", *[word for field in fields for word in (root + field).split()]]


class Document:
    def __init__(self, options, key, values):
        self.key, self.values = key, values
        language, rank = values.get("language", "").lower(), values.get("rank")
        self.language = language if options.has_language_field and language in LANGUAGES else options.language
        has_rank = options.has_score_field and isinstance(rank, int | float) and math.isfinite(rank)
        self.score = rank if has_rank else options.score
        self.words = {field: split(values.get(field, ""), self.language) for field in TEXT_FIELDS}
        self.length = sum(map(len, self.words.values()))
        self.tags = {tag.lower() for tag in values.get("tags", ())}
        numbers = list(map(int, re.findall(r"\d+", values.get("area", ""))))
        self.box = numbers and (min(numbers[::2]), min(numbers[1::2]), max(numbers[::2]), max(numbers[1::2]))


def document_of(options, key, content):
    """Return None if the index does not have the key. `content` is `Key.content`."""
    if not key.startswith(b"a:") or not isinstance(content, bytes if options.on_json else tuple):
        return None
    values = json.loads(content) if options.on_json else {name.decode(): _parsed(name, text) for name, text in content}
    document = Document(options, key, values)
    has_wrong_shape = options.has_shapes and "area" in values and not document.box
    return document if FILTERS[options.filter](key, values) and not has_wrong_shape else None


def in_hash(name, value):
    """Convert a member of a JSON document to a field of a hash."""
    return struct.pack("<f", *value) if name == "v" else ",".join(value) if name == "tags" else value


def _parsed(name, text):
    """The reverse of `in_hash`."""
    if name == b"v":
        return struct.unpack("<f", text)
    if name == b"rank" and text != b"high":
        return float(text)
    return text.decode().split(",") if name == b"tags" else text.decode()
