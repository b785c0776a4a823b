"""Random commands for the features that need format 5."""

from tests.kit.clients.resp import words
from tests.kit.search.databases import Create
from tests.kit.search.documents import dumps
from tests.kit.search.extended import conditions
from tests.kit.search.extended.documents import (
    CHINESE_COMMA,
    CHINESE_WORDS,
    FILTERS,
    LANGUAGES,
    TEXT_FIELDS,
    Options,
    in_hash,
    wkt_of,
)
from tests.kit.search.extended.reads import Hybrid, Search, SpellCheck, TagValues
from tests.kit.search.workload import Workload

WORDS = ("run", "runs", "running", "haus", "häuser", "philip", "filip", "meyer", "maier", "sofa", "bed", "theory")
SPELLINGS = ("run", "rum", "hause", "mayer", "sofa", "soda")
TAGS = ("red", "Red", "blue", "green", "état", "ΟΔΟΣ", "fish")
DICTIONARIES = (b"brands", b"brands", b"names")
_MEMBERS = ("text", "name", "tags", "state", "rank", "language", "v", "area")


def _word(rng):
    if rng.random() < 0.8:
        return rng.choice(WORDS)
    return rng.choice(["", "", CHINESE_COMMA]).join(rng.sample(CHINESE_WORDS, rng.randint(1, 2)))


def _text(rng):
    parts = [rng.choice([*[_word(rng)] * 5, _word(rng).title(), "the", "sofa bed"]) for _ in range(rng.randint(1, 5))]
    return rng.choice([" ", ", ", ".\n"]).join(parts)


def _box(rng):
    (left, right), (bottom, top) = sorted(rng.sample(range(6), 2)), sorted(rng.sample(range(6), 2))
    return (left, top, left, top) if rng.random() < 0.3 else (left, bottom, right, top)


def _value(rng, name):
    if name in TEXT_FIELDS:
        return _text(rng)
    choices = {
        "tags": [rng.sample(TAGS, rng.randint(1, 2))],
        "state": ["open"] * 4 + ["closed"],
        "rank": [0, 0.25, 0.75, 1, 3, -2, "high", "inf"],
        "language": [*LANGUAGES, "German", "unknown"],
        "v": [[rng.randrange(12)]],
        "area": [wkt_of(_box(rng))] * 15 + ["CIRCLE"],
    }
    return rng.choice(choices[name])


class ExtendedQueries:
    def __init__(self, rng):
        self._rng = rng

    def _condition(self, depth=2):
        rng = self._rng
        if depth and rng.random() < 0.4:
            children = [self._condition(depth - 1) for _ in range(2)]
            return (
                conditions.Not(children[0]) if rng.random() < 0.25 else conditions.Joined(rng.choice(" ||"), children)
            )
        fields = rng.choice([TEXT_FIELDS, TEXT_FIELDS, ("text",), ("name",)])
        choices = [
            *[conditions.Word(_word(rng), fields)] * 5,
            conditions.Phrase(rng.choice([_word(rng), "sofa bed"]), fields),
            conditions.Prefix(rng.choice(["ru", "the", "be", "苹果", "苹", "喜欢苹"]), fields),
            conditions.Tag(rng.choice(TAGS)),
            *[conditions.Shape(rng.choice(list(conditions.RELATIONS)), _box(rng))] * 2,
            conditions.MinusBeforeWords(*map(conditions.Word, rng.sample(WORDS, 2))),
        ]
        return rng.choice(choices)

    def everything(self, name):
        return Search(name, conditions.Everything())

    def search(self, name):
        rng = self._rng
        return Search(
            name,
            self._condition(),
            dialect=rng.choice([0, 0, 0, 1, 2, 3, 4]),
            language=rng.choice(["", "", "", *LANGUAGES]),
            verbatim=rng.random() < 0.1,
            highlighted=rng.choice([(), ("name",), TEXT_FIELDS, TEXT_FIELDS]),
            limit=rng.choice([2, 100]),
            is_profiled=rng.random() < 0.25,
        )

    def hybrid(self, name):
        rng = self._rng
        return Hybrid(
            name,
            self._condition(),
            filter=rng.choice([conditions.Everything(), self._condition(1)]),
            point=rng.randrange(12),
            is_range=rng.random() < 0.3,
            reach=rng.choice([1, 4, 10]),
            window=rng.choice([1, 3, 20]),
            is_linear=rng.random() < 0.5,
        )

    def spellcheck(self, name):
        rng = self._rng
        dictionaries = {use: rng.choice(DICTIONARIES) for use in ("INCLUDE", "EXCLUDE") if rng.random() < 0.35}
        return SpellCheck(name, rng.sample(SPELLINGS, 2), rng.randint(1, 2), dictionaries)

    def dump(self, name):
        return self._rng.choice([words("FT.SYNDUMP", name), words("FT.DICTDUMP", self._rng.choice(DICTIONARIES))])


class ExtendedWorkload(Workload):
    def __init__(self, rng, now_ms, **options):
        super().__init__(rng, now_ms, **options)
        self.queries = ExtendedQueries(rng)

    def document(self, key):
        values = {name: _value(self._rng, name) for name in _MEMBERS if name == "name" or self._rng.random() < 0.9}
        if self._is_json[key]:
            return words("JSON.SET", key, "$", dumps(values))
        return words("HSET", key, *[word for name, value in values.items() for word in (name, in_hash(name, value))])

    def _of_hash(self, key):
        name = self._rng.choice(_MEMBERS)
        expiry = ("HPEXPIREAT", key, self._deadline(), "FIELDS", 1, "state" if name == "area" else name)
        return self._rng.choice(
            [("HSET", key, name, in_hash(name, _value(self._rng, name))), ("HDEL", key, name), expiry]
        )

    def _of_json(self, key):
        name = self._rng.choice(_MEMBERS)
        if self._rng.random() < 0.3:
            return "JSON.DEL", key, f"$.{name}"
        return "JSON.SET", key, f"$.{name}", dumps(_value(self._rng, name))

    def write(self):
        rng, chance = self._rng, self._rng.random()
        if chance < 0.08:
            terms = rng.sample([*WORDS, "Sofa", "sofa bed", "run++", CHINESE_WORDS[0]], 2)
            return words("FT.SYNUPDATE", rng.choice(self._searched), rng.randrange(3), *terms)
        if chance < 0.2:
            return words(
                rng.choice(["FT.DICTADD", "FT.DICTDEL"]), rng.choice(DICTIONARIES), *rng.choices(SPELLINGS, k=4)
            )
        return super().write()

    def create(self, name=b"first", *options):
        rng = self._rng
        self._searched += [name] * 2
        flags = [rng.random() < share for share in (0.6, 0.6, 0.7, 0.9)]
        chosen = Options(self._on_json[name], rng.choice(list(FILTERS)), rng.choice(LANGUAGES), *flags)
        return Create(name, chosen, *options)

    def _alter(self, name):
        return self.drop()

    def set_default_dialect(self):
        return words("FT.CONFIG", "SET", "DEFAULT_DIALECT", self._rng.randint(1, 4))

    def search(self):
        queries = self.queries
        kinds = [*[queries.search] * 6, *[queries.hybrid] * 2, queries.spellcheck, queries.dump, TagValues]
        return self._rng.choice([*kinds, queries.everything])(self._rng.choice(self._searched))
