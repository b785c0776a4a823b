"""FT.SEARCH and FT.AGGREGATE. Each is a list of words that also has its query as a tree, and checks a decoded reply."""

from __future__ import annotations

import json
import math
from collections import Counter
from dataclasses import dataclass, field
from itertools import pairwise

from tests.kit.clients.resp import words
from tests.kit.search.conditions import Circle, Context, Everything, Node, Range, Refusal, Writer, is_close, spread
from tests.kit.search.schemas import Field

EXACT_EF_RUNTIME = 1000
"""More candidates than any test has documents."""
WITH_SPREAD = ("TFIDF", "TFIDF.DOCNORM", "BM25")
"""These scorers divide by the distance of the words."""


class Mismatch(AssertionError):
    """A reply is not what the model expects."""


def require(condition, complaint):
    if not condition:
        raise Mismatch(complaint)


@dataclass
class Nearest:
    field: Field
    vector: list[float]
    count: int
    name: str = ""
    ef_runtime: int = 0

    @property
    def distance_name(self):
        return self.name or f"__{self.field.name}_score"

    @property
    def is_exact(self):
        return self.field.algorithm == "FLAT" or self.ef_runtime >= EXACT_EF_RUNTIME

    def text(self, writer):
        parts = ["KNN", self.count, f"@{self.field.name}", writer.parameter(self.field.packed(self.vector))]
        parts += ["EF_RUNTIME", self.ef_runtime] * bool(self.ef_runtime) + ["AS", self.name] * bool(self.name)
        return f"=>[{' '.join(map(str, parts))}]"


@dataclass
class Query:
    root: Node
    dialect: int = 2
    verbatim: bool = False
    nearest: Nearest | None = None
    scorer: str = ""
    in_fields: list[Field] = field(default_factory=list)
    in_keys: list[bytes] = field(default_factory=list)
    filters: list[Range | Circle] = field(default_factory=list)

    def text_and_options(self):
        writer = Writer(self.dialect)
        text = self.root.text(writer)
        if self.nearest:
            text = (text if isinstance(self.root, Everything) else f"({text})") + self.nearest.text(writer)
        options = ["VERBATIM"] * self.verbatim + ["SCORER", self.scorer] * bool(self.scorer)
        options += _counted("INFIELDS", [one.name for one in self.in_fields]) + _counted("INKEYS", self.in_keys)
        for one in self.filters:
            name, *rest = ("FILTER", *one.ends()) if isinstance(one, Range) else ("GEOFILTER", *one.words())
            options += [name, one.field.name, *rest]
        options += _counted("PARAMS", [word for pair in writer.parameters.items() for word in pair])
        return text, options + ["DIALECT", 2] * (self.dialect == 2)

    def find(self, schema, documents):
        """Return the scores of the matches before a KNN, and the distances by their names."""
        fields = tuple(self.in_fields) or schema.fields
        context = Context(schema, documents, self.dialect, self.scorer, self.verbatim, fields)
        found = self.root.find(context) or {}
        found = {
            one: score + sum(context.score(1, one, None) for _ in self.filters)
            for one, score in found.items()
            if all(each.holds(one) for each in self.filters) and (not self.in_keys or one.key in self.in_keys)
        }
        if nearest := self.nearest:
            distances = {one: one.distance(nearest.field, nearest.vector) for one in found}
            context.distances[nearest.distance_name] = distances
            found = {one: score for one, score in found.items() if distances[one] is not None}
        has_text = any(one.type == "TEXT" and "NOINDEX" not in one.flags for one in schema.fields)
        scores_filters = self.scorer in (*WITH_SPREAD, "DISMAX")
        if not has_text or not (context.terms or scores_filters) or self.scorer == "DOCSCORE":
            return dict.fromkeys(found, schema.score), context.distances
        scores = {one: schema.score * score for one, score in found.items()}
        if self.scorer in WITH_SPREAD:
            scores = {one: score / spread(self.root, one, context) for one, score in scores.items()}
        if self.scorer == "BM25STD.NORM":
            best = max(scores.values(), default=0)
            scores = {one: score / best if best else 0 for one, score in scores.items()}
        if self.scorer == "BM25STD.TANH":
            scores = {one: math.tanh(score / 4) for one, score in scores.items()}
        return scores, context.distances


