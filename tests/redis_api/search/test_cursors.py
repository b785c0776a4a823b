"""WITHCURSOR and FT.CURSOR, on one node and through other nodes."""

import asyncio

import pytest

from elastickv.redis_api.cluster.member_questions import SERVICE
from elastickv.redis_api.search.aggregation import cursors, replies
from elastickv.redis_api.search.commands.cursors import answer_about_cursor
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clients.searching import SearchClient
from tests.kit.event_loop import pass_time, until_idle

SETUP = ["FT.CREATE index PREFIX 1 k SCHEMA n NUMERIC", *[f"HSET k{number} n {number}" for number in range(12)]]
AGGREGATE = "FT.AGGREGATE index * SORTBY 1 @n WITHCURSOR COUNT 5"
NOT_FOUND = b"-Cursor not found\r\n"


@pytest.fixture
async def client(node):
    client = SearchClient(node)
    client.do(*SETUP)
    return client


def numbers(reply):
    return [int(row[1]) for row in reply[0][1:]]


async def answer(client, command):
    """For commands that ask the other members, of which there are none."""
    return client.send(command) or await client.later()


async def test_pages_have_the_rows_of_the_moment_of_the_aggregation(client):
    first = client.do(AGGREGATE)
    id = first[1]
    client.do("DEL k7", "HSET k8 n 99")
    second = client.do(f"FT.CURSOR READ index {id} COUNT 3")
    third, last = client.do(f"FT.CURSOR READ index {id}"), client.do(f"ft.cursor read index {id}")
    assert list(map(numbers, (first, second, third, last))) == [[0, 1, 2, 3, 4], [5, 6, 7], [8, 9, 10], [11]]
    assert (second[1], third[1], last[1]) == (id, id, 0)
    assert await answer(client, f"FT.CURSOR READ index {id}") == NOT_FOUND


async def test_rows_that_fit_one_page_need_no_cursor(client):
    assert client.do("FT.AGGREGATE index '@n:[3 3]' LOAD 1 n WITHCURSOR") == [[1, [b"n", b"3"]], 0]
    assert client.do("FT.AGGREGATE index '@n:[50 50]' WITHCURSOR") == [[0], 0]
    assert len(client.state.cursors) == 0


async def test_a_full_last_page_keeps_its_cursor_for_one_more_read(client):
    page, cursor = client.do("FT.AGGREGATE index '@n:[3 3]' LOAD 1 n WITHCURSOR COUNT 1")
    assert page == [1, [b"n", b"3"]]
    assert client.do(f"FT.CURSOR READ index {cursor}") == [[0], 0]


@pytest.mark.parametrize("piece_bytes", [1, 1000])
@pytest.mark.parametrize("greeting", [["HELLO 2"], ["HELLO 3"], ["HELLO 3", "CLIENT SETINFO LIB-NAME GlideJS"]])
async def test_a_page_is_encoded_like_a_reply_without_a_cursor(client, greeting, piece_bytes):
    THRESHOLDS.piece_bytes = piece_bytes
    command = b"FT.AGGREGATE index * GROUPBY 1 @n REDUCE TOLIST 1 @n AS list APPLY null AS nothing".split()
    id = client.run(*command, "WITHCURSOR", "COUNT", 9)[1]
    client.do(*greeting)
    expected = b"*2\r\n%b:0\r\n" % client.encoded([*command, b"LIMIT", b"9", b"9"])
    assert client.ask("FT.CURSOR", "READ", "index", id) == expected


async def test_an_aggregation_that_starts_again_as_a_job_leaves_one_cursor(client):
    for THRESHOLDS.many_elements in range(0, 600, 7):
        await answer(client, AGGREGATE)
    assert len(client.state.cursors) == len(range(0, 600, 7))
    assert 0 < client.state.jobs.fixed_views < len(client.state.cursors)


async def test_a_cursor_can_be_deleted(client):
    id = client.do(AGGREGATE)[1]
    assert client.do(f"FT.CURSOR DEL index {id}") == b"OK"
    assert await answer(client, f"FT.CURSOR DEL index {id}") == b"-Cursor does not exist\r\n"
    assert await answer(client, f"FT.CURSOR READ index {id}") == NOT_FOUND


