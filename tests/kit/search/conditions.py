"""The nodes of a query. Each writes its own text, and finds its documents by looking at all of them."""

from __future__ import annotations

import math
from dataclasses import dataclass, field, replace
from itertools import product

from tests.kit.search.schemas import Document, Field, Schema
from tests.kit.search.texts import edits, escaped, fits, stem

METRES = {"m": 1, "km": 1000, "mi": 1609.34, "ft": 0.3048}
EARTH_RADIUS = 6372797.560856


class Refusal(Exception):
    """The reply must be an error."""


class TooClose(Exception):
    """Rounding decides whether a document matches."""


def is_close(one, other):
    return math.isclose(one, other, rel_tol=2e-5, abs_tol=2e-5)


@dataclass
class Writer:
    dialect: int
    parameters: dict[str, bytes | str] = field(default_factory=dict)

    def parameter(self, value):
        name = f"p{len(self.parameters)}"
        self.parameters[name] = value
        return f"${name}"


@dataclass(frozen=True)
class Context:
    schema: Schema
    documents: list[Document]
    dialect: int
    scorer: str
    verbatim: bool
    fields: tuple[Field, ...]
    """Words are looked for in those that have the type TEXT."""
    distances: dict[str, dict[Document, float]] = field(default_factory=dict)
    """By their names in the reply."""
    terms: list[Node] = field(default_factory=list)

    def having(self, field):
        """The documents in which a condition on this field may hold."""
        if field not in self.schema.fields and self.dialect == 2:
            raise Refusal(f"the index has no field {field.name}")
        return self.documents if field in self.schema.fields else []

    def texts(self, document):
        return [(field, words) for field in self.fields for words in document.words.get(field, ())]

    def score(self, frequency, document, having):
        """What a word adds that so many documents have."""
        total = len(self.documents)
        if self.scorer == "DISMAX":
            return frequency
        if self.scorer.startswith("TFIDF"):
            return frequency / document.length * math.log2(1 + total / having)
        relative_length = document.length * total / sum(one.length for one in self.documents)
        rarity = math.log(1 + (total - having + 0.5) / (having + 0.5))
        return rarity * frequency * 2.2 / (frequency + 1.2 * (0.25 + 0.75 * relative_length))


class Node:
    def text(self, writer: Writer) -> str:
        raise NotImplementedError

    def find(self, context: Context) -> dict[Document, float] | None:
        """The matches with their scores. None if the node is left out, because it has only stop words."""
        raise NotImplementedError

    def operand(self, writer):
        """A text that means the same wherever it stands."""
        return self.text(writer)


# -- words ------------------------------------------------------------------------------------------------------------


class Term(Node):
    def accepts(self, word, field, context):
        raise NotImplementedError

    def find(self, context):
        context.terms.append(self)
        frequencies = {}
        for document in context.documents:
            texts = context.texts(document)
            if weights := [one.weight for one, words in texts for word in words if self.accepts(word, one, context)]:
                frequencies[document] = sum(weights)
        return {one: context.score(frequency, one, len(frequencies)) for one, frequency in frequencies.items()}


@dataclass
class Word(Term):
    word: str
    as_parameter: bool = False

    def text(self, writer):
        return writer.parameter(self.word) if self.as_parameter else escaped(self.word)

    def accepts(self, word, field, context):
        if context.verbatim or "NOSTEM" in field.flags:
            return word == self.word.lower()
        return stem(word, context.schema.language) == stem(self.word.lower(), context.schema.language)

    def find(self, context):
        return None if self.word.lower() in context.schema.stop_words else super().find(context)


@dataclass
class Pattern(Term):
    pattern: str
    quoted: bool = False

    def text(self, writer):
        return f"w'{self.pattern}'" if self.quoted else "*".join(map(escaped, self.pattern.split("*")))

    def accepts(self, word, field, context):
        return fits(self.pattern.lower(), word)


class Empty(Term):
    def text(self, writer):
        return '""'

    def accepts(self, word, field, context):
        return not word


