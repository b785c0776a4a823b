"""Searches remember the rows that have expired, and still hide exactly these."""

from random import Random

import pytest

from elastickv.kv.keyspace import prefix_end, read_u64
from elastickv.kv.views.view import View
from elastickv.redis_api.search.execution.context import SearchContext
from elastickv.redis_api.search.execution.due_rows import due_rows
from elastickv.redis_api.search.query.options import QueryOptions
from elastickv.redis_api.search.rows.layout import DEADLINE, KEY, OF_FIELD
from elastickv.redis_api.values.database import Databases
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient
from tests.kit.compiled import needs_source


def records_under(view, prefix):
    return [(key[len(prefix) :], value) for key, value in view.scan(prefix, prefix_end(prefix))]


@needs_source
@pytest.mark.parametrize("write", ["DEL k{}", "HSET k{} text shoe"])
async def test_searches_do_not_read_a_record_for_each_expired_document(node, monkeypatch, write):
    THRESHOLDS.remembered_deadlines, THRESHOLDS.many_elements = 8, 100
    client, read_keys, scan = SearchClient(node), [], View.scan
    client.do("FT.CREATE index SCHEMA text TEXT")
    for number in range(300):
        client.do(f"HSET k{number} text shoe", f"PEXPIRE k{number} 100")
    prefix = client.state.indexes.all[0].prefix + DEADLINE
    client.store.clock.advance(1)
    client.do("CLIENT PAUSE 100000 WRITE")  # this stops expiry
    client.sleep(1000)
    totals = []

    def noting_scan(view, start, end, *, reverse=False):
        for pair in scan(view, start, end, reverse=reverse):
            read_keys.append(pair[0])
            yield pair

    for number in range(4):
        client.do(write.format(number))
        read_keys.clear()
        with monkeypatch.context() as patch:
            patch.setattr(View, "scan", noting_scan)
            totals.append(client.ask("FT.SEARCH", "index", "shoe", "LIMIT", 0, 0) or await client.later())
        assert not number or 0 < sum(key.startswith(prefix) for key in read_keys) < 50
    assert totals == [b"*1\r\n:%d\r\n" % (count if "HSET" in write else 0) for count in (1, 2, 3, 4)]


def assert_due_rows_are_right(client, snapshot):
    [index], databases = client.state.indexes.all, Databases(snapshot, 1, Random(0))
    context = SearchContext(databases.numbered[0], client.state.search_cache, index, QueryOptions(), int, 0)
    live = {read_u64(record) for _, record in records_under(snapshot, index.prefix + KEY)}
    due = [key for key, _ in records_under(snapshot, index.prefix + DEADLINE) if read_u64(key) <= snapshot.now_ms]
    for numbers, suffix in zip(due_rows(context), (b"", OF_FIELD), strict=True):
        expected = sorted(read_u64(key, 8) for key in due if key[16:] == suffix)
        assert [number for number in numbers.tolist() if number in live] == expected


@pytest.mark.parametrize("seed", range(4))
def test_earlier_and_later_states_share_what_is_remembered(seed):
    """The clock goes back, writes are dropped, and searches have old snapshots."""
    rng = Random(seed)
    THRESHOLDS.remembered_deadlines = rng.choice([1, 2, 3])
    client, snapshots = SearchClient.alone(), []
    client.do("FT.CREATE index SCHEMA text TEXT")
    view = client.store.view

    def some_write():
        key, ttl_ms = f"k{rng.randrange(40)}", rng.randrange(1, 30)
        return rng.choice(
            [
                [f"HSET {key} text shoe other 1", f"PEXPIRE {key} {ttl_ms}"],
                [f"HSET {key} text shoe other 1", f"HPEXPIRE {key} {ttl_ms} FIELDS 1 text"],
                [f"PEXPIRE {key} {ttl_ms}"],
                [f"PERSIST {key}"],
                [f"DEL {key}"],
            ]
        )

    for _ in range(300):
        client.sleep(-40 if rng.random() < 0.03 else rng.randrange(6))
        if rng.random() < 0.2:
            for line in some_write() + some_write():
                client.router.execute(client.call, line.encode().split())
            assert_due_rows_are_right(client, client.store.fixed_view(lambda: None))
            view.forming.clear()
            client.state.reload()
        client.do(*some_write())
        snapshots = [*snapshots[-10:], client.store.fixed_view(lambda: None)]
        assert_due_rows_are_right(client, rng.choice(snapshots))
        assert_due_rows_are_right(client, snapshots[-1])
