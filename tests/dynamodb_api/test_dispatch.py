"""What responses wait for when a request, or a part of it, was undone."""

from typing import Any

import pytest

from elastickv.dynamodb_api.http.dispatch import Exchange, Router
from elastickv.dynamodb_api.model.errors import ConditionalCheckFailedException
from elastickv.dynamodb_api.model.registry import DYNAMODB, OPERATIONS, READ, WRITE, Call, Growth, Registry
from elastickv.dynamodb_api.model.request import Request
from elastickv.dynamodb_api.model.shapes import Shape
from elastickv.kv.views.batch import Batch
from tests.kit.clients.dynamo_store import DynamoStore, S, respond
from tests.kit.fakes.view import FakeView

REGISTRY = Registry()


@REGISTRY.operation("Writes", permission=WRITE, shape=Shape(), growth=Growth.NONE)
def writes(call: Call) -> dict[str, Any]:
    call.view.put(b"k", b"v")
    return {}


@REGISTRY.operation("Reads", permission=READ, shape=Shape(), growth=Growth.NONE)
def reads(call: Call) -> dict[str, Any]:
    call.view.get(b"k")
    return {}


@REGISTRY.operation("WritesAndFails", permission=WRITE, shape=Shape(), growth=Growth.NONE)
def writes_and_fails(call: Call) -> dict[str, Any]:
    call.view.put(b"k", b"v")
    raise ConditionalCheckFailedException()


@REGISTRY.operation("WritesAndUndoes", permission=WRITE, shape=Shape(), growth=Growth.NONE)
def writes_and_undoes(call: Call) -> dict[str, Any]:
    call.view.begin()
    call.view.put(b"k", b"v")
    call.view.undo()
    return {}


def run(view: FakeView, name: str) -> None:
    request = Request()
    request.method = b"POST"
    request.encoded_body = b"{}"
    request.target = f"DynamoDB_20120810.{name}".encode()
    request.content_type = b"application/json"
    router = Router(REGISTRY)
    exchange = Exchange(request)
    parsed = router.find(exchange)
    assert parsed is not None
    respond(router, exchange, parsed, view)
    assert exchange.response


@pytest.mark.parametrize("name", ["WritesAndFails", "WritesAndUndoes"])
def test_a_response_does_not_wait_for_an_empty_batch(name: str) -> None:
    view = FakeView()
    run(view, name)
    assert (view.dependency, bool(view.forming)) == (None, False)


@pytest.mark.parametrize("name", ["WritesAndFails", "WritesAndUndoes"])
def test_after_an_undo_a_response_waits_for_batches_in_flight(name: str) -> None:
    view = FakeView()
    in_flight = Batch(0)
    in_flight.puts[b"other"] = b"v"
    view.inflight.append(in_flight)
    view.forming = Batch(1)
    run(view, name)
    assert view.dependency is in_flight


@pytest.mark.parametrize("name", ["WritesAndFails", "WritesAndUndoes", "Reads", "Writes"])
def test_a_response_waits_for_a_batch_with_other_writes(name: str) -> None:
    view = FakeView()
    view.forming.puts[b"k"] = b"v"
    run(view, name)
    assert view.dependency is view.forming
    assert view.forming.puts == {b"k": b"v"}


def test_a_read_of_committed_data_waits_for_nothing() -> None:
    view = FakeView()
    run(view, "Reads")
    assert view.dependency is None


@pytest.mark.parametrize("name", ["PutItem", "UpdateItem", "DeleteItem"])
def test_a_write_that_fails_halfway_is_undone(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    store = DynamoStore()
    store.table("sound", "pk:S", indexes=[("by_who", "who:S", "ALL")], stream="KEYS_ONLY")
    item = {"pk": S("a"), "who": S("o")}
    store.call("PutItem", TableName="sound", Item=item)
    before = store.view.dump()

    def fail(*arguments: object, **options: object) -> None:
        raise RuntimeError("unexpected")

    monkeypatch.setattr("elastickv.dynamodb_api.items.items.streams.record", fail)
    parsed: dict[str, Any] = {"TableName": "sound"}
    if name == "PutItem":
        parsed["Item"] = {"pk": S("a"), "who": S("other")}
    else:
        parsed["Key"] = {"pk": S("a")}
    if name == "UpdateItem":
        parsed["UpdateExpression"] = "REMOVE who"
    exchange = Exchange(Request())
    router = Router(OPERATIONS)
    exchange.route = router.routes[f"{DYNAMODB}.{name}".encode()]
    assert not exchange.route.undo_on_error
    respond(router, exchange, parsed, store.view)
    assert exchange.outcome == "InternalServerError"
    assert not store.view.inflight
    assert store.view.dump() == before


@pytest.mark.parametrize("declared", [{}, {"write": False, "growth": Growth.NONE}])
def test_exactly_the_operations_that_write_declare_whether_they_add_data(declared: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match=r"^Trial: .* must declare whether it can add data: growth=Growth\.ADDS"):
        Registry().operation("Trial", permission=WRITE, shape=Shape(), **declared)
