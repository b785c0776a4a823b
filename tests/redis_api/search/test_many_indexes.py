"""A change of one index does no work for the others, and leaves the leader with what it would read from the catalog."""

from contextlib import suppress
from random import Random

import orjson
import pytest

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.rows import catalog, tallies
from elastickv.redis_api.search.upkeep.visits import Visits
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient
from tests.kit.event_loop import pass_time
from tests.kit.eventually import turns


def create(name, prefix, idle_seconds=1000):
    return f"FT.CREATE {name} PREFIX 1 '{prefix}' TEMPORARY {idle_seconds} SCHEMA n NUMERIC"


async def test_the_life_of_an_index_visits_reads_and_encodes_no_other_index(node, monkeypatch):
    client, touched = SearchClient(node), set()
    client.do(*(create(f"other{number}", f"other{number}:") for number in range(20)))
    await turns(100)
    others = set(client.state.indexes.tallies.by_prefix)

    def watch(owner, name, prefix_of):
        original = getattr(owner, name)
        monkeypatch.setattr(owner, name, lambda *given: touched.add(prefix_of(*given)) or original(*given))

    watch(Visits, "add", lambda _, prefix: prefix)
    watch(tallies, "_tally", lambda _, prefix: prefix)
    watch(catalog, "_encode", lambda listing: catalog.prefix_of(listing.incarnation))
    for command in (
        create("index", "d:"),
        "FT.ALTER index SCHEMA ADD tag TAG",
        "FT.ALIASADD alias index",
        "FT.ALIASDEL alias",
        "FT.DROPINDEX index",
        create("brief", "d:", 1),
        "HSET d:1 n 1",
    ):
        client.do(command)
        await client.upkeep()
    await pass_time(0.3)
    client.store.clock.advance(1)
    await pass_time(0.3)
    await client.upkeep()
    assert (set(client.state.indexes.by_prefix), client.do("DBSIZE")) == (others, 0)
    assert (len(touched), touched & others) == (2, set())


@pytest.mark.parametrize("few_prefixes", [1, 3])
def test_after_any_changes_the_leader_has_what_the_catalog_says(few_prefixes):
    THRESHOLDS.few_prefixes = few_prefixes
    client, rng = SearchClient.alone(), Random(few_prefixes)
    indexes = client.state.indexes
    prefixes = ["", "a", "ab:", "ab:c", "ac:", "b:1", "b:2", "cdefgh:", "cdefgi:"]
    for number in range(300):
        name, alias = f"i{rng.randrange(8)}", f"alias{rng.randrange(3)}"
        command = rng.choice(
            [
                *[create(name, rng.choice(prefixes))] * 4,
                *[f"FT.DROPINDEX {name}"] * 3,
                f"FT.ALTER {name} SCHEMA ADD f{number} TAG",
                f"FT.ALIASUPDATE {alias} {name}",
                f"FT.ALIASDEL {alias}",
                rng.choice(["SELECT 0", "SELECT 1", "SWAPDB 0 1", "FLUSHDB"]),
            ]
        )
        with suppress(RedisError):
            client.do(command)
        stored = orjson.loads(client.store.view.get(catalog.CATALOG_KEY) or b"[]")
        cached = catalog.read_catalog(client.store.view)
        assert [index.listing for index in indexes.all] == cached.listings
        assert [(one.incarnation, len(one.aliases)) for one in cached.listings] == [(r[2], len(r[4])) for r in stored]
        assert cached.alias_count == sum(len(row[4]) for row in stored)
        assert set(indexes.tallies.by_prefix) == set(indexes.by_prefix)
        for db in client.databases.numbered[:2]:
            own = [index for index in indexes.all if index.listing.generation == db.generation]
            assert len(db.indexed_prefixes) <= min(few_prefixes, len(own))
            for key in [prefix.encode() + b"x" for prefix in prefixes]:
                covering = {index.prefix for index in own if key.startswith(index.definition.prefixes)}
                found = indexes.covering(db, db.physical(key)) if db.may_be_indexed(key, 0) else []
                assert sorted(index.prefix for index in found) == sorted(covering)
                assert all(index is indexes.by_prefix[index.prefix] for index in found)


def test_writes_stop_paying_for_the_prefix_of_a_dropped_index():
    client = SearchClient.alone()
    client.do(*(create(f"i{number}", f"tenant:{number}:") for number in range(20)))
    db = client.databases.numbered[0]
    client.do(create("all", ""))
    assert db.may_be_indexed(b"session", 0)
    client.do("FT.DROPINDEX all")
    assert not db.may_be_indexed(b"session", 0)
    client.do(*(f"FT.DROPINDEX i{number}" for number in range(1, 20)))
    assert db.indexed_prefixes == (b"tenant:0:",)
