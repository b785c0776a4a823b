"""LangGraph's checkpointers and stores that need search work through a follower, while the leader is killed.

LangGraph is imported late, because that takes seconds, also in runs that only collect this file.
"""

import operator
from typing import Annotated, TypedDict

import pytest

from tests.kit.clients.embeddings import DIMENSIONS, cosine_distance, embed_all
from tests.kit.clusters.lost_leader import empty_follower, steps_around_a_failover
from tests.kit.eventually import wait_until

pytestmark = pytest.mark.filterwarnings(
    "ignore:get_async_redis_connection will become:DeprecationWarning",
    "ignore:'asyncio.iscoroutinefunction' is deprecated:DeprecationWarning",  # LangGraph on Python 3.14
)

VECTORS = {"dims": DIMENSIONS, "embed": embed_all, "fields": ["text"]}
FAIL_ON_ANY_SERVER = {
    # AsyncRedisSaver.alist leaves the namespace out of its query if that is the root.
    "test_list_by_namespace",
    "test_list_multiple_namespaces",
    "test_prune_keep_latest_across_namespaces",
    # It ignores `before` unless the ID is a ULID, but LangGraph's IDs are UUIDs.
    "test_list_before",
    "test_list_limit_plus_before",
    # The library raises ValueError before it sends a command.
    "test_list_metadata_custom_keys",
    "test_prune_empty_list_noop",
}


@pytest.fixture(scope="module")
def cluster(make_shared_cluster):
    return make_shared_cluster(3)


@pytest.fixture
def follower(cluster):
    return empty_follower(cluster)


@pytest.fixture
def url(follower):
    return f"redis://{follower.redis_address}"


@pytest.fixture(autouse=True)
def no_traces():
    """Variables of the environment could send traces to LangSmith."""
    from langsmith import tracing_context

    with tracing_context(enabled=False):
        yield


class State(TypedDict):
    words: Annotated[list[str], operator.add]


def graph_of(saver):
    """The graph asks a question, waits for the answer, and notes it."""
    from langgraph.graph import START, StateGraph
    from langgraph.types import interrupt

    builder = StateGraph(State).add_node("ask", lambda _: {"words": ["asked"]})
    builder.add_node("note", lambda _: {"words": [interrupt("which?")]})
    return builder.add_edge(START, "ask").add_edge("ask", "note").compile(checkpointer=saver)


def answer(step):
    from langgraph.types import Command

    return Command(resume=f"answer {step}")


def words_after(step):
    return [word for each in range(step + 1) for word in ("asked", f"answer {each}")]


def thread(name="anna@example.com: chat-1"):
    return {"configurable": {"thread_id": name}}


def steps_of(checkpoints):
    return [checkpoint.metadata["step"] for checkpoint in checkpoints]


def test_the_checkpointer(cluster, follower, url):
    from langgraph.checkpoint.redis import RedisSaver

    with RedisSaver.from_conn_string(url) as saver:
        saver.setup()
        graph = graph_of(saver)
        graph.invoke({"words": []}, thread("other"))
        for step in steps_around_a_failover(cluster):
            graph.invoke({"words": []}, thread(), durability="sync")  # otherwise the library can lose the interrupt
            assert [one.value for one in graph.get_state(thread()).interrupts] == ["which?"]
            assert graph.invoke(answer(step), thread()) == {"words": words_after(step)}

    other = next(node for node in cluster.running if node is not follower)
    with RedisSaver.from_conn_string(f"redis://{other.redis_address}") as saver:
        saver.setup()
        history = list(saver.list(thread()))
        last = 4 * step + 2
        assert steps_of(history) == list(range(last, -2, -1)), "each checkpoint exists once, and the newest is first"
        assert steps_of(saver.list(thread(), limit=2)) == [last, last - 1]
        assert steps_of(saver.list(thread(), filter={"step": 2})) == [2]
        assert steps_of(saver.list(thread(), filter={"source": "input"})) == list(range(last - 3, -2, -4))
        assert graph_of(saver).get_state(history[4].config).values == {"words": words_after(step - 1)}
        saver.prune([thread()["configurable"]["thread_id"]], keep_last=2)
        assert steps_of(saver.list(thread())) == [last, last - 1]
        saver.delete_thread(thread()["configurable"]["thread_id"])
        assert saver.get_tuple(thread()) is None
        assert {one.config["configurable"]["thread_id"] for one in saver.list(None)} == {"other"}


async def test_the_asynchronous_checkpointer_with_a_ttl(cluster, follower, url):
    from langgraph.checkpoint.redis import AsyncRedisSaver

    async with AsyncRedisSaver.from_conn_string(url, ttl={"default_ttl": 60, "refresh_on_read": True}) as saver:
        graph = graph_of(saver)
        for step in steps_around_a_failover(cluster):
            await graph.ainvoke({"words": []}, thread())
            assert await graph.ainvoke(answer(step), thread()) == {"words": words_after(step)}
        assert steps_of([one async for one in saver.alist(thread())]) == list(range(4 * step + 2, -2, -1))
    with follower.redis() as client:
        assert all(0 < client.ttl(key) <= 3600 for key in client.keys("checkpoint:*"))


def test_checkpoints_expire(url):
    from langgraph.checkpoint.redis import RedisSaver

    with (
        RedisSaver.from_conn_string(url) as lasting,
        RedisSaver.from_conn_string(url, ttl={"default_ttl": 1 / 60}) as brief,
    ):
        lasting.setup()
        brief.setup()
        graph_of(lasting).invoke({"words": []}, thread("lasting"))
        graph_of(brief).invoke({"words": []}, thread("brief"))
        wait_until(lambda: not list(lasting.list(thread("brief"))), "the checkpoints have expired")
        assert steps_of(lasting.list(None)) == [1, 0, -1]


