"""The nodes of a query. Each writes its own text, and finds its documents by looking at all of them."""

from __future__ import annotations

import math
import re
from dataclasses import dataclass, field, replace
from itertools import pairwise, product

from tests.kit.search.schemas import Document, Field, Schema
from tests.kit.search.texts import edits, escaped, fits, stem, words_of

METRES = {"m": 1, "km": 1000, "mi": 1609.34, "ft": 0.3048}
EARTH_RADIUS = 6372797.560856
BETWEEN_VALUES = 100
"""The positions between two strings of one JSON field."""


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
    word_weight: float = 1
    """The `$weight` of a single word, which does not apply to its relatives."""

    def having(self, field):
        """The documents in which a condition on this field may hold."""
        if field not in self.schema.fields and self.dialect == 2:
            raise Refusal(f"the index has no field {field.name}")
        return self.documents if field in self.schema.fields else []

    def score(self, frequency, document, having):
        """Return what a term adds that so many documents have. A filter is a term for which `having` is None."""
        total = len(self.documents)
        average_length = sum(one.length for one in self.documents) / total
        if self.scorer == "DISMAX":
            return frequency
        if self.scorer in ("TFIDF", "TFIDF.DOCNORM", "BM25"):
            idf = 1 if having is None else int(math.log2(1 + (total + 1) / having))
            if self.scorer == "BM25":
                return idf * frequency / (frequency + 0.6 * (1 + average_length))
            norm = document.highest_frequency(self.schema.language) if self.scorer == "TFIDF" else document.length
            return idf * frequency / (norm or 1)
        idf = 0 if having is None else math.log(1 + (total - having + 0.5) / (having + 0.5))
        return idf * frequency * 2.2 / (frequency + 1.2 * (0.25 + 0.75 * document.length / (average_length or 1)))

    def of_filter(self, documents):
        return {document: self.score(1, document, None) for document in documents}

    def united(self, alternatives):
        combine = max if self.scorer == "DISMAX" else sum
        return {one: combine(each.get(one, 0) for each in alternatives) for some in alternatives for one in some}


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

    def weighers(self, context):
        """Return a function for each term that is scored. It returns what a word in a field adds to the frequency."""
        return [lambda word, field: field.weight * bool(self.accepts(word, field, context))]

    def find(self, context):
        context.terms.append(self)
        typed, *relatives = (self._scores(weigh, context) for weigh in self.weighers(context))
        return context.united([{one: score * context.word_weight for one, score in typed.items()}, *relatives])

    def _scores(self, weigh, context):
        """Frequencies count all TEXT fields, also those that are not searched."""

        def frequency(document, fields):
            return sum(weigh(word, one) for one in fields for words in document.words.get(one, ()) for word in words)

        having = {one: total for one in context.documents if (total := frequency(one, context.schema.fields))}
        return {
            one: context.score(total, one, len(having))
            for one, total in having.items()
            if frequency(one, context.fields)
        }


@dataclass
class Word(Term):
    word: str
    as_parameter: bool = False

    def text(self, writer):
        return writer.parameter(self.word) if self.as_parameter else escaped(self.word)

    def accepts(self, word, field, context):
        return any(weigh(word, field) for weigh in self.weighers(context))

    def weighers(self, context):
        typed, language = self.word.lower(), context.schema.language
        exact = [lambda word, field: field.weight * (word == typed)]
        if context.verbatim or not any(field.has_stems for field in context.fields if field in context.schema.fields):
            return exact
        bare = stem(typed, language)
        return [
            *exact,
            lambda word, field: field.inflected_weight * (field.has_stems and stem(word, language) == bare != word),
            lambda word, field: field.weight * (word == bare != typed),
        ]

    def find(self, context):
        if self.word.lower() not in context.schema.stop_words:
            return super().find(context)
        return _with_stop_words([self.word], context) if self.as_parameter else None


