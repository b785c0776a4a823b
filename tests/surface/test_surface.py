"""No public name of the last release disappears unnoticed (docs/compatibility.md)."""

import shutil
from pathlib import Path

from tests.ansible.plugins import PROJECT
from tests.surface.record import KINDS, lost, surface_of


def test_the_names_of_the_last_release_exist() -> None:
    assert lost(surface_of(PROJECT)) == [], (
        "Programs of users need these names. If users gain from the removal, delete their lines in "
        "tests/surface/recorded, and put the upgrade step into the changelog"
    )


REMOVALS = [
    ("codes", "elastickv/problems.py", "SLOW_DISK = auto()", 'SLOW_DISK = "slow"', "slow_disk"),
    ("flags", "elastickv/config/settings.py", '"raftLeaseReads"', '"leases"', "--raftLeaseReads ELASTICKV_RAFT_LEASE"),
    ("grpc", "elastickv/pb/distribution_pb2.py", "raft_group_id", "raft_group_no", "raft_group_id = "),
    ("image", "images/app", "| compare | drill |", "| compare |", "/app drill"),
    ("make", "Makefile", "\ncluster-drill:", "\ndrill:", "make cluster-drill"),
    ("metrics", "elastickv/observability/metrics.py", '"elastickv_live"', '"elastickv_up"', "elastickv_live"),
    ("metrics", "elastickv/observability/metrics.py", '"python"', '"runtime"', "elastickv_build_info label python"),
    ("requests", "elastickv/redis_api/commands/keys.py", '"randomkey"', '"anykey"', "command randomkey"),
    ("subcommands", "elastickv/tools/leader.py", '"maxLag"', '"lag"', "leader --maxLag"),
    ("results", "elastickv/admin/cluster.py", '"can_lose":', '"spare":', "--json => .can_lose"),
    ("results", "elastickv/cli.py", "USAGE_ERROR = 2", "USAGE_ERROR = 64", "--noSuchFlag => exit code 2"),
    ("results", "elastickv/observability/http.py", '"/livez"', '"/alive"', "GET {metrics}/livez => 200"),
    ("playbooks", "playbooks/tasks/machines.yml", "[firewall,", "[nft,", "playbooks/site.yml --tags firewall"),
    ("playbooks", "playbooks/rejoin.yml", "", "", "playbooks/rejoin.yml"),
    ("roles", "roles/elastickv_report/tasks/main.yml", "", "", "elastickv.cluster.elastickv_report"),
    ("roles", "roles/elastickv/tasks/gate.yml", "", "", "elastickv tasks_from gate"),
    ("variables", "roles/elastickv/meta/argument_specs.yml", "elastickv_tls:", "other:", "elastickv_tls"),
    ("filters", "plugins/filter/elastickv_topology.py", '"elastickv_quorum"', '"quorum"', "cluster.elastickv_quorum"),
    ("modules", "plugins/modules/elastickv_leader.py", '"max_lag": {', '"lag": {', "elastickv_leader max_lag"),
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
    gone = lost(surface_of(tmp_path))
    assert [part for kind, *_, part in REMOVALS if not any(n.startswith(kind) and part in n for n in gone)] == []
