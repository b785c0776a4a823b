"""Random commands, which change documents and indexes in all ways, and search them."""

from tests.kit.clients.resp import words
from tests.kit.search.databases import Alter, Create
from tests.kit.search.documents import Documents, dumps
from tests.kit.search.queries import Queries

PREFIXES = (("a:",), ("a:",), ("a:", "b:"), ("a:1", "a:", "b"), ())
TTLS_MS = (0, 2, 5, 10, 20, 50, 200, 1000, 10**7)


class Workload:
    def __init__(self, rng, now_ms, *, keys, most_fields=10, databases=(0, 1)):
        """`now_ms` returns the time. Most commands are for the first of the two databases."""
        self._rng, self._now_ms, self.databases = rng, now_ms, databases
        self.documents = Documents(rng, most_fields=most_fields)
        self.keys = [b"%b:%d" % (rng.choice([b"a"] * 6 + [b"b", b"c"]), number) for number in range(keys)]
        if rng.random() < 0.1:
            self.keys[0] += b"long" * 110
        self.queries = Queries(rng, self.documents, self.keys)
        kinds = rng.choice([[False], [False], [True], [True], [False, True]])
        self._is_json = {key: rng.choice(kinds) for key in self.keys}
        """What the key is as a rule."""
        self._on_json = {b"first": kinds[0], b"second": kinds[-1]}
        self._aliases = {name: b"json" if on_json else b"hash" for name, on_json in self._on_json.items()}
        self.names = list(self._on_json)
        self._searched = [b"first"] * 4
        """The names that probably exist."""

    def key(self):
        return self._rng.choice(self.keys)

    def _deadline(self):
        return self._now_ms() + self._rng.choice(TTLS_MS)

    # -- keys ---------------------------------------------------------------------------------------------------------

    def document(self, key):
        if self._is_json[key] != (self._rng.random() < 0.03):
            return words("JSON.SET", key, "$", self.documents.json())
        return words("HSET", key, *self.documents.hash())

    def _of_hash(self, key):
        rng = self._rng
        field = rng.choice(self.documents.stored)
        name, value = field.source, self.documents.in_hash(field)
        names = [one.source for one in self.documents.some_fields()] or [name]
        never_wrong = {one.source for one in self.documents.stored if not self.documents.may_be_wrong_in_hash(one)}
        expiring, *others = [one for one in dict.fromkeys([name, *names, "other"]) if one in never_wrong | {"other"}]
        choices = [
            *[("HSET", key, name, value)] * 2,
            ("HSETNX", key, name, value),
            ("HSET", key, "other", "blue"),
            ("HDEL", key, name),
            ("HDEL", key, *names),
            ("HPEXPIREAT", key, self._deadline(), "FIELDS", 1, expiring),
            ("HPEXPIREAT", key, self._deadline(), "FIELDS", 1 + len(others), expiring, *others),
            ("HSETEX", key, "PXAT", self._deadline(), "FIELDS", 1, name if name in never_wrong else "other", value),
            ("HPERSIST", key, "FIELDS", len(names), *names),
        ]
        return rng.choice(choices)

    def _of_json(self, key):
        documents, field = self.documents, self._rng.choice(self.documents.stored)
        path, value = f"$.{field.source}", documents.in_json(field)
        choices = [
            ("JSON.SET", key, path, dumps(value)),
            ("JSON.SET", key, "$.other", '"blue"'),
            ("JSON.MERGE", key, "$", dumps({field.source: value})),
            ("JSON.MSET", key, "$", documents.json(), self.key(), "$", documents.json()),
            ("JSON.DEL", key, self._rng.choice([path, path, path + "[0]", "$"])),
            ("JSON.ARRAPPEND", key, path, dumps(documents.element(field))),
            ("JSON.ARRPOP", key, path, 0),
            ("JSON.CLEAR", key, path),
        ]
        if field.type in ("TEXT", "TAG"):
            choices += [("JSON.STRAPPEND", key, path + field.steps, '" red"'), ("JSON.TOGGLE", key, path + field.steps)]
        if field.type == "NUMERIC":
            choices.append(("JSON.NUMINCRBY", key, path + field.steps, -1))
        return self._rng.choice(choices)

    def _of_any_key(self, key):
        rng = self._rng
        other = rng.choice([one for one in self.keys if one != key])
        choices = [
            ("DEL", key),
            ("UNLINK", key, other),
            ("RENAME", key, other),
            ("COPY", key, other, "REPLACE"),
            ("COPY", key, other, "DB", rng.choice(self.databases), "REPLACE"),
            ("MOVE", key, rng.choice([*self.databases, self.databases[1]])),
            rng.choice([("SET", key, "text"), ("DEL", key)]),
            *[("PEXPIREAT", key, self._deadline())] * 3,
            ("PERSIST", key),
        ]
        return rng.choice(choices)

    def write(self):
        key, chance = self.key(), self._rng.random()
        if chance < 0.45:
            return self.document(key)
        if chance < 0.75:
            return words(*(self._of_json if self._is_json[key] else self._of_hash)(key))
        return words(*self._of_any_key(key))

    # -- indexes ------------------------------------------------------------------------------------------------------

    def create(self, name=b"first", *options):
        self._searched += [name] * 2
        return Create(name, self.documents.schema(self._on_json[name], self._rng.choice(PREFIXES)), *options)

    def drop(self, *options):
        """Return the command, and one that creates the index again."""
        name = self._rng.choice(self.names)
        return [words("FT.DROPINDEX", name, *options), self.create(name)]

    def _alter(self, name):
        return [Alter(name, self.documents.spare, self._on_json[name])]

    def of_indexes(self):
        """Return commands that change indexes or whole databases. As a rule, the first index exists after them."""
        rng = self._rng
        name, kind = rng.choice([b"first", *self.names]), rng.randrange(12)
        alias = self._aliases[name]
        if kind < 3:
            return [self.create(rng.choice([name, b"second"]))]
        if kind < 5:
            return self._alter(name)
        if kind < 7:
            self._searched.append(alias)
            return [words(rng.choice(["FT.ALIASADD", "FT.ALIASUPDATE"]), alias, name)]
        if kind < 9:
            return self.drop()
        if kind < 10:
            return [rng.choice([words("FT.ALIASDEL", alias), words("FT._LIST")])]
        return [rng.choice([words("FLUSHDB"), *[words("SWAPDB", *self.databases)] * 2]), self.create()]

    def search(self):
        name, chance = self._rng.choice(self._searched), self._rng.random()
        if chance < 0.1:
            return self.queries.everything(name)
        return (chance < 0.2 and self.queries.count(name)) or self.queries.search(name)
