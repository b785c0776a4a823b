"""Sends requests with grpcurl and redis-cli."""

from __future__ import annotations

import json
import subprocess
from typing import Any

from tests.kit.tools import program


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
