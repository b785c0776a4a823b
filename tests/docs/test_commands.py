"""Runs the commands of the README, docs/install.md and docs/grpc.md, word for word, with a real node."""

import base64
import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.docs.pages import PROJECT, blocks, copy_project, section, text
from tests.kit.tools import program

HOST = f"127.{192 + os.getpid() % 8}.{os.getpid() // 8 % 256}.1"
"""The node gets this address instead of localhost, where another Redis may run."""
INSTALL, RUN, *_ = blocks("docs/install.md")
MAKE, *EXAMPLES = blocks("README.md")
CLIENTS = re.sub(r"127\.0\.0\.1\d", HOST, "".join(EXAMPLES))
"""One node stands for all nodes of `make cluster`."""


@pytest.fixture
def shell(tmp_path):
    """Return a function that runs commands until one fails, ends the node, and returns the output."""
    programs = tmp_path / "programs"
    programs.mkdir()
    (programs / "redis-cli").write_text(f'#!/bin/sh\nexec {program("redis-cli")} -h {HOST} "$@"\n')
    (programs / "redis-cli").chmod(0o755)
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("ELASTICKV_", "AWS_"))}
    environment |= {
        "HOME": str(tmp_path),
        "AWS_EC2_METADATA_DISABLED": "true",
        "PATH": os.pathsep.join((str(programs), str(Path(sys.executable).parent), os.environ["PATH"])),
        "PYTHONPATH": str(PROJECT),
        "ELASTICKV_ADDRESS": f"{HOST}:50051",
        "ELASTICKV_REDIS_ADDRESS": f"{HOST}:6379",
        "ELASTICKV_DYNAMO_ADDRESS": f"{HOST}:8000",
        "ELASTICKV_METRICS_ADDRESS": f"{HOST}:9090",
    }

    def run(commands, directory=tmp_path):
        output, errors = tmp_path / "output", tmp_path / "errors"
        with output.open("w") as out, errors.open("w") as err:
            options = {"cwd": directory, "env": environment, "stdin": subprocess.DEVNULL, "start_new_session": True}
            process = subprocess.Popen(
                ["bash", "-ec", f"{commands}\nkill $!\nwait $!"], stdout=out, stderr=err, **options
            )
        try:
            assert process.wait() == 0, output.read_text() + errors.read_text()
        finally:
            try:
                os.killpg(process.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
            process.wait()
        return output.read_text()

    return run


def check_first_steps(output, directory):
    assert "PONG\n" in output
    assert "n1 is the leader" in output
    described = set(re.findall(r"^\| `([^`/]+)/?` ", text("docs/data-directory.md"), re.MULTILINE))
    assert {"identity.json", "log"} <= {path.name for path in (directory / "data").iterdir()} <= described


@pytest.mark.e2e
def test_a_node_starts_and_is_written_and_read(shell, tmp_path):
    output = shell(f"{RUN}{CLIENTS}aws dynamodb scan --endpoint-url http://{HOST}:8000 --table-name notes")
    check_first_steps(output, tmp_path)
    assert "\nOK\nhello\n" in output
    assert '"S": "greeting"' in output


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_the_same_after_the_installation(shell, tmp_path):
    """`make installation` runs this, because it downloads all dependencies. Only the line with apt-get is left out."""
    clone = copy_project(tmp_path / "clone")
    with_apt, with_pip = INSTALL.splitlines()
    assert with_apt.startswith("sudo apt-get ")
    output = shell(f"unset PYTHONPATH\n{with_pip}\ncommand -v elastickv\n{RUN}", clone)
    assert f"\n{tmp_path}/elastickv-venv/bin/elastickv\n" in output
    check_first_steps(output, clone)


@pytest.mark.e2e
def test_the_examples_of_grpc(shell):
    start = "".join(RUN.splitlines(keepends=True)[:2])
    output = shell(start + blocks("docs/grpc.md")[0].replace("10.0.0.11", HOST))
    put, get, scan, health = map(json.loads, re.findall(r"^\{$.*?^\}$", output, re.MULTILINE | re.DOTALL))
    assert put["success"]
    assert base64.b64decode(get["value"]) == b"hello"
    assert [base64.b64decode(pair["key"]) for pair in scan["kv"]] == [b"greeting"]
    assert health == {"status": "SERVING"}


def test_make_help_lists_the_targets_of_the_readme():
    listed = subprocess.run([program("make"), "help"], cwd=PROJECT, check=True, capture_output=True, text=True).stdout
    named = re.findall(r"^make \S+ ", MAKE, re.MULTILINE)
    assert len(named) == len(MAKE.splitlines())
    assert [command for command in named if command not in listed] == []


def numbers(markdown):
    return {float(number.replace(",", "")) for number in re.findall(r"\d[\d,]*(?:\.\d+)?", markdown)}


def test_the_figures_of_the_readme_are_those_of_the_page_on_performance():
    table = "\n".join(line for line in section("README.md", "Figures").splitlines() if line.startswith("|"))
    assert len(numbers(table)) > 5
    assert numbers(table) <= numbers(text("docs/performance.md"))
