"""The request parser: any cut gives the same commands, and malformed input the same error as in redis-server."""

from __future__ import annotations

import itertools
import time
import tracemalloc

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.codecs.resp import INLINE_MAX_BYTES, REFUSED, Parser, Words, encode_command, split_words
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.references.redis_server import RedisReference
from tests.kit.soak import in_soak

words = st.one_of(
    st.binary(max_size=8),
    st.sampled_from([b"GET", b"\r\n", b"$3\r\nfoo\r\n", b"*2\r\n", b"", b"x" * 3000]),
    st.binary(max_size=8).map(lambda raw: raw + b"\r\n" + raw),
)
commands = st.lists(st.lists(words, min_size=1, max_size=6), max_size=8)
inline_words = st.binary(min_size=1, max_size=6).filter(lambda raw: not set(raw) & set(b" \t\n\v\f\r\0'\"*"))


def pieces(data: bytes, cuts: list[int]) -> list[bytes]:
    places = sorted({cut % (len(data) + 1) for cut in cuts} | {0, len(data)})
    return [data[start:end] for start, end in itertools.pairwise(places)]


def parse(chunks: list[bytes], *, limited: bool = False) -> tuple[list[Words], bytes | None]:
    parser = Parser(1 << 20)
    parser.limited = limited
    found = []
    for chunk in chunks:
        found += parser.feed(chunk)
        while parser.waiting:
            found += parser.resume()
    return found, parser.error


@pytest.mark.parametrize("last_cuts", [(), (-1,), (0,), (1,), (2,), (-1, 0, 1, 2)])
def test_a_long_value_is_copied_while_it_arrives(last_cuts: tuple[int, ...]) -> None:
    value = bytes(range(251)) * 12_000
    data = encode_command([b"SET", b"k", value, b"GET"])
    end = data.index(value) + len(value)
    parser, found, held = Parser(), [], 0
    for chunk in pieces(data * 2, [*range(0, 2 * len(data), 100_000), *(end + cut for cut in last_cuts)]):
        found += parser.feed(chunk)
        held = max(held, sum(map(len, parser._chunks)))
    assert found == [[b"SET", b"k", value, b"GET"]] * 2
    assert held <= 1 << 20


@given(commands, st.lists(st.integers(0, 10_000), max_size=12))
@settings(max_examples=in_soak(300))
def test_commands_can_arrive_in_any_pieces(expected: list[Words], cuts: list[int]) -> None:
    data = b"".join(map(encode_command, expected))
    assert parse(pieces(data, cuts)) == (expected, None)
    assert parse([data]) == (expected, None)


@given(
    st.one_of(
        commands.map(lambda some: b"".join(map(encode_command, some))),
        st.lists(
            st.sampled_from([b"*2", b"*3", b"*1", b"$3", b"$0", b"$1", b"GET", b"k", b"", b"\r\n", b"\r", b"$", b"*4"]),
            max_size=9,
        ).map(b"\r\n".join),
    )
)
@settings(max_examples=in_soak(500))
def test_parse_single_returns_the_same_command_as_feed_or_none(data: bytes) -> None:
    argv = Parser().parse_single(data)
    assert argv is None or parse([data]) == ([argv], None)


@pytest.mark.parametrize("argv", [[b"GET", b"key"], [b"SET", b"key", b"x" * 2000], [b"get", b""]])
def test_parse_single_only_accepts_exactly_one_command(argv: Words) -> None:
    data = encode_command(argv)
    assert Parser().parse_single(data) == argv
    assert Parser().parse_single(data[:-1]) is None
    assert Parser().parse_single(data + data) is None
    assert Parser().parse_single(data + b"*") is None


def test_parse_single_returns_none_after_an_incomplete_command() -> None:
    data = encode_command([b"GET", b"key"])
    for held in (b"*", b"*2\r\n$3\r\nGET\r\n", b"*1\r\n$100\r\nab"):
        parser = Parser()
        assert parser.feed(held) == []
        assert parser.parse_single(data) is None
    parser = Parser()
    parser.limited = True
    assert parser.parse_single(data) is None
    parser = Parser()
    parser.feed(b"*1\r\n+x\r\n")
    assert parser.parse_single(data) is None


