"""The commands that read an index. Each is a list of words that can also check its decoded reply."""

import json
import re
from collections import Counter
from dataclasses import dataclass, replace
from itertools import product

from tests.kit.clients.resp import words
from tests.kit.search.conditions import Refusal, is_close
from tests.kit.search.extended.documents import TEXT_FIELDS, in_hash, word_pattern
from tests.kit.search.searches import require
from tests.kit.search.texts import STOP_WORDS, edits


def as_map(flat):
    require(isinstance(flat, list), "the command has failed")
    return dict(zip(flat[::2], flat[1::2], strict=True))


def _require_descending(scores):
    require(scores == sorted(scores, reverse=True), f"{scores} are not in order")


class Read(list):
    def check(self, context, reply, protocol):
        """Raise Mismatch or Refusal. Return the number of results."""
        raise NotImplementedError


@dataclass(eq=False)
class Search(Read):
    name: bytes
    root: object
    dialect: int = 0
    language: str = ""
    verbatim: bool = False
    highlighted: tuple[str, ...] = ()
    limit: int = 100
    is_profiled: bool = False

    def __post_init__(self):
        parameters = []
        self += words("FT.PROFILE", self.name, "SEARCH", "QUERY") if self.is_profiled else words("FT.SEARCH", self.name)
        self += words(
            self.root.text(parameters), "WITHSCORES", "LIMIT", 0, self.limit, "RETURN", 3, *TEXT_FIELDS, "tags"
        )
        if self.highlighted:
            self += words("HIGHLIGHT", "FIELDS", len(self.highlighted), *self.highlighted, "TAGS", "<", ">")
        self += words("DIALECT", self.dialect) * bool(self.dialect) + words("VERBATIM") * self.verbatim
        self += words("LANGUAGE", self.language) * bool(self.language)
        self += words("PARAMS", len(parameters), *parameters) * bool(parameters)

    def check(self, context, reply, protocol):
        context.dialect, context.language = self.dialect or context.dialect, self.language or context.language
        context.verbatim = self.verbatim
        scores = context.scores(self.root)
        require(isinstance(reply, list), "the search has failed")
        by_key = {document.key: document for document in scores}
        totals, results = self._parsed(reply, protocol)
        require(totals == {len(scores)}, f"the total is not that of {sorted(by_key)}")
        best = sorted(scores.values(), reverse=True)[: self.limit]
        require(len(results) == len(best), "the page has another length")
        for (key, score, values), score_of_place in zip(results, best, strict=True):
            require(document := by_key.pop(key, None), f"{key} is no match, or is returned twice")
            require(is_close(float(score), scores[document]), f"the score of {key} is not {scores[document]}")
            require(is_close(float(score), score_of_place), f"{key} is not in its place in the order")
            expected = dict(self._values(context, document))
            require(as_map(values) == expected, f"the values of {key} are not {expected}")
        return len(results)

    def _parsed(self, reply, protocol):
        """Return the totals that the reply and its profile state, and the key, score and values of each result."""
        if protocol == 3:
            reply = as_map(reply)
            rows = map(as_map, reply[b"results"])
            results = [(row[b"id"], row[b"score"], row[b"extra_attributes"]) for row in rows]
            total, profile = reply[b"total_results"], as_map(reply.get(b"profile", []))
        else:
            (total, *flat), lines = reply if self.is_profiled else (reply, [])
            results = list(zip(flat[::3], flat[1::3], flat[2::3], strict=True))
            profile = {name: values for name, *values in lines}
        parts = [profile[name][0] for name in (b"Iterators profile", b"Result processors profile") if self.is_profiled]
        return {total, *[part[part.index(b"Counter") + 1] for part in parts]}, results

    def _values(self, context, document):
        for name in {*TEXT_FIELDS, "tags"} & document.values.keys():
            matches = document.values[name] if name == "tags" else [self._marked(context, document, name)]
            if not context.options.on_json:
                yield words(name, ",".join(matches))
            elif context.dialect < 3:
                yield words(name, matches[0])
            else:
                yield words(name, json.dumps(matches, ensure_ascii=False, separators=(",", ":")))

    def _marked(self, context, document, name):
        def mark(found):
            word = found[0].lower()
            is_searched = any(
                name in fields and document in documents and fits(word, document.language)
                for fields, fits, documents in context.terms
            )
            return f"<{found[0]}>" if is_searched and name in self.highlighted and word not in STOP_WORDS else found[0]

        return re.sub(word_pattern(document.language), mark, document.values[name])


