"""HIGHLIGHT and SUMMARIZE."""

import json
import re
from random import Random

import pytest

from tests.kit.clients.searching import SearchClient

TEXT = "The Runner runs, <i>RUNNING</i> to Zoë's sofa\\-bed."


@pytest.fixture
def client():
    client = SearchClient.alone()
    client.do(
        "FT.CREATE index SCHEMA body AS text TEXT PHONETIC dm:en title TEXT tag TAG",
        "FT.SYNUPDATE index g jogger runner",
    )
    client.run("HSET", "k", "body", TEXT, "title", "Run!", "tag", "run")
    return client


def values(client, query, options):
    flat = [word.decode() for word in client.run("FT.SEARCH", "index", query, "DIALECT", 2, *options.split())[2]]
    return dict(zip(flat[::2], flat[1::2], strict=True))


@pytest.mark.parametrize(
    ("query", "marked"),
    [
        ("the run", "runs RUNNING"),
        ("runn*", "Runner RUNNING"),
        ("%zoe% *bed", "Zoë sofa\\-bed"),
        ("jogger", "Runner"),
        ("runnur", "Runner"),
        ('"the runner"', "The Runner"),
        ("runner -(runs missing) ~t*", "Runner"),
        ("(runner missing)|runs", "runs RUNNING"),
        ("@title:run @tag:{run}", ""),
    ],
)
def test_the_words_that_the_query_finds_are_marked_and_nothing_else_changes(client, query, marked):
    text = values(client, query, "HIGHLIGHT TAGS [ ]")["body"]
    assert (" ".join(re.findall(r"\[(.*?)\]", text)), re.sub(r"[\[\]]", "", text)) == (marked, TEXT)


def test_each_option_concerns_its_own_fields(client):
    assert values(client, "run", "HIGHLIGHT FIELDS 1 title") == {"body": TEXT, "title": "<b>Run</b>!", "tag": "run"}
    options = "RETURN 4 text AS short title SUMMARIZE FIELDS 1 text LEN 1 FRAGS 1"
    assert values(client, "run", options) == {"short": "runs... ", "title": "Run!"}


def test_a_summary_has_the_best_fragments_in_the_order_of_the_text(client):
    client.run("HSET", "k", "title", "1 red 2 3 4 5 red red\r\n6 7 8 9 red fox 10 11")
    assert values(client, "red fox", "SUMMARIZE LEN 4 FRAGS 1")["title"] == "9 red fox 10... "
    summary = values(client, "red fox", "SUMMARIZE LEN 4 FRAGS 2 SEPARATOR | HIGHLIGHT TAGS [ ]")
    assert (summary["title"], summary["body"]) == ("5 [red] [red] 6|9 [red] [fox] 10|", "The Runner runs, <i")


def test_fragments_have_each_match_once_and_never_overlap(client):
    rng = Random(1)
    for length in range(1, 30):
        words = [f"{rng.choice('xyyy')}{number}" for number in range(60)]
        client.run("HSET", "k", "title", " ".join(words))
        fragments = [
            part.split() for part in values(client, "x*", f"SUMMARIZE LEN {length} FRAGS 99")["title"].split("... ")
        ]
        shown = [word for fragment in fragments for word in fragment]
        assert shown == [word for word in words if word[0] == "x" or word in shown]
        assert max(map(len, fragments)) <= length


def test_json_stays_valid(client):
    client.do("FT.DROPINDEX index DD", "FT.CREATE index ON JSON SCHEMA $.a AS a TEXT $.b AS b TEXT")
    client.run("JSON.SET", "k", "$", json.dumps({"a": "[red", "b": ["x\nred", "y"]}))
    marked = values(client, "red", 'RETURN 2 a b HIGHLIGHT TAGS " "')
    assert (marked["a"], json.loads(marked["b"])) == ('["red"', ['x\n"red"', "y"])
    assert values(client, "red", "RETURN 1 $.a HIGHLIGHT DIALECT 3") == {"$.a": '["[<b>red</b>"]'}
    assert "need RETURN" in client.refusal("FT.SEARCH index red HIGHLIGHT")


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ("HIGHLIGHT FIELDS 1 no", "'no' is not in schema"),
        ("HIGHLIGHT TAGS a", "TAGS lacks"),
        ("SUMMARIZE FRAGS 1001", "1 to 1000"),
        ("SUMMARIZE SEPARATOR " + "." * 257, "256 bytes"),
    ],
    ids=lambda text: text[:25],
)
def test_wrong_options_are_refused(client, options, reason):
    assert reason in client.refusal(f"FT.SEARCH index run {options}")


def test_the_key_is_not_mistaken_for_a_field_of_the_same_name(client):
    client.do("FT.DROPINDEX index DD", "FT.CREATE index ON JSON SCHEMA $.a AS __key TEXT")
    client.run("JSON.SET", "k", "$", '{"a": "red"}')
    assert values(client, "red", "RETURN 1 __key HIGHLIGHT DIALECT 3") == {"__key": "k"}
