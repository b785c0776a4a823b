"""An index costs what its live documents cost: in space, in the time of edits, and in the time of other clients."""

import asyncio
import json
from types import SimpleNamespace

import pytest

from elastickv.kv.background import scheduler
from elastickv.kv.keyspace import EXPIRY, FIELD_EXPIRY, prefix_end
from elastickv.redis_api.search.rows import backfill, layout, writing
from elastickv.redis_api.search.upkeep import backfill_job
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient
from tests.kit.compiled import needs_source
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually, turns
from tests.kit.old_layouts import load_recorded


@pytest.fixture
async def client(node):
    return SearchClient(node)


def next_row(client):
    [tally] = client.state.indexes.tallies.by_prefix.values()
    return tally.head.next_number


def deleted_in_segments(client):
    [tally] = client.state.indexes.tallies.by_prefix.values()
    return [entry.deleted for entry in tally.manifest.segments]


def replace_rests(monkeypatch, rest):
    """Let the scheduler await `rest` in place of its short sleeps."""

    async def sleep(seconds):
        await (rest if 0 < seconds <= 0.1 else asyncio.sleep)(seconds)

    monkeypatch.setattr(scheduler, "asyncio", SimpleNamespace(**vars(asyncio) | {"sleep": sleep}))


def advance(client, seconds):
    client.store.clock.advance(seconds)
    client.store.view.now_ms = client.store.clock.wall_ms()


def stored(client):
    return b"".join(key + value for key, value in client.store.engine.data.items())


# ---- space


async def test_a_block_that_is_not_full_is_sealed_by_age(client):
    THRESHOLDS.open_block_ns = 20_000_000
    client.do("FT.CREATE index SCHEMA text TEXT", "HSET a text shoe")
    assert client.info("unsealed_rows") == 1
    await eventually(lambda: client.info("segments") == 1)
    assert (client.info("unsealed_rows"), client.keys("shoe")) == (0, "a")


@pytest.mark.parametrize("is_sealed", [False, True])
async def test_deleted_values_leave_the_index_in_time(node, client, is_sealed):
    node.server.housekeeping.idle_seconds = 0.005
    node.server.housekeeping.purge.wake()
    THRESHOLDS.open_block_ns, THRESHOLDS.deleted_data_ns = 10_000_000, 50_000_000
    client.do("FT.CREATE index SCHEMA text TEXT NOSTEM tag TAG", *(f"HSET k{n} text common tag t" for n in range(9)))
    client.do("HSET hiddenkey text hiddenword tag hiddentag")
    if is_sealed:
        await eventually(lambda: client.info("segments") == 1)
    client.do("DEL hiddenkey")
    assert b"hidden" in stored(client)
    advance(client, 1)
    await eventually(lambda: b"hidden" not in stored(client))
    [tally] = client.state.indexes.tallies.by_prefix.values()
    assert ([entry.size for entry in tally.manifest.segments], len(client.keys("common").split())) == ([9], 9)


async def test_the_operator_chooses_how_soon_deleted_values_leave(client):
    THRESHOLDS.block_rows = 9
    client.do("CONFIG SET search-erase-delay 3600", "FT.CREATE index SCHEMA n NUMERIC")
    client.do(*(f"HSET k{n} n 1" for n in range(9)))
    await client.upkeep()
    THRESHOLDS.block_rows = 1
    advance(client, 3000)
    client.do("DEL k0")
    await client.upkeep()
    assert deleted_in_segments(client) == [1]
    client.do("CONFIG SET search-erase-delay 2000")
    await eventually(lambda: deleted_in_segments(client) == [0])


def test_the_erase_delay_is_a_number_of_seconds(client):
    assert "between 1 and" in client.refusal("CONFIG SET search-erase-delay 0")
    assert "integer" in client.refusal("CONFIG SET search-erase-delay 1h")
    assert client.do("CONFIG GET search-erase-delay") == {b"search-erase-delay": b"60"}


