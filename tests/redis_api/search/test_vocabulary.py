"""FT.TAGVALS, spelling, synonyms, phonetic matching and Chinese."""

from random import Random

import pytest
from xxhash import xxh3_64_hexdigest

from elastickv.redis_api.search.analysis.chinese import split_chinese
from elastickv.redis_api.search.analysis.phonetics import phonetic_codes
from tests.kit.clients.searching import SearchClient


async def test_tagvals_has_only_the_tags_of_live_documents(sealing):
    sealing.do("FT.CREATE index SCHEMA tag TAG tag AS exact TAG CASESENSITIVE t TEXT")
    sealing.do("HSET a tag 'Red, blue'", "HSET b tag red,gone", "HSET c tag late", "PEXPIRE c 10")
    await sealing.upkeep()
    sealing.do("DEL b")
    sealing.sleep(11)
    assert sealing.do("FT.TAGVALS index tag") == [b"blue", b"red"]
    assert sealing.do("FT.TAGVALS index exact") == [b"Red", b"blue"]
    assert (sealing.refusal("FT.TAGVALS index t"), sealing.refusal("FT.TAGVALS index x")) == (
        "Not a tag field",
        "No such field",
    )


async def test_spellcheck_ranks_suggestions_by_their_live_documents(sealing):
    sealing.do("FT.CREATE index SCHEMA t TEXT u TEXT", "HSET a t cart u cart", "HSET b t cart", "HSET c u card")
    sealing.do("HSET d t carz", "HSET e t other", "FT.DICTADD words Carp CART", "FT.DICTADD names Carz")
    await sealing.upkeep()
    sealing.do("DEL d")
    found = [[b"0.5", b"cart"], [b"0.25", b"card"]]
    assert sealing.do("FT.SPELLCHECK index 'the cart Carz ca* xyz'") == [
        [b"TERM", b"carz", found],
        [b"TERM", b"xyz", []],
    ]
    assert sealing.do("FT.SPELLCHECK index @t:cazz DISTANCE 2")[0][2] == found[:1]
    assert sealing.do("FT.SPELLCHECK index carz TERMS INCLUDE words")[0][2] == [*found, [b"0", b"Carp"]]
    assert sealing.do("FT.SPELLCHECK index carz TERMS EXCLUDE names") == []
    sealing.call.protocol = 3
    assert sealing.do("FT.SPELLCHECK index carz") == {b"results": {b"carz": [{b"cart": 0.5}, {b"card": 0.25}]}}


def test_a_dictionary_belongs_to_its_database():
    client = SearchClient.alone()
    assert (client.do("FT.DICTADD words b a b c"), client.do("FT.DICTDEL words c d")) == (3, 1)
    assert client.do("SWAPDB 0 1", "FT.DICTDUMP words") == []
    assert client.do("FLUSHDB", "SELECT 1", "FT.DICTDUMP words") == [b"a", b"b"]
    assert client.do("FLUSHDB", "FT.DICTDUMP words") == []
    while client.store.run(lambda _: client.databases.purge(100)):
        pass
    assert client.stored_elements() == 0


def test_synonyms_hold_at_once_and_only_within_a_group():
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA t TEXT", "HSET b t couch", "HSET a t sofa", "HSET c t 'day bed'", "HSET d t bed")
    client.do(
        "FT.SYNUPDATE index seats Sofa",
        "FT.SYNUPDATE index seats couch sofa",
        "FT.SYNUPDATE index beds couch 'day bed'",
    )
    assert client.do("FT.SYNDUMP index") == {b"sofa": [b"seats"], b"couch": [b"seats", b"beds"], b"day bed": [b"beds"]}
    assert (set(client.keys("sofa").split()), set(client.keys("couch").split())) == ({"a", "b"}, {"a", "b", "c"})
    assert client.keys("-couch") == "d"
    assert client.keys('"sofa"') == client.keys("sofa", "VERBATIM") == client.keys("sofa", "EXPANDER", "SBSTEM") == "a"
    assert client.do("FT.DROPINDEX index", "FT.CREATE index SCHEMA t TEXT", "FT.SYNDUMP index") == {}


