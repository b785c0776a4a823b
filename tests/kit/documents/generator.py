"""Random documents, paths and commands. Most paths are made from a place in a document, so they match."""

import json
import re

from tests.kit.documents.model import ANY, ARGUMENTS, NUMBER, OTHER
from tests.kit.documents.paths import descendants, members, value_at
from tests.kit.documents.texts import MAX_DEPTH, is_number, loads

NAMES = ("a", "a", "a", "b", "b", "c", "d", "e", "id", "_x1", "first-write")
ODD_NAMES = ("", "0", "a b", "a.b", "é", "日本", "😀", 'q"', "it's", "\\", "\n", "*", "$", "[0]", "long" * 12)
STRINGS = (
    "",
    "a",
    "ab",
    "B",
    "foo",
    "3",
    "null",
    "é",
    "日本語",
    "😀",
    "\uffff",
    '"',
    "\\",
    "/",
    "\0\b\f\n\r\t\x1f\x7f",
)
STRINGS += ("\u2028", '],{"a":', '\\"', "\\u0041")
NUMBERS = (
    "0", "0.0", "-0.0", "3", "3.0", "0.1", "-2.5", "1e3", "1E+2", "1.50", "1e15", "1e16", "1e20", "1e-5",
    "1.5e-5", "1e-6", "1e-7", "5e-324", "1e-999", "1.7976931348623157e308", "0.30000000000000004", "4294967296",
    "9007199254740993", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "-9223372036854775809",
    "18446744073709551615", "18446744073709551616", "123456789012345678901234567890",
)  # fmt: skip
"""Without -0, which is 0 in Elastickv, and -0.0 in the model and in serde_json."""
NOT_JSON = (
    b"", b" ", b"{", b"[1,]", b"[,1]", b"[1 2]", b'{"a"}', b'{"a":1,}', b"{a:1}", b"{1:2}", b"'a'", b'"a', b"01", b"1.",
    b".5", b"+1", b"-", b"1e", b"1e999", b"NaN", b"-Infinity", b"True", b"nul", b"1 2", b"[]]", b"[}", b'"\\x"',
    b'"\n"', b'"\\ud800"', b'"\\udc00\\ud800"', b'"\\u12"', b'"\xff"', b'"\xed\xa0\x80"', b"1\xef\xbb\xbf",
    b"1\x00", b"\x0c1",
)  # fmt: skip
NOT_PATHS = (
    b"$[", b"$]", b"$.a[", b"$['a]", b"$[1", b"$[]", b"$[1,]", b"$[a]", b"$[1.5]", b"$[1:2:3:4]", b"$...a", b"$[?(",
    b"$[?()]", b"$[?(@.a==)]", b"$[?(@.a=1)]", b"$[?(@.a&&)]", b"$[?((@.a)]", b"a[", b".a]", b"$.\xff",
)  # fmt: skip
PATTERNS = ("a", "^a", "b$", "^$", "(?i)b", "^.$", "[a-f]+", "o{2}", "a|é", "^(ab)*$", "[0-9]")
_TYPE_OF = {"arr": [list], "obj": [dict], "str": [str], "num": NUMBER, "tog": [bool], "mer": [dict]}
"""What a command needs, by the beginning of its name."""
_COMMANDS = (*ARGUMENTS, "set", "set", "set", "get", "get", "merge", "del", "arrappend", "arrinsert", "arrpop")