@pytest.mark.parametrize(("option", "seconds"), [("", 300), ("MAXIDLE 2000", 2), ("MAXIDLE 999999999", 300)])
async def test_an_idle_cursor_expires(client, option, seconds):
    id = client.do(f"{AGGREGATE} {option}")[1]
    for _ in range(2):
        client.store.clock.advance(seconds - 0.5)
        assert client.do(f"FT.CURSOR READ index {id} COUNT 1")[1] == id
    held = client.state.budget.used()
    client.store.clock.advance(seconds + 0.5)
    await pass_time(2)
    assert client.state.budget.used() < held
    assert await answer(client, f"FT.CURSOR READ index {id}") == NOT_FOUND


async def test_a_cursor_belongs_to_its_user_database_and_index(client):
    client.do("FT.ALIASADD alias index", "FT.CREATE other SCHEMA n TAG", "ACL SETUSER reader on nopass ~k* +@all")
    id = client.do(AGGREGATE)[1]
    assert client.refusal(f"FT.CURSOR READ other {id}") == "Cursor not found"
    client.do("SELECT 1")
    assert client.refusal(f"FT.CURSOR READ index {id}") == "Cursor not found"
    client.do("SELECT 0", "AUTH reader any")
    assert client.refusal(f"FT.CURSOR READ index {id}") == "Cursor not found"
    assert client.refusal(f"FT.CURSOR DEL index {id}") == "Cursor does not exist"
    client.do("AUTH default any")
    assert numbers(client.do(f"FT.CURSOR READ alias {id}")) == [5, 6, 7, 8, 9]


async def test_a_cursor_ends_when_its_user_may_no_longer_read_the_keys(client):
    client.do("ACL SETUSER reader on nopass ~k* +@all", "AUTH reader any")
    id = client.do(AGGREGATE)[1]
    assert numbers(client.do(f"FT.CURSOR READ index {id} COUNT 1")) == [5]
    client.do("ACL SETUSER reader resetkeys ~other*")
    assert client.refusal(f"FT.CURSOR READ index {id}") == "Cursor not found"


async def test_transactions_and_scripts_create_cursors_but_cannot_read_them(client):
    _, id = client.eval("return redis.call(unpack(ARGV))", *AGGREGATE.split())
    assert b"not allowed from script" in client.eval_error(
        "return redis.call('FT.CURSOR', 'READ', 'index', ARGV[1])", id
    )
    assert numbers(client.do("MULTI", AGGREGATE, "EXEC")[0]) == [0, 1, 2, 3, 4]
    client.do("MULTI")
    assert "not allowed inside a transaction" in client.refusal(f"FT.CURSOR READ index {id}")
    assert numbers(client.do("DISCARD", f"FT.CURSOR READ index {id}")) == [5, 6, 7, 8, 9]


async def test_wrong_arguments_take_no_page(client):
    id = client.do(AGGREGATE)[1]
    assert "COUNT needs a whole number" in client.refusal(f"FT.CURSOR READ index {id} COUNT many")
    assert "Unknown argument 'ALL'" in client.refusal(f"FT.CURSOR READ index {id} ALL")
    assert "only one COUNT" in client.refusal(f"FT.CURSOR READ index {id}" + " COUNT 1" * 3)
    assert "the ID of a cursor needs a whole number" in client.refusal("FT.CURSOR READ index first")
    assert numbers(client.do(f"FT.CURSOR READ index {id}")) == [5, 6, 7, 8, 9]


async def test_the_limits_of_cursors_pages_and_rows(client, monkeypatch):
    monkeypatch.setattr(cursors, "MAX_CURSORS", 2)
    id = client.do(AGGREGATE, AGGREGATE)[1]
    assert "2 open cursors" in client.refusal(AGGREGATE)
    monkeypatch.setattr(cursors, "MAX_PAGE_ROWS", 4)
    assert numbers(client.do(f"FT.CURSOR DEL index {id}", AGGREGATE)) == [0, 1, 2, 3]
    client.store.clock.advance(301)
    monkeypatch.setattr(cursors, "PAGE_BYTES", 1)
    assert numbers(client.do(AGGREGATE)) == [0]
    monkeypatch.setattr(replies, "MAX_CURSOR_ROW_BYTES", 9)
    assert "at most 9 bytes" in client.refusal(AGGREGATE)