@dataclass
class Fuzzy(Term):
    word: str
    most: int

    def text(self, writer):
        return "%" * self.most + escaped(self.word) + "%" * self.most

    def accepts(self, word, field, context):
        return word and edits(self.word.lower(), word) <= self.most


@dataclass
class Near(Node):
    """Words in one text, with at most `slop` others between them."""

    words: list[Word]
    slop: int
    in_order: bool

    def text(self, writer):
        words = " ".join(word.text(writer) for word in self.words)
        return f"({words})=>{{$slop: {self.slop}; $inorder: {str(self.in_order).lower()}}}"

    def operand(self, writer):
        return f"({self.text(writer)})"

    def find(self, context):
        words = [word for word in self.words if word.word.lower() not in context.schema.stop_words]
        found = All(words).find(context)
        return found and {one: score for one, score in found.items() if self._are_near(words, one, context)}

    def _are_near(self, wanted, document, context):
        for of_field, words in context.texts(document):
            places = [[at for at, word in enumerate(words) if one.accepts(word, of_field, context)] for one in wanted]
            for chosen in product(*places):
                is_ordered = not self.in_order or list(chosen) == sorted(chosen)
                if is_ordered and len(set(chosen)) == len(chosen) >= max(chosen) - min(chosen) + 1 - self.slop:
                    return True
        return False


@dataclass
class Phrase(Node):
    words: list[str]

    def text(self, writer):
        return '"' + " ".join(map(escaped, self.words)) + '"'

    def find(self, context):
        return Near(list(map(Word, self.words)), 0, True).find(replace(context, verbatim=True))


# -- conditions on one field ------------------------------------------------------------------------------------------


@dataclass
class Condition(Node):
    field: Field

    def holds(self, document):
        raise NotImplementedError

    def find(self, context):
        return {document: 0 for document in context.having(self.field) if self.holds(document)}


@dataclass
class Tags(Condition):
    tags: list[str]
    """One with `*` is a pattern."""
    as_parameters: bool = False

    def text(self, writer):
        def shown(tag):
            if self.as_parameters and tag and "*" not in tag:
                return writer.parameter(tag)
            return "*".join(map(escaped, tag.split("*"))) or '""'

        return f"@{self.field.name}:{{{' | '.join(map(shown, self.tags))}}}"

    def holds(self, document):
        wanted = self.tags if "CASESENSITIVE" in self.field.flags else [tag.lower() for tag in self.tags]
        return any(fits(pattern, tag) for pattern in wanted for tag in document.tags(self.field))


@dataclass
class Range(Condition):
    least: float
    most: float
    excludes: tuple[bool, bool] = (False, False)
    as_parameters: bool = False

    def ends(self, shown=str):
        return ["(" * self.excludes[0] + shown(str(self.least)), "(" * self.excludes[1] + shown(str(self.most))]

    def text(self, writer):
        return f"@{self.field.name}:[{' '.join(self.ends(writer.parameter if self.as_parameters else str))}]"

    def holds(self, document):
        excluded = [end for end, excluded in zip((self.least, self.most), self.excludes, strict=True) if excluded]
        return any(self.least <= one <= self.most and one not in excluded for one in document.values[self.field])


@dataclass
class Comparison(Condition):
    operator: str
    number: float

    def text(self, writer):
        return f"@{self.field.name}{self.operator}{self.number}"

    def holds(self, document):
        signs = ["<" if one < self.number else ">" if one > self.number else "=" for one in document.values[self.field]]
        return any(sign in self.operator for sign in signs)


@dataclass
class Circle(Condition):
    centre: tuple[float, float]
    radius: float
    unit: str

    def words(self):
        return [*map(str, self.centre), str(self.radius), self.unit]

    def text(self, writer):
        return f"@{self.field.name}:[{' '.join(self.words())}]"

    def holds(self, document):
        return any(_within(self._metres(one) / METRES[self.unit], self.radius) for one in document.values[self.field])

    def _metres(self, point):
        x, y, other_x, other_y = map(math.radians, (*self.centre, *point))
        share = math.sin((y - other_y) / 2) ** 2 + math.cos(y) * math.cos(other_y) * math.sin((x - other_x) / 2) ** 2
        return 2 * EARTH_RADIUS * math.asin(math.sqrt(min(share, 1)))


