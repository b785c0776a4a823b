"""The measurements. Each yields rows of the table: what is measured, and the result."""

from __future__ import annotations

import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from functools import cached_property
from pathlib import Path
from random import Random
from typing import NamedTuple

from elastickv.admin.client import AdminClient
from elastickv.pb import raftadmin_pb2 as pb
from tests.bench.large.cloud import sequential_read_seconds
from tests.bench.large.scene import Observed, Setup, Unfinished, scene
from tests.kit.clusters.local_cluster import Node
from tests.kit.clusters.machines import drop_from_cache
from tests.kit.large_data import states
from tests.kit.large_data.contents import small_key

Rows = Iterator[tuple[str, str]]
_LONG = "--timeout=24h"
"""Earlier releases would give up."""


def _written_bytes(node: Node) -> int:
    counters = dict(line.split(": ") for line in Path(f"/proc/{node.pid}/io").read_text().splitlines())
    return int(counters["write_bytes"])


def _reset_connections(node: Node) -> None:
    """Reset all connections to the gRPC port of this node, which snapshots use."""
    closed = subprocess.check_output(["ss", "--kill", "--tcp", "--no-header", "dst", node.address])
    if not closed:
        raise Unfinished("`ss --kill` has closed no connection")


def _snapshots_installed(node: Node) -> int:
    with AdminClient(node.address, timeout=10) as client:
        return int(client.call(pb.StatsRequest(), pb.StatsResponse).stats["snapshots_installed"])


def _crash(node: Node) -> None:
    node.kill()
    node.start()


class Joined(NamedTuple):
    seconds: float
    growth: float
    read_bytes: int
    """By the leader."""
    client_bytes: float
    """How many of them were read for the clients, if their rate has stayed as it was before."""


