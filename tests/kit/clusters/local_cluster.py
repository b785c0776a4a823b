"""Runs a cluster as processes on loopback addresses, for end-to-end tests and benchmarks.

The nodes have the flags and ports of the guide. Each of them has its own address in 127.0.0.0/8, which Linux provides
without configuration. The output of the nodes is written to files.

    with LocalCluster(tmp_path, base="127.7.0.11") as cluster:
        leader = cluster.wait_for_leader()
        leader.kill()
        cluster.wait_for_leader(unlike=leader)
"""

from __future__ import annotations

import ipaddress
import json
import os
import shutil
import signal
import ssl
import struct
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import redis

from elastickv.admin.client import AdminClient, AdminError, Report
from elastickv.admin.cluster import ask, leader_of
from tests.kit.eventually import attempt
from tests.kit.forks import Fork

REPOSITORY = Path(__file__).resolve().parents[3]
FAULTY_MACHINE = REPOSITORY / "tests/kit/fakes/faulty_machine"
STEADY = ("--electionTimeout=5s", "--heartbeatInterval=250ms", "--requestTimeout=30s")
"""Timeouts that a busy machine does not reach. A leader that is killed or stopped is still replaced at once."""


def entering(namespaces: dict[str, str], directory: Path) -> list[str]:
    """Return a command that executes another one in these namespaces, whose keys are options of nsenter."""
    options = [f"--{kind}={file}" for kind, file in namespaces.items()]
    return ["nsenter", *options, "env", "-C", str(directory)] if options else []


class ClusterError(AssertionError):
    """The cluster did not reach the expected state in time. The message ends with the last lines of the logs."""


@dataclass(frozen=True, slots=True)
class Ports:
    grpc: int = 50051
    redis: int = 6379
    dynamo: int = 8000
    metrics: int = 9090


