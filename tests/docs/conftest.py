"""Runs the commands of pages in a shell."""

import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from tests.docs.pages import PROJECT
from tests.kit.tools import program


class Shell:
    """The terminal of a reader. A node without flags gets the address `host`, because a Redis may run on localhost."""

    def __init__(self, home):
        self.home = home
        self.network = f"127.{192 + os.getpid() % 8}.{os.getpid() // 8 % 256}"
        self.host = f"{self.network}.1"
        self._processes = []
        programs = home / "programs"
        programs.mkdir()
        (programs / "redis-cli").write_text(f'#!/bin/sh\nexec {program("redis-cli")} -h {self.host} "$@"\n')
        (programs / "redis-cli").chmod(0o755)
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("ELASTICKV_", "AWS_"))}
        self.environment = inherited | {
            "HOME": str(home),
            "AWS_EC2_METADATA_DISABLED": "true",
            "PATH": os.pathsep.join((str(programs), str(Path(sys.executable).parent), os.environ["PATH"])),
            "PYTHONPATH": str(PROJECT),
            "ELASTICKV_ADDRESS": f"{self.host}:50051",
            "ELASTICKV_REDIS_ADDRESS": f"{self.host}:6379",
            "ELASTICKV_DYNAMO_ADDRESS": f"{self.host}:8000",
            "ELASTICKV_METRICS_ADDRESS": f"{self.host}:9090",
            # Timeouts that a busy machine does not reach.
            "ELASTICKV_ELECTION_TIMEOUT": "5s",
            "ELASTICKV_HEARTBEAT_INTERVAL": "250ms",
            "ELASTICKV_REQUEST_TIMEOUT": "30s",
        }

    def start(self, commands, directory=None):
        """Start commands that run until one fails. What they leave running ends with the test."""
        number = len(self._processes)
        with (self.home / f"output-{number}").open("w") as out, (self.home / f"errors-{number}").open("w") as err:
            process = subprocess.Popen(
                ["bash", "-ec", commands],
                cwd=directory or self.home,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=err,
                start_new_session=True,
            )
        self._processes.append(process)
        return process

    def printed(self, process, streams=("output", "errors")):
        return "".join((self.home / f"{name}-{self._processes.index(process)}").read_text() for name in streams)

    def run(self, commands, directory=None):
        """Return the standard output of commands that must succeed."""
        process = self.start(commands, directory)
        assert process.wait() == 0, self.printed(process)
        return self.printed(process, ["output"])

    def close(self):
        for process in self._processes:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


@pytest.fixture
def shell(tmp_path):
    terminal = Shell(tmp_path)
    yield terminal
    terminal.close()
