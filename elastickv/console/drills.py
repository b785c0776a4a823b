"""Runs a drill that the console has started: clients use all nodes for half a minute, and the leader changes twice.

The clients are a process of their own (`elastickv drill`), so that they do not disturb the event loop of this node. The
report is kept in the cluster, and the consoles of all nodes show it.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

from elastickv.config import Settings
from elastickv.console.cluster import Cluster
from elastickv.drill.recording import FAULT, NOT_RECORDED, REPORT_JSON, RUN, append_event
from elastickv.errors import Fault, KvError
from elastickv.kv.ports import ClusterControl
from elastickv.process import system_calls
from elastickv.process.tasks import cancel

log = logging.getLogger(__name__)

DRILL_SECONDS: Final = 30
TRANSFERS: Final = 2
MAX_SECONDS: Final = 180.0
"""The process is ended if the drill, with the check of its history, takes longer."""
TIMEOUT: Final = 5.0


class Drills:
    def __init__(self, settings: Settings, control: ClusterControl, cluster: Cluster) -> None:
        self._settings = settings
        self._control = control
        self._cluster = cluster
        self._task: asyncio.Task[None] | None = None
        self.progress: dict[str, Any] = {}
        """What the console shows of the running or last drill; empty when there was none."""

    def start(self, user: str, password: str) -> None:
        """Start a drill whose clients log in as this user. Raises KvError when one is running."""
        if self._task is not None and not self._task.done():
            raise KvError(Fault.CONFLICT, "a drill is running already")
        self.progress = {"running": True, "began": round(time.time() * 1000), "seconds": DRILL_SECONDS, "error": ""}
        self._task = asyncio.get_running_loop().create_task(self._run(user, password), name="drill")

    async def stop(self) -> None:
        await cancel(self._task)

    async def _run(self, user: str, password: str) -> None:
        try:
            # A container can only write to its data directory. After a crash, the next start removes *.draft there.
            data_dir = self._settings.raft.data_dir
            with tempfile.TemporaryDirectory(prefix="drill-", suffix=".draft", dir=data_dir) as directory:
                async with asyncio.timeout(MAX_SECONDS):
                    await self._drill(Path(directory) / "drill", user, password)
        except (KvError, OSError, TimeoutError) as error:
            self.progress["error"] = str(error) or "the drill took too long"
            log.warning("the drill has failed: %s", self.progress["error"])
        finally:
            self.progress["running"] = False

    async def _drill(self, directory: Path, user: str, password: str) -> None:
        """Run the clients, which store their report in the cluster. Raises KvError when there is no report."""
        # The clients read the password from /dev/stdin. This needs a pipe; asyncio would create a socket.
        reading, writing = os.pipe()
        try:
            os.set_blocking(writing, False)
            os.write(writing, password.encode())
            os.close(writing)
            clients = await asyncio.create_subprocess_exec(
                *self._command(directory, user, bool(password)),
                env=os.environ.copy(),  # another thread may change the environment meanwhile
                stdin=reading,
                stdout=asyncio.subprocess.PIPE,
                stderr=asyncio.subprocess.STDOUT,
            )
        finally:
            os.close(reading)
        if "setpriority" not in system_calls.forbidden():
            os.setpriority(os.PRIO_PROCESS, clients.pid, 10)  # the requests of other clients are more important
        changes = asyncio.create_task(self._change_leader(directory))
        try:
            output, _ = await clients.communicate()
        finally:
            changes.cancel()
            if clients.returncode is None:
                clients.kill()
                await clients.wait()
        lines = output.decode("utf-8", "replace").strip().splitlines()
        if not (directory / REPORT_JSON).exists() or NOT_RECORDED in lines[-1]:
            raise KvError(Fault.INTERNAL, lines[-1] if lines else f"its clients ended with {clients.returncode}")

    def _command(self, directory: Path, user: str, with_password: bool) -> Sequence[str]:
        settings = self._settings
        flags = {
            "address": str(settings.grpc.address),
            "out": str(directory),
            "raftDataDir": str(settings.raft.data_dir),
            "pid": str(os.getpid()),
            "title": "Drill from the console",
            "duration": f"{DRILL_SECONDS}s",
            "raftRedisMap": ",".join(f"{raft}={redis}" for raft, redis in settings.raft.redis_map.items()),
            "redisUser": user,
        }
        if with_password:
            flags["redisRequirePassFile"] = "/dev/stdin"
        if settings.tls.files is not None and settings.tls.mode != "allow":
            cert, key, authorities = map(str, settings.tls.files)
            flags |= {"tlsCertFile": cert, "tlsKeyFile": key, "tlsCaFile": authorities}
            flags["tlsNodeName"] = settings.tls.node_name
        return [
            *(sys.executable, "-m", "elastickv", "drill"),
            *(f"--{name}={value}" for name, value in flags.items() if value),
        ]

    async def _change_leader(self, directory: Path) -> None:
        """Transfer the leadership in equal intervals, each time to the next voter that answers."""
        while not (directory / RUN).exists():  # noqa: ASYNC110  another process writes the file
            await asyncio.sleep(0.2)
        for _ in range(TRANSFERS):
            await asyncio.sleep(DRILL_SECONDS / (TRANSFERS + 1))
            status = self._control.status()
            voters = sorted(member.id for member in status.members if member.voter)
            if len(voters) < 2 or status.leader_id not in voters:
                continue
            target = voters[(voters.index(status.leader_id) + 1) % len(voters)]
            try:
                await self._cluster.transfer_leadership(target, TIMEOUT)
                text = f"the leadership was transferred to {target}"
            except KvError as error:
                text = f"the leadership could not be transferred to {target}: {error.message}"
            append_event(directory, text, FAULT)