@given(commands)
@settings(max_examples=in_soak(80))
def test_byte_by_byte_and_one_at_a_time(expected: list[Words]) -> None:
    data = b"".join(map(encode_command, expected))
    assert parse([data[at : at + 1] for at in range(len(data))]) == (expected, None)
    assert parse([data], limited=True) == (expected, None)


@given(
    st.lists(st.one_of(st.lists(inline_words, min_size=1, max_size=4), st.lists(words, min_size=1, max_size=3))),
    st.data(),
)
def test_inline_between_multibulk(expected: list[Words], data: st.DataObject) -> None:
    stream = b""
    for words in expected:
        plain = all(word and not set(word) & set(b" \t\n\v\f\r\0'\"*") for word in words)
        ending = data.draw(st.sampled_from([b"\n", b"\r\n"]))
        stream += b" ".join(words) + ending if plain else encode_command(words)
    cuts = data.draw(st.lists(st.integers(0, 10_000), max_size=8))
    assert parse(pieces(stream, cuts)) == (expected, None)


@given(st.binary(max_size=200), st.lists(st.integers(0, 200), max_size=6))
@settings(max_examples=in_soak(300))
def test_random_bytes_have_the_same_result_in_any_pieces(garbage: bytes, cuts: list[int]) -> None:
    assert parse(pieces(garbage, cuts)) == parse([garbage])


fragments = st.lists(
    st.sampled_from(
        (
            b"*1\r\n *2\r\n *0\r\n *-1\r\n $4\r\n PING \r\n $-1\r\n *x\r\n $3\r\n abc +OK\r\n $04\r\n "
            b'*01\r\n \n ECHO " *3\r\n'
        ).split(b" ")
    ),
    max_size=12,
).map(b"".join)


@given(fragments, st.lists(st.integers(0, 200), max_size=6))
@settings(max_examples=in_soak(300))
def test_nearly_valid_input_has_the_same_result_in_any_pieces(stream: bytes, cuts: list[int]) -> None:
    assert parse(pieces(stream, cuts)) == parse([stream])


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (b"SET key value", [b"SET", b"key", b"value"]),
        (b"  SET\tkey  ", [b"SET", b"key"]),
        (b"SET \"a b\" 'c d'", [b"SET", b"a b", b"c d"]),
        (rb'"\x41\n\r\t\b\a\q\xZZ"', [b"A\n\r\t\b\aqxZZ"]),
        (rb"'it\'s \n'", [rb"it's \n"]),
        (b'a"b c"', [b"ab c"]),
        (b'""', [b""]),
        (b"", []),
        (b"   ", []),
        (b'"open', None),
        (b"'open", None),
        (b'"a"b', None),
        (b"'a'b", None),
        (b"a\0b c", [b"a"]),
    ],
)
def test_inline_words(line: bytes, expected: Words | None) -> None:
    assert split_words(line) == expected


MALFORMED = [
    b"*2147483648\r\n",
    b"*1a\r\n",
    b"* 1\r\n",
    b"*1\r\n+PING\r\n",
    b"*1\r\n$-1\r\n",
    b"*1\r\n$4x\r\nPING\r\n",
    b"*1\r\n$99999999999\r\n",
    b"*1\r\n\r\n",
    b"*1\rx$4\r\nPING\r\n",
    b"*x\rx",
    b"*1\r\n$4\rxPING\r\n",
    b"*1\r\n+4\rxPING\r\n",
    b"*1\r\n$4\r\nPINGx\n",
    b"*1\r\n$4\r\nPING\rx",
    b'ECHO "abc\r\n',
    b"*" + b"1" * (INLINE_MAX_BYTES + 10),
    b"*1\r\n$" + b"1" * (INLINE_MAX_BYTES + 10),
    b"x" * (INLINE_MAX_BYTES + 10),
]


@pytest.mark.parametrize("stream", MALFORMED, ids=lambda stream: stream[:16])
def test_errors_are_those_of_redis(stream: bytes, redis_reference: RedisReference) -> None:
    found, error = parse([b"PING\r\n" + stream])
    assert found == [[b"PING"]]
    assert error is not None
    assert BlockingClient(redis_reference.port).exchange(b"PING\r\n" + stream) == b"+PONG\r\n" + encode(
        RedisError(b"ERR " + error)
    )


