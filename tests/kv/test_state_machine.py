"""How applied entries change the size of the memtable."""

import gc
import sys
from itertools import islice
from random import Random
from types import SimpleNamespace

import pytest

from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.replication.effects import EffectsEncoder, encode
from elastickv.kv.replication.state_machine import StateMachine, merge_entries
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.layers import ENTRY_OVERHEAD, Layer, Puts
from elastickv.kv.views.view import View
from elastickv.raft.types import Entry
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.engine import DictEngine


def apply(machine: StateMachine, puts: Puts, own: bool) -> int:
    """Return the size of the entry."""
    batch = Batch()
    batch.puts = puts
    data = encode(batch)
    if own:
        machine.apply_batch(machine.index + 1, 1, batch, len(data))
    else:
        machine.apply_data(machine.index + 1, 1, data)
    return len(data)


@pytest.mark.parametrize("own", [True, False])
def test_a_key_that_is_written_again_counts_once_until_the_log_is_twice_as_large(own: bool) -> None:
    machine = StateMachine(View(DictEngine(), HybridClock(ManualClock())), 0, 0)
    sizes = []
    for _ in range(10):
        entry_bytes = apply(machine, {b"key": b"x" * 1000}, own)
        sizes.append(machine.view.applied.size_bytes)
    assert sizes[0] == entry_bytes + ENTRY_OVERHEAD <= sizes[1] < sizes[0] + 10
    assert sizes[-1] == 5 * entry_bytes


@pytest.mark.parametrize("own", [True, False])
def test_the_size_is_never_below_the_memory_when_values_grow_shrink_and_are_deleted(own: bool) -> None:
    rng = Random(1)
    for _ in range(50):
        machine = StateMachine(View(DictEngine(), HybridClock(ManualClock())), 0, 0)
        applied = machine.view.applied
        for _ in range(20):
            values = [None, b"", b"x" * 10, b"x" * 5000]
            apply(machine, {b"key %d" % rng.randrange(20): rng.choice(values) for _ in range(5)}, own)
            assert applied.size_bytes >= applied.exact_bytes() + ENTRY_OVERHEAD * len(applied.puts)


@pytest.mark.parametrize("pairs", [1, 3])
def test_a_scan_leaves_no_garbage_that_keeps_a_flushed_layer(pairs: int) -> None:
    """A leader scans all the time, and its garbage collector seldom runs."""
    machine = StateMachine(View(DictEngine(), HybridClock(ManualClock())), 0, 0)
    apply(machine, {b"a": b"1", b"b": b"2"}, own=True)
    view = machine.view
    references = sys.getrefcount(view.applied)
    gc.disable()
    try:
        assert len(list(islice(view.scan(b"", b""), pairs))) == min(pairs, 2)
        left = sys.getrefcount(view.applied)
    finally:
        gc.enable()
    assert left == references


def test_a_previewed_value_is_replaced_only_by_a_state_that_is_as_new() -> None:
    engine, values = DictEngine(), []
    machine = StateMachine(View(engine, HybridClock(ManualClock())), 0, 0)
    machine.observe(b"users", values.append, early=True)
    for index, puts in ((4, {b"other": b""}), (5, {b"other": b"users"}), (6, {b"users": b"previewed"})):
        batch = Batch()
        batch.puts = puts
        machine.preview(index, encode(batch))
    machine.restore(5, 1)
    assert values == [None, b"previewed"]
    engine.data[b"users"] = b"of the snapshot"
    machine.view.empty_cache()
    machine.restore(7, 1)
    assert values[2:] == [b"of the snapshot"]


def test_an_entry_without_effects_adds_nothing_to_a_layer() -> None:
    layer, batch = Layer(), Batch()
    batch.puts = {b"key": b"value"}
    merge_entries(layer, [Entry(1, 1), Entry(1, 2, encode(batch))])
    assert layer.puts == {b"key": b"value"}


def test_the_receipts_of_an_entry_are_reported_when_it_is_applied_and_not_when_it_is_previewed() -> None:
    machine, batch, reported = StateMachine(View(DictEngine(), HybridClock(ManualClock())), 0, 0), Batch(), []
    machine.on_receipts.append(lambda *arguments: reported.append(arguments))
    batch.puts = {b"key": b"value"}
    batch.receipts = {"follower": SimpleNamespace(origin=b"origin", encode=lambda: b"receipt")}
    data = EffectsEncoder(batch, 1 << 20).step()
    machine.preview(1, data)
    machine.apply_data(1, 1, data)
    assert reported == [(1, {b"origin": b"receipt"})]
