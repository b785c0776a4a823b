"""No condition vanishes, and no value changes the meaning of a query. These properties need no model of search."""

from itertools import chain
from random import Random

import pytest

from tests.kit.clients.searching import SearchClient
from tests.kit.search.texts import escaped
from tests.kit.search.thresholds import small_thresholds
from tests.kit.soak import in_soak
from tests.kit.thresholds import thresholds

ALPHABETS = (
    "abcs",
    "äßéœ",
    "σςοδΐ",
    "iİıI",
    "дёжя",
    "ǆǅǰŉ",
    "µμſﬁ",
    "եւև",
    "აბგ",
    "中文字",
    "שלום",
    "नमस्ते",
    "019x",
    "a😀e\u0301",
)
STOP_WORDS = ("Will", "IT", "at", "NO", "a", "or")
SIGNS = "-.@$*|{}()[]'\"%~:;!?=<>&#/\\ "


@pytest.fixture
def client():
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA title TEXT body TEXT tag TAG")
    return client


def bound(client, query, value, *options):
    return client.keys(query, "PARAMS", 2, "p", value, *options)


# ---- examples -------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("condition", ["@title:$p", '@title:("Will")', '@title:"$p"', "$p"])
def test_a_stop_word_that_is_bound_or_quoted_is_searched(client, condition):
    client.do(*(f"HSET {name} title {name} tag open" for name in ("Will", "Ada", "Bob")))
    assert bound(client, f"{condition} @tag:{{open}}", "Will") == "Will"
    assert bound(client, f"-{condition} @tag:{{open}}", "Will") == "Ada Bob"


def test_a_stop_word_at_the_end_of_a_phrase_is_searched(client):
    client.do("HSET a title 'vitamin A'", "HSET c title 'a vitamin C'")
    assert client.keys('"vitamin a"') == "a"


@pytest.mark.parametrize(
    "query",
    [
        "@title:(tea) green",
        '@title:"tea" green',
        "@title:te* green",
        "@title:tea @tag:{x} green",
        "@title:(tea) -black",
        "@title:tea -black",
    ],
)
def test_in_dialect_1_a_field_does_not_capture_later_parts(client, query):
    client.do(*(f"HSET {colour} title tea body {colour} tag x" for colour in ("green", "black")))
    assert client.keys(query, "DIALECT", 1) == "green"


@pytest.mark.parametrize(
    ("query", "value", "keys"),
    [
        ("@tag:{$p}", "ada-l@example.com", "mail"),
        ("@tag:{$p}", r"ada\-l\@example\.com", "mail"),
        ("@tag:{w'$p'}", "ad?*", "mail"),
        ("w'$p'", "l?tt*", "mail"),
        ("@tag:{$p}", r"C:\temp\.cache", "path"),
        (r"@tag:{C\:\temp\\.cache}", "", "path"),
        ("@tag:{$p}", "ada* | *", ""),
    ],
)
def test_parameters_work_with_and_without_escapes(client, query, value, keys):
    client.run("HSET", "mail", "title", "letter", "tag", "ada-l@example.com")
    client.run("HSET", "path", "tag", r"C:\temp\.cache")
    assert bound(client, query, value) == keys


@pytest.mark.parametrize("dialect", [1, 2])
@pytest.mark.parametrize("text", ["XJ-900", "covid-19", "2024-01-15", "3.14", "-20", "v1.2-3"])
def test_a_text_with_a_number_finds_the_document_that_has_it(client, text, dialect):
    client.run("HSET", "has", "title", f"about {text} here")
    client.run("HSET", "lacks", "title", "about XJ covid 2024 14 3 v1 here")
    assert client.keys(text, "DIALECT", dialect) == client.keys(f"about {text}", "DIALECT", dialect) == "has"


def test_a_minus_negates_a_word_that_only_begins_with_a_digit(client):
    client.do("HSET has title 'car 4x4'", "HSET lacks title car")
    assert client.keys("car -4x4") == client.keys("car -(4x4)") == "lacks"