async def test_a_cache_with_an_index_for_each_tenant_keeps_its_keys(client):
    client.do(*(f"FT.CREATE i{n} PREFIX 1 t{n}: SCHEMA text TEXT" for n in range(10)))
    client.do("CONFIG SET maxmemory 200000 maxmemory-policy allkeys-lru")
    for number in range(400):
        reply = client.ask("HSET", f"t{number % 10}:{number}", "text", "word " * 200)
        assert (reply or await client.later()) == b":1\r\n"
        await asyncio.sleep(0)
    assert client.state.memory.peak < 1.2 * 200_000
    assert client.do("DBSIZE") > 80


# ---- edits

DOCUMENT = {"views": 0, "messages": [{"text": "red", "read": False}], "owner": {"name": "ann", "age": 1}}


@pytest.mark.parametrize(
    ("path", "edit", "is_read"),
    [
        ("$.messages[*].text", "JSON.NUMINCRBY k $.views 1", False),
        ("$.messages[*].text", "JSON.NUMINCRBY k .views 1", False),
        ("$.messages[*].text", "JSON.TOGGLE k $.messages[0].read", False),
        ("$.messages[*].text", "JSON.SET k $.new 1", False),
        ("$.owner.name", "JSON.DEL k $.owner.age", False),
        ("$.owner.name", "JSON.MERGE k $.views 7", False),
        ("$.owner.name", 'JSON.MERGE k $.owner \'{"name":"bob"}\'', True),
        ("$.owner.name", "JSON.SET k $.*.name '\"bob\"'", True),
        ("$.owner.name", "JSON.STRAPPEND k $..name '\"a\"'", True),
        ("$.owner.name", "JSON.CLEAR k $[\\'views\\',\\'owner\\']", True),
        ("$..text", "JSON.SET k $.owner.text '\"blue\"'", True),
        ("$.messages[0].text", 'JSON.ARRINSERT k $.messages 0 \'{"text":"blue"}\'', True),
        ("'$.messages[?(@.read==false)].text'", "JSON.TOGGLE k $.messages[0].read", True),
    ],
)
def test_only_an_edit_that_may_change_the_row_reads_the_document(client, monkeypatch, path, edit, is_read):
    client.do(f"FT.CREATE index ON JSON SCHEMA {path} AS field TEXT")
    client.run("JSON.SET", "k", "$", json.dumps(DOCUMENT))
    rows, open_content, reads = next_row(client), writing.open_content, []
    monkeypatch.setattr(writing, "open_content", lambda *arguments: reads.append(1) or open_content(*arguments))
    client.do(edit)
    assert next_row(client) == rows + is_read
    assert len(reads) <= is_read


@pytest.mark.parametrize(("write", "documents"), [("HSET k other 1", 1), ("JSON.SET k $ 1", 0)])
def test_a_key_that_replaces_an_expired_one_is_not_taken_for_an_edit(client, write, documents):
    client.do("FT.CREATE index SCHEMA text TEXT", "HSET k text shoe", "PEXPIRE k 10")
    advance(client, 1)
    client.do(write)
    assert (client.keys("shoe"), client.keys("*"), client.info("num_docs")) == ("", "k" * documents, documents)


@pytest.mark.parametrize("is_sealed", [False, True])
@pytest.mark.parametrize(
    ("words", "expire", "persist"),
    [
        (1000, "PEXPIRE {} {}", "PERSIST {}"),
        (1, "PEXPIRE {} {}", "PERSIST {}"),
        (1, "HPEXPIRE {} {} FIELDS 1 text", "HPERSIST {} FIELDS 1 text"),
        (1000, "HPEXPIRE {} {} FIELDS 1 text", "HPERSIST {} FIELDS 1 text"),
        (1, "HPEXPIRE {} {} FIELDS 2 text other", "HPERSIST {} FIELDS 1 text"),
    ],
)
async def test_a_deadline_changes_without_a_new_row(client, is_sealed, words, expire, persist):
    THRESHOLDS.block_rows = 1 if is_sealed else 100
    client.do("FT.CREATE index SCHEMA text TEXT")
    for key in "abc":
        client.run("HSET", key, "text", "shoe " * words, "other", 1)
    await client.upkeep()
    client.do(*(expire.format(key, 100) for key in "abc"), expire.format("b", 2000), persist.format("c"))
    assert next_row(client) == 4
    found = [client.keys("shoe")]
    for _ in range(2):
        advance(client, 1)
        found.append(client.keys("shoe"))
    assert found == ["a b c", "b c", "c"]


