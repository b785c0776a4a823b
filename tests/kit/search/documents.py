"""Random fields, indexes and documents. The vocabulary is small, so that most queries match some documents."""

import json
import math
from dataclasses import replace

from tests.kit.search.schemas import NUMBER_FORMATS, Field, Schema
from tests.kit.search.texts import STOP_WORDS, escaped

FAMILIES = (
    ("run", "runs", "running", "runner"),
    ("house", "houses", "housing", "horse"),
    ("connect", "connected", "connection", "connections"),
    ("red",),
    ("blue", "blues"),
    ("häuser", "haus", "häusern"),
    ("état", "états"),
    ("a_b", "x-ray", "e.mail"),
    ("42", "4x4"),
    ("internationalisation", "internationalisations", "internationally"),
    ("дом", "дома"),
    ("the", "of", "it"),
)
"""Only words of one family can have the same stem."""
TAGS = ("red", "Red", "dark blue", "blue", "black", "a-b", "a.b@c", "Ärger", "true", "7", "the", "a|b", "x" * 40)
NUMBERS = (0, 1, 2, 3, 5, 10, -1, -7, 0.5, -2.25, 1e9, 2**53 - 1, 1e-3)
PLACES = ((13.4, 52.5), (179.9, 0.0), (-179.9, 0.1), (0.0, 84.9), (-70.6, -33.4))
_BETWEEN_WORDS = (" ", " ", " ", " ", ", ", ".", "-", "\n", "\t", "! ", "  ", "'", "/")
_WRONG_IN_HASH = {"NUMERIC": ("many", "", "nan", "1,5"), "GEO": ("north", "", "181,0", "0,86", "1,2,3")}
_WRONG_IN_JSON = {
    "TEXT": (7, True, {"a": "red"}, [["red"]]),
    "TAG": (7, {"a": "red"}, ["red", 1.5]),
    "NUMERIC": ("7", True, {}, [1, "2"]),
    "GEO": (7, "north", "181,0", False),
    "VECTOR": (7, "1,2", [1] * 20, ["a"]),
}


