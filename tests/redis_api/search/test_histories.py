"""An index answers the same however it came to be: at once, altered, backfilled, merged, or in the format of 0.4.0."""

import asyncio
import itertools
from random import Random
from unittest.mock import AsyncMock

import pytest

from elastickv.redis_api.search.upkeep.backfill_job import Rewriting
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient, floats
from tests.kit.old_layouts import load_recorded

FIELDS = {
    "price": "NUMERIC SORTABLE",
    "title": "TEXT WEIGHT 3",
    "body": "TEXT",
    "point": "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
}
WORDS = ("kettle", "kettles", "red", "ΟΔΟΣ", "οδοσήμανση", "filler", "filler")
SEARCHES = [
    *[("kettle | red", "SCORER", scorer) for scorer in ("BM25STD", "BM25", "TFIDF", "TFIDF.DOCNORM", "DISMAX")],
    ("@price:[10 60] ~kettles",),
    ("@point:[VECTOR_RANGE 0.001 $v]", "PARAMS", 2, "v", floats(52.5, 13.4)),
]
GREEK = ("ΟΔΟΣ*",)


@pytest.fixture
def client(node):
    THRESHOLDS.block_rows, THRESHOLDS.merged_segments, THRESHOLDS.filled_documents = 8, 2, 4
    return SearchClient(node)


def write(client, numbers, names=FIELDS):
    for number in numbers:
        rng = Random(number)
        values = {name: " ".join(rng.choices(WORDS, k=rng.randint(1, 6))) for name in ("title", "body")}
        values |= {"price": number, "point": floats(rng.gauss(52.5, 0.03), rng.gauss(13.4, 0.03))}
        client.run("HSET", number, *itertools.chain(*((name, values[name]) for name in names)))


def create(client, index, names):
    client.do(f"FT.CREATE {index} SCHEMA " + " ".join(f"{name} {FIELDS[name]}" for name in names))


def answers(client, index, searches=(*SEARCHES, GREEK)):
    found = {}
    for search in searches:
        total, *reply = client.run("FT.SEARCH", index, *search, "NOCONTENT", "WITHSCORES", "LIMIT", 0, 99, "DIALECT", 2)
        assert total
        found |= {(search, key): float(score) for key, score in zip(reply[::2], reply[1::2], strict=True)}
    return found


@pytest.mark.parametrize("names", list(itertools.permutations(FIELDS))[::3], ids=" ".join)
async def test_fields_may_be_added_in_any_order(client, names):
    """Documents lack the fields that come later, so their segments stay as they are until they are merged."""
    for count, name in enumerate(names, 1):
        client.do(f"FT.ALTER index SCHEMA ADD {name} {FIELDS[name]}") if count > 1 else create(client, "index", [name])
        write(client, range(16 * count - 16, 16 * count), names[:count])
        await client.upkeep()
    create(client, "backfilled", names)
    await client.upkeep()
    expected = answers(client, "backfilled")
    assert answers(client, "index") == pytest.approx(expected)
    client.do("FLUSHALL")
    create(client, "unsealed", names)
    for count in range(1, 5):
        write(client, range(16 * count - 16, 16 * count), names[:count])
    assert answers(client, "unsealed") == pytest.approx(expected)


with_old_segments = pytest.mark.parametrize(
    ("recording", "names"), [("segments-of-all-types", list(FIELDS)), ("segments-without-weights", ["price", "body"])]
)


@with_old_segments
async def test_outdated_segments_are_merged_while_they_wait_for_their_rewriting(client, monkeypatch, recording, names):
    monkeypatch.setattr(Rewriting, "step", AsyncMock(return_value=False))
    searches = SEARCHES if "point" in names else SEARCHES[:-1]
    load_recorded(client, recording)
    before = answers(client, "index", searches)
    await client.upkeep()
    assert 0 < client.info("outdated_segments") == client.info("segments") < 8
    assert answers(client, "index", searches) == pytest.approx(before)


@with_old_segments
async def test_an_index_with_outdated_segments_is_rewritten_and_stays_searchable(client, recording, names):
    searches = SEARCHES if "point" in names else SEARCHES[:-1]
    load_recorded(client, recording)
    assert client.info("outdated_segments") == 8
    before = answers(client, "index", searches)
    for _ in range(300):
        assert answers(client, "index", searches) == pytest.approx(before)
        if not client.info("outdated_segments"):
            break
        for _ in range(10):
            await asyncio.sleep(0)
    assert (client.info("outdated_segments"), client.info("num_docs")) == (0, 64)
    create(client, "new", names)
    await client.upkeep()
    assert answers(client, "index", [*searches, GREEK]) == pytest.approx(answers(client, "new", [*searches, GREEK]))