@pytest.mark.parametrize(
    ("command", "reason"),
    [
        ("FT.SYNUPDATE index g a " + "x" * 257, "1 to 256 bytes"),
        ("FT.SYNUPDATE index g " + " ".join(map(str, range(257))), "256 terms at most"),
        ("FT.DICTADD words a ''", "1 to 256 bytes"),
        ("FT.SPELLCHECK index x TERMS INCLUDE words", "Dict does not exist: words"),
        ("FT.SPELLCHECK index " + "|".join(map(str, range(65))), "64 words"),
        ("FT.SEARCH index x=>{$phonetic:true}", "needs a field with PHONETIC"),
    ],
    ids=lambda text: text[:30],
)
def test_a_refused_command_changes_nothing(command, reason):
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA t TEXT")
    assert reason in client.refusal(command)
    assert (client.do("FT.SYNDUMP index"), client.do("FT.DICTDUMP words")) == ({}, [])


async def test_a_phonetic_field_finds_names_that_sound_alike(sealing):
    sealing.do("FT.CREATE index SCHEMA name TEXT PHONETIC dm:en note TEXT")
    sealing.do("HSET a name 'Filip Meyer'", "HSET b name 'Philip Maier'", "HSET c note Filip", "HSET d name 123")
    await sealing.upkeep()
    assert sealing.keys("philip") == sealing.keys("(philip maier)=>{$slop: 0; $phonetic: true}") == "b a"
    assert sealing.keys("@name:(philip)=>{$phonetic: false}") == sealing.keys("philip", "VERBATIM") == "b"
    assert sealing.keys("456") == ""


async def test_chinese_is_split_in_documents_and_queries(sealing):
    sealing.do(
        "FT.CREATE index LANGUAGE chinese SCHEMA t TEXT", "HSET a t 我们学习数学，也学Python。", "HSET b t 数学很难学习"
    )
    await sealing.upkeep()
    assert set(sealing.keys("学习数学？").split()) == {"a", "b"}
    assert sealing.keys('"学习数学"') == sealing.keys("python") == sealing.keys("我们学*") == "a"
    assert sealing.keys("习") == sealing.keys("。") == ""
    assert (
        sealing.do("FT.SEARCH index 数学python HIGHLIGHT")[2][1].decode() == "我们学习<b>数学</b>，也学<b>Python</b>。"
    )


def test_the_stored_output_of_the_libraries_stays_the_same():
    """Segments have these codes and words. Another release of a library that changes them needs a migration."""
    assert phonetic_codes(b"smith schmidt xavier catherine kathryn al".split()) == [
        b"SM0",
        b"XMT",
        b"SF",
        b"K0RN",
        b"K0RN",
        b"",
    ]
    rng = Random(1)
    words = ["".join(rng.choices("abcdefghijklmnopqrstuvwxyzaeiouchçñß -1", k=3 + n % 6)).encode() for n in range(3000)]
    text = "".join(rng.choices("的一是不了人我在有他这中大来上国个到说们为子和你地出道也时年学生数据", k=5000)).encode()
    outputs = (phonetic_codes(words), [word for run in split_chinese(text) for word in run])
    assert [xxh3_64_hexdigest(b" ".join(output)) for output in outputs] == ["8a60c3baed718d1d", "87116d5549c4337e"]


def test_a_chinese_query_ignores_punctuation_and_keeps_a_prefix_that_is_a_stop_word():
    client, comma = SearchClient.alone(), "\N{FULLWIDTH COMMA}"
    client.do("FT.CREATE index LANGUAGE chinese SCHEMA t TEXT", "HSET a t 学习数学theory")
    assert client.keys(f"学习 {comma} 数学") == client.keys("the*") == client.keys("数学the*") == "a"
    assert client.keys("数学in*") == client.keys("数学 $p", "PARAMS", 2, "p", comma) == ""


def test_spellcheck_accepts_a_code_whose_words_a_document_has():
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA t TEXT", "HSET a t XJ-900")
    assert client.do("FT.SPELLCHECK index XJ-900") == []
    assert client.do("FT.SPELLCHECK index XJ-901") == [[b"TERM", b"901", [[b"1", b"900"]]]]
