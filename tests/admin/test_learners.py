"""What a defragmentation, a backup and the archive make of learners."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from elastickv.admin import defragmentation
from elastickv.admin.client import AdminError
from elastickv.admin.cluster import summary
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.tools.backups.client import candidates
from tests.kit.fakes.reports import MEMBERS, report

WITH_LEARNER = [*MEMBERS, {"id": "n4", "address": "x:1", "suffrage": "learner"}]


def reports(down=""):
    found = [report(member["id"], members=WITH_LEARNER, state_bytes=9) for member in WITH_LEARNER]
    silent = {"id": down, "address": "x:1", "reachable": False, "error": "not reachable"}
    return [silent if one["id"] == down else one for one in found]


@pytest.fixture
def defragment(monkeypatch):
    def run(only, down):
        client = SimpleNamespace(call=lambda *_: pb.DefragmentResponse(bytes_before=9, bytes_after=1))
        monkeypatch.setattr(defragmentation, "with_leader", lambda *_: summary(reports(down)))
        monkeypatch.setattr(defragmentation.Watcher, "client", lambda *_: nullcontext(client))
        monkeypatch.setattr(defragmentation, "transfer_leadership", lambda *_, **__: None)
        return [node["id"] for node in defragmentation.defragment(["a:1"], only, min_percent=10, timeout=1)]

    return run


def test_the_voters_are_defragmented_while_a_learner_is_down(defragment):
    assert defragment(["n1", "n2", "n3"], down="n4") == ["n2", "n3", "n1"]


@pytest.mark.parametrize(("only", "down"), [([], "n4"), (["n1", "n4"], "n4"), (["n1"], "n2")])
def test_voters_and_chosen_learners_must_be_healthy(defragment, only, down):
    with pytest.raises(AdminError, match=f"not healthy: {down} at x:1 does not answer"):
        defragment(only, down)


def test_backups_and_the_archive_prefer_followers_that_vote():
    found = reports()
    found[3]["applied_index"] += 5
    assert [one["id"] for one in candidates(found)] == ["n2", "n3", "n4", "n1"]