class Documents:
    """All indexes of one run take their fields from `fields` and `spare`, so a query suits each of them."""

    def __init__(self, rng, *, most_fields):
        self._rng = rng
        self.families = rng.sample(FAMILIES, rng.randint(3, 7))
        self.tags = rng.sample(TAGS, rng.randint(3, 6))
        self.places = rng.sample(PLACES, 2)
        types = ["TEXT", "TAG", "NUMERIC", "VECTOR", "TEXT", "GEO", "VECTOR", "TAG", "TEXT", "NUMERIC"]
        types = types[:most_fields] if rng.random() < 0.5 else rng.sample(types, rng.randint(1, most_fields))
        self.fields = [self._field(f"{type[0].lower()}{number}", type) for number, type in enumerate(types)]
        if self.fields[0].type == "TEXT" and rng.random() < 0.2:
            self.fields.append(replace(self._field("whole", "TAG"), source=self.fields[0].source, steps=""))
        self.spare = self._field("spare", rng.choice(["TAG", "NUMERIC", "TEXT", "TEXT", "VECTOR"]))
        """FT.ALTER adds it."""
        self._of_source = {field.source: field for field in reversed([*self.fields, self.spare])}
        self.stored = list(self._of_source.values())
        """One field for each member of a document."""
        self._wrong_share = rng.choice([0, 0.01, 0.04])
        self._vectors = {}
        self.has_json = False

    def _field(self, name, type):
        rng = self._rng
        flags = {"INDEXMISSING": 0.4}
        if type != "VECTOR":
            flags |= {"SORTABLE": 0.4, "NOINDEX": 0.04}
        if type in ("TEXT", "TAG"):
            flags |= {"INDEXEMPTY": 0.4, "NOSTEM" if type == "TEXT" else "CASESENSITIVE": 0.25}
        chosen = [flag for flag, share in flags.items() if rng.random() < share]
        if "SORTABLE" in chosen and rng.random() < 0.3:
            chosen.insert(chosen.index("SORTABLE") + 1, "UNF")
        field = Field(name, type, rng.choice([name, f"in_{name}"]), rng.choice(["", "", "[*]", "[*].v"]), tuple(chosen))
        if type == "VECTOR":
            return replace(
                field,
                algorithm=rng.choice(["FLAT", "HNSW"]),
                number_type=rng.choice(["FLOAT32", *NUMBER_FORMATS]),
                dimensions=rng.choice([1, 2, 3, 9, 17, 17, 40]),
                metric=rng.choice(["L2", "IP", "COSINE"]),
            )
        if type == "TEXT":
            return replace(field, weight=rng.choice([1, 1, 1, 2, 0.5, 10]))
        return replace(field, separator=rng.choice(["", "", ";", ","])) if type == "TAG" else field

    def schema(self, on_json, prefixes):
        rng = self._rng
        return Schema(
            on_json,
            tuple(self.fields),
            prefixes,
            rng.choice(["english"] * 5 + ["german", "french", "russian"]),
            rng.choice([STOP_WORDS] * 4 + [frozenset(), frozenset({"red", "the"})]),
            rng.choice([1, 1, 1, 0.5]),
        )

    # -- values -------------------------------------------------------------------------------------------------------

    def word(self, family=None):
        word = self._rng.choice(family or self._rng.choice(self.families))
        return self._rng.choice([word] * 6 + [word.upper(), word.capitalize()])

    def text(self):
        rng = self._rng
        words = [escaped(self.word()) for _ in range(rng.choice([0, 1, 2, 3, 4, 6, 10]))]
        beginning = "the same long beginning of texts " * (rng.random() < 0.1)
        return beginning + "".join(rng.choice(_BETWEEN_WORDS) * bool(at) + word for at, word in enumerate(words))

    def point(self):
        longitude, latitude = self._rng.choice(self.places)
        return round(longitude + self._rng.uniform(-0.1, 0.1), 3), round(latitude + self._rng.uniform(-0.1, 0.1), 3)

    def vector(self, field):
        """Each type holds these numbers exactly."""
        rng, chance = self._rng, self._rng.random()
        if chance < 0.03:
            return [0] * field.dimensions
        if chance > 0.1 or field not in self._vectors:
            least = 0 if field.number_type == "UINT8" else -128
            numbers = [rng.randrange(least, least + 256) for _ in range(field.dimensions)]
            self._vectors[field] = numbers if "INT" in field.number_type else [one / 64 for one in numbers]
        return self._vectors[field]

    def _value(self, field, on_json):
        rng = self._rng
        if field.type == "TAG":
            tags = [rng.choice(["{}"] * 5 + [" {} "]).format(tag) for tag in rng.sample(self.tags, rng.randint(0, 3))]
            separator = field.separator or ("" if on_json else ",")
            return (
                rng.random() < 0.5 if on_json and rng.random() < 0.1 else separator.join(tags[: 3 if separator else 1])
            )
        if field.type == "GEO":
            return "{},{}".format(*self.point())
        return {"TEXT": self.text, "NUMERIC": lambda: rng.choice(NUMBERS), "VECTOR": lambda: self.vector(field)}[
            field.type
        ]()

    def in_hash(self, field):
        rng, value = self._rng, self._value(field, False)
        if field.type == "VECTOR":
            if "INT" not in field.number_type and rng.random() < 0.04:
                value = [rng.choice([math.nan, math.inf]), *value[1:]]
            return field.packed(value) + b"!" * (rng.random() < self._wrong_share)
        if field.type in _WRONG_IN_HASH and rng.random() < self._wrong_share:
            value = rng.choice(_WRONG_IN_HASH[field.type])
        elif field.type == "NUMERIC" and rng.random() < 0.1:
            value = rng.choice(["inf", "-inf", "1e1", "-0"])
        return str(value).encode()

    def element(self, field):
        """One of several JSON values."""
        rng = self._rng
        value = rng.choice(_WRONG_IN_JSON[field.type]) if rng.random() < self._wrong_share else self._value(field, True)
        value = None if field.type != "VECTOR" and rng.random() < 0.05 else value
        return {"v": value} if field.steps == "[*].v" else value

    def in_json(self, field):
        rng = self._rng
        if field.steps or rng.random() < 0.2:
            return [self.element(field) for _ in range(rng.choice([0, 1, 1, 2, 3]))]
        return self.element(field)

    def may_be_wrong_in_hash(self, field):
        return bool(self._wrong_share) and field.type not in ("TEXT", "TAG")

    def some_fields(self):
        share = self._rng.choice([0.5, 0.9, 1])
        return [field for field in self.stored if self._rng.random() < share]

    def hash(self):
        pairs = [(field.source, self.in_hash(field)) for field in self.some_fields()] or [("other", "red")]
        return [word for pair in pairs for word in pair]

    def json(self):
        self.has_json = True
        return dumps({field.source: self.in_json(field) for field in self.some_fields()})


def dumps(value):
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))
