"""Search finds and shows what users have typed. These properties need no model."""

import re
from itertools import accumulate
from random import Random

import pytest

from elastickv.redis_api.search.analysis.chinese import split_chinese
from elastickv.redis_api.search.query import scanner
from tests.kit.clients.searching import SearchClient
from tests.kit.old_layouts import load_recorded
from tests.kit.search.texts import escaped
from tests.kit.soak import in_soak

# ---- Chinese

LONG_WORDS = ["巧克力", "北京大学", "笔记本电脑", "中华人民共和国"]
WORDS = [*LONG_WORDS, "研究", "生命", "起源", "我们", "的", "和", "尚未", "结婚", "大学", "生活", "python"]


async def test_a_chinese_text_is_found_while_it_is_typed_from_any_of_its_words(sealing):
    rng = Random(1)
    texts = [*LONG_WORDS, "研究生命起源", *("".join(rng.choices(WORDS, k=3)) for _ in range(in_soak(12)))]
    sealing.do("FT.CREATE index LANGUAGE chinese STOPWORDS 1 的 SCHEMA t TEXT")
    for text in texts:
        sealing.run("HSET", text, "t", text)
    await sealing.upkeep()
    for text in texts:
        words = [word.decode() for run in split_chinese(text.encode()) for word in run]
        for start in accumulate(map(len, words[:-1]), initial=0):
            for end in range(start + 1, len(text) + 1):
                if not (typed := text[start:end]).endswith("的"):
                    found = sealing.keys(f"{typed}*").split()
                    assert text in found, typed
                    assert all(set(typed) - {"的"} <= set(other) for other in found), typed


@pytest.mark.parametrize("before", ["covid-19", "covid\\-19", "我们喜欢" * 40, "学习\N{FULLWIDTH COMMA}"], ids=len)
def test_a_chinese_word_may_be_unfinished_after_any_text(before):
    client = SearchClient.alone()
    client.do("FT.CREATE index LANGUAGE chinese SCHEMA t TEXT", "HSET alone t 巧克力")
    client.run("HSET", "k", "t", f"{before}巧克力")
    assert [client.keys(f"{before}{typed}*") for typed in ("巧", "巧克", "巧克力", "克")] == ["k", "k", "k", ""]
    assert client.keys("$p*", "PARAMS", 2, "p", "巧克", "INKEYS", 1, "alone") == "alone"


# ---- synonyms


def test_a_synonym_finds_the_documents_that_have_it_and_not_those_with_a_part_of_it():
    client, rng = SearchClient.alone(), Random(1)
    drawn = ("".join(rng.choices("xy1+-.# ", k=rng.randint(1, 5))).strip() for _ in range(in_soak(20)))
    for term in ["c++", ".net", "wi-fi", "c++ guide", *filter(None, drawn)]:
        for is_escaped in (False, True):
            check_synonym(client, term, is_escaped)


def check_synonym(client, term, is_escaped):
    words = re.findall(r"\w+", term)
    client.do("FLUSHALL", "FT.CREATE index SCHEMA t TEXT", "HSET plain t other")
    client.run("FT.SYNUPDATE", "index", "g", "other", escaped(term) if is_escaped else term)
    client.run("HSET", "escaped", "t", f"my {escaped(term)} book")
    client.run("HSET", "part", "t", " ".join(["vitamin", *words[:1]]) if words != [term] else "vitamin")
    expected = {"plain", "escaped"}
    if len(words) > 1 and not is_escaped:
        expected.add("unescaped")
        client.run("HSET", "unescaped", "t", f"my {term} book")
    assert set(client.keys("other").split()) == expected, term
    assert {"plain", "escaped"} <= set(client.keys(escaped(term)).split()), term


def test_a_synonym_may_have_a_number_or_several_words_with_punctuation():
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA t TEXT", "FT.SYNUPDATE index g corona covid-19 'c++ flu'", "HSET a t corona")
    client.run("HSET", "b", "t", "c\\+\\+ flu")
    assert set(client.keys("covid-19").split()) == {"a", "b"}
    assert client.keys("covid-19", "VERBATIM") == ""


def test_synonyms_without_a_letter_count_towards_the_limit_of_a_query(monkeypatch):
    client = SearchClient.alone()
    monkeypatch.setattr(scanner, "MAX_TERMS", 2)
    client.do("FT.CREATE index SCHEMA t TEXT", "FT.SYNUPDATE index g smile :-) ;-)")
    assert "2 words" in client.refusal("FT.SEARCH index smile")


# ---- spellings

