"""Functions that run grpcurl, redis-cli and other programs."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest


def program(name: str) -> str:
    """Return the path of a program in the virtual environment, which contains grpcurl, or on the machine.

    A missing one fails the test, because a skipped suite would look like success.
    """
    places = (str(Path(sys.executable).parent), os.environ.get("PATH", ""), "/usr/sbin", "/sbin")
    path = shutil.which(name, path=os.pathsep.join(places))
    if path is None:
        raise FileNotFoundError(f"{name} is not installed: run .ci/setup")
    return path


def start_docker() -> None:
    """Let a Docker engine run. Only a user who has Docker but may not use it skips the test."""
    command = [sys.executable, str(Path(__file__).parents[2] / "images" / "dockerd.py"), "start"]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600)
    if done.returncode and os.geteuid() != 0 and shutil.which("docker"):
        pytest.skip("this user may not use Docker")
    assert done.returncode == 0, done.stdout + done.stderr


def node() -> str:
    return program("node")


def npm_ci(directory: Path) -> None:
    """Install the packages in package-lock.json without their install scripts, if they are not installed yet. Raises
    RuntimeError with the output of npm, for example if the registry cannot be reached."""
    if (directory / "node_modules" / ".package-lock.json").exists():
        return
    command = [program("npm"), "ci", "--no-audit", "--no-fund", "--ignore-scripts"]
    done = subprocess.run(command, cwd=directory, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"npm ci failed in {directory.name}: {done.stderr[-500:]}")


def grpcurl(address: str, *arguments: str, data: str | None = None, timeout: float = 30.0) -> str:
    """Run grpcurl and return its output. Raises CalledProcessError with the output if it fails."""
    body = [] if data is None else ["-d", data]
    command = [program("grpcurl"), "-plaintext", *body, address, *arguments]
    return subprocess.run(
        command, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        timeout=timeout,
    ).stdout  # fmt: skip


def ask(address: str, method: str, /, **fields: Any) -> dict[str, Any]:
    """Call a unary method with grpcurl. The fields of request and response are in protobuf's JSON format."""
    answer: dict[str, Any] = json.loads(grpcurl(address, method, data=json.dumps(fields)))
    return answer


def operate(address: str, method: str, /, **fields: Any) -> dict[str, Any]:
    """Start an operation of RaftAdmin, wait for it with Await, and remove it with Forget. Returns the response of
    Await."""
    future = ask(address, f"RaftAdmin/{method}", **fields)
    answer = ask(address, "RaftAdmin/Await", **future)
    ask(address, "RaftAdmin/Forget", **future)
    return answer


def redis_cli(host: str, port: int, *words: str, timeout: float = 30.0) -> str:
    """Run redis-cli and return its output, which may be an error reply."""
    command = [program("redis-cli"), "-h", host, "-p", str(port), *words]
    done = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=timeout)
    return (done.stdout + done.stderr).rstrip("\n")