class Measurements:
    """Of one state. Work that several rows need runs only once."""

    def __init__(self, setup: Setup, state: states.State) -> None:
        self._setup, self._state = setup, state
        self._backup_file = setup.root / f"{state.used_bytes}.backup"

    @cached_property
    def _sequential_seconds(self) -> float:
        """This does not depend on the build, so it is kept with the data."""
        kept = self._state.file.with_name("sequential-seconds")
        if not kept.exists():
            kept.write_text(str(sequential_read_seconds(self._state.file)))
        return float(kept.read_text())

    def _beside_read(self, what: str, seconds: float) -> tuple[str, str]:
        return f"{what}, beside one sequential read", f"{seconds / self._sequential_seconds:.2f} ({seconds:.0f} s)"

    def _nodes(self, least: int) -> int:
        return max(least, self._setup.nodes or 0)

    def sequential(self) -> Rows:
        yield "One sequential read of the file", f"{self._sequential_seconds:.1f} s"

    def _join(self, *interruptions: Callable[[Node], None]) -> Joined:
        with scene(self._setup, self._state, self._nodes(2), has_newcomer=True) as running:
            newcomer, left = running.cluster.nodes[-1], list(interruptions)
            part_bytes = self._state.used_bytes / (len(interruptions) + 1)

            def interrupt() -> None:
                parts = 1 + len(interruptions) - len(left)
                if left and newcomer.running and _written_bytes(newcomer) > parts * part_bytes:
                    left.pop(0)(newcomer)

            observed = running.run_tool("member", "add", newcomer.id, newcomer.address, _LONG, meanwhile=interrupt)
            if left:
                raise Unfinished("the transfer has ended before it could be interrupted")
            with running.leader.redis() as at_leader, newcomer.redis() as at_newcomer:
                assert at_newcomer.dbsize() == at_leader.dbsize() > self._state.counts.small_keys
            for_clients = running.client_bytes_per_second * observed.seconds
            return Joined(observed.seconds, observed.growth, observed.disk_use[running.leader].read_bytes, for_clients)

    @cached_property
    def _joined(self) -> Joined:
        return self._join()

    def join(self) -> Rows:
        joined, size = self._joined, self._state.used_bytes
        yield self._beside_read("A new member", joined.seconds)
        read = f"{joined.read_bytes / size:.2f} (about {joined.client_bytes / size:.2f} for the clients)"
        yield "Bytes that the leader reads for it, beside the data", read
        yield "Growth of a file during a snapshot", f"{joined.growth:.1%}"

    def resume(self) -> Rows:
        """The connection is reset after a third of the data, and the receiver is killed after two thirds."""
        plain, resumed = self._joined, self._join(_reset_connections, _crash)
        more, for_clients = resumed.read_bytes - plain.read_bytes, resumed.client_bytes - plain.client_bytes
        again = f"{more / 1e6:,.0f} MB (about {for_clients / 1e6:,.0f} MB for the clients; {resumed.seconds:.0f} s)"
        yield "Bytes read again after a reset and a restart of the receiver, together", again

    def absence(self, minutes: float) -> Rows:
        def small_write(rng: Random) -> tuple[bytes, bytes]:
            return small_key(rng.randrange(self._state.counts.small_keys)), rng.randbytes(30)

        nodes = max(2, self._setup.nodes or 3)
        with scene(
            self._setup, self._state, nodes, has_learner=nodes == 2, write=small_write, rate_factor=2
        ) as running:
            absent = running.cluster.followers()[-1]
            absent.stop()
            absent.process, end = None, time.monotonic() + 60 * minutes
            running.observe(lambda: time.monotonic() > end)
            missed = running.leader.status()["commit_index"]
            absent.start()
            back = running.observe(lambda: running.reports.get(absent, {}).get("applied_index", 0) >= missed)
            snapshots = _snapshots_installed(absent)
        rate = 2 * self._setup.writes_per_second
        what = f"Snapshots after {minutes:g} minutes of absence at {rate:,.0f} small writes a second"
        yield what, f"{snapshots:.0f} (caught up in {back.seconds:.0f} s)"

    def comparison(self) -> Rows:
        # The first comparison begins after 1/24 of the interval.
        with scene(self._setup, self._state, self._nodes(1), compare_interval="4m") as running:
            before = running.leader.status()["data_agreed"]
            observed = running.observe(
                lambda: running.reports.get(running.leader, {}).get("data_agreed", before) != before
            )
        yield "Growth of a file during a comparison", f"{observed.growth:.1%} ({observed.seconds:.0f} s)"
        writes = round(observed.seconds * self._setup.writes_per_second)
        growth = states.growth_by_overwrites(self._setup.root / "overwritten", self._state, writes)
        yield "Growth of the data through as many writes alone", f"{growth:.1%}"

    def _with_cluster(self, *arguments: str | Path) -> Observed:
        with scene(self._setup, self._state, self._nodes(1)) as running:
            return running.run_tool(*arguments)

    @cached_property
    def _backed_up(self) -> Observed:
        observed = self._with_cluster("backup", self._backup_file, _LONG)
        print(f"  the backup has {self._backup_file.stat().st_size / 1e9:.2f} GB")
        return observed

    def backup(self) -> Rows:
        yield self._beside_read("A backup", self._backed_up.seconds)
        yield "Growth of a file during a backup", f"{self._backed_up.growth:.1%}"

    def _with_backup(self, subcommand: str, *flags: str | Path) -> tuple[str, str]:
        assert self._backed_up
        drop_from_cache(self._backup_file)
        began = time.monotonic()
        with self._setup.tool(subcommand, self._backup_file, *flags) as has_ended:
            while not has_ended():
                time.sleep(0.1)
                if (seconds := time.monotonic() - began) > self._setup.patience_seconds:
                    raise Unfinished(f"not finished after {seconds:.0f} s")
        return self._beside_read(f"`{subcommand}`", time.monotonic() - began)

    def verify(self) -> Rows:
        yield self._with_backup("verify")

    def restore(self) -> Rows:
        restored = self._setup.root / "restored"
        yield self._with_backup("restore", "--raftDataDir", restored)
        shutil.rmtree(restored)

    def export(self) -> Rows:
        file = self._setup.root / "export.rdb"
        with scene(self._setup, self._state, self._nodes(1)) as running:
            observed = running.run_tool("export", file, "--redisAddress", running.leader.redis_address)
        file.unlink()
        yield self._beside_read("`export`", observed.seconds)
        yield "Growth of a file during an export", f"{observed.growth:.1%}"

    def digest(self) -> Rows:
        yield self._beside_read("`status --digest`", self._with_cluster("status", "--digest").seconds)

    def defrag(self) -> Rows:
        yield self._beside_read("`defrag`", self._with_cluster("defrag", _LONG).seconds)

    def scaling(self, small: Measurements) -> Rows:
        sizes = self._state.used_bytes, small._state.used_bytes
        what = f"Time per GB for {{}}, {sizes[0] / 1e9:.2g} GB beside {sizes[1] / 1e9:.2g} GB"
        factor = sizes[1] / sizes[0]
        yield what.format("joining"), f"{factor * self._joined.seconds / small._joined.seconds:.2f}"
        yield what.format("a backup"), f"{factor * self._backed_up.seconds / small._backed_up.seconds:.2f}"
