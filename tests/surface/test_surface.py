"""No public name of a release disappears (docs/compatibility.md)."""

import shutil
from pathlib import Path

import pytest

from tests.ansible.plugins import PROJECT
from tests.kit.compiled import IS_COMPILED
from tests.surface.record import KINDS, Surface, missing, recorded, surface_of
from tests.surface.signatures import accepts

pytestmark = pytest.mark.skipif(IS_COMPILED, reason="compiled functions have no signatures")

EXCEPTIONS = Path(__file__).with_name("exceptions.txt").read_text(encoding="utf-8").splitlines()


def lost(kind: str, surface: Surface) -> list[str]:
    return [name for name in missing(recorded(kind), surface[kind]) if f"{kind}: {name}" not in EXCEPTIONS]


def test_the_names_are_the_recorded_ones() -> None:
    """This is one test, so that only one process of pytest has to start a node for it."""
    surface = surface_of(PROJECT)
    gone = [f"{kind}: {name}" for kind in KINDS for name in missing(recorded(kind), surface[kind])]
    assert gone == [line for line in EXCEPTIONS if not line.startswith("#")], (
        "Programs of users need these names. Keep them as old names (docs/compatibility.md)"
    )
    # Results may have more keys on another machine.
    new = [f"{kind}: {name}" for kind in KINDS if kind != "results" for name in sorted(surface[kind] - recorded(kind))]
    assert new == [], "If these names are to be public for ever, run: python -m tests.surface --record"


REMOVALS = [
    ("codes", "elastickv/problems.py", "SLOW_DISK = auto()", 'SLOW_DISK = "slow"', "slow_disk"),
    ("flags", "elastickv/config/settings.py", '"raftLeaseReads"', '"leases"', "--raftLeaseReads ELASTICKV_RAFT_LEASE"),
    ("grpc", "elastickv/pb/distribution_pb2.py", "raft_group_id", "raft_group_no", "raft_group_id = "),
    ("image", "images/app", "| compare | drill |", "| compare |", "/app drill"),
    ("make", "Makefile", "\ncluster-drill:", "\ndrill:", "make cluster-drill"),
    ("metrics", "elastickv/observability/metrics.py", '"elastickv_live"', '"elastickv_up"', "elastickv_live"),
    ("metrics", "elastickv/observability/metrics.py", '"python"', '"runtime"', "elastickv_build_info label python"),
    ("python", "elastickv/raft/memory_storage.py", "def compact(", "def cut(", "MemoryStorage.compact("),
    ("python", "elastickv/app/__init__.py", "Settings] | None = None)", "Settings])", "elastickv.app.run(settings)"),
    ("python", "elastickv/raft/old_names.py", '"NOBODY"', '"NOONE"', "elastickv.raft.types.NOBODY"),
    ("subcommands", "elastickv/tools/leader.py", '"maxLag"', '"lag"', "leader --maxLag"),
    ("results", "elastickv/admin/cluster.py", '"can_lose":', '"spare":', "--json => .can_lose"),
    ("results", "elastickv/cli.py", "USAGE_ERROR = 2", "USAGE_ERROR = 64", "--noSuchFlag => exit code 2"),
    ("results", "elastickv/observability/http.py", '"/livez"', '"/alive"', "GET {metrics}/livez => 200"),
    ("playbooks", "playbooks/tasks/machines.yml", "[firewall,", "[nft,", "playbooks/site.yml --tags firewall"),
    ("playbooks", "playbooks/rejoin.yml", "", "", "playbooks/rejoin.yml"),
    ("roles", "roles/elastickv_rejoin/tasks/main.yml", "", "", "elastickv.cluster.elastickv_rejoin"),
    ("roles", "roles/elastickv/tasks/gate.yml", "", "", "elastickv tasks_from gate"),
    ("variables", "roles/elastickv/vars/main.yml", "elastickv_drill_key:", "other:", "elastickv_drill_key"),
    ("variables", "roles/elastickv/meta/argument_specs.yml", "elastickv_tls:", "other:", "elastickv_tls"),
    ("filters", "plugins/filter/elastickv_topology.py", '"elastickv_names"', '"names"', "cluster.elastickv_names("),
    ("filters", "ansible.cfg", "filter_plugins =", "other =", "elastickv_quorum("),
    ("modules", "plugins/modules/elastickv_leader.py", '"max_lag": {', '"lag": {', "cluster.elastickv_leader("),
    ("modules", "plugins/modules/elastickv_info.py", "\nquorum:", "\nmajority:", "elastickv_info returns quorum"),
]
"""The kind, a file, a text in it and its replacement (or nothing, to delete the file), and a part of the lost name."""


def test_a_removed_name_of_each_kind_is_noticed(tmp_path: Path) -> None:
    assert {kind for kind, *_ in REMOVALS} == set(KINDS)
    for name in ("elastickv", "images", "playbooks", "plugins", "roles"):
        shutil.copytree(PROJECT / name, tmp_path / name, symlinks=True)
    for name in ("Makefile", "ansible.cfg", "galaxy.yml", "site.yml"):
        shutil.copy(PROJECT / name, tmp_path)
    for _, name, text, replacement, _ in REMOVALS:
        file = tmp_path / name
        if text:
            assert text in file.read_text(), name
            file.write_text(file.read_text().replace(text, replacement))
        else:
            file.unlink()
    surface = surface_of(tmp_path)
    assert [part for kind, *_, part in REMOVALS if not any(part in name for name in lost(kind, surface))] == []


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("(a, b=...)", "(a, b=..., c=..., *, d=...)", True),
        ("(a, *, b)", "(a, b=...)", True),
        ("(a, /)", "(b)", True),
        ("(a)", "(a, b)", False),
        ("(a, b=...)", "(a, b)", False),
        ("(a, b=...)", "(a)", False),
        ("(a)", "(b)", False),
        ("(a, b)", "(a, *, b)", False),
        ("(a=..., b=...)", "(a=..., c=..., b=...)", False),
        ("(a, b)", "(b, a)", False),
        ("(a, *rest)", "(a)", False),
    ],
)
def test_which_changes_of_parameters_break_calls(old: str, new: str, expected: bool) -> None:
    assert accepts(new, old) is expected