def _counted(option, values):
    return [option, len(values), *values] if values else []


@dataclass
class Page:
    """What FT.SEARCH returns of the matches."""

    with_scores: bool = False
    sort_by: Field | str | None = None
    """A text is the name of a distance."""
    descending: bool = False
    limit: tuple[int, int] | None = None
    returned: list[Field | str] | None = None
    """Nothing stands for NOCONTENT."""

    def options(self):
        options = ["WITHSCORES"] * self.with_scores + ["NOCONTENT"] * (self.returned == [])
        options += _counted("RETURN", list(map(_name, self.returned or ())))
        options += ["SORTBY", _name(self.sort_by), "DESC" if self.descending else "ASC"] if self.sort_by else []
        return options + (["LIMIT", *self.limit] if self.limit else [])


def _name(source):
    return source.name if isinstance(source, Field) else source


def _as_map(flat):
    return dict(zip(flat[::2], flat[1::2], strict=True))


class Search(list):
    def __init__(self, index, query, page):
        text, options = query.text_and_options()
        super().__init__(words("FT.SEARCH", index, text, *page.options(), *options))
        self.query, self.page = query, page

    def check(self, schema, documents, reply, protocol):
        """Raise Mismatch, Refusal or TooClose. Return the number of results."""
        page = self.page
        scores, distances = self.query.find(schema, documents)
        if isinstance(page.sort_by, Field) and page.sort_by not in schema.fields:
            raise Refusal(f"the index has no field {page.sort_by.name}")
        require(isinstance(reply, list), "the search has failed")
        total, results = self._results(reply, protocol)
        expected_total, possible = self._possible(scores, distances)
        by_key = {one.key: one for one in possible}
        require(total == expected_total, f"the total is not {expected_total}: {sorted(by_key)}")
        keys = [key for key, _, _ in results]
        require(len(set(keys)) == len(keys), "a key is returned twice")
        require(set(keys) <= set(by_key), f"{sorted(set(keys) - set(by_key))} are not among {sorted(by_key)}")
        offset, count = page.limit or (0, 10)
        require(len(keys) == len(range(total)[offset : offset + count]), "the page has another length")
        for key, score, values in results:
            expected = scores[by_key[key]]
            require(score is None or is_close(float(score), expected), f"the score of {key} is not {expected}")
            if values is not None:
                self._check_values(schema, by_key[key], distances, _as_map(values))
        ranks = {one.key: self._rank(schema, one, scores, distances) for one in possible}
        self._check_order([ranks[key] for key in keys], ranks, total)
        return len(keys)

    def _results(self, reply, protocol):
        """The total, and the key, the score and the values of each result."""
        names = [b"id", *[b"score"] * self.page.with_scores, *[b"extra_attributes"] * (self.page.returned != [])]
        if protocol == 3:
            total, results = _as_map(reply)[b"total_results"], list(map(_as_map, _as_map(reply)[b"results"]))
        else:
            starts = range(1, len(reply), len(names))
            total, results = reply[0], [dict(zip(names, reply[at : at + len(names)], strict=True)) for at in starts]
        require(all(set(one) - {b"values"} == set(names) for one in results), f"a result has not just {names}")
        return total, [(one[b"id"], one.get(b"score"), one.get(b"extra_attributes")) for one in results]

    def _possible(self, matches, distances):
        """The total, and the documents that may be among so many."""
        nearest = self.query.nearest
        if not nearest or len(matches) <= nearest.count:
            return len(matches), list(matches)
        if not nearest.is_exact or not nearest.count:
            return nearest.count, list(matches)
        of = distances[nearest.distance_name]
        last = sorted(of[one] for one in matches)[nearest.count - 1]
        return nearest.count, [one for one in matches if of[one] < last or is_close(of[one], last)]

    def _rank(self, schema, document, scores, distances):
        """The value by which the document is ordered, or None."""
        by = self.page.sort_by or (self.query.nearest and self.query.nearest.distance_name)
        if not by:
            return -scores[document]
        if isinstance(by, str):
            return distances[by].get(document)
        value = next(iter(document.values[by]), None)
        if not isinstance(value, str):
            return value
        is_lowered = not schema.on_json and {"SORTABLE", "UNF", "CASESENSITIVE"} & {*by.flags} == {"SORTABLE"}
        return (value.lower() if is_lowered else value).encode(errors="surrogateescape")

    def _check_order(self, ours, ranks, total):
        def ordered(some):
            present = sorted([one for one in some if one is not None], reverse=self.page.descending)
            return present + [None] * (len(some) - len(present))

        def same(one, other):
            return one == other or (isinstance(one, float) and isinstance(other, float) and is_close(one, other))

        nearest = self.query.nearest
        by_nearest = nearest and self.page.sort_by in (None, nearest.distance_name) and not self.page.descending
        if len(ranks) == total or (by_nearest and nearest.is_exact):
            expected = ordered(list(ranks.values()))[(self.page.limit or (0,))[0] :]
            require(all(map(same, ours, expected)), f"the page is not that of the order by {ranks}")
        require(all(same(*two) or ordered(two) == list(two) for two in pairwise(ours)), f"{ours} are not in order")

    def _check_values(self, schema, document, distances, ours):
        page, expected = self.page, {}
        if page.returned is None:
            expected = {b"$": document.content} if schema.on_json else dict(document.content)
        for source in page.returned or [*distances, *filter(None, [page.sort_by])]:
            value = distances[source].get(document) if isinstance(source, str) else _shown(schema, document, source)
            if value is not None:
                expected[_name(source).encode()] = value
        same = set(ours) == set(expected) and all(_is_shown_as(expected[name], ours[name]) for name in ours)
        require(same, f"the values of {document.key} are not {expected}")