@pytest.mark.parametrize("too_large", [False, True])
def test_other_bytes_in_place_of_a_crlf_are_refused_in_any_pieces(too_large: bool) -> None:
    valid = encode_command([b"SET", b"", b"value"])
    for at in (at for at, byte in enumerate(valid) if byte in b"\r\n"):
        data = valid[:at] + b"x" + valid[at + 1 :] + b"PING\r\n"
        for cuts in itertools.combinations(range(len(data)), 2):
            parser = Parser(usual_bytes=4, refusal=lambda *_: b"too large" if too_large else b"")
            found = [argv for chunk in pieces(data, list(cuts)) for argv in parser.feed(chunk)]
            assert parser.error
            assert found in ([], [[REFUSED, b"too large"]])


def test_empty_commands_are_skipped() -> None:
    assert parse([b"*0\r\n*-1\r\n\r\n\n*1\r\n$4\r\nPING\r\n"]) == ([[b"PING"]], None)


def test_limits_before_authentication() -> None:
    assert parse([b"*11\r\n"], limited=True)[1] == b"Protocol error: unauthenticated multibulk length"
    assert parse([b"*1\r\n$16385\r\n"], limited=True)[1] == b"Protocol error: unauthenticated bulk length"
    assert parse([b"*11\r\n"])[1] is None


def test_the_limits_end_after_a_successful_auth() -> None:
    parser = Parser()
    parser.limited = True
    assert parser.feed(b"PING\r\nauth x\r\n*1\r\n$20000\r\n") == [[b"PING"], [b"auth", b"x"]]
    assert parser.feed(b"x" * 20_000) == []
    parser.limited = False
    assert parser.resume() == []
    assert parser.feed(b"\r\n") == [[b"x" * 20_000]]


def test_a_header_with_a_large_length_allocates_no_memory() -> None:
    parser = Parser()
    assert parser.feed(b"*2000000000\r\n$500000000\r\nx") == []
    assert not parser.idle
    assert (len(parser._argv), len(parser._chunks)) == (0, 1)


@pytest.mark.parametrize("size", [1 << 20, 8 << 20], ids=["joined at once", "built in steps"])
def test_the_chunks_of_a_big_value_are_not_copied_again_and_again(size: int) -> None:
    """Each copy allocates memory. A parser that joined its input at each chunk would allocate 32 or 256 values."""
    chunk = b"v" * 16384
    parser, commands, allocated = Parser(), [], 0
    tracemalloc.start()
    try:
        for data in (b"*2\r\n$4\r\nECHO\r\n$%d\r\n" % size, *[chunk] * (size // len(chunk)), b"\r\n"):
            tracemalloc.reset_peak()
            before, _ = tracemalloc.get_traced_memory()
            commands += parser.feed(data)
            allocated += tracemalloc.get_traced_memory()[1] - before
    finally:
        tracemalloc.stop()
    assert [(name, len(value)) for name, value in commands] == [(b"ECHO", size)]
    assert size <= allocated < 3 * size


def test_values_with_line_ends_take_linear_time(report_time) -> None:
    command = encode_command([b"SET", b"key", b"line\r\nline"])
    started = time.process_time()
    assert len(Parser().feed(command * 20_000)) == 20_000
    report_time(time.process_time() - started, limit=1)


@settings(max_examples=30)
@given(st.lists(words, max_size=3), st.integers(0, 40), st.lists(st.integers(min_value=0), max_size=3))
def test_a_command_with_many_words_survives_any_cut(unusual: Words, at: int, cuts: list[int]) -> None:
    argv = [b"%d" % number for number in range(1100)]
    argv[at:at] = unusual
    assert parse(pieces(encode_command(argv) + encode_command([b"PING"]), cuts)) == ([argv, [b"PING"]], None)


def test_many_short_words_count_towards_the_size_of_a_command() -> None:
    parser = Parser(usual_bytes=2000, refusal=lambda argv, *_: b"after %d words" % len(argv))
    assert parser.feed(encode_command([b"xx"] * 1100))[0][1] == b"after 1000 words"