@pytest.mark.parametrize("query", ["ΘΕΣ*", "ΘΕΣΣ*", "*ΕΣΣ*", "ΟΔΟΣ", "οδος", "@tag:{ΘΕΣ*}", "istanbul"])
def test_a_letter_has_one_form_whatever_follows_it(client, query):
    client.run("HSET", "key", "title", "ΘΕΣΣΑΛΟΝΙΚΗ ΟΔΟΣ:ΕΡΜΟΥ İstanbul", "tag", "ΘΕΣΣΑΛΟΝΙΚΗ")
    assert client.keys(query) == "key"


# ---- properties -----------------------------------------------------------------------------------------------------


def cases_of(text):
    """Return the text in each case that changes its letters one for one. So ß has no SS, and the dotless i has no I."""
    upper = "".join(letter if len(letter.upper()) > 1 or letter == "ı" else letter.upper() for letter in text)
    return [text, text.lower(), upper]


def random_word(rng):
    if rng.random() < 0.2:
        return rng.choice(STOP_WORDS)
    return rng.choice(cases_of("".join(rng.choices(rng.choice(ALPHABETS), k=rng.randint(1, 4)))))


async def with_random_documents(node, rng):
    """Return a client, and the words and the tag of each key."""
    client, documents = SearchClient(node), {}
    client.do("FLUSHALL", f"FT.CREATE index LANGUAGE {rng.choice(['english', 'greek'])} SCHEMA title TEXT tag TAG")
    for key in map(str, range(12)):
        words = [random_word(rng) for _ in range(3)]
        tag = random_word(rng) + rng.choice(SIGNS) + random_word(rng)
        client.run("HSET", key, "title", rng.choice([" ", ":", ". ", "'"]).join(words), "tag", tag)
        documents[key] = words, tag
    await client.upkeep()
    return client, documents


@pytest.mark.parametrize("seed", range(in_soak(24)))
async def test_a_document_is_found_by_its_words_and_tags_and_by_their_beginnings(node, seed):
    rng = Random(seed)
    with thresholds(**small_thresholds(rng)):
        client, documents = await with_random_documents(node, rng)
        for key, (words, tag) in documents.items():
            for word in chain(*map(cases_of, words)):
                beginning = word[: rng.randint(1, len(word))]
                queries = [("$p", word), ("@title:$p", word), (f'"{word}"', "")]
                if word.lower() not in {*map(str.lower, STOP_WORDS), "as"}:  # no index has a stop word
                    queries += [(word, ""), (f"{beginning}*", ""), ("$p*", beginning)]
                for query, value in queries:
                    assert key in bound(client, query, value).split(), (query, value, words)
            for text in cases_of(tag):
                beginning = text[: rng.randint(1, len(text))]
                queries = [(escaped(text), ""), ("$p", text), ("$p", escaped(text))]
                for query, value in [*queries, (f"{escaped(beginning)}*", ""), ("$p*", beginning)]:
                    assert key in bound(client, f"@tag:{{{query}}}", value).split(), (query, value, tag)


def random_condition(rng, documents, parameters):
    words, tag = rng.choice(list(documents.values()))
    value = rng.choice([*words, *words, tag, " ".join(words[:2]), random_word(rng), rng.choice(SIGNS.strip())])
    name = f"p{len(parameters)}"
    parameters[name] = value
    forms = ["${name}", "@title:${name}", '"{text}"', '@title:("{text}")', "@tag:{{${name}}}", "@tag:{{{text}}}"]
    return rng.choice([*forms, "${name}*", "%${name}%", "w'${name}'"]).format(name=name, text=escaped(value))


@pytest.mark.parametrize("seed", range(in_soak(24)))
async def test_conditions_combine_like_sets(node, seed):
    """A further condition never adds a match, and a condition and its negation divide the documents."""
    rng = Random(seed)
    with thresholds(**small_thresholds(rng)):
        client, documents = await with_random_documents(node, rng)
        for _ in range(40):
            parameters = {}
            first, second = (random_condition(rng, documents, parameters) for _ in range(2))
            options = ["PARAMS", 4, *sum(parameters.items(), ()), "DIALECT", rng.choice([1, 2])]
            queries = first, second, f"({first}) ({second})", f"({first}) | ({second})", f"-({first})"
            of_first, of_second, *combined = (set(client.keys(query, *options).split()) for query in queries)
            assert combined == [of_first & of_second, of_first | of_second, set(documents) - of_first], (
                queries,
                options,
            )
