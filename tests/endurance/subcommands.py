"""What an operator runs beside the clients: backups, digests, `defrag` and the archiver."""

from __future__ import annotations

import asyncio
import signal
import time
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path

from tests.endurance.scene import Finding, Scene


class Subcommands:
    def __init__(self, scene: Scene, tls_flags: list[str]) -> None:
        self._scene, self._rng = scene, scene.rng("subcommands")
        self._archive, self._backup = scene.cluster.root / "archive", scene.cluster.root / "backup"
        addresses = ",".join(node.address for node in scene.cluster.nodes)
        self._connection = ["--address", addresses, "--raftDataDir", scene.cluster.nodes[0].data_dir, *tls_flags]
        self._turns: list[str] = []
        self._rewrites = False

    @asynccontextmanager
    async def _started(self, *words: str | Path, log: object = PIPE) -> AsyncIterator[Process]:
        cluster = self._scene.cluster
        command = ["setpriv", "--pdeathsig", "KILL", *cluster.executable, *words]
        environment = cluster.environment | {"TMPDIR": str(cluster.root)}
        process = await asyncio.create_subprocess_exec(
            *command, stdin=DEVNULL, stdout=PIPE, stderr=log, env=environment
        )
        try:
            yield process
        finally:
            with suppress(ProcessLookupError):
                process.terminate()
            await process.communicate()

    async def _run(self, *words: str | Path, interrupt_after: float | None = None) -> tuple[int, str]:
        """Return the exit code and the output. The subcommands give up by themselves when nothing makes progress."""
        async with self._started(*words) as process:
            if interrupt_after:
                await asyncio.wait([asyncio.create_task(process.wait())], timeout=interrupt_after)
                with suppress(ProcessLookupError):
                    process.terminate()
            output, errors = (part.decode() for part in await process.communicate())
        if "Traceback" in errors or (process.returncode < 0 and process.returncode != -signal.SIGTERM):
            raise Finding(f"`{words[0]}` has crashed with {process.returncode}: {errors[-2000:]}")
        return process.returncode, output + errors

    async def _work(self, name: str, *words: str | Path) -> bool:
        """Run a subcommand on the cluster. It may fail only if the cluster was disturbed."""
        began = time.monotonic()
        code, output = await self._run(*words, *self._connection)
        problems = [line[:150] for line in output.splitlines() if code and line.startswith(("problem", "elastickv:"))]
        self._scene.note("; ".join([f"{name}: {time.monotonic() - began:.0f} s", *problems]))
        # On a slow machine, the sorting processes of several backups overlap, and the kernel may kill one.
        is_unexplained = "the signal" in output or self._scene.was_calm(began - 5, time.monotonic())
        if not code:
            self._scene.done[name] += 1
        elif "different data" in output or (self._scene.judges_speed and is_unexplained):
            raise Finding(f"`{words[0]}` has failed without a fault: {output[-1500:]}")
        return not code

    async def step(self) -> None:
        """One after the other, because the rename of `defrag` ends a backup."""
        self._turns = self._turns or self._rng.sample(["backup", "interrupted backup", "digest", "defrag"], 4)
        match self._turns.pop():
            case "backup":
                self._backup.unlink(missing_ok=True)
                await self._work("backups", "backup", self._backup)
            case "interrupted backup":
                target = self._backup.with_name("interrupted")
                await self._run("backup", target, *self._connection, interrupt_after=self._rng.uniform(1, 6))
                target.unlink(missing_ok=True)
            case "digest":
                await self._work("digests", "status", "--digest", "--timeout=30s")
            case "defrag":
                node = self._rng.choice(self._scene.cluster.nodes)
                self._rewrites = self._scene.mixture.rewrites and not self._rewrites
                how = "--rewrite" if self._rewrites else "--minPercent=0"
                if await self._work("defrags", "defrag", how, "--only", node.id):
                    self._scene.done["rewrites"] += self._rewrites
                elif not self._scene.done["defrags"]:  # the trial would have to wait for a whole round
                    self._turns.insert(len(self._turns) // 2, "defrag")

    async def finalize(self) -> None:
        if not await self._work("upgrades", "finalize"):
            raise Finding("the upgrade cannot be finalized")

    @asynccontextmanager
    async def archiving(self) -> AsyncIterator[None]:
        log_path = self._archive.with_suffix(".log")
        with log_path.open("ab") as log:
            words = "archive", self._archive, "--every=3m", "--keep=3m", *self._connection
            async with self._started(*words, log=log) as process:
                yield
                if process.returncode is not None or "Traceback" in log_path.read_text():
                    self._scene.found(f"the archiver has failed: {log_path.read_text()[-2000:]}")

    def archived_backups(self) -> int:
        return self._archive.with_suffix(".log").read_text().count("new backup at index")

    async def judge(self) -> None:
        """The nodes have the same data, and the archive and the last backup can be restored."""
        checks = [("status", "--digest", "--wait=5m", "--timeout=60s", *self._connection), ("verify", self._archive)]
        for words in checks + [("verify", self._backup)] * self._backup.exists():
            code, output = await self._run(*words)
            if code:
                self._scene.found(f"`{words[0]} {words[1]}` has failed at the end: {output[-2000:]}")