def test_the_deadlines_of_a_document_leave_with_it(client):
    client.do("FT.CREATE index SCHEMA text TEXT", "HSET k text shoe other 1", "PEXPIRE k 100")
    client.do("HPEXPIRE k 100 FIELDS 1 text", "PEXPIRE k 200", "HSETEX k PX 50 FIELDS 1 text hat")
    prefix = client.state.indexes.all[0].prefix + layout.DEADLINE
    assert sum(key.startswith(prefix) for key in client.store.engine.data) == 2
    client.do("DEL k")
    assert not any(key.startswith(prefix) for key in client.store.engine.data)


@pytest.mark.parametrize(
    ("recording", "expire"),
    [
        ("large-rows", "PEXPIRE {} {}"),
        ("small-rows", "PEXPIRE {} {}"),
        ("rows-with-field-deadlines", "HPEXPIRE {} {} FIELDS 1 text"),
    ],
)
def test_an_old_row_has_its_deadline_and_keeps_it_until_it_changes(client, recording, expire):
    load_recorded(client, recording)
    assert (next_row(client), client.keys("shoe")) == (6, "c a b")
    client.do(expire.format("b", 5000), expire.format("b", 6000), expire.format("c", 100))
    advance(client, 1)
    assert (next_row(client), client.keys("shoe")) == (7, "b")


# ---- expiry


def write_expiring(client, count):
    client.do("FT.CREATE index SCHEMA text TEXT", "FT.CREATE some PREFIX 1 k1 SCHEMA text TAG", "HSET stays text shoe")
    for number in range(count):
        client.do(f"HSET k{number} text shoe other 1", f"PEXPIRE k{number} {100 + number % 7}")
        if number % 5 == 0:
            client.do(f"HPEXPIRE k{number} 5000 FIELDS 1 text")
    advance(client, 1)


@needs_source
async def test_expiry_changes_the_head_of_an_index_once_for_many_keys(node, client, monkeypatch):
    write_expiring(client, 320)
    heads, head_format = [], writing.HEAD_FORMAT
    counting = SimpleNamespace(unpack=head_format.unpack, pack=lambda *head: heads.append(1) or head_format.pack(*head))
    monkeypatch.setattr(writing, "HEAD_FORMAT", counting)
    assert await node.server.housekeeping.expire(1000) == 320
    assert 0 < len(heads) <= 20
    assert (client.keys("shoe"), client.info("num_docs"), client.info("num_docs", "some")) == ("stays", 1, 0)


@pytest.mark.parametrize("block_rows", [1, 7, 256])
def test_keys_that_expire_together_leave_the_records_of_keys_that_expire_one_by_one(block_rows):
    THRESHOLDS.block_rows, THRESHOLDS.unsealed_blocks = block_rows, 1000

    def records_after_expiry(is_one_by_one):
        client = SearchClient.alone()
        write_expiring(client, 100)
        if is_one_by_one:
            expiry = client.store.view.scan(EXPIRY, prefix_end(EXPIRY))
            client.do(*(f"DEL {key[key.rindex(b'k') :].decode()}" for key, _ in list(expiry)))
        else:
            assert client.databases.expire_due(1000) == 100
            client.do("PING")
        prefixes = tuple(index.prefix for index in client.state.indexes.all)
        return {key: value for key, value in client.store.view.scan(b"\0", b"") if key.startswith(prefixes)}

    assert records_after_expiry(False) == records_after_expiry(True)


