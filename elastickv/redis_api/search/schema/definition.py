"""What an index covers, and which fields it has. `syntax` makes a definition, and nothing changes it afterwards."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from elastickv.redis_api.values.json.path_syntax import Query

TEXT: Final = b"TEXT"
TAG: Final = b"TAG"
NUMERIC: Final = b"NUMERIC"
GEO: Final = b"GEO"
GEOSHAPE: Final = b"GEOSHAPE"
VECTOR: Final = b"VECTOR"

FLAT: Final = b"FLAT"
SPHERICAL: Final = b"SPHERICAL"
HNSW: Final = b"HNSW"
L2: Final = b"L2"
IP: Final = b"IP"
COSINE: Final = b"COSINE"

BFLOAT16: Final = b"BFLOAT16"
NUMBER_BYTES: Final = {b"FLOAT32": 4, b"FLOAT64": 8, b"FLOAT16": 2, BFLOAT16: 2, b"INT8": 1, b"UINT8": 1}
NUMBER_FORMATS: Final = {b"FLOAT32": "f", b"FLOAT64": "d", b"FLOAT16": "e", b"INT8": "b", b"UINT8": "B"}
"""The letters of `struct` and numpy, which both lack BFLOAT16: the upper half of a FLOAT32."""

CHINESE: Final = b"chinese"
LANGUAGES: Final = frozenset(
    b"arabic armenian basque catalan czech danish dutch english estonian finnish french german greek hindi hungarian "
    b"indonesian irish italian lithuanian nepali norwegian persian polish portuguese romanian russian serbian spanish "
    b"swedish tamil turkish yiddish chinese".split()
)
STOP_WORDS: Final = frozenset(
    b"a an and are as at be but by for if in into is it no not of on or such that the their then there these they this "
    b"to was will with".split()
)


@dataclass(slots=True, eq=False)
class Field:
    number: int
    """The position in `Definition.fields`, by which rows and segments know the field."""
    identifier: bytes
    """The field of a hash, or the path in a JSON document."""
    name: bytes
    """The name of the field in queries."""
    type: bytes
    path: Query | None
    members: list[str] | None = None
    """The names in the path, if it has the usual form `$.a.b` or `$.a.b[*]`."""
    flags: set[bytes] = field(default_factory=set)
    """SORTABLE, NOSTEM and the other options without a value."""
    weight: float = 1.0
    separator: bytes = b""
    algorithm: bytes = b""
    number_type: bytes = b""
    dimensions: int = 0
    metric: bytes = b""
    tuning: dict[bytes, float] = field(default_factory=dict)
    """M, EF_RUNTIME and the other optional attributes of a vector."""
    phonetic: bytes = b""
    """The argument of PHONETIC, such as `dm:en`."""
    coordinate_system: bytes = b""
    """FLAT or SPHERICAL, for a GEOSHAPE."""

    @property
    def vector_bytes(self) -> int:
        return self.dimensions * NUMBER_BYTES[self.number_type]

    @property
    def is_searchable(self) -> bool:
        return b"NOINDEX" not in self.flags

    @property
    def has_stems(self) -> bool:
        return self.type == TEXT and b"NOSTEM" not in self.flags

    @property
    def ignores_case(self) -> bool:
        return b"CASESENSITIVE" not in self.flags

    @property
    def inflected_weight(self) -> float:
        """The weight of a word that only shares its stem with a word of the query."""
        return max(min(self.weight, 1.0), self.weight // 5)


@dataclass(slots=True)
class Definition:
    arguments: list[bytes]
    """The stored form: the arguments of FT.CREATE after the name, followed by the fields that FT.ALTER has added."""
    on_json: bool = False
    prefixes: tuple[bytes, ...] = (b"",)
    language: bytes = b"english"
    score: float = 1.0
    stop_words: frozenset[bytes] = STOP_WORDS
    options: set[bytes] = field(default_factory=set)
    """NOOFFSETS and the other options without a value."""
    fields: list[Field] = field(default_factory=list)
    """What a row has: `score_field` and `language_field` if they are set, and then the schema."""
    by_name: dict[bytes, Field] = field(default_factory=dict)
    """The fields of the schema."""
    filter: bytes = b""
    """The expression that a document must satisfy to be indexed."""
    score_field: Field | None = None
    language_field: Field | None = None
    max_idle_seconds: int = 0
    """The argument of TEMPORARY; 0 for an index that never expires."""

    @property
    def text_fields(self) -> list[Field]:
        return [indexed for indexed in self.fields if indexed.type == TEXT and indexed.is_searchable]

    @property
    def has_shapes(self) -> bool:
        return any(indexed.type == GEOSHAPE for indexed in self.fields)

    @property
    def has_limits_of_work(self) -> bool:
        """Whether a small document can exceed a limit: of a shape, of a function in the FILTER, or of a path."""
        paths = [indexed.path for indexed in self.fields if indexed.path is not None]
        has_costly_filter = b"(" in self.filter or (self.on_json and b".." in self.filter)
        return self.has_shapes or has_costly_filter or any(path.may_overlap or path.conditions for path in paths)

    @property
    def parts(self) -> int:
        """A measure of the time that parsing takes: fields, steps and conditions in paths, prefixes and stop words."""
        paths = b"".join([indexed.identifier for indexed in self.fields if indexed.path is not None])
        own_stop_words = 0 if self.stop_words == STOP_WORDS else len(self.stop_words)
        return len(self.fields) + sum(map(paths.count, b".[,(&|")) + len(self.prefixes) + own_stop_words // 16

    @property
    def has_weights(self) -> bool:
        return any(text_field.weight != 1 for text_field in self.text_fields)

    def depends_on(self, edited: object) -> bool:
        """Whether an edit may change an indexed value. `edited` is the path of a JSON command, or the list of the
        fields that a command has changed in a hash."""
        if self.filter:
            return True
        if isinstance(edited, Query):  # without a path, the document may replace an expired hash of this index
            return any(indexed.path is None or indexed.path.depends_on(edited) for indexed in self.fields)
        return not isinstance(edited, list) or any(indexed.identifier in edited for indexed in self.fields)
