"""The JSON commands. Each parses the whole document, changes it, and stores its compact text again."""

import math
import operator
import re
from copy import deepcopy

from tests.kit.documents.paths import Path, select, value_at
from tests.kit.documents.replies import WRONG_TYPE, encode
from tests.kit.documents.texts import MAX_DEPTH, Refused, depth_of, dumps, equal, is_number, loads, require

OTHER = object()
"""The value of a key of another type."""
NUMBER = (int, float)
ANY = (dict, list, str, bool, int, float, type(None))
_TYPE_NAMES = dict(zip(ANY, b"object array string boolean integer number null".split(), strict=True))
_LARGEST_FLOATS = {b"FP16": 65504.0, b"BF16": 3.39e38, b"FP32": 3.4028235e38, b"FP64": math.inf}


def keys_of(argv):
    some = {b"JSON.MSET": argv[1::3], b"JSON.MGET": argv[1:-1], b"JSON.DEBUG": argv[2:3]}
    return some.get(argv[0].upper(), argv[1:2])


def execute(data, argv, protocol):
    """Return the encoded reply. `data` has the compact text of each document, or OTHER."""
    draft = Draft(dict(data), protocol)
    name = argv[0].decode().lower().removeprefix("json.")
    least, most = ARGUMENTS[name]
    try:
        require(least <= len(argv) - 1 <= most, "wrong number of arguments")
        reply = getattr(draft, f"json_{name}")(*argv[1:])
    except Refused as error:
        return encode(error, protocol)
    data.clear()
    data.update(draft.data)
    return encode(reply, protocol)


ARGUMENTS = {
    **dict.fromkeys(["arrlen", "clear", "del", "forget", "objkeys", "objlen", "resp", "strlen", "type"], (1, 2)),
    **dict.fromkeys(["merge", "numincrby", "nummultby", "numpowby"], (3, 3)),
    "arrappend": (3, math.inf),
    "arrindex": (3, 5),
    "arrinsert": (4, math.inf),
    "arrpop": (1, 3),
    "arrtrim": (4, 4),
    "debug": (2, 3),
    "get": (1, math.inf),
    "mget": (2, math.inf),
    "mset": (3, math.inf),
    "set": (3, 6),
    "strappend": (2, 3),
    "toggle": (2, 2),
}
"""The least and the most arguments of each command."""


def _integer(word):
    require(re.fullmatch(rb"0|-?[1-9][0-9]*", word) and -(2**63) <= int(word) < 2**63, "this is no integer")
    return int(word)


def _nearest(index, array):
    """An index that is out of range stands for the first or the last element."""
    return max(0, min(index + len(array) * (index < 0), len(array) - 1))


def _replaced(root, place, value):
    if not place:
        return deepcopy(value)
    value_at(root, place[:-1])[place[-1]] = deepcopy(value)
    return root


def _outermost(places):
    return {place for place in places if not any(place[:length] in places for length in range(len(place)))}


def _merged(target, patch):
    """RFC 7396."""
    if not isinstance(patch, dict):
        return patch
    target = dict(target) if isinstance(target, dict) else {}
    for name, value in patch.items():
        if value is None:
            target.pop(name, None)
        else:
            target[name] = _merged(target.get(name), value)
    return target


def _with_float_arrays(value, kind):
    """FPHA. The model does not round, so it only judges numbers that the type holds exactly, or not at all."""
    if isinstance(value, dict):
        return {name: _with_float_arrays(one, kind) for name, one in value.items()}
    if not isinstance(value, list):
        return value
    if all(map(is_number, value)) and float in map(type, value):
        require(max(map(abs, value)) <= _LARGEST_FLOATS[kind], "value out of range")
        return list(map(float, value))
    return [_with_float_arrays(one, kind) for one in value]


def _power(base, exponent):
    if isinstance(base, int) and isinstance(exponent, int) and exponent >= 0:
        return base ** (exponent if abs(base) < 2 else min(exponent, 64))
    try:
        return math.pow(base, exponent)
    except (ValueError, OverflowError):
        return math.inf


def _as_resp(value):
    if isinstance(value, dict):
        return ["{", *(_as_resp(one) for pair in value.items() for one in pair)]
    if isinstance(value, list):
        return ["[", *map(_as_resp, value)]
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int) and value >= 2**63:
        return float(value)
    return value.encode() if isinstance(value, str) else value