class Node:
    """A node as a process, with its flags, data directory and log file."""

    def __init__(self, cluster: LocalCluster, number: int, ip: str) -> None:
        self.id = f"n{number}"
        self._family = number % 2
        self._cluster = cluster
        self.move(ip)
        self.data_dir = cluster.root / self.id / "data"
        self.log_path = cluster.root / self.id / "log"
        self.own_flags: list[str] = []
        """Further flags of this node, which apply from its next start."""
        self.authority: Path | None = None
        """The certificate of the authority, if the node requires TLS."""
        self.release = REPOSITORY
        """The directory that contains the package `elastickv` of its release."""
        self.launcher: list[str] = []
        """A command that executes the command of the node."""
        self.namespaces: dict[str, str] = {}
        self.process: subprocess.Popen[bytes] | Fork | None = None

    def move(self, ip: str) -> None:
        """Use this IP address from the next start on."""
        ports = self._cluster.ports
        self.ip = ip
        self.address = f"{ip}:{ports.grpc}"
        self.redis_address = f"{ip}:{ports.redis}"
        self.dynamo_address = f"{ip}:{ports.dynamo}"
        self.metrics_address = f"{ip}:{ports.metrics}"

    def __repr__(self) -> str:
        return f"<{self.id} at {self.address}{'' if self.running else ', not running'}>"

    def flags(self) -> list[str]:
        """The flags in section 4 of the guide, and a metrics address, because all nodes run on the same machine."""
        flags = [
            *("--address", self.address),
            *("--redisAddress", self.redis_address),
            *("--dynamoAddress", self.dynamo_address),
            *("--raftId", self.id),
            *("--raftDataDir", str(self.data_dir)),
            *("--raftRedisMap", self._cluster.redis_map),
            *("--metricsAddress", self.metrics_address),
        ]
        if self is self._cluster.nodes[0]:
            flags += ["--raftBootstrapMembers", self._cluster.members, "--raftBootstrap"]
        return [*flags, *(STEADY if self._cluster.steady else ()), *self._cluster.extra_flags, *self.own_flags]

    @property
    def running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    @property
    def pid(self) -> int:
        assert self.process is not None
        return self.process.pid

    def start(self, **faults: str) -> None:
        """`faults` are those of tests/kit/fakes/faulty_machine."""
        if self.running:
            raise ClusterError(f"{self!r} is running already")
        self.data_dir.mkdir(parents=True, exist_ok=True)
        environment = self._cluster.environment
        if faults:
            path = os.pathsep.join(filter(None, [str(FAULTY_MACHINE), environment.get("PYTHONPATH")]))
            environment = {**environment, "PYTHONPATH": path, **faults}
        usual = all(environment.get(name) == os.environ.get(name) for name in ("PYTHONPATH", "LD_PRELOAD"))
        if self._cluster.forks and usual and not self.launcher and self.release == REPOSITORY:
            self.log_path.touch()
            log, namespaces = self.log_path, self.namespaces.values()
            self.process = Fork(
                self.flags(), stdout=log, stderr=log, env=environment, family=self._family, namespaces=namespaces
            )
            return
        # The nodes end when the test run is killed. preexec_fn is not safe, because gRPC has threads.
        command = [*self.launcher, *entering(self.namespaces, self.release), "setpriv", "--pdeathsig", "KILL"]
        command += [*self._cluster.executable, *self.flags()]
        with self.log_path.open("ab") as log:
            self.process = subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=self.release,
                env=environment,
            )

    def stop(self, timeout: float = 60.0) -> int:
        """Stop the node with SIGTERM, as `docker stop` does, and return its exit code."""
        assert self.process is not None
        self.process.terminate()
        return self.wait(timeout)

    def kill(self) -> None:
        """Kill the process with SIGKILL."""
        assert self.process is not None
        self.process.kill()
        self.process.wait()

    def pause(self) -> None:
        assert self.process is not None
        self.process.send_signal(signal.SIGSTOP)

    def stoppable_clock(self) -> dict[str, str]:
        """Return the argument of `start` that allows `hide_pause`."""
        self._hidden_seconds.parent.mkdir(parents=True, exist_ok=True)
        self._hidden_seconds.write_bytes(struct.pack("d", 0))
        return {"HIDDEN_PAUSES": str(self._hidden_seconds)}

    def hide_pause(self, seconds: float) -> None:
        """Take these seconds from the monotonic clock of the paused node, as a hypervisor does."""
        with self._hidden_seconds.open("r+b") as file:
            (before,) = struct.unpack("d", file.read())
            file.seek(0)
            file.write(struct.pack("d", before + seconds))

    @property
    def _hidden_seconds(self) -> Path:
        return self.log_path.with_suffix(".hidden")

    def resume(self) -> None:
        assert self.process is not None
        self.process.send_signal(signal.SIGCONT)

    def restart(self) -> None:
        self.stop()
        self.start()

    def wipe(self) -> None:
        """Remove the data of the node."""
        assert not self.running
        shutil.rmtree(self.data_dir)

    def wait(self, timeout: float) -> int:
        assert self.process is not None
        try:
            return self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            raise ClusterError(f"{self!r} did not end within {timeout:g} s\n{self.log_tail()}") from None

    def log_text(self) -> str:
        return self.log_path.read_text(encoding="utf-8", errors="replace") if self.log_path.exists() else ""

    def log_tail(self, lines: int = 30) -> str:
        return f"--- log of {self.id}\n" + "\n".join(self.log_text().splitlines()[-lines:])

    # ---- requests ---------------------------------------------------------------------------------------------------

    @property
    def secret(self) -> str:
        """The cluster secret, which changes need once the cluster has credentials."""
        return json.loads((self.data_dir / "identity.json").read_bytes())["cluster_secret"]

    def status(self, timeout: float = 10.0) -> Report:
        """Return the status of the node. Raises AdminError."""
        with AdminClient(self.address, timeout) as client:
            return client.report()

    def leads(self) -> bool:
        try:
            return self.running and self.status(1.0)["state"] == "leader"
        except AdminError:
            return False

    def redis(self, **options: Any) -> redis.Redis:
        """Return a client for the Redis server of this node. Close it, or use it as a context manager.

        The client waits longer than the node's `--requestTimeout`, so that it gets the node's own error."""
        timeout = 45.0 if self._cluster.steady else 10.0
        defaults: dict[str, Any] = {"socket_timeout": timeout, "socket_connect_timeout": 5.0}
        return redis.Redis(host=self.ip, port=self._cluster.ports.redis, **{**defaults, **options})

    def http(self, path: str, timeout: float = 10.0) -> tuple[int, str]:
        """Send a GET request to the metrics listener. Returns status and body, or 0 and the error if there is no
        response."""
        context = ssl.create_default_context(cafile=self.authority) if self.authority else None
        url = f"{'https' if context else 'http'}://{self.metrics_address}{path}"
        try:
            with urllib.request.urlopen(url, timeout=timeout, context=context) as reply:
                return reply.status, reply.read().decode()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.read().decode()
        except OSError as error:
            return 0, str(error)

    def metric(self, name: str) -> float:
        """Return the sum of all series of a metric."""
        status, text = self.http("/metrics")
        assert status == 200, text
        series = [line for line in text.splitlines() if line.startswith((name + "{", name + " "))]
        assert series, f"{self.id} has no metric {name}"
        return sum(float(line.rpartition(" ")[2]) for line in series)

    def ready(self) -> bool:
        return self.running and self.http("/readyz")[0] == 200