async def test_the_largest_cursor_is_shed_with_the_budget_of_clients(client):
    client.do(*[f"HSET k{number} text {'x' * 30_000}" for number in range(12)])
    small, large = client.do(AGGREGATE)[1], client.do(f"{AGGREGATE} LOAD 1 text")[1]
    client.do("CONFIG SET maxmemory-clients 150kb")
    client.state.budget.enforce()
    assert await answer(client, f"FT.CURSOR READ index {large}") == NOT_FOUND
    assert numbers(client.do(f"FT.CURSOR READ index {small}")) == [5, 6, 7, 8, 9]


# through other nodes


@pytest.fixture
async def id(cluster):
    """Of a cursor at the leader n1."""
    async with cluster.client("n1") as client:
        for command in (TURN_ON_MODULES, *map(str.split, SETUP)):
            await client.call(*command)
        await until_idle()
        return (await client.call(*AGGREGATE.split()))[1]


async def read(cluster, name, id):
    async with cluster.client(name) as client:
        return await client.call("FT.CURSOR", "READ", "index", id, "COUNT", 2)


async def test_every_node_reads_the_next_page_also_under_another_leader(cluster, id):
    pages = [await read(cluster, "n2", id), await read(cluster, "n3", id)]
    cluster.lead(None)
    assert str(await read(cluster, "n1", id)).startswith("CLUSTERDOWN"), "the permissions cannot be confirmed"
    cluster.lead("n3")
    pages += [await read(cluster, "n1", id), await read(cluster, "n2", id)]
    assert [(numbers(page), page[1]) for page in pages] == [([5, 6], id), ([7, 8], id), ([9, 10], id), ([11], 0)]
    assert "Cursor not found" in str(await read(cluster, "n3", id))


async def test_another_node_deletes_a_cursor_but_not_for_another_database(cluster, id):
    async with cluster.client("n2") as client:
        await client.ask("SELECT 1", "+OK")
        assert "does not exist" in str(await client.call("FT.CURSOR", "DEL", "index", id))
        await client.ask("SELECT 0", "+OK")
        await client.ask(f"FT.CURSOR DEL index {id}", "+OK")
    assert "Cursor not found" in str(await read(cluster, "n1", id))


async def test_no_page_follows_one_that_was_lost_between_the_nodes(cluster, id):
    question = f"CURSOR default 0 2 0 FT.CURSOR READ index {id}".encode().split()
    assert answer_about_cursor(cluster.nodes["n1"].server.state, question).startswith(b"*2\r\n*6\r\n")
    assert "Cursor not found" in str(await read(cluster, "n2", id))


async def test_a_third_node_that_does_not_answer_delays_no_page(cluster, id):
    cluster.nodes["n3"].network.listen(SERVICE, lambda _: asyncio.Protocol())
    assert [numbers(await read(cluster, "n2", id)) for _ in range(2)] == [[5, 6], [7, 8]]


async def test_an_owner_that_does_not_answer_is_reported(cluster, id):
    cluster.nodes["n1"].network.listen(SERVICE, lambda _: asyncio.Protocol())
    async with cluster.client("n2") as client:
        client.send(f"FT.CURSOR READ index {id}")
        await pass_time(61)
        assert await client.reader.readline() == b"-Cursor not found: a node has not answered in time\r\n"


async def test_ids_are_exact_in_floats_and_differ_between_nodes_and_after_a_restart(cluster, id):
    cluster.store("n1").clock.advance(0.001)
    await cluster.restart("n1")
    ids = {id}
    for name in ("n1", "n2"):
        cluster.lead(name)
        async with cluster.client(name) as client:
            ids.add((await client.call(*AGGREGATE.split()))[1])
    assert len(ids) == 3
    assert all(f"{float(one):.14g}" == str(one) for one in ids)
    assert "Cursor not found" in str(await read(cluster, "n1", id))
