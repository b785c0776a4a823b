"""LangGraph keeps its checkpoints in a cluster, with ValkeySaver and DynamoDBSaver, while the leader is killed."""

from __future__ import annotations

import operator
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from typing import Annotated, Any, TypedDict

import boto3
import pytest
from botocore.config import Config

from tests.e2e import dynamodb
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.dynamo_client import CREDENTIALS
from tests.kit.clusters.local_cluster import Node

TABLE: dict[str, Any] = {
    "TableName": "checkpoints",
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("PK", "SK")],
    "KeySchema": [{"AttributeName": "PK", "KeyType": "HASH"}, {"AttributeName": "SK", "KeyType": "RANGE"}],
    "BillingMode": "PAY_PER_REQUEST",
}
THREAD: Any = {"configurable": {"thread_id": "1"}, "recursion_limit": 100_000}


class State(TypedDict):
    numbers: Annotated[list[int], operator.add]


def savers(node: Node, stack: ExitStack) -> list[Any]:
    """Neither client repeats a request, so each error reaches the graph."""
    # LangGraph is imported late, because that takes seconds, also in runs that only collect this file.
    from langgraph_checkpoint_aws import DynamoDBSaver, ValkeySaver
    from valkey import Valkey

    client = stack.enter_context(Valkey.from_url(f"valkey://{node.redis_address}", socket_timeout=60))
    session = boto3.Session(region_name="us-east-1", **CREDENTIALS)
    once = Config(retries={"max_attempts": 0})
    in_table = DynamoDBSaver(TABLE["TableName"], session, endpoint_url=dynamodb.url(node), boto_config=once)
    stack.callback(in_table.client.close)
    return [ValkeySaver(client), in_table]


class Counter:
    """A graph that counts until `enough` is set, and then waits to be resumed for its last step."""

    def __init__(self, enough: threading.Event) -> None:
        self.steps = 0
        self._enough = enough

    def graph(self, saver: Any) -> Any:
        from langgraph.graph import START, StateGraph

        builder = StateGraph(State).add_node("count", self._count).add_node("last", self._count)
        builder.add_edge(START, "count")
        builder.add_conditional_edges("count", lambda _: "last" if self._enough.is_set() else "count")
        return builder.compile(checkpointer=saver, interrupt_before=["last"])

    def _count(self, state: State) -> State:
        self.steps += 1
        self._enough.wait(0.02)
        return {"numbers": [len(state["numbers"])]}


def run(graph: Any, start: State | None) -> Any:
    from langsmith import tracing_context

    with tracing_context(enabled=False):  # otherwise variables of the environment could send traces to LangSmith
        return graph.invoke(start, THREAD, durability="sync")


@pytest.mark.slow
def test_graphs_checkpoint_while_the_leader_is_killed_and_resume_at_another_node(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3)
    leader = cluster.wait_for_leader()
    first, second = (node for node in cluster.nodes if node is not leader)
    dynamodb.client(first).create_table(**TABLE)
    enough = threading.Event()
    counters = [Counter(enough), Counter(enough)]
    with ExitStack() as stack, ThreadPoolExecutor() as threads:
        graphs = [counter.graph(saver) for counter, saver in zip(counters, savers(first, stack), strict=True)]
        runs = [threads.submit(run, graph, {"numbers": []}) for graph in graphs]

        def have_gone_on(before: list[int]) -> bool:
            ended = any(each.done() for each in runs)
            return ended or all(one.steps >= steps + 5 for one, steps in zip(counters, before, strict=True))

        try:
            cluster.wait_until(partial(have_gone_on, [0, 0]), "both graphs run")
            leader.kill()
            cluster.wait_until(partial(have_gone_on, [one.steps for one in counters]), "both graphs go on")
        finally:
            enough.set()
        for counter, done, saver in zip(counters, runs, savers(second, stack), strict=True):
            assert done.result() == {"numbers": list(range(counter.steps))}
            graph = counter.graph(saver)
            assert graph.get_state(THREAD).next == ("last",)
            assert run(graph, None) == {"numbers": list(range(counter.steps))}
            steps = [checkpoint.metadata["step"] for checkpoint in saver.list(THREAD)]
            assert steps == list(range(counter.steps, -2, -1)), "each checkpoint exists once"
            saver.delete_thread("1")
            assert saver.get_tuple(THREAD) is None
