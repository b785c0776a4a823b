"""The nodes of a query. `find` returns the BM25 score of each match, and notes in the context what is highlighted."""

import math
from dataclasses import dataclass, field, replace
from functools import partial

from tests.kit.search.conditions import Refusal
from tests.kit.search.extended.documents import CHINESE_WORDS, TEXT_FIELDS, Document, Options, split, wkt_of
from tests.kit.search.texts import stem

_SOUNDS_LIKE = {"filip": "philip", "maier": "meyer"}
"""All other words of the workload sound different."""


@dataclass
class Context:
    options: Options
    documents: list[Document]
    synonyms: dict[bytes, set[str]]
    dictionaries: dict[bytes, set[bytes]]
    dialect: int
    language: str
    verbatim: bool = False
    scores_tags: bool = True
    terms: list = field(default_factory=list)
    """For each searched term: its fields, its predicate, and the documents in which it is highlighted."""

    def scores(self, root):
        found = root.find(self)
        return {document: document.score * (score if self.terms else 1) for document, score in found.items()}

    def term(self, fields, fits, counted_fields=TEXT_FIELDS):
        """Search the words for which `fits(word, language of the document)` holds."""

        def count(document, names):
            return sum(fits(word, document.language) for name in names for word in document.words[name])

        self.terms.append((fields, fits, set(self.documents)))
        scores = self.bm25({document: count(document, counted_fields) for document in self.documents})
        return {document: score for document, score in scores.items() if count(document, fields)}

    def together(self, find):
        """Call `find`, whose terms are highlighted only in the documents that it returns."""
        first, found = len(self.terms), find()
        for _, _, documents in self.terms[first:]:
            documents.intersection_update(found)
        return found

    def exact(self, fields, text):
        return self.term(fields, lambda word, _: word == text)

    def bm25(self, frequencies):
        having, total = [document for document in frequencies if frequencies[document]], len(self.documents)
        idf = math.log(1 + (total - len(having) + 0.5) / (len(having) + 0.5))
        words = sum(document.length for document in self.documents) or 1
        norms = {document: 1.2 * (0.25 + 0.75 * document.length * total / words) for document in having}
        return {document: idf * 2.2 / (1 + norms[document] / frequencies[document]) for document in having}


def _union(parts):
    return {document: sum(part.get(document, 0) for part in parts) for found in parts for document in found}


def _intersection(parts):
    return {document: score for document, score in _union(parts).items() if all(document in part for part in parts)}


def _stem(word, language):
    return stem(word, "english" if language == "chinese" else language)


@dataclass
class _Text:
    value: str
    fields: tuple[str, ...] = TEXT_FIELDS
    form = "{}"

    def text(self, parameters):
        return f"@{self.fields[0]}:" * (self.fields != TEXT_FIELDS) + self.form.format(self.value)


class Prefix(_Text):
    form = "{}*"

    def find(self, context):
        """In Chinese, each end of the text may be the unfinished word. The characters of CHINESE_WORDS are no words."""
        begins = [0]
        if context.language == "chinese":
            begins += [len(word) for word in CHINESE_WORDS if self.value.startswith(word) and self.value != word]
        return _union([context.together(partial(self._reading, context, at)) for at in begins])

    def _reading(self, context, at):
        before, last = self.value[:at], self.value[at:]
        parts = [context.term(self.fields, lambda word, _: word.startswith(last))]
        return _intersection([*parts, Word(before, self.fields).find(context)] if before else parts)


class Phrase(_Text):
    form = '"{}"'

    def find(self, context):
        return context.together(partial(self._find, context))

    def _find(self, context):
        words = split(self.value, context.language)
        return {
            document: score
            for document, score in _intersection([context.exact(self.fields, word) for word in words]).items()
            if f" {' '.join(words)} " in f" {' '.join(word for name in self.fields for word in document.words[name])} "
        }


class Word(_Text):
    def find(self, context):
        words = split(self.value, context.language)
        return context.together(lambda: _intersection([_union(list(self._forms(context, word))) for word in words]))

    def _forms(self, context, text):
        yield context.exact(self.fields, text)
        if context.verbatim:
            return
        root = _stem(text, context.language)
        yield context.term(self.fields, lambda word, language: word != root == _stem(word, language))
        if root != text:
            yield context.exact(self.fields, root)
        for synonym in {term for group in context.synonyms.values() if text in group for term in group} - {text}:
            yield (
                context.exact(self.fields, synonym) if "+" in synonym else Phrase(synonym, self.fields).find(context)
            )
        if context.options.is_phonetic and "name" in self.fields and not text.startswith(CHINESE_WORDS):
            sound = _SOUNDS_LIKE.get(text, text)
            yield context.term(["name"], lambda word, _: _SOUNDS_LIKE.get(word, word) == sound, ["name"])


@dataclass
class Tag:
    value: str

    def text(self, parameters):
        return f"@tags:{{{self.value}}}"

    def find(self, context):
        context.terms.append(((), None, set()))
        scores = context.bm25({document: self.value.lower() in document.tags for document in context.documents})
        return scores if context.scores_tags else dict.fromkeys(scores, 0)


def _is_within(inner, outer):
    """A point on the border of a rectangle is not within the rectangle."""
    margins = [inner[0] - outer[0], inner[1] - outer[1], outer[2] - inner[2], outer[3] - inner[3]]
    return inner == outer or (min(margins) > 0 if inner[0] == inner[2] else min(margins) >= 0)


def _intersects(box, other):
    return all(box[axis] <= other[axis + 2] and other[axis] <= box[axis + 2] for axis in (0, 1))


RELATIONS = {
    "WITHIN": _is_within,
    "CONTAINS": lambda box, other: _is_within(other, box),
    "INTERSECTS": _intersects,
    "DISJOINT": lambda box, other: not _intersects(box, other),
}


@dataclass
class Shape:
    relation: str
    box: tuple[int, int, int, int]

    def text(self, parameters):
        parameters += [name := f"shape{len(parameters)}", wkt_of(self.box)]
        return f"@area:[{self.relation} ${name}]"

    def find(self, context):
        if not context.options.has_shapes and context.dialect > 1:
            raise Refusal("the index has no field area")
        having = [document for document in context.documents if document.box and context.options.has_shapes]
        return {document: 0 for document in having if RELATIONS[self.relation](document.box, self.box)}


class Everything:
    def text(self, parameters):
        return "*"

    def find(self, context):
        return dict.fromkeys(context.documents, 0)


@dataclass
class Not:
    child: object

    def text(self, parameters):
        return f"-({self.child.text(parameters)})"

    def find(self, context):
        excluded = self.child.find(inner := replace(context, terms=[]))
        context.terms += [((), fits, set()) for _, fits, _ in inner.terms]
        return {document: 0 for document in context.documents if document not in excluded}


@dataclass
class Joined:
    operator: str
    """A space or `|`."""
    children: list

    def text(self, parameters):
        return self.operator.join(f"({child.text(parameters)})" for child in self.children)

    def find(self, context):
        join = _union if self.operator == "|" else _intersection
        return context.together(lambda: join([child.find(context) for child in self.children]))


@dataclass
class MinusBeforeWords:
    """The meaning of `-a b` shows which dialect the server has used."""

    first: Word
    second: Word

    def text(self, parameters):
        return f"-{self.first.value} {self.second.value}"

    def find(self, context):
        if context.dialect == 1:
            return Not(Joined(" ", [self.first, self.second])).find(context)
        return Joined(" ", [Not(self.first), self.second]).find(context)
