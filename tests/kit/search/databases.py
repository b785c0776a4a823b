"""The keys and indexes of all databases. `Databases.execute` runs a command, and checks the server's reply to it."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field, replace
from math import inf

from tests.kit.clients.resp import ErrorLine, decode, words
from tests.kit.documents import model as json_model
from tests.kit.documents.replies import agree
from tests.kit.search.conditions import Refusal, TooClose
from tests.kit.search.schemas import Schema, document_of
from tests.kit.search.searches import Count, Search, require

OK = b"OK"
UNJUDGED = object()


class Create(list):
    def __init__(self, name, schema, *options):
        super().__init__(words("FT.CREATE", name, *schema.words(*options)))
        self.schema = schema


class Alter(list):
    def __init__(self, name, added, on_json):
        super().__init__(words("FT.ALTER", name, "SCHEMA", "ADD", *added.words(on_json)))
        self.added, self.on_json = added, on_json


@dataclass(frozen=True)
class Key:
    value: dict[bytes, tuple[bytes, float]] | bytes | str
    """The fields of a hash with their deadlines, the text of a JSON document, or a string."""
    deadline: float = inf

    def at(self, now_ms):
        """What has not expired."""
        value = self.value
        if isinstance(value, dict):
            value = {name: pair for name, pair in value.items() if pair[1] > now_ms}
        return Key(value, self.deadline) if value and self.deadline > now_ms else None

    @property
    def content(self):
        value = self.value
        return tuple((name, pair[0]) for name, pair in value.items()) if isinstance(value, dict) else value


@dataclass(eq=False)
class Index:
    name: bytes
    schema: Schema
    may_be_filling: bool
    skipped: dict[bytes, Key] = field(default_factory=dict)
    """With SKIPINITIALSCAN: the keys as they were before the index."""
    synonyms: dict[bytes, set[str]] = field(default_factory=dict)
    """The terms of each group."""


@dataclass
class Database:
    keys: dict[bytes, Key] = field(default_factory=dict)
    indexes: dict[bytes, Index] = field(default_factory=dict)
    """By their names and aliases."""
    was_written: bool = False
    dictionaries: dict[bytes, set[bytes]] = field(default_factory=dict)


class Databases:
    """Each command is a method, which returns the decoded reply or raises Refusal."""

    def __init__(self):
        self.numbered = defaultdict(Database)
        self.selected = 0
        self.now_ms = 0
        self.counts = Counter()
        self._dumps = {}
        self._argv, self._reply, self._protocol = [], None, 2

    def execute(self, argv, reply, protocol=2):
        """Raise Mismatch if the encoded reply is wrong. It is None if it was lost."""
        self._argv, self._protocol = argv, protocol
        self._reply = UNJUDGED if reply is None else decode(reply)
        if argv[0].startswith(b"JSON."):
            expected = self._json(argv)
            same = reply is None or agree(argv, reply, expected) or self._reply == decode(expected)
        else:
            try:
                expected = getattr(self, argv[0].decode().lower().replace(".", "_") + "_")(*argv[1:])
                same = expected is UNJUDGED or self._reply in (expected, UNJUDGED)
            except Refusal as refusal:
                expected = f"an error: {refusal}"
                same = reply is None or (reply.startswith(b"-") and b"internal error" not in reply)
        require(same, f"the reply is not {expected!r}")

    @property
    def db(self):
        return self.numbered[self.selected]

    def get(self, name, db=None):
        key = (db or self.db).keys.get(name)
        return key and key.at(self.now_ms)

    def _put(self, name, key, db=None):
        db = db or self.db
        db.was_written = True
        db.keys.pop(name, None)
        if key := key and key.at(self.now_ms):
            db.keys[name] = key

    def _typed(self, name, empty):
        key = self.get(name) or Key(empty)
        if type(key.value) is not type(empty):
            raise Refusal("the key has another type")
        return key

    # -- hashes, strings and JSON -------------------------------------------------------------------------------------

    def _change_fields(self, name, changes):
        """Return the former fields. One whose deadline has passed is deleted."""
        key = self._typed(name, {})
        self._put(name, replace(key, value=key.value | changes))
        return key.value

    def hset_(self, name, *pairs):
        changes = {one: (value, inf) for one, value in zip(pairs[::2], pairs[1::2], strict=True)}
        return len(changes.keys() - self._change_fields(name, changes).keys())

    def hsetnx_(self, name, one, value):
        return 0 if one in self._typed(name, {}).value else self.hset_(name, one, value)

    def hsetex_(self, name, _pxat, deadline, _fields, _count, one, value):
        self._change_fields(name, {one: (value, int(deadline))})
        return 1

    def hdel_(self, name, *fields):
        return len(set(fields) & self._change_fields(name, dict.fromkeys(fields, (b"", 0))).keys())

    def hpexpireat_(self, name, deadline, _fields, _count, *fields):
        present = self._typed(name, {}).value
        self._change_fields(name, {one: (present[one][0], int(deadline)) for one in fields if one in present})
        return [-2 if one not in present else 1 if int(deadline) > self.now_ms else 2 for one in fields]

    def hpersist_(self, name, _fields, _count, *fields):
        present = self._typed(name, {}).value
        self._change_fields(name, {one: (present[one][0], inf) for one in fields if one in present})
        return [-2 if one not in present else 1 if present[one][1] < inf else -1 for one in fields]

    def set_(self, name, value):
        self._put(name, Key(value.decode()))
        return OK

    def incrby_(self, name, amount):
        key = self._typed(name, "0")
        self._put(name, replace(key, value=str(int(key.value) + int(amount))))
        return int(key.value) + int(amount)

    def _json(self, argv):
        keys = {name: key for name in json_model.keys_of(argv) if (key := self.get(name))}
        texts = {name: key.value if isinstance(key.value, bytes) else json_model.OTHER for name, key in keys.items()}
        reply = json_model.execute(texts, argv, self._protocol)
        for name in json_model.keys_of(argv) if not reply.startswith(b"-") else ():
            if texts.get(name) is not json_model.OTHER:
                self._put(name, replace(keys.get(name, Key(b"")), value=texts.get(name, b"")))
        return reply

    # -- all keys -----------------------------------------------------------------------------------------------------

    def del_(self, *names):
        found = {name for name in names if self.get(name)}
        for name in found:
            self._put(name, None)
        return len(found)

    unlink_ = del_

    def pexpireat_(self, name, deadline):
        if key := self.get(name):
            self._put(name, replace(key, deadline=int(deadline)))
        return int(bool(key))

    def persist_(self, name):
        if key := self.get(name):
            self._put(name, Key(key.value))
        return int(bool(key) and key.deadline < inf)

    def rename_(self, name, target):
        if not (key := self.get(name)):
            raise Refusal("no such key")
        self._put(name, None)
        self._put(target, key)
        return OK

    def copy_(self, name, target, *options):
        key, db = self.get(name), self.numbered[int(options[1])] if b"DB" in options else self.db
        if not key or (self.get(target, db) and b"REPLACE" not in options):
            return 0
        self._put(target, key, db)
        return 1

    def move_(self, name, number):
        if int(number) == self.selected:
            raise Refusal("this is the same database")
        return self.copy_(name, name, b"DB", number) and self.del_(name)

    def dump_(self, name):
        if (key := self.get(name)) and isinstance(self._reply, bytes):
            self._dumps[self._reply] = key.value
        return key and (self._reply if isinstance(self._reply, bytes) else "a payload")

    def restore_(self, name, _ttl, payload, _replace):
        self._put(name, Key(self._dumps[payload]))
        return OK

    def select_(self, number):
        self.selected = int(number)
        return OK

    def flushdb_(self):
        self.numbered.pop(self.selected, None)
        return OK

    def flushall_(self):
        self.numbered.clear()
        return OK

    def swapdb_(self, one, other):
        numbered = self.numbered
        numbered[int(one)], numbered[int(other)] = numbered[int(other)], numbered[int(one)]
        return OK

    # -- indexes ------------------------------------------------------------------------------------------------------

    def _index(self, name):
        if name not in self.db.indexes:
            raise Refusal("no such index")
        return self.db.indexes[name]

    def documents(self, index):
        present = {name: self.get(name) for name, key in self.db.keys.items() if index.skipped.get(name) is not key}
        return [one for name, key in present.items() if key and (one := document_of(index.schema, name, key.content))]

    def _says_filling(self, index):
        says = isinstance(self._reply, ErrorLine) and b"still being filled" in self._reply.text
        require(index.may_be_filling or not says, "the index must be filled by now")
        self.counts["still being filled"] += says
        return says

    def ft_create_(self, name, *arguments):
        if name in self.db.indexes:
            raise Refusal("the index exists")
        skips = b"SKIPINITIALSCAN" in arguments
        index = Index(name, self._argv.schema, self.db.was_written and not skips, dict(self.db.keys) if skips else {})
        self.db.indexes[name] = index
        return OK

    def ft_alter_(self, name, *_):
        index, added = self._index(name), self._argv.added
        if added in index.schema.fields:
            raise Refusal("the field exists")
        assert index.schema.on_json == self._argv.on_json
        index.schema = replace(index.schema, fields=(*index.schema.fields, added))
        index.may_be_filling, index.skipped = self.db.was_written, {}
        return OK

    def ft_dropindex_(self, name, *options):
        index = self._index(name)
        if options and self._says_filling(index):
            return UNJUDGED
        if options:
            self.del_(*[document.key for document in self.documents(index)])
        self.db.indexes = {other: one for other, one in self.db.indexes.items() if one is not index}
        return OK

    def ft_aliasadd_(self, alias, name):
        if alias in self.db.indexes:
            raise Refusal("the alias exists")
        return self.ft_aliasupdate_(alias, name)

    def ft_aliasupdate_(self, alias, name):
        self.db.indexes[alias] = self._index(name)
        return OK

    def ft_aliasdel_(self, alias):
        self._index(alias)
        del self.db.indexes[alias]
        return OK

    def ft__list_(self):
        if isinstance(self._reply, list):
            self._reply.sort()
        return sorted({index.name for index in self.db.indexes.values()})

    def ft_search_(self, name, *_):
        index, argv = self._index(name), self._argv
        assert isinstance(argv, Search | Count)
        if self._reply is UNJUDGED or self._says_filling(index):
            return UNJUDGED
        try:
            results = argv.check(index.schema, self.documents(index), self._reply, self._protocol)
        except TooClose:
            self.counts["too close to judge"] += 1
        else:
            self.counts[f"{argv[0].decode()} {'with' if results else 'without'} results"] += 1
        index.may_be_filling = False
        return UNJUDGED

    ft_aggregate_ = ft_search_
