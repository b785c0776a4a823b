"""Command lines and programs that were written for earlier releases keep their effect (docs/compatibility.md)."""

from __future__ import annotations

import ast
import importlib
import json
import signal
import subprocess
import sys
import tomllib
from pathlib import Path
from pkgutil import resolve_name

import pytest

from elastickv import __version__, _moved, cli
from elastickv.config import load
from elastickv.runtime.settings import GroupSettings
from tests.formats.released import COMMITS, check_out
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster
from tests.kit.eventually import wait_until

DELETED = Path(__file__).with_name("deleted_names.txt")

RUN_WITHOUT_LOAD = """
import logging, sys
from elastickv import app, config
logging.basicConfig(level=logging.INFO)
sys.exit(app.run(config.load(config.read_command_line(sys.argv[1:], config.FLAGS.values()).texts, {})))
"""


def test_a_short_election_timeout_is_accepted_and_outlasts_the_lease() -> None:
    settings = load({"heartbeatInterval": "20ms", "electionTimeout": "100ms"}, {})
    assert [text for text in settings.warnings if text.startswith("--electionTimeout counts as 300ms")]
    assert settings.raft.election_timeout == GroupSettings("n1", "a:1", "").lease_window


def test_status_shows_the_version(capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["status", "--version"]) == 0
    assert capsys.readouterr().out.startswith(f"elastickv {__version__} ")


def test_a_node_runs_without_a_way_to_load_its_settings_and_members_have_their_status(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    program = (sys.executable, "-c", RUN_WITHOUT_LOAD)
    with LocalCluster(tmp_path, nodes=1, base="127.79.2.1", executable=program) as cluster:
        node = cluster.wait_for_leader()
        wait_until(node.ready)
        assert node.process is not None
        node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "SIGHUP" in node.log_text())
        assert cli.main(["status", "--json", "--address", node.address]) == 0
        assert node.stop() == 0
    assert "Traceback" not in node.log_text()
    status = json.loads(capsys.readouterr().out)
    [member], [report] = status["members"], status["nodes"]
    assert (member["state"], member["suffrage"], member["leader_address"]) == ("leader", "voter", node.address)
    assert member["commit_index"] == report["commit_index"] > 0
    assert member["configuration_change_pending"] is False


@pytest.mark.parametrize(
    ("old", "name", "new"),
    [
        ("admin.access_keys", "access_key", "tools.access_key"),
        ("admin.command", "member", "tools.member"),
        ("admin.doctor", "about_members", "admin.examination"),
        ("tools.load", "ask_load", "admin.load"),
        ("admin.top", "top", "tools.top"),
        ("backups.command", "restore", "tools.restore"),
        ("backups.directories", "Contents", "tools.recovery.directories"),
        ("tools.backups.locations", "open_store", "tools.archive_locations"),
        ("redis_api.execution.peers", "Peers", "redis_api.cluster.peers"),
        ("drill.command", "REPORT_JSON", "tools.drill"),
        ("config.load", "FLAGS", "config.merging"),
        ("runtime.comparisons", "decode_digest", "runtime.comparing.records"),
        ("config.tls_client", "STRICT_CHECKS", "tools.migration.source"),
        ("kv.ports", "MemberStatus", "observability.status"),
        ("runtime.copies", "digest_of_pairs", "runtime.copies.digests"),
        ("tools.doctor", "about_members", "admin.examination"),
        ("kv.executor", "Waiter", "kv.replicator"),
        ("tools.migration.pieces", "PIECE_BYTES", "redis_api.values.pieces"),
        ("redis_api.client.forwarding", "OLD_LEADER_SECONDS", "redis_api.client.format_1.forwarder"),
        ("redis_api.values.hashes", "InlineHash", "redis_api.values.hash.plain"),
        ("redis_api.migration.command", "export_", "tools.export"),
        ("redis_api.migration.errors", "TransferError", "tools.migration.errors"),
        ("redis_api.migration.transfer", "import_file", "tools.migration.from_file"),
    ],
)
def test_a_moved_module_has_the_same_objects_at_its_old_path(old: str, name: str, new: str) -> None:
    found = getattr(importlib.import_module(f"elastickv.{old}"), name)
    assert found is getattr(importlib.import_module(f"elastickv.{new}"), name)


def module_at(path: str) -> str:
    return path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")