@pytest.mark.parametrize("expire", ["PEXPIRE k{} 100", "HPEXPIRE k{} 100 FIELDS 1 text"])
async def test_short_steps_of_expiry_scan_no_deadline_again_and_again(node, client, monkeypatch, expire):
    client.do("FT.CREATE index SCHEMA text TEXT")
    for number in range(500):
        client.do(f"HSET k{number} text shoe", expire.format(number))
    engine, scanned = client.store.engine, []

    def scan(start, end, *, reverse=False, scan=engine.scan):
        for pair in scan(start, end, reverse=reverse):
            scanned.append(pair[0])
            yield pair

    monkeypatch.setattr(engine, "scan", scan)
    client.store.view.use_flushed(engine)
    THRESHOLDS.block_rows = THRESHOLDS.removed_rows = 1
    client.state.indexes.on_work = lambda _: client.store.clock.advance(0.001)  # the time that each key takes
    advance(client, 1)
    steps = 0
    while await node.server.housekeeping.expire(1000):
        steps += 1
    assert (client.do("DBSIZE"), steps > 10) == (0, True)
    assert 500 <= sum(key.startswith((EXPIRY, FIELD_EXPIRY)) for key in scanned) <= 500 + 3 * steps


async def test_renewed_deadlines_rewrite_no_segment(client):
    THRESHOLDS.block_rows = 10
    client.do("FT.CREATE index SCHEMA text TEXT", *(f"HSET k{number} text shoe" for number in range(30)))
    await client.upkeep()
    [tally] = client.state.indexes.tallies.by_prefix.values()
    segments = tally.manifest.segments
    for _ in range(5):
        client.do(*(f"PEXPIRE k{number} 1500" for number in range(30)))
        advance(client, 1)
        await client.upkeep()
    [tally] = client.state.indexes.tallies.by_prefix.values()
    assert (sum(entry.size for entry in segments), tally.manifest.segments, next_row(client)) == (30, segments, 31)


# ---- FT.CREATE


@pytest.mark.parametrize("is_writing", [False, True])
async def test_a_backfill_takes_short_steps_and_rests_only_while_clients_write(client, monkeypatch, is_writing):
    THRESHOLDS.filled_documents, THRESHOLDS.block_rows, THRESHOLDS.filling_step_ns = 20, 1000, 0
    THRESHOLDS.filling_rest_factor, THRESHOLDS.filling_hurry_ns = 10**6, 0
    client.do(*(f"HSET k{number} n 1" for number in range(100)))
    client.do("FT.CREATE index PREFIX 1 k SCHEMA n NUMERIC")
    rows, rests, step = [], [], backfill_job.backfill_step

    def count_rows(*arguments):
        before = layout.read_head(client.store.view, arguments[2].prefix).documents
        step(*arguments)
        rows.append(layout.read_head(client.store.view, arguments[2].prefix).documents - before)

    async def rest(seconds):
        rests.append(seconds)
        advance(client, 2)
        client.send("SET other 1" if is_writing else "GET other")

    monkeypatch.setattr(backfill_job, "backfill_step", count_rows)
    replace_rests(monkeypatch, rest)
    await client.upkeep()
    assert (sum(rows), max(rows), len(rests)) == ((80, 1, 80) if is_writing else (80, 20, 1)), "FT.CREATE is a write"


async def test_the_steps_of_a_backfill_grow_with_the_time_of_a_commit(client, monkeypatch):
    THRESHOLDS.filled_documents, THRESHOLDS.filling_step_ns, THRESHOLDS.filling_hurry_ns = 20, 0, 0
    client.do(*(f"HSET k{number} n 1" for number in range(100)))
    client.do("FT.CREATE index PREFIX 1 k SCHEMA n NUMERIC")
    limits, step, execute = [], backfill_job.backfill_step, client.store.execute

    async def slow_commit(body, **options):
        advance(client, 0.3)
        client.send("SET other 1")
        return await execute(body, **options)

    monkeypatch.setattr(backfill_job, "backfill_step", lambda *given: limits.append(given[-1]) or step(*given))
    monkeypatch.setattr(client.store, "execute", slow_commit)
    await client.upkeep()
    assert len(limits) <= 6
    assert min(limits[1:]) >= 100_000_000


