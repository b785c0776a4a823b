"""A follower answers searches itself, also long ones, unless they need the leader's knowledge of expiry."""

import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient
from tests.kit.event_loop import until_idle


@pytest.fixture(params=["at once", "as a job"])
async def client(node, request):
    """The node has been the leader, and is now a follower whose reads are all confirmed. No leader can be reached."""
    client = SearchClient(node)
    client.do("FT.CREATE index SCHEMA tag TAG text TEXT", "HSET a tag red text shoe", "HSET b tag blue text shoe")
    client.do("PEXPIRE b 100", "FT.CREATE brief PREFIX 1 x TEMPORARY 99 SCHEMA tag TAG", "FT.DICTADD words shoe")
    node.store.serving = node.store.view.writable = False
    node.store.read_locally = lambda read: client.connection.hub.loop.call_soon(read, True)
    if request.param == "as a job":
        THRESHOLDS.many_elements = 0
    return client


async def answer(client, command):
    client.send(command)
    await until_idle()
    return client.wire.take()


async def test_a_follower_answers_one_search_after_the_other(client):
    for _ in range(3):
        assert await answer(client, "FT.SEARCH index @tag:{blue} NOCONTENT") == b"*2\r\n:1\r\n$1\r\nb\r\n"
    assert client.state.jobs.fixed_views == (0 if THRESHOLDS.many_elements else 3)


async def test_an_expired_document_that_does_not_match_needs_no_leader(client):
    client.store.clock.advance(0.1)
    assert await answer(client, "FT.SEARCH index @tag:{red} NOCONTENT") == b"*2\r\n:1\r\n$1\r\na\r\n"


@pytest.mark.parametrize("query", ["@tag:{blue}", "-@tag:{red}", "(@tag:{red})(shoe) WITHSCORES"])
async def test_a_search_is_forwarded_if_an_expired_document_may_change_its_answer(client, query):
    client.store.clock.advance(0.1)
    assert await answer(client, f"FT.SEARCH index {query}") == b""
    assert client.connection.forwarder.unanswered


@pytest.mark.parametrize(
    "command",
    [
        "FT.TAGVALS index tag",
        "FT.SPELLCHECK index shoo",
        "FT.DICTDUMP words",
        "FT.SYNDUMP index",
        "FT.EXPLAINCLI index shoe",
        "FT.PROFILE index SEARCH QUERY shoe",
    ],
)
async def test_a_follower_answers_the_other_reads(client, command):
    assert (await answer(client, command)).startswith(b"*")


async def test_only_the_leader_searches_a_temporary_index(client):
    assert await answer(client, "FT.SEARCH brief *") == b""
    assert client.connection.forwarder.unanswered
