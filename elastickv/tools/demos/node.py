"""The process of one node of a demo.

A node is a fork of the command, so that the program is imported once for all nodes. A fork is only safe in a process
without further threads. The command therefore never uses gRPC, which starts threads, and asks the nodes by HTTP.
"""

from __future__ import annotations

import ctypes
import gc
import http.client
import json
import multiprocessing
import os
import signal
import sys
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from importlib import import_module
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import Final

from elastickv.files import writing
from elastickv.tools.demos.ports import HOST, Member
from elastickv.tools.frame import Failure
from elastickv.tools.serve import serve

STOP_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)

_PR_SET_PDEATHSIG: Final = 1
_PROBE_SECONDS: Final = 1.0
_LOG_LINES_SHOWN: Final = 5


def import_program() -> None:
    """Import what each node would otherwise import by itself."""
    from elastickv.redis_api.codecs.errors import RedisError
    from elastickv.redis_api.search import loading

    import_module("elastickv.app")
    with suppress(RedisError):  # the nodes report this error when the index is created
        loading.load()
    gc.freeze()  # otherwise, the collector of each fork copies all pages


class Node:
    def __init__(
        self, member: Member, members: Sequence[Member], directory: Path, environment: Mapping[str, str]
    ) -> None:
        self.member = member
        self.id = member.id
        self.pid_file = directory / f"{member.id}.pid"
        self._log = directory / f"{member.id}.log"
        self._log_start = 0
        """The size of the log before the last start."""
        self._environment = environment
        self._process: BaseProcess | None = None
        self._flags = [
            f"--raftId={member.id}",
            f"--raftDataDir={directory / member.id}",
            f"--address={member.grpc_address}",
            f"--redisAddress={HOST}:{member.redis_port}",
            f"--dynamoAddress={HOST}:{member.dynamo_port}",
            f"--metricsAddress={HOST}:{member.console_port}",
            "--raftBootstrap",
            f"--raftBootstrapMembers={','.join(f'{peer.id}={peer.grpc_address}' for peer in members)}",
            "--logFormat=text",
        ]

    @property
    def pid(self) -> int | None:
        """The process ID; None unless the process runs."""
        return self._process.pid if self._process is not None and self._process.is_alive() else None

    def start(self) -> None:
        with self._log.open("ab") as log:
            self._log_start = log.tell()
            process = multiprocessing.get_context("fork").Process(target=self._run, args=(os.getpid(), log.fileno()))
            process.start()
        self._process = process
        with writing(self.pid_file, 0o644, sync=False) as file:  # nobody must find it empty
            file.write(b"%d\n" % (process.pid or 0))

    def _run(self, parent: int, log: int) -> None:
        """Run the node in the forked process."""
        os.setsid()  # the signals of the terminal go to the command alone
        # The kernel kills the node when the command ends, even if the command is killed.
        if ctypes.CDLL(None, use_errno=True).prctl(_PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL)):
            raise OSError(ctypes.get_errno(), "prctl(PR_SET_PDEATHSIG) has failed")
        if os.getppid() != parent:
            return
        for number in STOP_SIGNALS:
            signal.signal(number, signal.SIG_DFL)
        for stream in (1, 2):
            os.dup2(log, stream)
        sys.exit(serve(self._flags, self._environment, sys.stdout.write))

    def terminate(self) -> None:
        """Ask the node to stop."""
        if pid := self.pid:
            os.kill(pid, signal.SIGTERM)

    def kill(self) -> None:
        """End the node and its child processes, such as a drill from the console, and wait for the node's end."""
        if pid := self.pid:
            os.kill(pid, signal.SIGKILL)
            with suppress(ProcessLookupError):  # a node that has just been forked has no group yet
                os.killpg(pid, signal.SIGKILL)
        if self._process is not None:
            self._process.join()
        self.collect_end()

    def collect_end(self) -> str:
        """If the process has ended since the last call, say how. Otherwise, return an empty text."""
        if self._process is None or (code := self._process.exitcode) is None:
            return ""
        self._process.close()
        self._process = None
        self.pid_file.unlink(missing_ok=True)
        if code < 0:
            return f"{self.id} was ended by signal {-code}"
        if code == 0:
            return f"{self.id} has stopped"
        return f"{self.id} has failed with exit code {code}"

    def require_running(self) -> None:
        """Raise Failure if the start has failed. The message quotes the log, which may be removed with the demo."""
        if end := self.collect_end():
            raise Failure(f"{end} while it was starting. {self.end_of_log()}")

    def end_of_log(self) -> str:
        with self._log.open("rb") as log:
            log.seek(self._log_start)
            lines = log.read().decode(errors="replace").splitlines()[-_LOG_LINES_SHOWN:]
        return "\n  ".join([f"The log of {self.id} ends with:", *lines]) if lines else f"{self.id} has logged nothing."

    def reasons_not_ready(self) -> list[str] | None:
        """Return the reasons from /readyz: an empty list if the node is ready, and None if it does not answer yet."""
        with closing(http.client.HTTPConnection(HOST, self.member.console_port, timeout=_PROBE_SECONDS)) as connection:
            try:
                connection.request("GET", "/readyz")
                reasons: list[str] = json.load(connection.getresponse())["reasons"]
            except (OSError, http.client.HTTPException, ValueError):
                return None
        return reasons
