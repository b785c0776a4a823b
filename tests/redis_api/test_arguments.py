"""Short numbers have their own loop. It must agree with the rules for all others."""

import itertools

import pytest

from elastickv.redis_api.codecs.arguments import integer, lenient_float, string_to_float, string_to_integer
from elastickv.redis_api.codecs.errors import RedisError

SHORT = [bytes(word) for length in range(5) for word in itertools.product(b"019-+/: \0\xb1", repeat=length)]
LONG = [b"%d" % (base + step) for base in (2**53, 10**17, 10**18, 2**63, 10**19) for step in (-1, 0, 1)]


def test_integers_are_those_of_the_canonical_form():
    for word in SHORT + LONG + [b"-" + word for word in LONG]:
        try:
            number = integer(word)
        except RedisError:
            number = None
        assert number == string_to_integer(word), word


def test_digits_are_rounded_to_the_nearest_float():
    for word in SHORT + LONG:
        if word.isdigit():
            assert string_to_float(word) == lenient_float(word) == float(word), word


@pytest.mark.parametrize("prefix", [b"", b"0x"])
def test_a_long_word_that_is_nearly_a_number_is_read_once(prefix: bytes) -> None:
    """Backtracking over these digits would take hours."""
    word = prefix + b"1" * 1_000_000 + b"!"
    assert string_to_float(word) is None
    assert lenient_float(word) is None
