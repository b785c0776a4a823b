"""Words, stems and tags."""

import re
import string
from functools import cache, lru_cache

import Stemmer

_STOP_WORDS = (
    "a an and are as at be but by for if in into is it no not of on or such that the their then there these they this "
    "to was will with"
)
STOP_WORDS = frozenset(_STOP_WORDS.split())
SEPARATORS = frozenset(string.punctuation + " \x7f" + "".join(map(chr, range(32)))) - {"_"}


def words_of(text):
    words, letters = [""], iter(text)
    for letter in letters:
        if letter == "\\":
            words[-1] += next(letters, "")
        elif letter in SEPARATORS:
            words.append("")
        else:
            words[-1] += letter
    return [word.lower() for word in words if word]


def escaped(word):
    return "".join("\\" + letter if letter in SEPARATORS else letter for letter in word)


@cache
def stem(word, language):
    return Stemmer.Stemmer(language).stemWord(word)


@lru_cache(4096)
def edits(one, other):
    """The Levenshtein distance."""
    if not one or not other:
        return len(one + other)
    return min(edits(one[1:], other) + 1, edits(one, other[1:]) + 1, edits(one[1:], other[1:]) + (one[0] != other[0]))


def fits(pattern, word):
    """In the pattern, `*` stands for any letters and `?` for one."""
    return re.fullmatch(re.escape(pattern).replace(r"\*", ".*").replace(r"\?", "."), word, re.DOTALL) is not None
