"""The command line: exit codes, errors on stderr, help on stdout."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

from elastickv import __version__, cli
from elastickv.config import Address
from elastickv.tools.settings import secret_dir
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.eventually import wait_until


def elastickv(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "elastickv", *arguments], capture_output=True, text=True, timeout=60, check=False
    )


@pytest.mark.parametrize("line", ["--help", "-h", "help", "help help", "help --help", "version --help"])
def test_the_main_help_is_short(line: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(line.split()) == 0
    said = capsys.readouterr()
    assert said.out.startswith("Usage: elastickv [SUBCOMMAND] [flags]\n")
    assert said.err == ""
    assert said.out.count("\n") <= 30


def test_the_main_help_has_a_column_of_subcommands_and_one_of_summaries(capsys: pytest.CaptureFixture[str]) -> None:
    cli.main(["help"])
    lines = capsys.readouterr().out.partition("Subcommands:\n")[2].splitlines()
    summaries = dict(line.split(maxsplit=1) for line in lines)
    assert list(summaries) == [*cli.SUBCOMMANDS, "version", "help"]
    assert summaries["correct-time"] == "set the cluster time to the clocks of a majority"
    assert len({line.index(summary) for line, summary in zip(lines, summaries.values(), strict=True)}) == 1


@pytest.mark.parametrize("name", [*cli.SUBCOMMANDS, "member add", "drill mark", "demo restart"])
def test_each_subcommand_has_its_own_help(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["help", *name.split()]) == 0
    text = capsys.readouterr().out
    assert re.search(rf"^(Usage:| +) elastickv \[?{name}", text, re.MULTILINE)
    assert max(map(len, text.splitlines())) <= 120
    assert cli.main([*name.split(), "--help"]) == 0
    assert capsys.readouterr().out == text
    if name != "serve":
        is_tls = [flag.startswith("tls") for flag in re.findall(r"^  --(\w+)", text, re.MULTILINE)]
        assert is_tls == sorted(is_tls), "the flags for TLS are the last"


@pytest.mark.parametrize("argument", ["--version", "-version", "version"])
def test_version(argument: str) -> None:
    done = elastickv(argument)
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout.startswith(f"elastickv {__version__} (Python 3.")


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        (["--raftid=n1"], "elastickv: unknown flag --raftid (did you mean --raftId?); --help lists all flags"),
        (
            ["--redisMaxClients", "many"],
            'elastickv: invalid value "many" for --redisMaxClients: a whole number is expected',
        ),
        (
            ["server"],
            'elastickv: unexpected argument "server" (did you mean serve?); the subcommands are serve, demo, status, ',
        ),
        (["stauts"], '"stauts" (did you mean status?)'),
        (["help", "stauts"], '"stauts" (did you mean status?)'),
        (["member", "remvoe"], '"remvoe" (did you mean remove?)'),
        (["import", "--finish=false"], "SOURCE is missing"),
        (["import", "dump.rdb", "-finish"], 'unexpected argument "dump.rdb"'),
        (["import", "localhost:6379"], "the URL of a running server begins with redis://"),
        (["export", "-"], "`redis-cli --rdb -` writes the same to standard output"),
        (["archive", "--forget=false"], "DIRECTORY is missing"),
        (["version", "now"], 'elastickv: unexpected argument "now"'),
        (["status", "--address", ":50051"], "cannot connect to an empty host"),
        (["status", "--timeout", "soon"], 'elastickv: invalid value "soon" for --timeout: a duration is expected'),
        (["status", "--address=a:1", "--nodes=n1=a:1"], "--address and --nodes cannot be used together"),
        (["member"], "an action is missing; the actions of member are list, add, promote, demote, remove"),
        (["access-key"], "an action is missing; the actions of access-key are list, set, delete"),
        (["access-key", "set"], "ID is missing"),
        (["access-key", "set", "a", "--permission=all"], "--permission: must be one of read, write, admin"),
        (["access-key", "set", "a", "--secretFile=/dev/null"], "--secretFile: the file contains no secret"),
        (
            ["export", "out.rdb", "--redisRequirePassFile=nope"],
            '"***" for --redisRequirePassFile: the file cannot be read: No',
        ),
        (["member", "join"], 'unexpected argument "join"; the actions of member are'),
        (["member", "add", "n4"], "HOST:PORT is missing; --help shows the arguments"),
        (["member", "add", "--learner", "n4", "d"], 'invalid value "d" for HOST:PORT: "d" has no port'),
        (["member", "remove", "n4", "n5"], 'unexpected argument "n5"'),
        (["member", "remove", "n4", "--raftDataDir=/nowhere"], 'cannot read the cluster secret from "/nowhere/'),
        (["demo", "--nodes=4"], 'invalid value "4" for --nodes: must be one of 3, 5'),
        (["demo", "--dir="], "--dir is empty"),
        (["demo", "--dir=/dev/null"], '--dir: "/dev/null" is not a directory'),
        (["demo", "5"], 'unexpected argument "5"; the actions of demo are run, restart'),
        (["demo", "restart", "n1"], "--dir is missing"),
        (["leader", "--to=n1", "--from=n2"], "--to and --from cannot be used together"),
    ],
)
def test_wrong_use_is_one_line_and_code_2(
    arguments: Sequence[str], line: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert cli.main(arguments) == 2
    said = capsys.readouterr()
    assert said.out == ""
    assert line in said.err
    assert said.err.count("\n") == 1


def test_wrong_use_of_the_program() -> None:
    done = elastickv("--raftId")
    assert (done.returncode, done.stdout, done.stderr) == (2, "", "elastickv: --raftId needs a value: --raftId id\n")


def test_a_closed_pipe_causes_no_traceback() -> None:
    with subprocess.Popen(
        [sys.executable, "-m", "elastickv", "--help"], stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.close()
        assert process.stderr.read() == b""


CLOSED = "127.79.2.9:1"
SERVERS = [f"elastickv.{name}" for name in ("app", "kv", "raft", "storage", "redis_api", "dynamodb_api", "grpc_api")]
NEVER_NEEDED = [*SERVERS, "lmdb", "redis", "prometheus_client", "botocore", "numpy", "yaml", "tomllib", "difflib"]


def modules_after(line: str, exit_code: int) -> set[str]:
    """Return the modules that a process has imported for this command line."""
    code = "import sys; from elastickv import cli; code = cli.main(); print(*sys.modules); sys.exit(code)"
    # The variables of `make coverage` make each process import coverage and tomllib. ELASTICKV_THOROUGH is no setting,
    # so the program would import difflib to look for a similar name.
    prefixes = ("COVERAGE_", "ELASTICKV_")
    environment = {name: value for name, value in os.environ.items() if not name.startswith(prefixes)}
    command = [sys.executable, "-c", code, *line.split()]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=60)
    assert done.returncode == exit_code, done.stderr
    return set(done.stdout.splitlines()[-1].split())


@pytest.mark.parametrize("name", ["serve", "demo", "status", "member", "leader", "archive", "restore"])
def test_help_does_not_import_grpc_and_lmdb(name: str) -> None:
    assert modules_after(f"{name} --help", 0) & {*NEVER_NEEDED, "grpc", "asyncio"} == set()


def test_a_check_of_flags_imports_only_the_settings() -> None:
    assert modules_after("serve --dryRun", 0) & {*NEVER_NEEDED, "grpc", "asyncio", "ssl", "logging"} == set()


@pytest.mark.parametrize("line", ["status --json", "leader --timeout=1s", "member list", "finalize --timeout=1s"])
def test_what_roles_call_often_imports_nothing_of_a_node(line: str) -> None:
    modules = modules_after(f"{line} --address={CLOSED}", 1)
    assert "elastickv.admin.client" in modules
    assert modules & {*NEVER_NEEDED, "elastickv.config.settings"} == set()


ON_WINDOWS = """
import signal, sys
sys.modules.update(dict.fromkeys(["fcntl", "resource", "termios", "uvloop"]))  # importing these fails
del signal.SIGHUP, signal.pthread_sigmask
sys.platform = "win32"
from elastickv import cli
sys.exit(cli.main())
"""


@pytest.mark.parametrize("line", ["", "demo"])
def test_on_other_systems_the_program_says_that_nodes_need_linux(line: str, tmp_path: Path) -> None:
    command = [sys.executable, "-c", ON_WINDOWS, *line.split()]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, cwd=tmp_path)
    assert (done.returncode, done.stdout) == (1, "")
    assert re.fullmatch(r"elastickv: nodes need Linux, .* container .*\n", done.stderr)
    assert list(tmp_path.iterdir()) == []


def test_the_image_knows_all_subcommands() -> None:
    known = elastickv("server").stderr.partition("the subcommands are ")[2].strip().replace(" and ", ", ").split(", ")
    script = (Path(__file__).parents[1] / "images" / "app").read_text().replace("\\\n", "")
    (line,) = (line for line in script.splitlines() if line.strip().startswith("serve | status"))
    assert {word.strip(" )") for word in line.split("|")} == set(known)


ELSEWHERE = [
    "--raftId=n1", "--address=db-1.invalid:50051", "--redisAddress=192.0.2.1:6379", "--metricsAddress=192.0.2.1:9090",
    "--raftDataDir=data", "--auditLogFile=audit", "--tls=require", "--tlsCertFile=c", "--tlsKeyFile=k", "--tlsCaFile=a",
    "--redisRequirePassFile=p", "--metricsTokenFile=t", "--dynamoCredentialsFile=d", "--grpcTokensFile=g",
]  # fmt: skip


@pytest.mark.parametrize("start", [["serve", "--dryRun"], ["--dryRun"]])
@pytest.mark.parametrize(
    ("more", "code", "error"),
    [
        ([], 0, ""),
        (["--electionTimeout=200ms", "--heartbeatInterval=20ms"], 0, "warning: --electionTimeout counts as 300ms"),
        (["--loglevel=debug"], 2, "did you mean --logLevel?"),
        (["--requestTimeout=soon"], 2, "a duration is expected"),
        (["--metricsTokenFile="], 2, "a token is required"),
        (["--metricsToken=t"], 2, "exclude each other"),
        (["--config=wrong.yaml"], 2, "redisDatabases in wrong.yaml: must be at least 1"),
    ],
)
def test_a_dry_run_checks_the_settings_of_another_machine(
    start: list[str],
    more: list[str],
    code: int,
    error: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("socket.socket", None)
    monkeypatch.setattr("socket.getaddrinfo", None)
    Path("wrong.yaml").write_text("redisDatabases: 0")
    assert cli.main([*start, *ELSEWHERE, *more]) == code
    said = capsys.readouterr().err
    assert error in said if error else not said
    assert [file.name for file in tmp_path.iterdir()] == ["wrong.yaml"]


@pytest.mark.parametrize(
    ("line", "words"),
    [
        (f"import -finish --redisAddress={CLOSED}", f"connecting to {CLOSED}"),
        (f"import --finish=true --replace --redisAddress={CLOSED}", "--replace has no effect with --finish"),
        (f"import --sourcePassFile=p --redisAddress={CLOSED} -- -x", "--sourcePassFile has no effect when SOURCE is"),
        (f"import redis://{CLOSED}/3 --redisAddress={CLOSED}", "have no effect; all databases are used"),
        (f"export dump.rdb --redisAddress={CLOSED}", "the cluster cannot be reached: "),
        (f"status --stable=1s --address={CLOSED}", "--stable has no effect without --wait"),
        (f"status --tlsCertFile=c --address={CLOSED}", "--tlsCertFile has no effect without --tlsCaFile"),
        (f"top --delay=1s --json --address={CLOSED}", "--delay has no effect with --json"),
        (f"archive --forget --keep=1h --address={CLOSED}", "--keep has no effect with --forget"),
        ("verify missing --tlsCaFile=a", "--tlsCaFile has no effect without --address"),
        ("demo restart n1 --dir=.", 'no demo runs in "."'),
        ("restore missing", 'elastickv: "missing": No such file or directory'),
    ],
)
def test_what_a_failing_subcommand_says(
    line: str, words: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("signal.signal", lambda *_: None)
    monkeypatch.setattr("elastickv.admin.client._default_tls", None)  # the subcommand sets it for the whole process
    assert cli.main(line.split()) == 1
    said = capsys.readouterr().err
    assert words in said
    assert "Errno" not in said


def test_the_tools_work_in_the_directory_of_a_node(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("signal.signal", lambda *_: None)
    with LocalCluster(tmp_path / "cluster", nodes=1, base="127.79.2.2") as cluster:
        node = cluster.wait_for_leader()
        wait_until(node.ready)
        address = f"--address={node.address}"
        assert cli.main(["top", address]) == 1
        assert "--raftDataDir" in capsys.readouterr().err
        Path("data").symlink_to(node.data_dir)
        assert [cli.main([*words, address]) for words in (["top"], ["backup", "saved"])] == [0, 0]
        capsys.readouterr()
        assert cli.main(["archive", "--forget", "--json", address]) == 0
        assert json.loads(capsys.readouterr().out) == {"archive": None}
        assert f'"ip": "{node.address.partition(":")[0]}"' in node.log_text().replace('":"', '": "')


def test_the_secret_in_the_default_directory_stays_on_this_machine() -> None:
    assert secret_dir(None, [Address("localhost", 1), Address("192.0.2.1", 1)]) is None


ON_DEBIAN = """
import socket, sys
from elastickv import cli
resolve, hosts = socket.getaddrinfo, {"db-1": "127.79.2.3", "db-2": "192.0.2.2"}
socket.getaddrinfo = lambda host, *more, **named: resolve(hosts.get(host, host), *more, **named)
sys.exit(cli.main())
"""


def test_a_node_says_that_its_name_is_a_loopback_address(tmp_path: Path) -> None:
    flags = ["--address=db-1:50051", "--raftBootstrap=false", "--raftRedisMap=db-2:50051=db-2:6379"]
    program = (sys.executable, "-c", ON_DEBIAN)
    with LocalCluster(tmp_path, nodes=1, base="127.79.2.3", executable=program, extra_flags=flags) as cluster:
        wait_until(lambda: "db-1 resolves to 127.79.2.3 on this machine" in cluster.nodes[0].log_text())
