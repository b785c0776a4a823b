"""Backups and digests get the same records from a scan, from sorting, and from sorting in a child process."""

import asyncio
import os
import re
import signal
import subprocess
import threading
import time
from contextlib import closing, contextmanager
from pathlib import Path
from random import Random
from types import SimpleNamespace
from unittest.mock import Mock

import lmdb
import pytest

from elastickv.errors import KvError
from elastickv.kv.views.layers import Layer
from elastickv.kv.views.write_buffer import WriteBuffer
from elastickv.long_work import Kind, Work
from elastickv.observability.durations import Durations
from elastickv.runtime.copies import past_state, sorting_process
from elastickv.runtime.copies.encoded import Encoded
from elastickv.runtime.copies.guard import _Guard
from elastickv.runtime.copies.past_state import PastState
from elastickv.runtime.copies.whole_state import WholeState
from elastickv.storage.backup_file import encode_pairs
from elastickv.storage.codec import DamagedState
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.changed_states import SMALL, change
from tests.kit.thresholds import thresholds

IN_THE_NODE = SMALL | {"cold_state_percent": 0}
IN_A_CHILD = IN_THE_NODE | {"sorting_process_bytes": 0, "backup_block_bytes": 50_000}


@pytest.fixture
def engine(tmp_path):
    with closing(LmdbEngine(tmp_path)) as engine:
        change(engine, Random(1), 1000)
        yield engine


@pytest.fixture
def whole_state(monkeypatch):
    """Opens a state that has further changes in its write buffer and its log. Also returns the right backup of it."""

    @contextmanager
    def open_state(engine, *, may_sort=True):
        rng, records = Random(2), dict(engine.scan(b"", b""))
        keys = sorted(records)
        buffer, logged = WriteBuffer(engine), Layer()
        buffered, written = (
            {key + rng.choice([b"", b"+"]): rng.choice([None, rng.randbytes(9)]) for key in rng.sample(keys, 100)}
            for _ in range(2)
        )
        list(buffer.add(buffered, 0, 20))
        logged.merge_parts(written, [(keys[200], keys[300])])
        records = {key: value for key, value in (records | buffered).items() if not keys[200] <= key < keys[300]}
        right = sorted((key, value) for key, value in (records | written).items() if value is not None)
        monkeypatch.setattr(past_state, "_changes", lambda *_: logged)
        healthy = dict.fromkeys(["condition", "awaits_snapshot", "paused", "replaced_at", "log"], 0)
        replica = SimpleNamespace(
            engine=engine, view=SimpleNamespace(buffer=buffer), data_dir=SimpleNamespace(lost=False), **healthy
        )
        flushing = SimpleNamespace(written_index=1, buffering=SimpleNamespace(end=SimpleNamespace(mark=Applied(1, 1))))
        work = Work(Kind.BACKUP)
        with closing(WholeState(PastState(replica, flushing, 1), work, "sending", may_sort=may_sort)) as state:
            yield state, encode_pairs(right)

    return open_state


def data_of(steps):
    return b"".join([step.data for step in steps])


@pytest.mark.parametrize("limits", [{}, IN_THE_NODE, IN_A_CHILD])
def test_each_way_returns_the_records_with_their_later_changes(engine, whole_state, limits):
    with thresholds(**limits), whole_state(engine) as (state, right):
        assert data_of(state.steps()) == right
        assert bool(state.scratch_bytes) == bool(limits)


@pytest.mark.parametrize("limits", [IN_THE_NODE, IN_A_CHILD])
def test_a_scan_changes_to_sorting_and_lets_the_file_reuse_its_pages(engine, whole_state, limits):
    keys = [key for key, _ in engine.scan(b"", b"")]
    with thresholds(**limits), whole_state(engine, may_sort=False) as (state, right):
        steps = state.steps()
        first = [next(steps) for _ in range(3)]
        state.sort_the_rest()
        assert state.scratch_bytes
        sizes = []
        for _ in range(12):
            engine.write(WriteBatch(Applied(2, 1), dict.fromkeys(keys, bytes(3000))))
            engine.refresh()
            sizes.append(engine.size_bytes())
        assert sizes[-1] < 1.1 * sizes[4]
        assert data_of([*first, *steps]) == right
    assert sorted(os.listdir(engine.directory)) == ["data.mdb", "lock.mdb"]


def test_a_file_of_lmdb_1_is_scanned(tmp_path, whole_state):
    lmdb.Environment(str(tmp_path), lib_version=1).close()
    with closing(LmdbEngine(tmp_path)) as engine, thresholds(**IN_A_CHILD):
        change(engine, Random(1), 1000)
        with whole_state(engine) as (state, right):
            assert data_of(state.steps()) == right


@pytest.mark.parametrize("limits", [{}, IN_THE_NODE, IN_A_CHILD])
def test_a_reader_rests_before_it_goes_on(engine, whole_state, limits, monkeypatch):
    with thresholds(**limits), whole_state(engine) as (state, right):
        steps, waits = state.steps(), []
        monkeypatch.setattr(state._throttle.stop, "wait", waits.append)
        monkeypatch.setattr(state._work, "advance", lambda _: state.rest(7))
        assert data_of(steps) == right
    assert waits.count(7) > 5