@dataclass(eq=False)
class Hybrid(Read):
    name: bytes
    root: object
    filter: object
    point: int
    is_range: bool
    reach: int
    """The K or the RADIUS."""
    window: int
    is_linear: bool

    def __post_init__(self):
        parameters = ["v", in_hash("v", [self.point])]
        self += words("FT.HYBRID", self.name, "SEARCH", self.root.text(parameters), "VSIM", "@v", "$v")
        self += words("RANGE", 2, "RADIUS", self.reach) if self.is_range else words("KNN", 2, "K", self.reach)
        self += words("FILTER", self.filter.text(parameters), "COMBINE")
        self += words("LINEAR", 6, "ALPHA", 2, "BETA", 3) if self.is_linear else words("RRF", 4, "CONSTANT", 5)
        self += words("WINDOW", self.window, "LIMIT", 0, 100, "PARAMS", len(parameters), *parameters)

    def check(self, context, reply, protocol):
        context = replace(context, dialect=2, scores_tags=False)
        scores = context.scores(self.root)
        with_vector = [document for document in self.filter.find(context) if "v" in document.values]
        similarities = {
            document: 1 / (1 + distance)
            for document in with_vector
            if (distance := (document.values["v"][0] - self.point) ** 2) <= self.reach or not self.is_range
        }
        neighbours = self.window if self.is_range else min(self.window, self.reach)
        rows = list(map(as_map, as_map(reply)[b"results"]))
        fused = {row[b"__key"]: float(row[b"__score"]) for row in rows}
        require(as_map(reply)[b"total_results"] == len(fused) == len(rows), "the total is not that of the results")
        sizes = min(len(scores), self.window), min(len(similarities), neighbours)
        require(max(sizes) <= len(rows) <= sum(sizes), f"the searches have not {sizes} results")
        _require_descending(list(fused.values()))
        for document in context.documents:
            shares = self._shares(document, scores, self.window, 2), self._shares(document, similarities, neighbours, 3)
            possible, score = [text + vector for text, vector in product(*shares)], fused.pop(document.key, None)
            fits = () in possible if score is None else any(is_close(score, sum(parts)) for parts in possible if parts)
            require(fits, f"the score of {document.key} is not the sum of one of {possible}")
        require(not fused, f"{list(fused)} are no documents")
        return len(rows)

    def _shares(self, document, scores, count, weight):
        """Return what one search adds for each rank that the document may have among ties: one number, or none."""
        ranked = enumerate(sorted(scores.values(), reverse=True), 1)
        return {
            () if rank > count else (weight * scores[document] if self.is_linear else 1 / (5 + rank),)
            for rank, score in ranked
            if document in scores and is_close(score, scores[document])
        } or {()}


class TagValues(Read):
    def __init__(self, name):
        super().__init__(words("FT.TAGVALS", name, "tags"))

    def check(self, context, reply, protocol):
        expected = sorted({tag.encode() for document in context.documents for tag in document.tags})
        require(isinstance(reply, list) and sorted(reply) == expected, f"the tags are not {expected}")
        return len(reply)


@dataclass(eq=False)
class SpellCheck(Read):
    name: bytes
    checked: list[str]
    distance: int
    dictionaries: dict[str, bytes]
    """By INCLUDE and EXCLUDE."""

    def __post_init__(self):
        self += words("FT.SPELLCHECK", self.name, " ".join(self.checked), "DISTANCE", self.distance)
        for use, dictionary in self.dictionaries.items():
            self += words("TERMS", use, dictionary)

    def check(self, context, reply, protocol):
        terms = {use: context.dictionaries.get(name) for use, name in self.dictionaries.items()}
        if not all(terms.values()):
            raise Refusal("no such dictionary")
        counts = Counter(dict.fromkeys(terms.get("INCLUDE", ()), 0))
        for document in context.documents:
            counts.update({word.encode() for field_words in document.words.values() for word in field_words})
        expected = {
            word: {
                term: count and count / len(context.documents)
                for term, count in counts.items()
                if edits(word.decode(), term.decode()) <= self.distance
            }
            for word in words(*self.checked)
            if not counts[word] and word not in terms.get("EXCLUDE", ())
        }
        require(isinstance(reply, list), "the command has failed")
        if protocol == 3:
            found = {word: {term: float(share) for term, share in pairs} for word, pairs in as_map(reply[1]).items()}
        else:
            found = {word: {term: float(share) for share, term in pairs} for _, word, pairs in reply}
        require(found == expected, f"the suggestions are not {expected}")
        for shares in found.values():
            _require_descending(list(shares.values()))
        return sum(map(len, found.values()))
