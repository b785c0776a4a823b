"""A snapshot has the data of all layers at one point in time."""

from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.fixed_view import FixedView
from elastickv.kv.views.layers import Layer
from elastickv.kv.views.view import View
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.engine import DictEngine


def test_later_writes_are_not_visible() -> None:
    engine = DictEngine()
    engine.data = {b"flushed": b"1", b"gone": b"1", b"masked1": b"1"}
    view = View(engine, HybridClock(ManualClock()))
    view.frozen = Layer()
    view.frozen.puts[b"frozen"] = b"2"
    view.applied.puts[b"applied"] = b"3"
    view.applied.puts[b"gone"] = None
    in_flight = Batch(1)
    in_flight.puts[b"in_flight"] = b"4"
    in_flight.delete_range(b"masked", b"maskee")
    view.inflight.append(in_flight)
    view.put(b"forming", b"5")
    held = DictEngine()
    held.data = dict(engine.data)
    looks: list[bytes] = []
    snapshot = FixedView(view, held, lambda: looks.append(b"look"))
    before = [b"applied", b"flushed", b"forming", b"frozen", b"in_flight"]
    view.put(b"forming", b"new")
    view.put(b"later", b"new")
    view.applied.puts[b"applied"] = b"new"
    in_flight.puts[b"in_flight"] = b"new"
    assert [key for key, _ in snapshot.scan(b"", b"")] == before
    assert [snapshot.get(key) for key in before] == [b"3", b"1", b"5", b"2", b"4"]
    assert snapshot.get(b"gone") is None
    assert snapshot.get(b"later") is None
    assert not looks
    for _ in range(64):
        snapshot.get(b"later")
    assert looks == [b"look"]
