"""Finds the places that a path selects. A place is a tuple of names and indexes; that of the root is empty."""

import operator
import re
from functools import partial

from tests.kit.documents.texts import Refused, equal, is_number, loads, require

_NAME = r"[\w$+\-/%^:~\x80-\U0010ffff]+"
_QUOTED = r""""(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'"""
_INDEX = r"-?[0-9]+"
_ORDERS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


def value_at(root, place):
    for step in place:
        root = root[step]
    return root


def members(value):
    """Return the names or indexes in a value."""
    return list(value) if isinstance(value, dict) else list(range(len(value))) if isinstance(value, list) else []


def descendants(root, place=()):
    """Return a place and all below it, each before its members."""
    return [place, *(one for step in members(value_at(root, place)) for one in descendants(root, (*place, step)))]


class Path:
    def __init__(self, word):
        try:
            self.text = text = word.decode()
        except UnicodeDecodeError:
            raise Refused("the path is not UTF-8") from None
        self.legacy = not text.startswith("$")
        if self.legacy:
            text = "$" if text == "." else "$" + text if text.startswith((".", "[")) else "$." + text
        parser = _Parser(text[1:])
        self.steps = parser.steps()
        require(not parser.rest, f"the path cannot go on with {parser.rest}")

    @property
    def static(self):
        """Whether it consists of single names and indexes."""
        return all(isinstance(step, list) and len(step) == 1 for step in self.steps)

    def places(self, root):
        return select(self.steps, root, ())


def select(steps, root, start):
    """A step is "..", a list of names and indexes, a slice, or a function that tests a place."""
    places = [start]
    for step in steps:
        places = [one for place in places for one in _follow(step, root, place)]
    return places


def _follow(step, root, place):
    if step == "..":
        return descendants(root, place)
    value = value_at(root, place)
    present = members(value)
    if isinstance(step, slice):
        chosen = present[step] if isinstance(value, list) else []
    elif isinstance(step, list):
        wanted = [one + len(present) if isinstance(one, int) and one < 0 else one for one in step]
        chosen = [one for one in wanted if one in present]
    else:
        chosen = [one for one in present if step(root, (*place, one))]
    return [(*place, one) for one in chosen]


def _holds(left, sign, right):
    if sign in ("==", "!="):
        return equal(left, right, exactly=False) == (sign == "==")
    if sign in ("<=", ">=") and equal(left, right, exactly=False):
        return True  # for all types, as in RFC 9535
    strings = isinstance(left, str) and isinstance(right, str)
    if sign in _ORDERS:
        return (strings or (is_number(left) and is_number(right))) and _ORDERS[sign](left, right)
    try:
        # In the regular expressions of Redis, $ does not match before a final newline.
        return strings and re.search(re.sub(r"(?<!\\)\$$", r"\\Z", right), left) is not None
    except re.error:
        return False


def _compare(left, sign, right, root, place):
    pairs = [(one, other) for one in left(root, place) for other in right(root, place)]
    return any(_holds(one, sign, other) for one, other in pairs) if pairs else sign == "!="


def _unquoted(quoted):
    as_in_json = {"\\'": "'", '"': '\\"'}
    return loads(b'"%b"' % re.sub(r'\\.|"', lambda found: as_in_json.get(found[0], found[0]), quoted[1:-1]).encode())


class _Parser:
    def __init__(self, text):
        self.rest = text

    def take(self, pattern):
        found = re.match(pattern, self.rest)
        self.rest = self.rest[found.end() :] if found else self.rest
        return found

    def expect(self, pattern):
        found = self.take(pattern)
        require(found, f"the path needs {pattern} before {self.rest}")
        return found

    def steps(self):
        steps = []
        while dots := self.take(r"\.\.?|(?=\[)"):
            steps += [".."] * (dots[0] == "..")
            if self.take(r"\[ *"):
                steps.append(self._in_brackets())
                self.expect(r" *\]")
            else:
                steps.append(self._wildcard() or [self.expect(_NAME)[0]])
        return steps

    def _wildcard(self):
        return self.take(r"\*") and (lambda root, place: True)

    def _in_brackets(self):
        if self.take(r"\?"):
            return self._either()
        if found := self.take(rf"({_INDEX})? *: *({_INDEX})?(?: *: *([0-9]*[1-9][0-9]*)?)?"):
            return slice(*(one and int(one) for one in found.groups()))
        return self._wildcard() or self._union()

    def _union(self):
        word = self.expect(f"{_QUOTED}|{_INDEX}")[0]
        return [_unquoted(word) if word[0] in "'\"" else int(word), *(self._union() if self.take(" *, *") else [])]

    def _either(self):
        first = self._both()
        second = self.take(r" *\|\|") and self._either()
        return (lambda *where: first(*where) or second(*where)) if second else first

    def _both(self):
        first = self._test()
        second = self.take(" *&&") and self._both()
        return (lambda *where: first(*where) and second(*where)) if second else first

    def _test(self):
        if self.take(r" *\("):
            inner = self._either()
            self.expect(r" *\)")
            return inner
        left = self._operand()
        sign = self.take(" *(==|!=|<=|>=|<|>|=~)")
        return partial(_compare, left, sign[1], self._operand()) if sign else left

    def _operand(self):
        """Return a function that gives the values of the operand at a place."""
        word = self.expect(rf" *([@$]|{_QUOTED}|true|false|null|-?[0-9][0-9.eE+-]*)")[1]
        if word not in ("@", "$"):
            value = _unquoted(word) if word[0] in "'\"" else loads(word.encode())
            return lambda root, place: [value]
        steps = self.steps()
        return lambda root, place: [value_at(root, one) for one in select(steps, root, place if word == "@" else ())]
