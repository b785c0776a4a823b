"""Random queries."""

from math import inf

from tests.kit.search import conditions as nodes
from tests.kit.search.documents import NUMBERS
from tests.kit.search.searches import EXACT_EF_RUNTIME, WITH_SPREAD, Count, Nearest, Page, Query, Search

SCORERS = ("BM25", "BM25STD", "BM25STD.NORM", "BM25STD.TANH", "TFIDF", "TFIDF.DOCNORM", "DISMAX", "DOCSCORE")


class Queries:
    def __init__(self, rng, documents, keys):
        self._rng, self._documents, self._keys = rng, documents, keys
        self._indexed = [field for field in documents.fields if "NOINDEX" not in field.flags]

    def _of_type(self, *types):
        return [field for field in self._indexed if field.type in types]

    def _chance(self, share):
        return self._rng.random() < share

    def _some(self, values, most):
        return self._rng.sample(values, self._rng.randint(1, min(most, len(values))))

    # -- leaves -------------------------------------------------------------------------------------------------------

    def _pattern(self, word):
        start, end = self._rng.randint(0, len(word) - 1), self._rng.randint(1, len(word))
        return self._rng.choice([word[:end] + "*", word[:end] + "*", "*" + word[start:], f"*{word[start:][:end]}*"])

    def _term(self):
        rng, documents = self._rng, self._documents
        word, kind = documents.word(), rng.randrange(12)
        at = rng.randrange(len(word))
        if kind < 2 and word.isalpha():
            return nodes.Pattern(self._pattern(word))
        if kind == 2 and word.isalpha():
            return nodes.Pattern(word[:at] + rng.choice(["?", "*", "?*"]) + word[at + 1 :], quoted=True)
        if kind == 3 and word.isalpha():
            return nodes.Fuzzy(word[:at] + rng.choice(["z", "zz"]) + word[at + rng.randrange(2) :], rng.randint(1, 3))
        if kind in (4, 5):
            return nodes.Phrase([documents.word() for _ in range(rng.choice([1, 2, 2, 2, 3]))])
        if kind == 6:
            words = [nodes.Word(documents.word(one)) for one in rng.sample(documents.families, rng.choice([2, 2, 3]))]
            return nodes.Near(words, rng.randrange(4), self._chance(0.5))
        return nodes.Word(word, self._chance(0.15))

    def _range(self, field):
        ends = sorted(self._rng.sample([*NUMBERS, -inf, -inf, inf, inf], 2))
        return nodes.Range(field, *ends, (self._chance(0.3), self._chance(0.3)), self._chance(0.15))

    def _circle(self, field):
        unit, metres = self._rng.choice(list(nodes.METRES.items()))
        radius = self._rng.choice([1e4, 2e4, 5e4, 2e7]) * self._rng.uniform(0.1, 1) / metres
        return nodes.Circle(field, self._documents.point(), round(radius, 2), unit)

    def _vector_range(self, field, name=""):
        scale = 1 if field.metric == "COSINE" else field.dimensions * (4096 if "INT" in field.number_type else 1)
        return nodes.VectorRange(field, self._documents.vector(field), self._rng.uniform(0, 2) * scale, name)

    def _tags(self, field):
        tags = self._some(self._documents.tags, 3)
        tags = [self._pattern(tag) if tag.isalpha() and self._chance(0.2) else tag for tag in tags]
        return nodes.Tags(field, tags + [""] * ("INDEXEMPTY" in field.flags and self._chance(0.3)), self._chance(0.15))

    def _condition(self, field):
        if "INDEXMISSING" in field.flags and self._chance(0.2):
            return nodes.Missing(field)
        if field.type == "TEXT":
            if "INDEXEMPTY" in field.flags and self._chance(0.2):
                return nodes.InFields(nodes.Empty(), [field])
            return nodes.InFields(self._tree(self._term, 1), self._some(self._of_type("TEXT"), 2))
        if field.type == "NUMERIC" and self._chance(0.2):
            return nodes.Comparison(field, self._rng.choice(["<", "<=", "==", ">=", ">"]), self._rng.choice(NUMBERS))
        makers = {"TAG": self._tags, "NUMERIC": self._range, "GEO": self._circle, "VECTOR": self._vector_range}
        return makers[field.type](field)

    def _leaf(self):
        spare = self._documents.spare
        makers = {"TAG": self._tags, "NUMERIC": self._range, "VECTOR": self._vector_range}
        if "NOINDEX" not in spare.flags and spare.type in makers and self._chance(0.04):
            return makers[spare.type](spare)
        if not self._indexed or self._chance(0.45 if self._of_type("TEXT") else 0.03):
            return self._term()
        return self._condition(self._rng.choice(self._indexed))

    # -- requests -----------------------------------------------------------------------------------------------------

    def _tree(self, leaf, depth):
        rng = self._rng
        kind = rng.choice([nodes.All, nodes.All, nodes.Any, nodes.Any, nodes.Any, nodes.Not, nodes.Optional, None])
        if depth <= 0 or self._chance(0.35):
            return leaf()
        if kind in (nodes.All, nodes.Any):
            return kind([self._tree(leaf, depth - 1) for _ in range(rng.choice([2, 2, 3]))])
        child = self._tree(leaf, depth - 1)
        return kind(child) if kind else nodes.Weighted(child, rng.choice([0.5, 3]))

    def _query(self, share_of_all):
        root = nodes.Everything() if self._chance(share_of_all) else self._tree(self._leaf, self._rng.randint(1, 3))
        return Query(root, self._rng.choice([1, 2, 2]), self._chance(0.1))

    def _restrict(self, query):
        if self._chance(0.05) and self._of_type("TEXT"):
            query.in_fields = self._some(self._of_type("TEXT"), 2)
        if self._chance(0.05):
            query.in_keys = self._some(self._keys, 8)
        for field in self._of_type("NUMERIC", "GEO"):
            if self._chance(0.04):
                query.filters.append(self._range(field) if field.type == "NUMERIC" else self._circle(field))

    def search(self, index):
        rng, vectors = self._rng, self._of_type("VECTOR")
        with_signs = [field for field in vectors if field.algorithm == "HNSW" and field.dimensions > 16]
        if with_signs and self._chance(0.2):  # only a KNN for few of many documents uses the signs
            nearest = Nearest(with_signs[0], self._documents.vector(with_signs[0]), 2)
            return Search(index, Query(nodes.Everything(), nearest=nearest), self._page([nearest.distance_name]))
        field = rng.choice(vectors) if vectors and self._chance(0.3) else None
        query, distances, near = self._query(0.4 if field else 0.15), [], None
        self._restrict(query)
        if field and self._chance(0.75):
            ef_runtime = rng.choice([0, 1, EXACT_EF_RUNTIME]) if field.algorithm == "HNSW" else 0
            count = rng.choice([1, 1, 2, 3, 5, 20])
            query.nearest = Nearest(field, self._documents.vector(field), count, rng.choice(["", "far"]), ef_runtime)
            distances = [query.nearest.distance_name]
        elif field:
            near, distances = self._vector_range(field, "far"), ["far"]
            query.root = near if isinstance(query.root, nodes.Everything) else nodes.All([query.root, near])
        if self._chance(0.3):
            query.scorer = rng.choice([one for one in SCORERS if not (query.nearest and one == "BM25STD.NORM")])
        if query.scorer in WITH_SPREAD:
            self._flatten(query, near)
        return Search(index, query, self._page(distances))

    def _flatten(self, query, near):
        """Give the query a form for which the model knows the distances of words. Those of several texts are open."""
        has_one_text = not self._documents.has_json
        words = [nodes.Word(self._documents.word()) for _ in range(self._rng.randint(1, 3) if has_one_text else 1)]
        others = [self._condition(field) for field in self._of_type("TAG", "NUMERIC") if self._chance(0.2)]
        query.root = self._rng.choice([nodes.All, nodes.Any])(words + others)
        if near:
            query.root = nodes.All([*query.root.children, near])
        if len(words) > 1:
            query.filters, query.in_keys = [], []

    def _page(self, distances):
        rng, fields = self._rng, self._documents.fields
        page = Page(with_scores=self._chance(0.6))
        sortable = [field for field in fields if field.type in ("TEXT", "TAG", "NUMERIC")] + distances * 3
        if sortable and self._chance(0.4):
            page.sort_by, page.descending = rng.choice(sortable), self._chance(0.4)
        page.limit = rng.choice([None, (0, 1000), (0, 1000), (rng.randrange(4), rng.randrange(5))])
        page.returned = rng.choice([None, [], self._some([*fields, self._documents.spare, *distances], 3)])
        return page

    def everything(self, index):
        return Search(index, Query(nodes.Everything()), Page(limit=(0, 1000)))

    def count(self, index):
        """Return None if the schemas have no field to group by."""
        numeric = [field for field in self._of_type("NUMERIC") if field.steps]  # these never show a whole array
        return Count(index, self._query(0.3), self._rng.choice(numeric)) if numeric else None
