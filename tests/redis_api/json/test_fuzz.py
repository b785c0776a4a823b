"""Whatever clients send as JSON or as a path, there is no internal error, and the parsers agree with the model.

The model reads JSON with `json.loads`. `DirectClient` fails if a command raises an exception.
"""

import json
import re
from functools import cache

from hypothesis import assume, given, settings
from hypothesis import strategies as st

from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.documents import model
from tests.kit.documents.generator import NOT_JSON, Generator
from tests.kit.documents.replies import agree
from tests.kit.documents.texts import MAX_DEPTH
from tests.kit.soak import in_soak
from tests.kit.thresholds import thresholds

JSON_TOKENS = (
    *b'[ ] { } , : " \\ \\" \\\\ \\u \\u00e9 \\ud83d \\ude00 "a" "a": - 0 12 . e E+ true null'.split(),
    *(b" ", b"\n", b" " * 40, b"x" * 15, b"\x01", b"\x01a1", b"\x80", b"\xc3", "é".encode(), "😀".encode()),
    *NOT_JSON,
)
PATH_TOKENS = (
    *b"$ @ . .. * [ ] ( ) [?( )] ? , : ! == != < <= > >= =~ && || ' \" \\ \\u \\ud800 \\u0061 a b 'a' \"b\"".split(),
    *b"0 1 -1 - 1.5 1e999 true null '(' '[a' '.*' .a [0] [*] [1:] [::2] [::0] @.a $.b".split(),
    *(b" ", b"\r\n", b"\x00", b"\xff", "é".encode(), "٣".encode(), b"9" * 19, b"9" * 30, b"(" * 20),
)
DOCUMENT = b'{"a":[1,2.5,"a(",{"a":null,"b":[true,[]]}],"b":{"a":"a string that is in parts","b":{"a":1}}}'

values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text() | st.text('"\\/\n😀éu[]{},', max_size=60),
    lambda inner: st.lists(inner, max_size=8) | st.dictionaries(st.text(max_size=20), inner, max_size=8),
)
valid_texts = st.builds(
    lambda value, escaped, indent: json.dumps(value, ensure_ascii=escaped, indent=indent).encode(),
    values,
    st.booleans(),
    st.sampled_from([None, 0, 9]),
)
generators = st.builds(Generator, st.randoms(use_true_random=True), st.just([]))
part_sizes = st.integers(16, 48) | st.just(4000)


@st.composite
def damaged(draw, originals, tokens):
    text = draw(originals)
    for _ in range(draw(st.integers(0, 3))):
        at = draw(st.integers(0, len(text)))
        text = text[:at] + draw(st.sampled_from([b"", *tokens])) + text[at + draw(st.integers(0, 2)) :]
    return text


def joined(tokens):
    return st.lists(st.sampled_from(tokens), max_size=25).map(b"".join)


@cache
def server():
    redis = DirectClient.alone()
    redis.run(*TURN_ON_MODULES)
    return redis


def check_text(text, part_bytes):
    redis, data = server(), {}
    with thresholds(document_part_bytes=part_bytes, document_children=3, document_bucket_members=1):
        for argv in ([b"JSON.SET", b"key", b"$", b"[0]"], [b"JSON.SET", b"key", b"$", text], [b"JSON.GET", b"key"]):
            ours, expected = redis.encoded(argv), model.execute(data, argv, 2)
            assert agree(argv, ours, expected), f"{ours} instead of {expected}"


@settings(max_examples=in_soak(1600))
@given(damaged(valid_texts | generators.map(Generator.document), JSON_TOKENS) | joined(JSON_TOKENS), part_sizes)
def test_a_text_is_read_as_by_the_standard_library(text, part_bytes):
    assume(not re.search(rb"-0(?![.eE0-9])", text))  # see `NUMBERS` of the generator
    check_text(text, part_bytes)


@settings(max_examples=in_soak(80))
@given(
    st.lists(st.sampled_from([b"[%b]", b'{"[":%b}', b'["]\\"",%b,[]]']), min_size=1, max_size=3),
    st.integers(MAX_DEPTH - 2, MAX_DEPTH + 2),
    part_sizes | st.integers(100, 600),
)
def test_the_limit_of_nesting_does_not_depend_on_the_parts(levels, depth, part_bytes):
    text = b"1"
    for level in (levels * depth)[:depth]:
        text = level % text
    check_text(text, part_bytes)


def random_path(generator):
    return generator.path(json.loads(DOCUMENT), ("a", 3, "b", 0))


@settings(max_examples=in_soak(2400))
@given(
    damaged(generators.map(random_path), PATH_TOKENS)
    | joined(PATH_TOKENS)
    | joined(PATH_TOKENS).map(b"$[?(%b)]".__mod__),
    st.sampled_from(["GET key PATH", "GET key PATH $", "SET key PATH 1", "DEL key PATH", "ARRPOP key PATH"]),
)
def test_a_path_is_refused_or_selects_what_it_does_in_the_model(path, command):
    """The server accepts more paths than the model, such as those with negations."""
    redis, data = server(), {b"key": DOCUMENT}
    argv = [path if word == b"PATH" else word for word in f"JSON.{command}".encode().split()]
    with thresholds(document_part_bytes=16):
        redis.run("JSON.SET", "key", "$", DOCUMENT)
        ours, expected = redis.encoded(argv), model.execute(data, argv, 2)
        if ours.startswith(b"-"):
            assert ours.count(b"\r\n") == 1
            assert redis.run("JSON.GET", "key") == DOCUMENT
        elif not expected.startswith(b"-"):
            assert (ours, redis.run("JSON.GET", "key")) == (expected, data.get(b"key"))
