"""What the JSON commands answer and refuse. `test_model` has random calls of all of them."""

import json
import re

import pytest

from tests.kit.clients.resp import words

pytestmark = pytest.mark.usefixtures("any_layout")

SHOP = (
    '{"name":"Läden \\"1\\"","open":true,"books":[{"title":"Dune","price":8.5,"tags":["sf"]},'
    '{"title":"Emma","price":12,"tags":[]},{"title":"Faust","price":null}],"limit":10,"first-write":1}'
)


@pytest.fixture
def shop(redis, any_layout):
    redis.run("JSON.SET", "shop", "$", SHOP)
    return redis


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("$", f"[{SHOP}]"),
        (".", SHOP),
        ("books[-1].title", '"Faust"'),
        (".first-write", "1"),
        ("$['name', \"open\"]", '["Läden \\"1\\"",true]'),
        ("$..price", "[8.5,12,null]"),
        ("$.books[::2].title", '["Dune","Faust"]'),
        ("$.books[?(@.price < $.limit)].title", '["Dune"]'),
        ("$.books[?(@.price == 12.0 || @.tags[*] == 'sf')].title", '["Dune","Emma"]'),
        ("$.books[?(!@.tags)].title", '["Faust"]'),
        ('$.books[?(@.title =~ "(?i)^[de]\\w+$")].title', '["Dune","Emma"]'),
        (" $.limit\r\n", "[10]"),
        ("$.nothing", "[]"),
    ],
)
def test_paths(shop, path, expected):
    assert shop.run("JSON.GET", "shop", path).decode() == expected


@pytest.mark.parametrize(
    ("given", "stored"),
    [
        ("[1, 1.0, 1e2, 1e20, 1.5E-7, -0.0]", "[1,1.0,100.0,1e20,1.5e-7,-0.0]"),
        ("[18446744073709551615, 18446744073709551616]", "[18446744073709551615,1.8446744073709552e19]"),
        ("\ufeff[1]\r\n", "[1]"),
        ('["1e+5,", 1e+50]', '["1e+5,",1e50]'),
        ('"\\u00e4\\ud83d\\ude00\\/\\u0001\\n 😀😀😀😀😀😀😀"', '"ä😀/\\u0001\\n 😀😀😀😀😀😀😀"'),
        (
            '\r\n{ "z": 1, "a": [ ], "a long name": "and a long value", "z": {} }\n',
            '{"z":{},"a":[],"a long name":"and a long value"}',
        ),
    ],
)
def test_values_come_back_as_from_redis(redis, given, stored):
    redis.run("JSON.SET", "key", "$", given)
    assert redis.run("JSON.GET", "key").decode() == stored


@pytest.mark.parametrize(
    ("type", "expected"),
    [
        ("FP16", b"[1.0,0.1235]"),
        ("BF16", b"[1.0,0.1235]"),
        ("fp32", b"[1.0,0.12345679]"),
        ("FP64", b"[1.0,0.123456789]"),
    ],
)
def test_fpha_rounds_arrays_of_floats(redis, type, expected):
    redis.run("JSON.SET", "key", "$", '{"vector":[1,0.123456789],"ids":[1,2],"one":0.123456789}', "FPHA", type)
    assert redis.run("JSON.GET", "key") == b'{"vector":%b,"ids":[1,2],"one":0.123456789}' % expected


def test_the_protocols_differ(shop):
    for command, two, three in [
        ("JSON.NUMINCRBY shop $..price 0", b"$13\r\n[8.5,12,null]\r\n", b"*3\r\n,8.5\r\n:12\r\n_\r\n"),
        ("JSON.TYPE shop limit", b"$7\r\ninteger\r\n", b"*1\r\n$7\r\ninteger\r\n"),
        ("JSON.TYPE nothing", b"$-1\r\n", b"*1\r\n_\r\n"),
    ]:
        assert [shop.encoded(words(*command.split()), protocol) for protocol in (2, 3)] == [two, three]