class Generator:
    def __init__(self, rng, keys, size=30):
        """A new document has up to about `size` values."""
        self._rng, self._keys, self._size = rng, keys, size

    def _chance(self, share):
        return self._rng.random() < share

    # -- JSON ---------------------------------------------------------------------------------------------------------

    def _name(self):
        rng = self._rng
        return rng.choice([rng.choice(NAMES)] * 5 + [rng.choice(ODD_NAMES), f"m{rng.randrange(40)}"])

    def _string(self):
        return "".join(self._rng.choices(STRINGS, k=self._rng.choice([1, 1, 1, 1, 2, self._size // 2])))

    def _quoted(self, string):
        text = json.dumps(string, ensure_ascii=self._chance(0.3))
        return text.replace("/", "\\/") if self._chance(0.3) else text

    def _number(self):
        rng = self._rng
        any_float = rng.uniform(-1, 1) * 10.0 ** rng.randint(-9, 22)
        return str(rng.choice([rng.randint(-3, 9)] * 4 + [rng.randint(-20, 20) / 4, rng.choice(NUMBERS), any_float]))

    def _scalar(self):
        rng = self._rng
        word = rng.choice(["true", "false", "null"])
        return rng.choice([self._number(), self._number(), self._quoted(self._string()), word])

    def _text(self, size, gap):
        rng = self._rng
        if size <= 1:
            return rng.choice(["[]", "{}", f"[{gap}]", f"{{{gap}}}"]) if self._chance(0.1) else self._scalar()
        count = rng.choice([rng.randint(1, 4), rng.randint(1, 4), rng.randint(1, size)])
        texts = [gap + self._text(rng.randint(1, max(1, 2 * (size - 1) // (count + 1))), gap) for _ in range(count)]
        if self._chance(0.45):
            return f"[{','.join(texts)}{gap}]"
        return "{" + ",".join(f"{gap}{self._quoted(self._name())}{gap}:{one}{gap}" for one in texts) + "}"

    def text(self, size):
        gap = self._rng.choice(["", "", "", " ", "\r\n\t "])
        return (gap + self._text(size, gap) + gap).encode()

    def document(self):
        return self.text(self._rng.randint(self._size // 3, self._size))

    def _value(self):
        rng = self._rng
        if self._chance(0.03):
            return rng.choice([b"%b", b"%b", b"[1,[2],%b,3]", b'{"a":{"b":%b}}']) % rng.choice(NOT_JSON)
        if self._chance(0.003):
            depth = MAX_DEPTH - rng.randint(-1, 3)
            return b"[" * depth + b"]" * depth
        return self.text(rng.choice([1, 1, 1, 3, 6, self._size // 2]))

    def _patch(self, target):
        if not isinstance(target, dict) or self._chance(0.15):
            return self._rng.choice([b"null", self.text(1), self.text(5)])
        names = [*self._rng.sample(list(target), min(len(target), 2)), *[self._name()] * self._chance(0.5)]
        return b"{%b}" % b",".join(self._quoted(one).encode() + b":" + self._patch(target.get(one)) for one in names)

    # -- paths --------------------------------------------------------------------------------------------------------

    def _in_quotes(self, string):
        text = json.dumps(string, ensure_ascii=False)
        return text if "'" in string or '"' in string or self._chance(0.5) else f"'{text[1:-1]}'"

    def _exact(self, step, parent):
        if isinstance(step, int):
            backwards = isinstance(parent, list) and step < len(parent) and self._chance(0.25)
            return f"{'.' * self._chance(0.05)}[{step - len(parent) if backwards else step}]"
        plain = re.fullmatch(r"[a-z_][\w-]*", step) and self._chance(0.8)
        return f".{step}" if plain else f"[{self._in_quotes(step)}]"

    def _broad(self, step, parent, root):
        rng = self._rng
        kind = rng.choice(["wildcard", "filter", "filter", "union", "slice"])
        if kind == "filter":
            return f"[?({self._condition(parent[step], root)})]"
        if kind == "union":
            steps = [step, *rng.choices([*members(parent), 7 if isinstance(step, int) else "c"], k=rng.randint(1, 2))]
            words = [
                str(one) if isinstance(one, int) else self._in_quotes(one) for one in rng.sample(steps, len(steps))
            ]
            return f"[{rng.choice([',', ', ']).join(words)}]"
        if kind == "slice" and (isinstance(step, int) or self._chance(0.1)):
            start, stop = (rng.choice(["", rng.randint(-len(parent) - 1, len(parent) + 1)]) for _ in range(2))
            return f"[{start}:{stop}{rng.choice(['', '', ':1', ':2', ':3'])}]"
        return rng.choice([".*", "[*]"])

    def _operand(self, mark, value):
        """Return a path within a filter, and a value that it selects."""
        for _ in range(self._rng.choice([0, 1, 1, 1, 2])):
            if members(value):
                step = self._rng.choice(members(value))
                mark += ".*" if self._chance(0.08) else self._exact(step, value)
                value = value[step]
        return mark + ".a" * self._chance(0.05), value

    def _condition(self, member, root):
        rng = self._rng
        if self._chance(0.25):
            both = f"{self._condition(member, root)}{rng.choice(['&&', '||', ' && ', ' || '])}"
            both += self._condition(member, root)
            return f"({both})" if self._chance(0.5) else both
        left, value = self._operand("@", member)
        if self._chance(0.1):
            return left
        if self._chance(0.4 if isinstance(value, str) else 0.03):
            return f'{left} =~ "{rng.choice(PATTERNS)}"'
        if isinstance(value, dict | list) or self._chance(0.3):
            value = loads(self._scalar().encode())
        right = self._in_quotes(value) if isinstance(value, str) else json.dumps(value)
        if is_number(value) and abs(value) < 100 and self._chance(0.2):
            right = str(float(value))
        if self._chance(0.2):
            right = self._operand(*rng.choice([("@", member), ("$", root)]))[0]
        sign = rng.choice(["==", "==", "==", "!=", "<", "<=", ">", ">="])
        return rng.choice(["", " "]).join([right, sign, left] if self._chance(0.1) else [left, sign, right])

    def path(self, root, place):
        """Return a path that is likely to select this place, and perhaps others."""
        rng = self._rng
        if self._chance(0.015):
            return rng.choice(NOT_PATHS)
        breadth, text = rng.choice([0, 0, 0.3, 0.7]), ""
        skipped = rng.randrange(len(place)) if place and breadth and self._chance(0.4) else None
        for at in range(skipped or 0, len(place)):
            parent = value_at(root, place[:at])
            step = self._broad(place[at], parent, root) if self._chance(breadth) else self._exact(place[at], parent)
            text += ".." + step.removeprefix(".") if at == skipped else step
        while self._chance(0.1):
            text += self._exact(rng.choice([self._name(), rng.randint(0, 5)]), None)
        return self._with_root(text)

    def _with_root(self, text):
        if self._chance(0.75):
            return b"$" + text.encode()
        return (text[1:] if re.match(r"\.[a-z]", text) and self._chance(0.4) else text or ".").encode()

    # -- commands -----------------------------------------------------------------------------------------------------

    def command(self, data, *, may_be_malformed=True):
        """Return a command that suits these data of the model."""
        rng = self._rng
        key, name = rng.choice(self._keys), rng.choice(_COMMANDS)
        if self._chance(0.03 if len(_text_of(data, key)) > 12 else 0.6):
            return [b"JSON.SET", key, rng.choice([b"$", b"."]), self.document()]
        argv = [b"JSON." + name.upper().encode(), *self._arguments(name, data, key)]
        if may_be_malformed and self._chance(0.02):
            argv = rng.choice([argv[: rng.randint(1, len(argv))], [*argv, b"x"], [argv[0].lower(), *argv[1:]]])
        return argv

    def _target(self, name, data, key):
        """Return a path, and a value that it is likely to select."""
        root = loads(_text_of(data, key))
        places = descendants(root)
        fitting = [one for one in places if type(value_at(root, one)) in _TYPE_OF.get(name[:3], ANY)]
        place = self._rng.choice(fitting if fitting and self._chance(0.9) else places)
        path, value = self.path(root, place), value_at(root, place)
        if name in ("set", "merge") and isinstance(value, dict) and path != b"." and self._chance(0.5):
            return path + self._exact(self._name(), None).encode(), None
        return path, value

    def _index(self, array):
        rng, length = self._rng, len(members(array))
        if self._chance(0.04):
            return rng.choice([b"x", b"1.0", b"", b"9223372036854775807", b"-9223372036854775808", b"%d" % 2**64])
        return b"%d" % rng.randint(-length - 1, length + 1)

    def _arguments(self, name, data, key):
        rng = self._rng
        path, value = self._target(name, data, key)
        some_values = [self._value() for _ in range(rng.choice([1, 1, 2, 6]))]
        optional_path = [path] * self._chance(0.9)
        element = json.dumps(rng.choice(value)).encode() if isinstance(value, list) and value else b"3"
        indexes = [self._index(value), self._index(value)]
        makers = {
            "arrappend": lambda: [key, path, *some_values],
            "arrindex": lambda: [key, path, rng.choice([element] * 3 + some_values[:1]), *indexes[: rng.randint(0, 2)]],
            "arrinsert": lambda: [key, path, indexes[0], *some_values],
            "arrpop": lambda: [key, path, indexes[0]][: rng.choice([1, 2, 2, 3, 3, 3])],
            "arrtrim": lambda: [key, path, *indexes],
            "debug": lambda: [b"MEMORY", key, *optional_path],
            "get": lambda: [key, *self._layout(), *optional_path, *self._more_paths(data, key)],
            "merge": lambda: [key, path, self._patch(value) if self._chance(0.8) else some_values[0]],
            "mget": lambda: [key, *rng.choices(self._keys, k=rng.randint(0, 3)), path],
            "mset": lambda: [word for one in self._some_keys() for word in self._assignment(data, one)],
            "set": lambda: self._assignment(data, key, with_options=True),
            "strappend": lambda: [key, *optional_path, self._or_any_value(self._quoted(self._string()))],
            "toggle": lambda: [key, path],
            "numincrby": lambda: [key, path, self._or_any_value(self._number())],
            "nummultby": lambda: [key, path, self._or_any_value(self._number())],
            "numpowby": lambda: [key, path, self._or_any_value(rng.choice(["0", "1", "2", "3", "63", "0.5", "-1.0"]))],
        }
        return makers[name]() if name in makers else [key, *optional_path]

    def _or_any_value(self, text):
        return self._value() if self._chance(0.05) else text.encode()

    def _some_keys(self):
        return self._rng.choices(self._keys, k=self._rng.randint(1, 3))

    def _more_paths(self, data, key):
        return [self._target("get", data, key)[0] for _ in range(self._rng.choice([0, 0, 0, 1, 2]))]

    def _layout(self):
        options = [[b"INDENT", b"\t"], [b"NEWLINE", b"\n"], [b"SPACE", b" "], [b"indent", b"--"], [b"NOESCAPE"]]
        return [word for one in self._rng.sample(options, self._rng.choice([0, 0, 0, 1, 4])) for word in one]

    def _assignment(self, data, key, with_options=False):
        rng = self._rng
        words = [key, self._target("set", data, key)[0], self._value()]
        if with_options and self._chance(0.25):
            words += rng.choice([[b"NX"], [b"XX"], [b"nx"], [b"XX"], [b"NX", b"XX"]])
        if with_options and self._chance(0.05):
            words[2] = rng.choice([b"[1,2.5,-0.25]", b'{"a":[[4,0.5],[1.0,"a",2]],"b":3}', b"[1.5,1e300]"])
            words += [b"FPHA", rng.choice([b"FP16", b"BF16", b"FP32", b"fp64", b"FP8"])]
        return words


def _text_of(data, key):
    """For a key without a document, paths are made from this one."""
    return b'{"a":[1]}' if data.get(key, OTHER) is OTHER else data[key]
