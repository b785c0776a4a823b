"""Finds the public names that only show when the program runs: subcommands, their results, and HTTP routes."""

from __future__ import annotations

import http.client
import importlib
import io
import json
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, chdir, contextmanager, redirect_stderr, redirect_stdout, suppress
from pathlib import Path
from typing import Any

WHILE_RUNNING = """
version
help
status --address {grpc} --json
status --address {grpc} --raftDataDir data --digest --json
status --address {closed} --json
status --nodes n1={grpc},n2={closed} --json
status --noSuchFlag
top --address {grpc} --raftDataDir data --json
doctor --address {grpc} --raftDataDir data --json
member list --address {grpc} --json
member add n2 {closed} --learner --dryRun --address {grpc} --json
member promote n1 --address {grpc} --json
member remove n1 --address {grpc} --json
leader --address {grpc} --json
finalize --address {grpc} --json
correct-time --address {grpc} --json
defrag --address {grpc} --json
access-key set key --permission read --address {grpc} --raftDataDir data --json
access-key list --address {grpc} --raftDataDir data --json
access-key delete key --address {grpc} --raftDataDir data --json
drill run --address {grpc} --raftRedisMap {grpc}={redis} --out drill --duration 2s --clients 1
drill report --out drill
backup saved --address {grpc} --raftDataDir data --json
export dump.rdb --redisAddress {redis}
import dump.rdb --redisAddress {redis} --replace
import missing.rdb --redisAddress {redis}
"""
AFTERWARDS = """
inspect --raftDataDir data --json
recover {cluster} --raftDataDir data --address {grpc} --json
restore saved --raftDataDir restored --raftId n1 --address {grpc} --json
verify saved --json
verify missing --json
"""
"""Command lines whose exit codes and JSON are recorded."""

ROUTES = {"metrics": ("/metrics", "/livez", "/readyz", "/", "/console/"), "dynamo": ("/",)}
"""The paths that are tried at each listener."""


def run(*words: str) -> tuple[int, str, str]:
    """Run a subcommand in this process, and return its exit code, its output and its errors."""
    with redirect_stdout(io.StringIO()) as output, redirect_stderr(io.StringIO()) as errors:
        code = importlib.import_module("elastickv.cli").main(words)
    return code, output.getvalue(), errors.getvalue()


def _offered(*words: str) -> list[str]:
    """Return the subcommands or actions, which the program lists when it gets an unknown one."""
    listed = re.search(r"the (?:subcommands|actions of \S+) are (.*)", run(*words)[2])
    return re.split(", | and ", listed[1]) if listed else []


def subcommands(_: Path) -> Iterator[str]:
    for name in _offered("unknown"):
        yield name
        if name in ("serve", "help"):
            continue  # their help shows the flags of a node
        for words in [[name, action] for action in _offered(name, "unknown", "--help")] or [[name]]:
            flags = re.findall(r"^  (--\w+)", run(*words, "--help")[1], re.MULTILINE)
            yield from (" ".join([*words, *flag]) for flag in ([], *zip(flags)))


def keys(value: Any, path: str = "") -> Iterator[str]:
    """Return the paths of all keys in a JSON value, as jq writes them."""
    if isinstance(value, list):
        for each in value:
            yield from keys(each, f"{path}[]")
    elif isinstance(value, dict):
        for key, each in value.items():
            yield f"{path}.{key}"
            yield from keys(each, f"{path}.{key}")


def results(_: Path) -> Iterator[str]:
    with tempfile.TemporaryDirectory() as directory, chdir(directory):
        with _node() as addresses:
            yield from _routes(addresses)
            yield from _results(WHILE_RUNNING, addresses)
        with suppress(FileNotFoundError):
            yield from (
                f"drill report.json {key}" for key in _report(json.loads(Path("drill/report.json").read_text()))
            )
        cluster = json.loads(Path("data/identity.json").read_text()).get("cluster_id")
        yield from _results(AFTERWARDS, addresses | {"cluster": cluster})


def _report(report: dict[str, Any]) -> Iterator[str]:
    """The lists in a report depend on what has happened during the drill, except that of the phases."""
    return (key for key in keys(report) if "[]" not in key.replace(".phases[]", ""))


def _results(lines: str, values: dict[str, str]) -> Iterator[str]:
    for line in lines.strip().splitlines():
        code, output, _ = run(*line.format(**values).split())
        if not line.startswith("doctor"):  # it also judges this machine
            yield f"{line} => exit code {code}"
        if output and "--json" in line:
            yield from (f"{line} => {key}" for key in keys(json.loads(output)))


def _get(address: str, path: str) -> tuple[int, bytes]:
    connection = http.client.HTTPConnection(address, timeout=30)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def _routes(addresses: dict[str, str]) -> Iterator[str]:
    for listener, paths in ROUTES.items():
        for path in paths:
            status, body = _get(addresses[listener], path)
            if status < 400:
                yield f"GET {{{listener}}}{path} => {status}"
                with suppress(ValueError):
                    yield from (f"GET {{{listener}}}{path} => {key}" for key in keys(json.loads(body)))


@contextmanager
def _node() -> Iterator[dict[str, str]]:
    """Run a node in the current directory. Return its addresses, and one where nothing listens."""
    with ExitStack() as sockets:
        ports = [sockets.enter_context(socket.create_server(("127.79.3.1", 0))).getsockname()[1] for _ in range(5)]
    names = ("grpc", "redis", "dynamo", "metrics", "closed")
    addresses = {name: f"127.79.3.1:{port}" for name, port in zip(names, ports, strict=True)}
    flags = (
        "--raftId n1 --raftBootstrap --raftDataDir data --address {grpc} --redisAddress {redis} "
        "--dynamoAddress {dynamo} --metricsAddress {metrics}"
    )
    command = ["setpriv", "--pdeathsig", "KILL", sys.executable, "-m", "elastickv", *flags.format(**addresses).split()]

    def is_ready() -> bool:
        assert node.poll() is None, Path("log").read_text()
        with suppress(OSError):
            return _get(addresses["metrics"], "/readyz")[0] == 200
        return False

    with open("log", "wb") as log, subprocess.Popen(command, stdout=log, stderr=log) as node:
        try:
            # tests.kit needs the package of this release. The whole process has a timeout.
            while not is_ready():
                time.sleep(0.05)
            yield addresses
        finally:
            node.terminate()