@pytest.mark.parametrize(
    ("command", "cause"),
    [
        (("JSON.SET", "shop", "$.books", SHOP[:-1] + ",}"), b"invalid JSON at byte"),
        (("JSON.SET", "shop", "$.no.where", "nonsense"), b"invalid JSON at byte 1"),
        (("JSON.SET", "shop", "$.books[*].tags", "[" * 126 + "]" * 126), b"more than 128 levels"),
        (("JSON.SET", "shop", "$.books[*].new", "1"), b"wrong static path"),
        (("JSON.SET", "shop", "$.limit", "[70000.5]", "FPHA", "FP16"), b"out of range for FP16"),
        (("JSON.SET", "shop", "$", b'"caf\xe9"'), b"at byte 5: the text has another encoding"),
        (("JSON.SET", "shop", "$", "[1]".encode("utf-16")), b"is UTF-16"),
        (("JSON.SET", "shop", "$", "[1,NaN]"), b"no NaN"),
        (("JSON.ARRAPPEND", "shop", "$..tags", "fantasy"), b"strings need double quotes"),
        (("JSON.MSET", "new", "$", "1", "shop", "$.x.y", "1"), b"path '$.x.y' does not exist in the key 'shop'"),
        (("JSON.SET", "new", "$.a", "1"), b"must be created at the root"),
        (("JSON.MSET", "shop", "$.limit", "1", "new", "$", "{"), b"invalid JSON"),
        (("JSON.MERGE", "shop", "$.books[0]", '{"a":' * 127 + "1" + "}" * 127), b"more than 128 levels"),
        (("JSON.NUMINCRBY", "shop", "$..price", str(2**63 - 1)), b"overflow"),
        (("JSON.NUMPOWBY", "shop", "$..price", str(2**62)), b"not a number"),
        (("JSON.ARRINSERT", "shop", "$..tags", 1, "0"), b"out of bounds"),
        (("JSON.STRAPPEND", "shop", "$.name", "1"), b"expected string but found integer"),
        (("JSON.DEL", "shop", "$.books[0"), b"expected ']' at character 10"),
        (("JSON.DEL", "shop", "$" + ".a" * 4096), b"more than 8192 bytes"),
        (("JSON.DEL", "shop", "$" + "[?(@" * 9 + ")]" * 9), b"more than 16 levels"),
        (("JSON.DEL", "shop", "$..[?(@ =~ '(')]"), b"invalid regular expression"),
        (("JSON.DEL", "shop", f"$..[?(@ =~ '{'a' * 1025}')]"), b"more than 1024 bytes"),
        (("JSON.DEL", "shop", "$" + f"[{'*,' * 99}*]" * 3), b"steps that are allowed"),
    ],
)
def test_a_refused_command_names_the_cause_and_changes_nothing(shop, command, cause):
    before = dict(shop.store.engine.data)
    assert cause in shop.error(*command)
    assert shop.store.engine.data == before


def test_a_long_filter_may_test_each_element(redis):
    redis.run("JSON.SET", "key", "$", f"[{','.join(map(str, range(1500)))}]")
    assert redis.run("JSON.GET", "key", f"$[?({' || '.join(f'@ == {-number}' for number in range(100))})]") == b"[0]"


def test_the_limits_of_regular_expressions_are_those_of_the_manual(redis):
    redis.run("JSON.SET", "key", "$", f'["{"x" * 100_000}"]')
    assert redis.run("JSON.GET", "key", "$[?(@ =~ '^error \\d+')]") == b"[]"
    assert b"at most 3336 bytes" in redis.error("JSON.GET", "key", "$[?(@ =~ '^\\pL+$')]")


@pytest.mark.parametrize(
    "pattern",
    [r"^\w{2,30}$", r"\W", r"^[\w-]+$", r"[^\w ]", r"^\d+$", r"^\D+$", r"\s", r"^[\S]+$", r"^[\W\d]+$", r"\\w"],
)
def test_the_classes_of_a_regular_expression_know_unicode(redis, pattern):
    texts = ["Zoë", "Ada", "a-é", "١٢٣", "12", "a\xa0b", "a b", "€5", "中文", "é\\w"]
    redis.run("JSON.SET", "key", "$", json.dumps(texts))
    found = redis.run("JSON.GET", "key", f"$[?(@ =~ {json.dumps(pattern)})]")
    assert json.loads(found) == [text for text in texts if re.search(pattern, text)]


def test_a_regular_expression_cannot_take_long(redis):
    redis.run("JSON.SET", "key", "$", f'["{"a" * 5000}!"]')
    assert redis.run("JSON.GET", "key", "$[?(@ =~ '^(a+)+$')]") == b"[]"
    assert b"strings of at most" in redis.error("JSON.GET", "key", "$[?(@ =~ '(a.?){500}x')]")


def test_the_deepest_document_works_in_a_script(redis):
    text = '{"a":' * 127 + '["' + "x" * 20_000 + '"]' + "}" * 127
    script = "redis.call('JSON.SET', 'key', '$', '{}') redis.call('JSON.MERGE', 'key', '$', ARGV[1])"
    assert (
        redis.eval(script + " return redis.call('JSON.GET', 'key', 'INDENT', '', 'SPACE', ' ')", text)
        == text.replace(":", ": ").encode()
    )
    assert redis.run("JSON.ARRINDEX", "key", "$" + ".a" * 127, '"' + "x" * 20_000 + '"') == [0]
