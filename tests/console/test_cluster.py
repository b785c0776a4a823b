"""The commands that the console offers."""

from __future__ import annotations

import threading
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest

from elastickv.admin.playbooks import PLAIN, Playbooks
from elastickv.console import cluster as module
from elastickv.long_work import Progress
from elastickv.pb import console_pb2 as pb
from tests.kit.fakes.playbooks import FOR_A_DEAD_NODE, PROGRAM, note_playbooks
from tests.kit.fakes.reports import report, silent, three


class WithDeadNode(module.Cluster):
    def __init__(self, data_dir: Path) -> None:
        super().__init__(None, None, None, data_dir)

    async def observe(self, request: pb.ObserveRequest) -> Any:
        return three(n3=silent("n3")), {}


async def test_commands_follow_the_file_of_the_playbooks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "ANSWER_SECONDS", 60)
    cluster = WithDeadNode(tmp_path)
    assert (await cluster.state(0))["drill_command"] == "ansible-playbook elastickv.cluster.drill"
    note_playbooks(tmp_path)
    state = await cluster.state(0)
    (notice,) = state["notices"]
    assert [way.command for way in (notice, *notice.alternatives)] == FOR_A_DEAD_NODE
    assert state["drill_command"] == f"{PROGRAM} elastickv.cluster.drill"


async def test_the_console_gets_long_work_and_absences_as_text(tmp_path: Path) -> None:
    class Busy(WithDeadNode):
        async def observe(self, request: pb.ObserveRequest) -> Any:
            work = asdict(Progress("sending_snapshot", "n2", "sending", 10, 40, 5, 6, 0))
            return three(n1=report("n1", long_work=[work], absence_seconds_left={"n3": 0}), n3=silent("n3")), {}

    state = await Busy(tmp_path).state(0)
    (work,) = state["long_work"]
    assert (work["node"], work["name"], work["total_bytes"]) == ("n2", "snapshot for n2, sending", 40)
    assert work["figures"] == "10 B of 40 B (25 %), 5 B/s, 6 s left"
    assert (list(state["catching_up"]), list(state["absences"])) == (["n2"], ["n3"])


async def test_the_console_has_the_list_of_doctor(tmp_path: Path) -> None:
    class Slow(WithDeadNode):
        async def observe(self, request: pb.ObserveRequest) -> Any:
            node = {
                "log_sync_p99": 0.459,
                "round_trip_p99": {},
                "memory_bytes": 1,
                "memory_free_bytes": 1,
                "samples": [],
            }
            return three(n2=report("n2", version="1.1")), {"n1": node}

    assert [notice.text for notice in (await Slow(tmp_path).state(0))["notices"]] == [
        "the nodes run different releases: 1.0, 1.1",
        "the disk of n1 is slow: 1 % of the writes to its log took more than 459 ms",
    ]


async def test_a_stalled_disk_does_not_stop_the_page(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    recovered, readers = threading.Event(), []

    def stall(_: Path) -> Playbooks:
        readers.append(threading.current_thread())
        recovered.wait(60)
        return PLAIN

    monkeypatch.setattr(module, "read_playbooks", stall)
    monkeypatch.setattr(module, "ANSWER_SECONDS", 0.05)
    cluster = WithDeadNode(tmp_path)
    try:
        for _ in range(3):
            assert len((await cluster.state(0))["notices"]) == 1
        assert len(readers) <= 1
        assert threading.current_thread() not in readers
    finally:
        recovered.set()