def _shown(schema, document, source):
    """Stored bytes, or a list with the JSON value that the reply has as a text."""
    if not schema.on_json:
        return document.root.get((source.source if source in schema.fields else source.name).encode())
    value = next(iter(source.selected(document.root) if source in schema.fields else ()), None)
    if isinstance(value, str | bool):
        return value.encode() if isinstance(value, str) else b"%d" % value
    return None if value is None else [value]


def _is_shown_as(expected, text):
    if isinstance(expected, bytes):
        return text == expected
    return [json.loads(text)] == expected if isinstance(expected, list) else is_close(float(text), expected)


class Count(list):
    """FT.AGGREGATE, which counts the matches for each value that RETURN would show of a NUMERIC field."""

    def __init__(self, index, query, by):
        text, options = query.text_and_options()
        steps = ["GROUPBY", 1, f"@{by.name}", "REDUCE", "COUNT", 0, "AS", "count"]
        super().__init__(words("FT.AGGREGATE", index, text, *steps, *options))
        self.query, self.by = query, by

    def check(self, schema, documents, reply, protocol):
        matches, _ = self.query.find(schema, documents)
        require(isinstance(reply, list), "the aggregation has failed")
        expected = Counter(self._group(schema, one) for one in matches)
        rows = reply[1:]
        if protocol == 3:
            rows = [_as_map(one)[b"extra_attributes"] for one in _as_map(reply)[b"results"]]
        ours = Counter()
        for row in map(_as_map, rows):
            value = row.get(self.by.name.encode())
            ours[value and float(value)] += int(row[b"count"])
        require(ours == expected, f"the groups are not {expected}")
        return len(rows)

    def _group(self, schema, document):
        return next(iter(self.by.selected(document.root) if schema.on_json else document.values[self.by]), None)