async def test_a_reader_rests_while_requests_wait_long_but_not_all_the_time():
    waits, rests, loop = Durations(), [], asyncio.get_running_loop()
    view = SimpleNamespace(cold=SimpleNamespace(fetcher=SimpleNamespace(waits=waits)))
    whole = SimpleNamespace(rest=rests.append)
    guard = _Guard(SimpleNamespace(view=view, loop=loop), None, None, whole, Kind.BACKUP)

    def rests_in_a_minute(wait_ms):
        rests.clear()
        for _ in range(600):
            loop.skipped += 0.1
            waits.observe(wait_ms * 10**6, 50)
            guard._yield_to_clients()
        return sum(rests)

    assert (rests_in_a_minute(100), 35 < rests_in_a_minute(200) <= 40, rests_in_a_minute(0)) == (0, True, 0)


def test_a_backup_goes_on_when_its_child_is_killed_while_it_reads(engine, whole_state, monkeypatch, caplog):
    with thresholds(**IN_A_CHILD), whole_state(engine) as (state, right):
        monkeypatch.setattr(state._work, "advance", lambda _: state._sorting._child.process.kill())
        assert data_of(state.steps()) == right
        assert not state.scratch_bytes
    assert "the records are scanned instead" in caplog.text


def test_a_backup_goes_on_when_its_children_are_killed_while_they_merge(engine, whole_state, caplog):
    with thresholds(**IN_A_CHILD), whole_state(engine) as (state, right):
        received, killed = [], set()
        for step in state.steps():
            received.append(step)
            if len(killed) < 2:
                killed.add(process := state._sorting._child.process)
                process.kill()
        assert data_of(received) == right
    assert caplog.text.count("the work goes on") == 2


def test_the_node_merges_if_it_cannot_start_a_second_child(engine, whole_state, monkeypatch):
    with thresholds(**IN_A_CHILD), whole_state(engine) as (state, right):
        state.sort_the_rest()
        monkeypatch.setattr(subprocess, "Popen", Mock(side_effect=BlockingIOError))
        assert data_of(state.steps()) == right


def test_large_values_do_not_enlarge_the_children(tmp_path, whole_state, monkeypatch):
    peaks, receive = {}, sorting_process._Child.receive

    def note_peak(child):
        message = receive(child)
        if found := re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{child.process.pid}/status").read_text()):
            peaks[child.process.pid] = int(found[1]) << 10
        return message

    monkeypatch.setattr(sorting_process._Child, "receive", note_peak)
    with closing(LmdbEngine(tmp_path)) as engine, thresholds(cold_state_percent=0):
        change(engine, Random(1), 1000)
        engine.write(WriteBatch(Applied(1, 1), {b"\xf0%d" % n: os.urandom(15_000_000) for n in range(10)}))
        engine.refresh()
        with whole_state(engine) as (state, _):
            for step in state.steps():
                time.sleep(0.1 if len(step.data) > 10**7 else 0)  # a slow receiver lets the child work ahead
    assert len(peaks) == 2
    assert max(peaks.values()) < 100e6


def test_the_node_merges_if_no_child_gets_any_further(engine, whole_state, monkeypatch):
    with thresholds(**IN_A_CHILD), whole_state(engine) as (state, right):
        steps = state.steps()
        first = next(steps)
        monkeypatch.setattr(sorting_process._Child, "send", lambda child, _: child.process.kill())
        state._sorting._child.process.kill()
        assert data_of([first, *steps]) == right


def test_a_child_does_not_leave_out_a_last_block_that_it_cannot_send():
    def send(block):
        if block.data == b"last":
            raise MemoryError

    with pytest.raises(MemoryError):
        sorting_process._send_all(SimpleNamespace(send=send), iter([Encoded(b"first", 1, 0), Encoded(b"last", 1, 0)]))


def test_a_backup_can_be_ended_while_its_child_hangs(engine, whole_state):
    with thresholds(**IN_A_CHILD), whole_state(engine) as (state, _):
        steps = state.steps()
        next(steps)
        child = state._sorting._child.process
        child.send_signal(signal.SIGSTOP)
        threading.Timer(0.3, state.close).start()
        with pytest.raises(KvError, match="was stopped"):
            list(steps)
    assert child.returncode == -signal.SIGKILL


def test_a_child_ends_with_its_node(engine, whole_state):
    with thresholds(**IN_A_CHILD), whole_state(engine) as (state, _):
        next(state.steps())
        state._sorting._child.channel.close()  # as the kernel does when the node is killed
        assert state._sorting._child.process.wait(30) == 0


def test_damage_that_a_child_finds_is_that_of_the_state(engine, whole_state):
    engine.write(WriteBatch(Applied(2, 1), {b"key": b"an intact value"}, format_version=3))
    engine.refresh()
    with thresholds(**IN_A_CHILD), whole_state(engine) as (state, _):
        with (engine.directory / "data.mdb").open("r+b") as file:
            file.seek(file.read().index(b"an intact value"))
            file.write(b"no")
        with pytest.raises(DamagedState):
            list(state.steps())


def test_a_node_that_cannot_start_a_process_sorts_by_itself(engine, whole_state, monkeypatch):
    def refuse(*_, **__):
        raise BlockingIOError("too many processes")

    monkeypatch.setattr(subprocess, "Popen", refuse)
    with thresholds(**IN_A_CHILD), whole_state(engine) as (state, right):
        assert data_of(state.steps()) == right
