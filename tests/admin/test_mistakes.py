"""What `doctor` and the console say about FLUSHALL and its like."""

import json
import shlex

import pytest

from elastickv.admin.examination import examine
from elastickv.admin.mistakes import undo_notices
from elastickv.admin.playbooks import PLAIN, read_playbooks
from elastickv.config.kinds import OPTIONAL_TIME
from elastickv.metadata.events import EventLog
from tests.kit.fakes.reports import report, three

AT = 1_800_000_000_250
NOW = AT / 1000 + 600


def found(*whats, archive=NOW, now=NOW):
    """Two nodes know the events, which are a second apart."""
    node = {"events": [[AT + 1000 * number, what, "10.0.0.7:4711", "ann\x1b"] for number, what in enumerate(whats)]}
    return list(undo_notices([report("n1", archive_restorable=archive)], [node, node], now, PLAIN))


@pytest.mark.parametrize(
    ("what", "selection"), [("FLUSHALL", "match=*"), ("FLUSHDB 3", "database=3"), ("DeleteTable a.b-c", "table=a.b-c")]
)
def test_the_command_has_the_last_millisecond_before_the_request(what, selection):
    (notice,) = found(what)
    assert notice.level == "warning"
    assert (
        notice.text == f"{what} was executed 10 minutes ago, at 2027-01-15T08:00:00.250Z, by 10.0.0.7:4711 as ann\\x1b"
    )
    _, playbook, _, time, _, selected = shlex.split(notice.command)
    assert (playbook, selected) == ("elastickv.cluster.undo", f"elastickv_undo_{selection}")
    assert round(OPTIONAL_TIME.parse(time.removeprefix("elastickv_undo_to=")).timestamp() * 1000) == AT - 1


@pytest.mark.parametrize("archive", [None, 0])
def test_without_an_archive_there_are_only_backups(archive):
    (notice,) = found("FLUSHALL", archive=archive)
    assert (notice.command, "only an earlier backup" in notice.remedy) == ("", True)


def test_an_archive_that_had_stopped_is_used_as_far_as_it_reaches():
    (notice,) = found("FLUSHALL", archive=1_800_000_000 - 3600)
    assert "elastickv_undo_to=2027-01-15T07:00:00.000Z" in notice.command
    assert "lacks the last 60 minutes" in notice.remedy


def test_a_swap_is_undone_by_another_one():
    assert "send `SWAPDB 1 2` again" in found("SWAPDB 1 2")[0].remedy
    assert found("SWAPDB 1 2", "SWAPDB 2 1") == []


def test_only_a_few_are_shown_and_only_for_a_day():
    more, *newest = found(*(f"FLUSHDB {number}" for number in range(9)))
    assert more.text.startswith("more than 5 requests")
    assert [notice.text.split()[1] for notice in newest] == list("45678")
    assert found("FLUSHALL", now=NOW + 86400) == []


def test_a_node_remembers_each_event_once():
    log = EventLog()
    for unix_ms in (1, 1, 2):
        log.use(b'[{"unix_ms": %d, "what": "FLUSHALL", "client": "", "user": ""}]' % unix_ms)
    assert [event.unix_ms for event in log.recent] == [1, 2]


def test_a_deletion_is_not_shown_after_it_was_undone(tmp_path):
    node = {"events": [[AT, "DeleteTable orders", "", ""], [AT, "FLUSHDB 3", "", ""], [AT + 9000, "FLUSHALL", "", ""]]}
    undone = {"table=orders": AT / 1000 + 5, "match=*": AT / 1000 + 5}
    (tmp_path / "playbooks.json").write_text(json.dumps({"command": "ansible-playbook", "hosts": {}, "undone": undone}))
    shown = undo_notices([report("n1", archive_restorable=NOW)], [node], NOW, read_playbooks(tmp_path))
    assert [each.text.split()[0] for each in shown] == ["FLUSHDB", "FLUSHALL"]


def test_an_unfinished_recovery_is_named_instead_of_its_consequences(tmp_path):
    command = "ansible-playbook elastickv.cluster.recover -e elastickv_restore_cluster_id=c"
    told = {"command": "ansible-playbook", "hosts": {}, "unfinished": command}
    (tmp_path / "playbooks.json").write_text(json.dumps(told))
    first, *_ = three(n1=report("n1", archive_restorable=0, zone="a", leader_zone_obstacle="", leader_zones=["a", "b"]))
    reports = [first | {"members": first["members"][:1]}]
    assert len(examine(reports, {}, NOW, PLAIN)) > 2
    (notice,) = examine(reports, {}, NOW, read_playbooks(tmp_path))
    assert (notice.code, notice.command) == ("restore_unfinished", command)