def _within(distance, radius):
    if is_close(distance, radius):
        raise TooClose
    return distance <= radius


@dataclass
class VectorRange(Condition):
    vector: list[float]
    radius: float
    name: str = ""

    def text(self, writer):
        text = f"@{self.field.name}:[VECTOR_RANGE {self.radius} {writer.parameter(self.field.packed(self.vector))}]"
        return f"{text}=>{{$yield_distance_as: {self.name}}}" if self.name else text

    def holds(self, document):
        distance = document.distance(self.field, self.vector)
        return distance is not None and _within(distance, self.radius)

    def find(self, context):
        found = super().find(context)
        if self.name:
            context.distances[self.name] = {one: one.distance(self.field, self.vector) for one in found}
        return found


class Missing(Condition):
    def text(self, writer):
        return f"ismissing(@{self.field.name})"

    def holds(self, document):
        return not document.values[self.field]


# -- combinations -----------------------------------------------------------------------------------------------------


class Everything(Node):
    def text(self, writer):
        return "*"

    def find(self, context):
        return dict.fromkeys(context.documents, 0)


@dataclass
class Several(Node):
    children: list[Node]

    def operand(self, writer):
        return f"({self.text(writer)})"

    def _of_children(self, context):
        return [found for found in [child.find(context) for child in self.children] if found is not None]


class All(Several):
    def text(self, writer):
        return " ".join(child.operand(writer) for child in self.children)

    def find(self, context):
        found = self._of_children(context)
        if not found:
            return None
        return {one: sum(each[one] for each in found) for one in found[0] if all(one in each for each in found)}


class Any(Several):
    def text(self, writer):
        bare = All if writer.dialect == 2 else ()
        return " | ".join(one.text(writer) if isinstance(one, bare) else one.operand(writer) for one in self.children)

    def find(self, context):
        found, combine = self._of_children(context), max if context.scorer == "DISMAX" else sum
        if not found:
            return None
        return {one: combine(each.get(one, 0) for each in found) for some in found for one in some}


@dataclass
class Prefixed(Node):
    """In dialect 1, a prefix covers all words that follow it, up to a parameter."""

    child: Node

    def prefix(self):
        raise NotImplementedError

    def text(self, writer):
        child = self.child
        are_words = isinstance(child, All) and all(type(one) is Word and not one.as_parameter for one in child.children)
        if writer.dialect == 1 and are_words:
            return self.prefix() + child.text(writer)
        return self.prefix() + (f"({child.text(writer)})" if isinstance(child, Prefixed) else child.operand(writer))

    def operand(self, writer):
        return self.text(writer) if writer.dialect == 2 else f"({self.text(writer)})"


class Not(Prefixed):
    def prefix(self):
        return "-"

    def find(self, context):
        found = self.child.find(context)
        return None if found is None else {one: 0 for one in context.documents if one not in found}


class Optional(Prefixed):
    def prefix(self):
        return "~"

    def find(self, context):
        found = self.child.find(context)
        return None if found is None else {one: found.get(one, 0) for one in context.documents}


@dataclass
class InFields(Prefixed):
    fields: list[Field]

    def prefix(self):
        return f"@{'|'.join(one.name for one in self.fields)}:"

    def find(self, context):
        return self.child.find(replace(context, fields=tuple(one for one in context.fields if one in self.fields)))


@dataclass
class Weighted(Node):
    child: Node
    weight: float

    def text(self, writer):
        return f"(({self.child.text(writer)})=>{{$weight: {self.weight}}})"

    def find(self, context):
        found = self.child.find(context)
        return found and {one: score * self.weight for one, score in found.items()}
