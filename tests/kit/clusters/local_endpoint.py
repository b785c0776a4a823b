"""Runs HAProxy in front of a local cluster, with the configuration that the role elastickv_endpoint would write.

with LocalEndpoint(cluster, tmp_path) as endpoint:
    redis.Redis(endpoint.ip, 6379)      # the leader; 6380 is any ready node
"""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tests.ansible.plugins import PROJECT, filters, module_utils
from tests.kit.certificates import Authority
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.eventually import wait_until
from tests.kit.tools import program

FILES = PROJECT / "roles" / "elastickv_endpoint" / "files"


class LocalEndpoint:
    def __init__(
        self,
        cluster: LocalCluster,
        directory: Path,
        *,
        ip: str = "",
        authority: Authority | None = None,
        zones: dict[str, str] | None = None,
        launcher: Sequence[str] = (),
        **variables: Any,
    ) -> None:
        """`variables` are those of the endpoint's host. By default it listens at .200 in the network of the nodes."""
        self.ip = ip or f"{cluster.nodes[0].ip.rpartition('.')[0]}.200"
        self.nodes: list[Node] = list(cluster.nodes)
        """The nodes of the inventory, from the next reload on."""
        self.log_path = directory / f"haproxy-{self.ip}.log"
        self._authority, self._zones, self._launcher = authority, zones or {}, launcher
        self._variables = {"elastickv_endpoint_listen_address": self.ip, **variables}

    def __enter__(self) -> LocalEndpoint:
        self._directory = Path(tempfile.mkdtemp(prefix="endpoint-"))  # the path of a socket must be short
        shutil.copy(FILES / "endpoint.lua", self._directory)
        if self._authority:
            shutil.copy(self._authority.certificate, self._directory / "ca.crt")
            pair = self._authority.issue("endpoint", "endpoint")
            (self._directory / "client.pem").write_text("".join(file.read_text() for file in pair))
        self._configure()
        # HAProxy ends when the test run is killed.
        command = ["setpriv", "--pdeathsig", "TERM", program("haproxy"), "-W", "-db", "-f", "haproxy.cfg"]
        with self.log_path.open("ab") as log:
            self._process = subprocess.Popen([*self._launcher, *command], cwd=self._directory, stdout=log, stderr=log)
        try:
            wait_until(lambda: self._process.poll() is not None or self.states(), "HAProxy starts")
            assert self._process.poll() is None, self.log_path.read_text()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *exception: object) -> None:
        self._process.terminate()
        self._process.wait()
        shutil.rmtree(self._directory)

    def settings(self) -> dict[str, Any]:
        """Return what the role passes to its modules."""
        hostvars = {
            node.id: {
                "ansible_host": node.ip,
                "elastickv_raft_port": node.address.rpartition(":")[2],
                "elastickv_redis_port": node.redis_address.rpartition(":")[2],
                "elastickv_dynamo_port": node.dynamo_address.rpartition(":")[2],
                "elastickv_zone": self._zones.get(node.id, ""),
                "elastickv_tls": bool(self._authority),
            }
            for node in self.nodes
        }
        groups = {"elastickv": list(hostvars), "elastickv_endpoint": ["endpoint"]}
        return dict(
            filters("elastickv_endpoint").endpoint("endpoint", groups, hostvars | {"endpoint": self._variables})
        )

    def _configure(self) -> None:
        text = module_utils("elastickv_haproxy").configuration(self.settings(), self._directory, self._directory)
        (self._directory / "haproxy.cfg").write_text(text)

    def workers(self) -> list[int]:
        """Return the IDs of the processes that serve clients; after a reload, there may be several."""
        pid = self._process.pid
        return [int(word) for word in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]

    def reload(self) -> None:
        """Return when a new process accepts the connections."""
        self._configure()
        stopped = self.log_path.read_text().count("Proxy ready stopped")
        self.status("--save")  # as the systemd unit does
        os.kill(self._process.pid, signal.SIGUSR2)
        wait_until(lambda: self.log_path.read_text().count("Proxy ready stopped") > stopped, "HAProxy reloads")

    def status(self, *options: str) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-IS", FILES / "status.py", self._directory / "haproxy.sock", *options]
        return subprocess.run(command, capture_output=True, text=True, timeout=60)

    def states(self) -> dict[str, str]:
        """Return what the program `status` says about each node, such as "leader, ready, 3 connections"."""
        return {words[0]: words[2] for words in (line.split(None, 2) for line in self.status().stdout.splitlines())}

    def wait_for(self, node: Node, state: str) -> None:
        wait_until(lambda: self.states().get(node.id, "").startswith(state), f"{node.id} is {state} for HAProxy")

    def wait_for_leader(self, node: Node) -> None:
        def leaders() -> list[str]:
            return [id for id, state in self.states().items() if state.startswith("leader")]

        wait_until(lambda: leaders() == [node.id], f"HAProxy knows only {node.id} as the leader")
