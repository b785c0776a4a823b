"""Sends the same requests (`dynamodb_calls`) to this server, to moto and to dynalite. The responses must be equal, or
there must be an explanation of the difference, for example that AWS behaves like this server."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

import pytest
from moto.dynamodb.models import dynamodb_backends
from moto.server import ThreadedMotoServer

from tests.conformance.dynamodb_calls import (
    CALLS,
    COMPOSITE_CALLS,
    COMPOSITE_TABLE,
    EXPLAINED,
    EXPLAINED_OF_COMPOSITE,
    EXPLAINED_OF_DYNALITE,
    TABLES,
    Call,
)
from tests.conformance.least_thresholds import NODES, running_least_cluster
from tests.kit.clients.dynamo_client import Response, send
from tests.kit.clusters.dynamo_node import running_node
from tests.kit.references.dynalite_server import running_dynalite


def without_extras(request: dict[str, Any], response: Response) -> Response:
    """Remove unnecessary members from a response of moto, and the prefix that some messages have in some regions of
    AWS."""
    for member, parameter in (
        ("ConsumedCapacity", "ReturnConsumedCapacity"),
        ("ItemCollectionMetrics", "ReturnItemCollectionMetrics"),
    ):
        if parameter not in request:
            response.pop(member, None)
    return without_envelope(response)


def without_envelope(response: Response) -> Response:
    """Remove the prefix from a message. AWS has added it to more and more messages; moto has it in some, dynalite in
    none."""
    if "message" in response:
        response["message"] = response["message"].removeprefix("1 validation error detected: ")
    return response


def make_tables(url: str) -> str:
    for table in TABLES:
        send(url, "CreateTable", table)
    return url


@pytest.fixture(params=["", *NODES], ids=lambda role: f"least-{role}" if role else "default")
def ours(request: pytest.FixtureRequest) -> Iterator[str]:
    """The address of this server. Each test has a new one, because the requests depend on earlier ones."""
    if request.param:
        with running_least_cluster(request.param) as ports:
            yield make_tables(f"http://127.0.0.1:{ports.dynamodb}")
    else:
        with running_node() as node:
            yield make_tables(node.url)


@pytest.fixture
def dynalite() -> Iterator[str]:
    with running_dynalite() as url:
        yield make_tables(url)


@pytest.fixture
def moto() -> Iterator[str]:
    server = ThreadedMotoServer("127.0.0.1", port=0, verbose=False)
    server.start()
    host, port = server.get_host_and_port()
    yield make_tables(f"http://{host}:{port}/")
    server.stop()
    dynamodb_backends.reset()


Pair = tuple[Response, Response]


def compare(
    name: str,
    explained: dict[str, str],
    pair: Callable[[str, dict[str, Any]], Pair],
    calls: Sequence[Call] = CALLS,
) -> None:
    """Check that every difference has an explanation, and that no explanation is unnecessary."""
    unexplained = []
    different = set()
    for label, operation, request in calls:
        response, other = pair(operation, request)
        if response != other:
            different.add(label)
            if label not in explained:
                unexplained.append(f"{label}\n  ours: {response}\n  {name}: {other}")
    assert not unexplained, "\n".join(unexplained)
    assert different == set(explained)


def test_differences_from_moto_are_explained(ours: str, moto: str) -> None:
    def pair(operation: str, request: dict[str, Any]) -> Pair:
        return send(ours, operation, request), without_extras(request, send(moto, operation, request))

    compare("moto", EXPLAINED, pair)


def test_differences_from_moto_for_keys_of_several_attributes_are_explained(ours: str, moto: str) -> None:
    def pair(operation: str, request: dict[str, Any]) -> Pair:
        return send(ours, operation, request), without_extras(request, send(moto, operation, request))

    for url in (ours, moto):
        send(url, "CreateTable", COMPOSITE_TABLE)
    compare("moto", EXPLAINED_OF_COMPOSITE, pair, COMPOSITE_CALLS)


def test_differences_from_dynalite_are_explained(ours: str, dynalite: str) -> None:
    def pair(operation: str, request: dict[str, Any]) -> Pair:
        return without_envelope(send(ours, operation, request)), send(dynalite, operation, request)

    compare("dynalite", EXPLAINED_OF_DYNALITE, pair)