def _with_stop_words(phrase, context):
    wanted = [word.lower() for word in phrase]

    def has_phrase(document):
        texts = [words_of(text) for one in context.fields if one in document.words for text in document.values[one]]
        return any(words[at : at + len(wanted)] == wanted for words in texts for at in range(len(words)))

    return dict.fromkeys(filter(has_phrase, context.documents), 0)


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
    """Words with at most `slop` others between them."""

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
        words = [
            (at, of_field, word) for at, of_field, word in _numbered(document, context) if of_field in context.fields
        ]
        places = [[at for at, of_field, word in words if one.accepts(word, of_field, context)] for one in wanted]
        for chosen in product(*places):
            is_ordered = not self.in_order or list(chosen) == sorted(chosen)
            if is_ordered and len(set(chosen)) == len(chosen) >= max(chosen) - min(chosen) + 1 - self.slop:
                return True
        return False


def _numbered(document, context):
    """Yield each word with its position and field. A field begins after the last word of the fields before it."""
    last = -1
    for of_field in context.schema.fields:
        start = last + 1
        for words in document.words.get(of_field, ()):
            for last, word in enumerate(words, start):
                yield last, of_field, word
            start += len(words) + BETWEEN_VALUES


@dataclass
class Phrase(Node):
    words: list[str]

    def text(self, writer):
        return '"' + " ".join(map(escaped, self.words)) + '"'

    def find(self, context):
        found = Near(list(map(Word, self.words)), 0, True).find(replace(context, verbatim=True))
        if not {self.words[0].lower(), self.words[-1].lower()} & context.schema.stop_words:
            return found
        return {one: found[one] if found else 0 for one in _with_stop_words(self.words, context)}


# -- conditions on one field ------------------------------------------------------------------------------------------


@dataclass
class Condition(Node):
    field: Field

    def holds(self, document):
        raise NotImplementedError

    def find(self, context):
        return context.of_filter(filter(self.holds, context.having(self.field)))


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

    def find(self, context):
        documents, found = context.having(self.field), []
        if self.field in context.schema.fields:
            context.terms.append(self)
        for pattern in set(self.tags if "CASESENSITIVE" in self.field.flags else map(str.lower, self.tags)):
            having = [one for one in documents if any(fits(pattern, tag) for tag in one.tags(self.field))]
            found.append({one: context.score(1, one, len(having)) for one in having})
        return context.united(found)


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
        found = super().find(replace(context, dialect=2))  # each dialect refuses an unknown vector field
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
        return context.of_filter(context.documents)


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
        found = self._of_children(context)
        return context.united(found) if found else None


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
            text = child.text(writer)
        else:
            text = f"({child.text(writer)})" if isinstance(child, Prefixed) else child.operand(writer)
        is_number = self.prefix() == "-" and re.match(r"\d+\b", text)
        return self.prefix() + (f"({text})" if is_number else text)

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
        if _is_single_word(self.child, context):
            return self.child.find(replace(context, word_weight=context.word_weight * self.weight))
        found = self.child.find(context)
        return found and {one: score * self.weight for one, score in found.items()}


def _is_single_word(node, context):
    if isinstance(node, Several | Near):
        parts = node.words if isinstance(node, Near) else node.children
        kept = [part for part in parts if part.find(context) is not None]
        return len(kept) == 1 and _is_single_word(kept[0], context)
    return _is_single_word(node.child, context) if isinstance(node, InFields | Weighted) else isinstance(node, Word)


def spread(root, document, context):
    """Return the divisor of TFIDF for words that are far apart. The root has no deeper words than its children."""
    terms = [child for child in root.children if isinstance(child, Term)] if isinstance(root, Several) else []
    words = [(one, word) for one in context.schema.fields for text in document.words.get(one, ()) for word in text]
    places = [
        [at for at, (one, word) in enumerate(words) if one in context.fields and term.accepts(word, one, context)]
        for term in terms
    ]
    distances = [min(abs(x - y) for x, y in product(*pair)) for pair in pairwise(filter(None, places))]
    return max(1, math.isqrt(sum(distance**2 for distance in distances)))