async def test_a_backfill_does_not_rest_while_the_first_search_may_wait_for_it(client, monkeypatch):
    THRESHOLDS.filled_documents, THRESHOLDS.filling_rest_factor = 20, 10**6
    client.do(*(f"HSET k{number} n 1" for number in range(100)))
    rests = []

    async def rest(seconds):
        rests.append(seconds)

    replace_rests(monkeypatch, rest)
    for name in ("first", "second"):
        client.do(f"FT.CREATE {name} PREFIX 1 k SCHEMA n NUMERIC")
        await client.upkeep()
        advance(client, 10)
    assert rests == []


async def test_new_indexes_share_one_scan_of_the_other_keys(client, monkeypatch):
    THRESHOLDS.filled_documents = 1
    client.run("MSET", *(word for number in range(6400) for word in (f"other{number}", 1)))
    client.do("HSET t3:k n 1")
    next_keys, steps = backfill._next_keys, []
    monkeypatch.setattr(backfill, "_next_keys", lambda *arguments: steps.append(1) or next_keys(*arguments))
    client.do(*(f"FT.CREATE i{n} PREFIX 1 t{n}: SCHEMA n NUMERIC" for n in range(10)))
    await client.upkeep()
    assert [client.keys(index=f"i{n}") for n in range(10)] == [""] * 3 + ["t3:k"] + [""] * 6
    assert len(steps) < 250, "one scan has 100 steps"


# ---- long searches


@pytest.fixture
def long_search(client):
    THRESHOLDS.slice_ns, THRESHOLDS.many_elements, THRESHOLDS.units_between_pauses = 0, 50, 1
    client.do("FT.CREATE index SCHEMA text TEXT", *(f"HSET k{n} text word" for n in range(50)))
    return ["FT.AGGREGATE", "index", "*", "LOAD", 1, "@text", *["APPLY", "upper(@text)", "AS", "text"] * 100]


async def test_the_timeout_counts_from_the_arrival(client, long_search):
    assert client.ask(*long_search, "TIMEOUT", 500) == b""
    advance(client, 1)
    assert b"Timeout limit was reached" in await client.later()


async def test_a_complete_search_does_not_time_out_while_its_snapshot_is_confirmed(client, long_search):
    client.store.hold_reads = True
    client.ask(*long_search, "TIMEOUT", 60_000)
    job = client.connection.session.blocked.job
    await eventually(lambda: job.done)
    await pass_time(61)
    client.store.hold_reads = False
    for ticket in client.store.tickets:
        ticket.release()
    assert (await client.later()).count(b"WORD") == 50


async def test_a_search_that_gives_up_its_place_ends_within_its_timeout(node, client, long_search):
    THRESHOLDS.search_jobs, THRESHOLDS.first_place_ns, client.store.clock.step_ns = 2, 0, 1000
    searchers = [SearchClient(node) for _ in range(3)]
    for searcher in searchers:
        searcher.ask(*long_search, "TIMEOUT", 600_000)
        await turns()
    assert [(await searcher.later()).count(b"WORD") for searcher in searchers] == [50] * 3
    assert client.state.jobs.fixed_views > 3


async def test_a_read_is_cancelled_after_the_end_of_the_input_but_later_writes_are_not(client, long_search):
    THRESHOLDS.half_closed_ns = 0
    client.ask(*long_search)
    client.ask("SET", "after", 1)
    client.connection.eof_received()
    await eventually(lambda: client.state.databases.numbered[0].size == 51)
    assert client.wire.take().startswith(b"-ERR the read was cancelled")


@pytest.mark.parametrize("stop_words", ["", "STOPWORDS 1 _0_"])
def test_a_text_may_have_the_word_that_separates_texts(client, stop_words):
    client.do(f"FT.CREATE index {stop_words} SCHEMA text TEXT", "HSET a text 'red _0_ shoe'", "HSET b text 'blue hat'")
    assert [client.keys(query) for query in ("shoe", '"blue hat"')] == ["a", "b"]
