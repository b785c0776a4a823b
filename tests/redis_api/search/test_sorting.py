"""FT.SEARCH and FT.AGGREGATE give the order of docs/search.md, whether the index sorts or the documents are read."""

import pytest

from tests.kit.clients.searching import SearchClient

HEAD = b"x" * 23
"""The index has the first 24 bytes of each SORTABLE text."""


def orders(client, direction):
    """The keys from FT.SEARCH, from an aggregation that the index may sort, and from one that it may not."""
    found = [client.keys("*", "SORTBY", "f", direction).split()]
    for before in ((), ("FILTER", 1)):
        steps = (*before, "SORTBY", 2, "@f", direction, "LIMIT", 0, 100, "LOAD", 1, "__key")
        found.append([row[-1].decode() for row in client.run("FT.AGGREGATE", "index", "*", *steps)[1:]])
    return found


def check(client, write, ascending, missing):
    """The documents are written in another order, and those without a value first."""
    keys = [f"k{number}" for number in range(len(ascending))]
    write("missing", missing)
    pairs = list(zip(keys, ascending, strict=True))
    for key, value in pairs[1::2] + pairs[::2]:
        write(key, value)
    assert orders(client, "ASC") == [[*keys, "missing"]] * 3
    assert orders(client, "DESC") == [[*reversed(keys), "missing"]] * 3


@pytest.mark.parametrize(
    ("field", "ascending"),
    [
        ("TEXT", ["B", "a", "É", "é"]),
        ("TEXT SORTABLE", ["a", "B", "éa", "Éb"]),
        ("TEXT SORTABLE UNF", ["B", "a", "Éb", "éa"]),
        ("TAG", ["B", "a", "b,A"]),
        ("TAG SORTABLE", ["a", "B", "b,A"]),
        ("TAG SORTABLE CASESENSITIVE", ["B", "a"]),
        ("TAG SORTABLE", [b"a", b"a\0", b"a\0\0", b"a\0\2", b"a\1", b"a\1\0", b"a\2"]),
        ("TAG SORTABLE", [HEAD, HEAD + b"\0a", HEAD + b"\0b", HEAD + b"\1", HEAD + b"a"]),
        ("NUMERIC", ["-inf", "9", "1e1", "11"]),
        ("GEO SORTABLE", ["1e0,1", "1E1,1"]),
    ],
)
def test_the_order_of_hashes(field, ascending):
    client = SearchClient.alone()
    client.do(f"FT.CREATE index SCHEMA f {field}")
    check(client, lambda key, value: client.run("HSET", key, "f" if value else "other", value), ascending, "")


@pytest.mark.parametrize("sortable", ["", "SORTABLE"])
@pytest.mark.parametrize(
    ("path", "type", "ascending"),
    [
        ("$.f", "TEXT", ['"B"', '"[a"', '"a"']),
        ("$.f", "TEXT", ['["A","z"]', '"B"', '[null,"a"]', '"b"']),
        ("$.f[*]", "TAG", ['["a","z"]', '[null,"b"]', '["c","a"]']),
        ("$.f", "TAG", ['"1"', '"a"', "false", '"g"', "true"]),
        ("$.f", "NUMERIC", ["[9,20]", "9.5", "[10,1]", "11"]),
    ],
)
def test_json_documents_are_ordered_by_their_first_value(path, type, ascending, sortable):
    client = SearchClient.alone()
    client.do(f"FT.CREATE index ON JSON SCHEMA {path} AS f {type} {sortable}")
    check(client, lambda key, value: client.run("JSON.SET", key, "$", f'{{"f":{value}}}'), ascending, "[]")