def test_the_shallow_checkpointer(cluster, url):
    from langgraph.checkpoint.redis import ShallowRedisSaver

    with ShallowRedisSaver.from_conn_string(url) as saver:
        saver.setup()
        graph = graph_of(saver)
        for step in steps_around_a_failover(cluster):
            graph.invoke({"words": []}, thread())
            assert graph.invoke(answer(step), thread()) == {"words": words_after(step)}
        assert steps_of(saver.list(thread())) == [4 * step + 2]


async def conformance_of(saver_class, url):
    """Return the number of tests that pass, and the names of the others."""
    from langgraph.checkpoint.conformance import checkpointer_test, validate

    @checkpointer_test(name=saver_class.__name__)
    async def checkpointer():
        async with saver_class.from_conn_string(url) as saver:
            yield saver

    results = (await validate(checkpointer)).results.values()
    failed = {failure.partition(":")[0] for result in results for failure in result.failures}
    return sum(result.tests_passed for result in results), failed


async def test_the_conformance_suite_with_the_checkpointer_of_redis(url):
    from langgraph.checkpoint.redis import AsyncRedisSaver

    assert await conformance_of(AsyncRedisSaver, url) == (59, FAIL_ON_ANY_SERVER)


async def test_the_conformance_suite_with_the_checkpointer_of_aws(url):
    from langgraph_checkpoint_aws import AsyncValkeySaver

    assert await conformance_of(AsyncValkeySaver, url) == (58, set())


def keys_of(items):
    return [item.key for item in items]


def test_the_store_without_vectors(cluster, url):
    from langgraph.store.redis import RedisStore

    anna, bob = ("users", "anna-1", "notes"), ("users", "bob", "notes")
    with RedisStore.from_conn_string(url) as store:
        store.setup()
        store.put(bob, "note-0", {"step": -1})
        for step in steps_around_a_failover(cluster):
            store.put(anna, f"note-{step}", {"step": step, "even": step % 2 == 0})
            store.put(anna, "last", {"step": step})
            assert store.get(anna, "last").value == {"step": step}
            assert len(store.search(anna, limit=1000)) == step + 2
        even = store.search(("users",), filter={"even": True}, limit=1000)
        assert set(keys_of(even)) == {f"note-{each}" for each in range(0, step + 1, 2)}
        assert store.get(bob, "note-0").value == {"step": -1}
        assert store.list_namespaces(prefix=("users",)) == [anna, bob]
        store.delete(bob, "note-0")
        assert (store.get(bob, "note-0"), store.get(anna, "note-0").value["step"]) == (None, 0)
        store.put(bob, "brief", {"step": 0}, ttl=1 / 60)
        wait_until(lambda: store.get(bob, "brief", refresh_ttl=False) is None, "the item has expired")


def test_the_store_with_vectors(cluster, url):
    """The asynchronous store needs an older RedisVL, so it is in tests/libraries."""
    from langgraph.store.redis import RedisStore

    with RedisStore.from_conn_string(url, index=VECTORS) as store:
        store.setup()
        store.put(("pets", "anna"), "both", {"text": "cats and dogs"})
        store.put(("pets", "anna"), "cats", {"text": "cats"})
        store.put(("pets", "bob"), "of bob", {"text": "cats"})
        for step in steps_around_a_failover(cluster):
            store.put(("pets", "anna"), f"note-{step}", {"text": f"note {step}"})
            assert keys_of(store.search(("pets",), query=f"note {step}", limit=1)) == [f"note-{step}"]
        found = store.search(("pets", "anna"), query="cats", limit=2)
        assert keys_of(found) == ["cats", "both"]
        assert found[1].score == pytest.approx(1 - cosine_distance("cats", "cats and dogs"), abs=1e-5)
        store.put(("pets", "anna"), "cats", {"text": "birds"})
        assert keys_of(store.search(("pets", "anna"), query="cats", limit=1)) == ["both"]


def test_the_store_of_aws(cluster, follower, caplog):
    """If a search fails, this store logs an error and compares the texts of all keys instead."""
    from langgraph_checkpoint_aws import ValkeyStore
    from valkey import Valkey

    with Valkey.from_url(f"valkey://{follower.redis_address}") as client:
        store = ValkeyStore(client, index={**VECTORS, "collection_name": "memories", "fields": ["text", "kind"]})
        store.setup()
        assert client.execute_command("FT._LIST") == [b"memories"]
        store.put(("pets", "anna"), "both", {"text": "cats and dogs", "kind": "mixed"})
        store.put(("pets", "anna"), "cats", {"text": "cats", "kind": "pure"})
        store.put(("pets", "bob"), "of bob", {"text": "cats", "kind": "pure"})
        for step in steps_around_a_failover(cluster):
            store.put(("pets", "anna"), f"note-{step}", {"text": f"note {step}"})
            assert keys_of(store.search(("pets",), query=f"note {step}", limit=1)) == [f"note-{step}"]
        found = store.search(("pets", "anna"), query="cats", limit=2)
        assert keys_of(found) == ["cats", "both"]
        assert found[1].score == pytest.approx(cosine_distance("cats", "cats and dogs"), abs=1e-5)
        assert keys_of(store.search(("pets",), query="cats", filter={"kind": "mixed"})) == ["both"]
        store.delete(("pets", "anna"), "cats")
        assert keys_of(store.search(("pets", "anna"), query="cats", limit=1)) == ["both"]
    assert [record.message for record in caplog.records if record.levelname == "ERROR"] == []
