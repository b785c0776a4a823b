"""Programs decide by codes, so the texts here say nothing, or something else than their codes."""

import copy
import json

import pytest

from elastickv import cli
from elastickv.admin import defragmentation
from elastickv.admin.advice import notice
from elastickv.admin.catalog import CATALOG, SECTIONS
from elastickv.admin.client import AdminError, report_of
from elastickv.admin.cluster import has_moved, lost_data, problems, summary
from elastickv.admin.notices import notices
from elastickv.grpc_api.stats import stats, with_readiness_and_links
from elastickv.network.nodes import Cause, LinkFault
from elastickv.observability.health import Health
from elastickv.observability.status import with_warnings
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.problems import Code, Problem
from elastickv.storage.codec import Corruption, DamagedState, NewerFormat
from tests.docs.pages import text as page
from tests.kit.fakes.control import healthy_status
from tests.kit.fakes.network import FakeNetwork
from tests.kit.fakes.reports import report, silent, three


def found(**changes):
    reports = three(**changes)
    return notices(reports, problems(reports), 0)


def test_each_code_is_explained_once():
    assert sorted(code for section in SECTIONS.values() for code in section) == sorted(set(Code) - {Code.NONE})
    assert [code for code, entry in CATALOG.items() if not (entry.ways or entry.more)] == []


def test_the_page_has_the_advice_that_a_terminal_shows_without_links():
    shown = notice("problem", Problem(Code.AMNESIAC, "reworded", "n2"))
    assert shown.remedy == "Replace the node: it receives all data again."
    assert shown.command == "ansible-playbook elastickv.cluster.scale -e elastickv_replace=n2"
    (row,) = [line for line in page("docs/problems.md").splitlines() if "| `amnesiac` |" in line]
    assert "machine): it receives all data again. `scale.yml -e elastickv_replace=n2`" in row


def test_doctor_names_a_backlog_that_keeps_growing():
    text = "the backlog of sealing keeps growing: 40 blocks"
    (shown,) = found(n1=report("n1", warnings=[text], warning_codes=[Code.BACKLOG_GROWS.value]))
    assert (shown.code, text in str(shown), bool(shown.remedy)) == ("backlog_grows", True, True)


def test_a_copy_of_a_problem_has_its_code():
    same = copy.deepcopy(Problem(Code.MOVED, "reworded", "n2"))
    assert (same, same.code, same.node) == ("reworded", Code.MOVED, "n2")


@pytest.mark.parametrize(
    ("code", "intact"),
    [
        *((code, False) for code in ("amnesiac", "lost_log", "moved", "diverged", "damaged", "awaits_snapshot")),
        *((code, code == "disk_full") for code in ("disk_broken", "disk_stalled", "disk_full")),
    ],
)
def test_the_code_of_a_problem_decides_who_counts_and_what_to_do(code, intact):
    node = report("n3", problem="amnesiac: not at all" if intact else "reworded", problem_code=code)
    reports = three(n3=node)
    assert ("n3" in summary(reports)["intact"]) is intact
    assert (has_moved(node), lost_data(reports)) == (code == "moved", ["n3"] * (code in ("amnesiac", "lost_log")))
    (shown,) = found(n3=node)
    assert (shown.code, shown.node, bool(shown.remedy)) == (code, "n3", True)


def test_a_code_of_a_later_release_is_a_problem_without_advice():
    (shown,) = found(n3=report("n3", problem="damaged: otherwise", problem_code="not_invented_yet"))
    assert (shown.level, shown.code, shown.remedy) == ("problem", "unknown", "")


@pytest.mark.parametrize(("reason", "codes"), [("not_answering", []), ("member_lacks_space", ["member_lacks_space"])])
def test_the_silence_of_an_excluded_node_is_no_further_problem(reason, codes):
    leader = report("n1", cannot_catch_up={"n3": "reworded"}, cannot_catch_up_codes={"n3": reason})
    shown = found(n1=leader, n3=report("n3", problem="reworded", problem_code="removed"))
    assert [each.code for each in shown] == ["removed", *codes]