class LocalCluster:
    """Nodes on successive addresses that begin with `base`. Tests that run at the same time need different
    addresses."""

    def __init__(
        self,
        root: Path,
        *,
        nodes: int = 5,
        base: str = "127.0.0.11",
        ports: Ports = Ports(),
        extra_flags: Sequence[str] = (),
        environment: dict[str, str] | None = None,
        executable: Sequence[str] = (sys.executable, "-m", "elastickv"),
        forks: bool = False,
        steady: bool = False,
    ) -> None:
        """All nodes get `extra_flags`, and `environment` in addition to the environment of this process.

        With `forks`, nodes without a launcher, a release or modules of their own start faster (tests/kit/forks.py).
        With `steady`, a busy machine causes no election and no timeout of a request; `extra_flags` have priority."""
        self.steady = steady
        self.forks = forks
        self.root = root
        self.ports = ports
        self.extra_flags = list(extra_flags)
        self.executable = list(executable)
        self.environment = {**os.environ, **(environment or {})}
        first = ipaddress.IPv4Address(base)
        self.nodes = [Node(self, n + 1, str(first + n)) for n in range(nodes)]
        self.redis_map = ",".join(f"{node.address}={node.redis_address}" for node in self.nodes)
        self.members = ",".join(f"{node.id}={node.address}" for node in self.nodes)

    def __getitem__(self, id: str) -> Node:
        return next(node for node in self.nodes if node.id == id)

    def __enter__(self) -> LocalCluster:
        self.start()
        return self

    def __exit__(self, *exception: object) -> None:
        self.kill()

    def start(self) -> None:
        try:
            for node in self.nodes:
                node.start()
        except BaseException:
            self.kill()
            raise

    def start_steady(self) -> None:
        """Start as `steady`, but sooner: the first election would wait for its timeout, so n1 gets STEADY later."""
        first, *others = self.nodes
        self.steady = not others
        first.start()
        if not others:
            return
        self.steady = True
        for node in others:
            node.start()
        self.wait_until_ready()
        first.restart()

    def stop(self) -> None:
        """Stop all nodes at the same time with SIGTERM."""
        running = [node for node in self.nodes if node.running]
        for node in running:
            node.resume()
            node.process.terminate()
        for node in running:
            node.wait(60.0)

    def kill(self) -> None:
        for node in self.nodes:
            if node.running:
                node.kill()

    @property
    def running(self) -> list[Node]:
        return [node for node in self.nodes if node.running]

    def wait_until(
        self, condition: Callable[[], object], what: str, timeout: float = 60.0, pause: float = 0.05
    ) -> None:
        deadline = time.monotonic() + timeout
        while not attempt(condition):
            ended = [node for node in self.nodes if node.process is not None and not node.running]
            if time.monotonic() > deadline or (ended and not self.running):
                tails = "\n".join(node.log_tail() for node in self.nodes if node.process is not None)
                raise ClusterError(f"waited up to {timeout:g} s in vain: {what} (ended: {ended})\n{tails}")
            time.sleep(pause)

    def leader(self) -> Node | None:
        """Return the leader. If two nodes report that they are the leader, return the one with the higher term."""
        found = leader_of(ask({node.id: node.address for node in self.running}, timeout=1.0))
        return self[found["id"]] if found else None

    def wait_for_leader(self, *, unlike: Node | None = None, timeout: float = 60.0) -> Node:
        leader: Node | None = None

        def found() -> bool:
            nonlocal leader
            leader = self.leader()
            return leader is not None and leader is not unlike

        self.wait_until(found, "a leader", timeout, pause=0.2)  # with the usual pause, this takes half a core
        assert leader is not None
        return leader

    def wait_until_ready(self, timeout: float = 90.0) -> None:
        """Wait until /readyz reports every running node as ready."""
        self.wait_until(lambda: all(node.ready() for node in self.running), "all nodes ready", timeout)

    def followers(self) -> list[Node]:
        leader = self.wait_for_leader()
        return [node for node in self.running if node is not leader]