SPELLINGS = [
    "δρόμος",
    "ΚΟΣΜΟΣ",
    "Δσ",
    "5\N{MICRO SIGN}m",
    "Wa\u017fser",
    "\u0130zmir",
    "βι\u03d0λίο",
    "\u1c80ода",
    "fish",
]
"""Each but the last has a letter that is replaced for comparing, or one that replaces another."""


def leaves(reply):
    if isinstance(reply, dict):
        reply = list(reply.items())
    return [leaf for part in reply for leaf in leaves(part)] if isinstance(reply, list | tuple) else [reply]


@pytest.mark.parametrize("on_json", [False, True])
async def test_each_reply_shows_a_word_as_it_was_written_in_lower_case(sealing, on_json):
    fields = "ON JSON SCHEMA $.t AS t TEXT $.t[*] AS tag TAG" if on_json else "SCHEMA t TEXT t AS tag TAG"
    sealing.do(f"FT.CREATE index {fields}")
    for key, word in [("gone", "δρόμοσ"), *enumerate(SPELLINGS)]:
        sealing.run(
            *(("JSON.SET", key, "$", f'{{"t": ["x", "{word}"]}}') if on_json else ("HSET", key, "t", f"x,{word}"))
        )
    await sealing.upkeep()
    sealing.do("DEL gone")
    sealing.run("FT.SYNUPDATE", "index", "g", "x", *SPELLINGS)
    expected = sorted(word.lower().encode() for word in ["x", *SPELLINGS])
    assert sealing.do("FT.TAGVALS index tag") == sorted(sealing.do("FT.SYNDUMP index")) == expected
    assert set(expected) <= {line.strip() for line in sealing.do("FT.EXPLAIN index x").splitlines()}
    for word in SPELLINGS:
        shown = word.lower().encode()
        assert shown in leaves(sealing.do(f"FT.SPELLCHECK index q{word}")[0][2])
        assert shown in leaves(sealing.do(f"FT.PROFILE index SEARCH QUERY %q{word}% NOCONTENT"))
        plan = sealing.do(f"FT.EXPLAIN index {word} EXPANDER SBSTEM").splitlines()
        assert all(shown.startswith(line.strip(b" +").removesuffix(b"(expanded)")) for line in plan[1:-1]), plan


def test_a_stem_is_shown_with_the_letters_of_the_query():
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA t TEXT")
    assert client.do("FT.EXPLAIN index \u017ftudies").split()[2:-1] == [
        text.encode() for text in ("\u017ftudies", "+\u017ftudi(expanded)", "\u017ftudi(expanded)")
    ]


async def test_a_word_in_an_outdated_segment_and_in_a_new_one_is_shown_once(node):
    client = SearchClient(node)
    load_recorded(client, "segment-of-a-word")
    client.do("HSET new t δρόμος")
    assert client.info("outdated_segments") == 1
    assert client.do("FT.TAGVALS index tag") == ["δρόμος".encode()]
    assert client.do("FT.SPELLCHECK index δρόμο")[0][2] == [[b"1", "δρόμος".encode()]]


async def test_a_synonym_of_format_5_has_no_spelling_but_gets_its_final_sigma(node):
    client = SearchClient(node)
    load_recorded(client, "synonyms")
    assert list(client.do("FT.SYNDUMP index")) == [b"so", "δρόμος".encode()]


# ---- highlights

ALTERNATIVES = [
    "red",
    "red shoe",
    "red missing",
    '"shoe box"',
    '"the red"',
    "box -red",
    "sh* @n:[0 0]",
    "lid (red|x y)",
]


async def test_a_union_marks_what_its_matching_alternatives_mark_by_themselves(sealing):
    rng = Random(1)
    sealing.do("FT.CREATE index SCHEMA t TEXT n NUMERIC")
    for number in range(12):
        text = " ".join(rng.sample(["red", "shoe", "box", "the", "lid", "x"], 4))
        sealing.run("HSET", number, "t", text, "n", number % 2)
    await sealing.upkeep()

    def marks(query):
        _, *reply = sealing.run("FT.SEARCH", "index", query, "HIGHLIGHT", "LIMIT", 0, 99, "DIALECT", 2)
        texts = {key: values[1] for key, values in zip(reply[::2], reply[1::2], strict=True)}
        return {(key, word) for key, text in texts.items() for word in re.findall(rb"<b>(\w+)", text)}

    alone = {query: marks(query) for query in ALTERNATIVES}
    for _ in range(in_soak(20)):
        chosen = [f"({query})" for query in rng.sample(ALTERNATIVES, rng.randint(2, 3))]
        expected = set().union(*(alone[query[1:-1]] for query in chosen))
        assert marks("|".join(chosen)) == marks(" ".join(f"~{query}" for query in chosen)) == expected, chosen