def modules_of(commit: str) -> set[str]:
    listing = ["git", "ls-tree", "-r", "--name-only", "--full-tree", commit, "elastickv"]
    paths = subprocess.check_output(listing, cwd=REPOSITORY, text=True).split()
    return {module_at(path) for path in paths if path.endswith(".py")}


@pytest.mark.slow
def test_the_modules_of_released_commits_can_be_imported() -> None:
    """This needs the history of the repository. Modules of eccaadb3 that 0.1.0 did not have any more are left out."""
    modules = {name for version, commit in COMMITS.items() if version for name in modules_of(commit)}
    for name in sorted(modules - {"elastickv.__main__"}):
        importlib.import_module(name)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("codecs.resp.MOST_WORDS", "codecs.resp.MAX_WORDS"),
        ("execution.jobs.Writing", "execution.jobs.WriteJob"),
        ("commands.search.info.ft_config", "search.commands.settings.ft_config"),
        ("search.execution.finding.Found", "search.execution.searcher.Searcher"),
        ("search.rows.content.MOST_ROW_BYTES", "search.rows.content.MAX_ROW_BYTES"),
        ("search.segments.writing.SegmentWriter", "search.segments.serializer.SegmentSerializer"),
        ("commands.search.indexes.MOST_INDEXES", "search.commands.indexes.MAX_INDEXES"),
    ],
)
def test_a_renamed_object_has_its_old_name(old, new):
    assert resolve_name(f"elastickv.redis_api.{old}") is resolve_name(f"elastickv.redis_api.{new}")


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("dynamodb_api.operations.create_table:new_name", "dynamodb_api.tables.tables:name_of"),
        ("kv.view:STEPS_BETWEEN_PAUSES", "thresholds:THRESHOLDS.units_between_pauses"),
        ("runtime.copies.backups:PART_BYTES", "thresholds:THRESHOLDS.backup_part_bytes"),
    ],
)
def test_an_object_that_was_renamed_and_moved_has_its_old_name(old, new):
    assert resolve_name(f"elastickv.{old}") == resolve_name(f"elastickv.{new}")


def test_each_moved_name_leads_to_an_object():
    """A later change may delete the object, or move it again."""
    for path, moved in _moved._MOVED_NAMES.items():
        module = importlib.import_module(f"elastickv.{path}")
        assert [name for name in " ".join(moved).split() if name != "*" and not hasattr(module, name)] == [], path


def public_names(source):
    for statement in ast.parse(source).body:
        targets = getattr(statement, "targets", None) or [getattr(statement, "target", statement)]
        targets = [element for target in targets for element in getattr(target, "elts", [target])]
        names = [getattr(target, "id", None) or getattr(target, "name", "_") for target in targets]
        yield from (name for name in names if not name.startswith("_"))


@pytest.mark.slow
@pytest.mark.parametrize("version", [version for version in COMMITS if version])
def test_each_module_has_the_names_of_every_release(version, tmp_path):
    """This needs the history of the repository."""
    source = check_out(version, tmp_path / "released")
    released, missing = set(), set()
    for file in sorted(source.glob("elastickv/**/*.py")):
        path = str(file.relative_to(source))
        if path != "elastickv/__main__.py":
            module = importlib.import_module(module_at(path))
            names = list(public_names(file.read_bytes()))
            released |= {f"{module_at(path)}.{name}" for name in names}
            missing |= {f"{module_at(path)}.{name}" for name in names if not hasattr(module, name)}
    rows = [line.split() for line in DELETED.read_text().splitlines() if not line.startswith("#")]
    assert missing == released & {f"elastickv.{module}.{name}" for module, *names in rows for name in names}


def test_a_compiled_module_adds_its_former_names_itself():
    """Compiled modules import each other without the loader of `_moved`."""
    for path in tomllib.loads((REPOSITORY / "pyproject.toml").read_text())["tool"]["elastickv"]["compiled"]:
        source = (REPOSITORY / path).read_text()
        if (
            module_at(path).removeprefix("elastickv.") in _moved._RENAMED | _moved._MOVED_NAMES
            or "add_former_names" in source
        ):
            assert source.endswith("add_former_names(globals())\n"), path


def test_a_module_that_never_existed_is_not_found_in_a_moved_package() -> None:
    with pytest.raises(ModuleNotFoundError, match=r"elastickv\.backups\.nothing"):
        importlib.import_module("elastickv.backups.nothing")


def test_the_former_fast_path_for_equal_commands_declines() -> None:
    from elastickv.redis_api.client.repeated import run_together

    assert run_together(None, None, [[b"INCR", b"a"]] * 2) == []