class Draft:
    """One command on a copy of the data. It checks its arguments before it looks at a key."""

    def __init__(self, data, protocol):
        self.data, self.protocol = data, protocol

    def _load(self, key):
        require(key in self.data, "the key does not exist")
        require(self.data[key] is not OTHER, WRONG_TYPE)
        return loads(self.data[key])

    def _store(self, key, root):
        require(depth_of(root) <= MAX_DEPTH, "the document is nested too deeply")
        self.data[key] = dumps(root)

    def _values(self, key, path):
        root = self._load(key)
        return [value_at(root, place) for place in path.places(root)]

    # -- reads --------------------------------------------------------------------------------------------------------

    def _read(self, key, path, types, answer):
        values = self._values(key, path)
        if not path.legacy:
            return [answer(one) if type(one) in types else None for one in values]
        require(values and type(values[0]) in types, "the path has no value of this type")
        return answer(values[0])

    def _inspect(self, types, answer, key, word=b"."):
        path = Path(word)
        if path.legacy and (key not in self.data or (types == [dict] and not self._values(key, path))):
            return None
        return self._read(key, path, types, answer)

    def json_arrlen(self, *arguments):
        return self._inspect([list], len, *arguments)

    def json_objlen(self, *arguments):
        return self._inspect([dict], len, *arguments)

    def json_objkeys(self, *arguments):
        return self._inspect([dict], lambda value: [name.encode() for name in value], *arguments)

    def json_strlen(self, *arguments):
        return self._inspect([str], lambda value: len(value.encode()), *arguments)

    def json_type(self, key, word=b"."):
        path, reply = Path(word), None
        if key in self.data and (self._values(key, path) or not path.legacy):
            reply = self._read(key, path, ANY, lambda value: _TYPE_NAMES[type(value)])
        return [reply] if self.protocol == 3 else reply

    def json_resp(self, key, word=b"."):
        path = Path(word)
        return self._read(key, path, ANY, _as_resp) if key in self.data else None

    def json_debug(self, subcommand, key, word=b"."):
        require(subcommand.upper() == b"MEMORY", "unknown subcommand")
        path = Path(word)
        if key not in self.data:
            return 0 if path.legacy else []
        return self._read(key, path, ANY, lambda value: len(dumps(value)))

    def json_arrindex(self, key, word, text, start=b"0", stop=b"0"):
        wanted, start, stop = loads(text), _integer(start), _integer(stop)

        def index(array):
            searched = range(len(array))[_nearest(start, array) : stop or None]
            return next((at for at in searched if equal(array[at], wanted, exactly=True)), -1)

        return self._read(key, Path(word), [list], index)

    def json_get(self, key, *words):
        words, paths, layout = list(words), [], {}
        while words:
            word = words.pop(0)
            if word.upper() in (b"INDENT", b"NEWLINE", b"SPACE"):
                require(words, "syntax error")
                layout[word.decode().lower()] = words.pop(0)
            elif word.upper() != b"NOESCAPE":
                paths.append(Path(word))
        if key not in self.data:
            return None
        paths = paths or [Path(b".")]
        found = {path.text: self._values(key, path) for path in paths}
        if all(path.legacy for path in paths):
            require(all(found.values()), "the path does not exist")
            found = {text: values[0] for text, values in found.items()}
        return dumps(found if len(paths) > 1 else found[paths[0].text], **layout)

    def json_mget(self, *words):
        path = Path(words[-1])
        found = [None if self.data.get(key, OTHER) is OTHER else self._values(key, path) for key in words[:-1]]
        if path.legacy:
            return [dumps(values[0]) if values else None for values in found]
        return [None if values is None else dumps(values) for values in found]

    # -- writes of whole values ---------------------------------------------------------------------------------------

    def _put(self, key, path, value, combine=lambda old, new: new, condition=None):
        if key not in self.data:
            require(not path.steps or condition == b"XX", "new objects must be created at the root")
            return None if condition == b"XX" else self._store(key, value) or "OK"
        root = self._load(key)
        places = path.places(root)
        if condition == (b"NX" if places else b"XX"):
            return None
        for place in sorted(places, key=len, reverse=True):
            root = _replaced(root, place, combine(value_at(root, place), value))
        if not places:
            require(path.static, "wrong static path")
            parents, (last,) = select(path.steps[:-1], root, ()), path.steps[-1]
            parent = value_at(root, parents[0]) if parents else None
            require(not (isinstance(parent, list) and isinstance(last, int)), "index out of bounds")
            if not (isinstance(parent, dict) and isinstance(last, str)):
                return None
            parent[last] = value
        self._store(key, root)
        return "OK"

    def json_set(self, key, word, text, *options):
        value, options = loads(text), [one.upper() for one in options]
        if b"FPHA" in options[:-1]:
            kind = options.pop(options.index(b"FPHA") + 1)
            require(kind in _LARGEST_FLOATS, "syntax error")
            options.remove(b"FPHA")
            value = _with_float_arrays(value, kind)
        require(options in ([], [b"NX"], [b"XX"]), "syntax error")
        return self._put(key, Path(word), value, condition=b"".join(options))

    def json_mset(self, *words):
        require(len(words) % 3 == 0, "wrong number of arguments")
        triples = [(words[at], Path(words[at + 1]), loads(words[at + 2])) for at in range(0, len(words), 3)]
        for triple in triples:
            require(self._put(*triple), "a parent is missing")
        return "OK"

    def json_merge(self, key, word, text):
        return self._put(key, Path(word), loads(text), _merged)

    def json_del(self, key, word=b"."):
        path = Path(word)
        if key not in self.data:
            return 0
        root = self._load(key)
        places = _outermost(path.places(root))
        for place in sorted(places - {()}, reverse=True):
            del value_at(root, place[:-1])[place[-1]]
        self._store(key, root)
        if () in places or (places and not root):
            del self.data[key]
        return len(places)

    json_forget = json_del

    def json_clear(self, key, word=b"."):
        path, root, cleared = Path(word), self._load(key), 0
        for place in _outermost(path.places(root)):
            value = value_at(root, place)
            if value and type(value) in (dict, list, *NUMBER):
                root = _replaced(root, place, 0 if is_number(value) else type(value)())
                cleared += 1
        self._store(key, root)
        return cleared

    # -- writes that depend on the type -------------------------------------------------------------------------------

    def _change(self, key, path, types, change):
        """`change` returns the new value and the reply."""
        root = self._load(key)
        places = path.places(root)
        replies = {}
        for at in sorted(range(len(places)), key=lambda at: -len(places[at])):
            if type(old := value_at(root, places[at])) in types:
                new, replies[at] = change(old)
                root = _replaced(root, places[at], new)
        self._store(key, root)
        if not path.legacy:
            return [replies.get(at) for at in range(len(places))]
        require(replies, "the path has no value of this type")
        return replies[max(replies)]

    def _change_array(self, key, word, change):
        return self._change(key, Path(word), [list], lambda old: (new := change(old), len(new)))

    def json_arrappend(self, key, word, *texts):
        values = list(map(loads, texts))
        return self._change_array(key, word, lambda array: array + values)

    def json_arrinsert(self, key, word, index, *texts):
        index, values = _integer(index), list(map(loads, texts))

        def insert(array):
            require(abs(index) <= len(array), "index out of bounds")
            return array[:index] + values + array[index:]

        return self._change_array(key, word, insert)

    def json_arrtrim(self, key, word, start, stop):
        start, stop = _integer(start), _integer(stop)
        return self._change_array(key, word, lambda array: array[start : _nearest(stop, array) + 1])

    def json_arrpop(self, key, word=b".", index=b"-1"):
        index = _integer(index)

        def pop(array):
            return array, dumps(array.pop(_nearest(index, array))) if array else None

        return self._change(key, Path(word), [list], pop)

    def json_strappend(self, key, *words):
        path, suffix = Path(words[0] if len(words) == 2 else b"."), loads(words[-1])
        require(isinstance(suffix, str), "this is no string")
        return self._change(key, path, [str], lambda old: (old + suffix, len((old + suffix).encode())))

    def json_toggle(self, key, word):
        path = Path(word)
        return self._change(key, path, [bool], lambda old: (not old, (dumps if path.legacy else int)(not old)))

    def _calculate(self, operation, key, word, text):
        path, operand = Path(word), loads(text)
        require(is_number(operand), "this is no number")

        def calculate(old):
            new = operation(old, operand)
            require(-(2**63) <= new < 2**63 if isinstance(new, int) else math.isfinite(new), "overflow")
            return new, new

        reply = self._change(key, path, NUMBER, calculate)
        return dumps(reply) if self.protocol == 2 else [reply] if path.legacy else reply

    def json_numincrby(self, *arguments):
        return self._calculate(operator.add, *arguments)

    def json_nummultby(self, *arguments):
        return self._calculate(operator.mul, *arguments)

    def json_numpowby(self, *arguments):
        return self._calculate(_power, *arguments)
