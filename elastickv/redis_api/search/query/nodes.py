"""A parsed query. Its fields are resolved, its parameters are filled in, and bare stop words are left out."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto

from elastickv.redis_api.search.schema.definition import Field


class Node:
    """Nodes are compared by their identity."""

    weight = 1.0
    """The factor for the node's score."""


class PatternKind(Enum):
    """How a `Pattern` selects the words or tags of an index."""

    EXACT = auto()
    STEM = auto()
    """The word and its relatives. They are scored as the three terms EXACT, INFLECTED and BARE_STEM."""
    INFLECTED = auto()
    """The words that have the same stem, except the word that equals this stem."""
    BARE_STEM = auto()
    """The stem as a word, unless that is the word itself."""
    PREFIX = auto()
    SUFFIX = auto()
    INFIX = auto()
    WILDCARD = auto()
    FUZZY = auto()
    PHONETIC = auto()
    """The words that have the same phonetic code."""


@dataclass(frozen=True, slots=True)
class Pattern:
    form: PatternKind
    text: bytes
    """In lower case unless its field is CASESENSITIVE, but not yet `folded`, which depends on the segment."""
    distance: int = 0
    """The Levenshtein distance of a fuzzy term."""


@dataclass(eq=False)
class Word(Node):
    fields: list[Field]
    pattern: Pattern
    is_implied: bool = False
    """The parser has added this word: `XJ-900` is two words, but also finds the one word `xj-900`."""


@dataclass(eq=False)
class StopPhrase(Node):
    """Successive words, among them a stop word. No index has that word, so the documents themselves are read."""

    fields: list[Field]
    words: list[bytes]


@dataclass(eq=False)
class Tags(Node):
    field: Field
    patterns: list[Pattern]


@dataclass(eq=False)
class Range(Node):
    """Both ends are included. An excluded end is replaced by the next float."""

    field: Field
    low: float
    high: float


@dataclass(eq=False)
class Circle(Node):
    field: Field
    longitude: float
    latitude: float
    meters: float


@dataclass(eq=False)
class Spatial(Node):
    """A condition for a GEOSHAPE field."""

    field: Field
    relation: bytes
    """WITHIN, CONTAINS, INTERSECTS or DISJOINT."""
    wkt: bytes


@dataclass(eq=False)
class Missing(Node):
    field: Field


@dataclass(eq=False)
class Keys(Node):
    """INKEYS."""

    keys: list[bytes]


@dataclass(eq=False)
class VectorQuery(Node):
    """KNN and VECTOR_RANGE."""

    field: Field
    vector: bytes
    name: bytes = b""
    """The name of the distance in replies; empty if it is not returned."""
    radius: float = 0.0
    count: int = 0
    effort: int = 0
    """EF_RUNTIME."""


@dataclass(eq=False)
class And(Node):
    """An intersection. Without children, it matches all documents."""

    children: list[Node] = field(default_factory=list)
    slop: int | None = None
    """How many other words may stand between the first and the last word of the children, in all."""
    in_order: bool = False


@dataclass(eq=False)
class Or(Node):
    """A union. Without children, it matches no document."""

    children: list[Node] = field(default_factory=list)


@dataclass(eq=False)
class Not(Node):
    child: Node


@dataclass(eq=False)
class Optional(Node):
    """Matches all documents, and adds to the score of those that match its child."""

    child: Node


@dataclass(slots=True)
class Query:
    root: Node
    nearest: VectorQuery | None
    """KNN among the matches of the root."""
    distances: dict[bytes, VectorQuery]
    """The distances that the query returns, by their names."""
    has_terms: bool
    """Whether the query has a word or a tag."""
    shapes: Sequence[Spatial] = ()


def children_of(node: Node) -> list[Node]:
    if isinstance(node, And | Or):
        return node.children
    return [node.child] if isinstance(node, Not | Optional) else []


def nodes_in(node: Node, *, negated: bool = True) -> Iterator[Node]:
    """Yield the node and its descendants in the order of the query. `negated` includes the nodes below a negation."""
    waiting = [node]
    while waiting:
        yield (node := waiting.pop())
        if negated or not isinstance(node, Not):
            waiting += reversed(children_of(node))