def test_a_lack_of_space_does_not_prevent_a_defragmentation(monkeypatch):
    def defragment(code):
        reports = three(n3=report("n3", problem="reworded", problem_code=code))
        monkeypatch.setattr(defragmentation, "with_leader", lambda *_: summary(reports))
        return list(defragmentation.defragment(["a:1"], ["n9"], min_percent=0, timeout=1))

    with pytest.raises(AdminError, match="not healthy"):
        defragment("disk_stalled")
    with pytest.raises(AdminError, match="n9 is not a member"):  # this is checked next
        defragment("disk_full")


def test_a_node_that_runs_elsewhere_is_not_to_be_started():
    leader = report("n1", warnings=["reworded"], warning_codes=["member_elsewhere"])
    shown = [(each.code, each.node, each.command) for each in found(n1=leader, n3=silent("n3"))]
    assert shown == [("node_silent", "n3", ""), ("member_elsewhere", "n1", "")]


def test_the_codes_of_a_node_reach_its_report_and_its_notices():
    fault, network = LinkFault("n1", "n3", Cause.LARGE_PACKETS, "why"), FakeNetwork()
    network.link_faults.append(fault)
    facts = with_warnings({}, [Problem(Code.DOUBTFUL_SETTING, "two\nlines"), Problem(Code.WRONG_CLOCK, "reworded")])
    ready = Health(False, (Problem(Code.FOLLOWERS_APART, "a"), Problem(Code.LINK_FAULT, "b")), (fault,))
    sent = stats(
        with_readiness_and_links(healthy_status(problem=Problem(Code.DAMAGED, "c"), facts=facts), ready, network)
    )
    got = report_of(pb.RaftAdminStatusResponse(), pb.RaftAdminConfigurationResponse(), pb.StatsResponse(stats=sent))
    assert (got["problem_code"], got["not_ready_codes"]) == ("damaged", ["followers_apart", "link_fault"])

    keys = ("warning_codes", "not_ready_codes", "not_ready_faults", "warnings", "not_ready", "link_faults")
    not_ready, *warnings = found(n1=report("n1", **{key: got[key] for key in keys}))
    assert (not_ready.code, "MTU" in not_ready.remedy) == ("not_ready", True)
    assert [each.code for each in warnings] == ["doubtful_setting", "doubtful_setting", "wrong_clock"]


def test_status_shows_the_release_and_the_format_of_nodes_that_send_no_codes(two_nodes, capsys):
    for served in two_nodes:
        served.node.stats |= {"version": "0.2.0", "format_version": "2"}
    first, second = two_nodes
    first.node.stats |= {"warnings": "clock: wrong", "cannot_catch_up.n2": "it has not answered"}
    second.node.stats["problem"] = "disk full: 0 MiB free in /data"
    assert cli.main(["status", "--json", "--address", first.address]) == 1
    shown = json.loads(capsys.readouterr().out)
    assert (shown["format_version"], [node["version"] for node in shown["nodes"]]) == (2, ["0.2.0", "0.2.0"])
    assert [(each["code"], each["text"]) for each in shown["notices"]] == [
        ("unknown", "n2 reports: disk full: 0 MiB free in /data"),
        ("unknown", "n2 cannot catch up: it has not answered"),
        ("unknown", "n1: clock: wrong"),
    ]


@pytest.mark.parametrize(("flags", "more"), [([], []), (["--json"], ['{"code": "unreachable"}'])])
def test_with_json_an_error_is_followed_by_its_code(flags, more, capsys):
    assert cli.main(["status", "--address", "127.0.0.1:1", *flags]) == 1
    output, errors = capsys.readouterr()
    assert (output, errors.splitlines()[1:]) == ("", more)


@pytest.mark.parametrize(
    ("identity", "code"),
    [('{"node_id": "n1"}', "damaged"), ('{"format": 999, "release": "damaged", "node_id": "n1"}', "failed")],
)
def test_inspect_tells_damage_from_other_errors(identity, code, tmp_path, capsys):
    (tmp_path / "identity.json").write_text(identity)
    assert cli.main(["inspect", "--json", "--raftDataDir", str(tmp_path)]) == 1
    assert json.loads(capsys.readouterr().err.splitlines()[-1]) == {"code": code}


def test_data_of_a_newer_release_do_not_count_as_damaged():
    assert [kind("why").code for kind in (Corruption, DamagedState, NewerFormat)] == ["damaged", "damaged", "failed"]
