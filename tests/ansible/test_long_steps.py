"""Modules wait for as long as the cluster makes progress, and show it. test_lock.py has a whole playbook."""

import json
import re
from dataclasses import asdict
from unittest.mock import Mock

import pytest
from ansible.module_utils.basic import AnsibleModule

from elastickv.long_work import Progress
from elastickv.observability.texts import progress_text
from tests.ansible.plugins import module, module_utils, run_module

progress_file = module_utils("elastickv_progress_file")
NODES = {"n1": "a:1", "n2": "b:1", "n3": "c:1"}
HOUR = 3600


def status_of(nodes, is_healthy):
    problems = [] if is_healthy else ["n3 is behind"]
    notices = [{"level": "problem", "node": "n3", "text": text} for text in problems]
    return json.dumps({"nodes": nodes, "problems": problems, "notices": notices})


class Cluster:
    """Answers `status` on a clock of its own. n3 catches up until `stops_at`, and is healthy from `healthy_at`."""

    def __init__(self, monkeypatch, stops_at=HOUR, healthy_at=HOUR, kind="sending_snapshot", member="n3"):
        self.now, self.stops_at, self.healthy_at, self.kind, self.member = 0.0, stops_at, healthy_at, kind, member
        self.shown, self.begins_again_at = [], []
        clock = Mock(monotonic=lambda: self.now, time=lambda: 1e9 + self.now, sleep=self.sleep)
        for user in (module_utils("elastickv_patience"), module("elastickv_info"), module("elastickv_clusters")):
            monkeypatch.setattr(user, "time", clock)
        monkeypatch.setattr(progress_file, "show", self.shown.append)
        monkeypatch.setattr(AnsibleModule, "run_command", self.run_command)

    def sleep(self, seconds):
        self.now += seconds

    def run_command(self, words):
        self.now += float(re.search(r"--wait=([\d.]+)s", " ".join(words))[1])
        worked, is_healthy = min(self.now, self.stops_at), self.now >= self.healthy_at
        nodes = [{"id": name, "commit_index": 10**6, "applied_index": 10**6} for name in NODES]
        nodes[0]["archive_restorable"] = 1e9 + self.now if is_healthy else None
        nodes[2]["applied_index"] = 0 if self.kind else int(worked)
        if self.kind:
            done = int(1e7 * (worked - max((at for at in self.begins_again_at if at <= worked), default=0)))
            work = Progress(self.kind, self.member, "sending", done, 36 * 10**9, 1e7, HOUR - worked, self.now - worked)
            nodes[0]["long_work"] = [asdict(work)]
        return 0, status_of(nodes, is_healthy), ""

    def wait(self, **options):
        return run_module(
            "elastickv_info", **{"program": ["app"], "nodes": NODES, "wait": 90, "patient": True} | options
        )


@pytest.mark.parametrize("kind", ["sending_snapshot", "sending_log", None], ids=["snapshot", "log", "earlier release"])
def test_a_gate_waits_for_as_long_as_a_node_catches_up(kind, monkeypatch):
    cluster = Cluster(monkeypatch, kind=kind)
    assert cluster.wait().get("msg") is None
    assert cluster.now >= HOUR
    assert cluster.shown[0].endswith(
        " for n3, sending: 170 MB of 36 GB (0 %), 10 MB/s, 59 minutes left" if kind else "n3 is behind"
    )


def test_a_gate_fails_soon_after_the_progress_has_stopped(monkeypatch):
    cluster = Cluster(monkeypatch, stops_at=600)
    assert cluster.wait()["msg"] == (
        "The cluster is not healthy after 90 s without progress: n3 is behind; "
        "n1: snapshot for n3, sending: 6 GB of 36 GB (16 %), no progress for 90 s"
    )
    assert cluster.now == pytest.approx(690)


def test_a_gate_fails_if_the_snapshot_begins_again_and_again(monkeypatch):
    """For example, the disk of the receiver fills up each time."""
    cluster = Cluster(monkeypatch)
    cluster.begins_again_at = range(0, HOUR, 200)
    assert "the snapshot for n3 begins again and again" in cluster.wait().get("msg", "")
    assert cluster.now < HOUR / 3


def test_a_gate_waits_for_a_snapshot_that_has_begun_again_twice(monkeypatch):
    cluster = Cluster(monkeypatch)
    cluster.begins_again_at = [900, 1500]
    assert cluster.wait().get("msg") is None


class Lagging(Cluster):
    """Clients write an entry each second. `status` succeeds if n3 reaches the commit index of its beginning."""

    def __init__(self, monkeypatch, lag_at):
        self.lag_at = lag_at
        super().__init__(monkeypatch)

    def run_command(self, words):
        goal = self.now
        self.sleep(float(re.search(r"--wait=([\d.]+)s", " ".join(words))[1]))
        assert self.now < 3 * HOUR, "the wait does not end"
        applied = self.now - self.lag_at(self.now)
        nodes = [{"id": "n3", "commit_index": int(self.now) + HOUR, "applied_index": int(applied) + HOUR}]
        if applied <= 1 < self.now < HOUR:
            nodes[0]["long_work"] = [asdict(Progress("receiving_snapshot", "n1", "sending", int(self.now), 0, 1, 0, 0))]
        return 0, status_of(nodes, applied >= goal), ""


@pytest.mark.parametrize(("lag_seconds", "passes"), [(30, True), (200, False)])
def test_a_gate_ends_for_a_node_that_stays_behind(lag_seconds, passes, monkeypatch):
    cluster = Lagging(monkeypatch, lambda _: lag_seconds)
    assert (cluster.wait().get("msg") is None) == passes
    assert cluster.now < 400


def test_a_gate_waits_while_the_lag_from_a_long_snapshot_shrinks(monkeypatch):
    cluster = Lagging(monkeypatch, lambda now: now + 1 if now < HOUR else max(2 * HOUR - now, 0))
    assert cluster.wait().get("msg") is None
    assert cluster.now > 1.9 * HOUR


@pytest.mark.parametrize(
    ("work", "options"),
    [({}, {"patient": False}), ({"kind": "backup", "member": ""}, {}), ({"member": "n2"}, {})],
    ids=["a limit of the operator", "other work", "another node"],
)
def test_what_does_not_prolong_a_gate(work, options, monkeypatch):
    cluster = Cluster(monkeypatch, **work)
    assert cluster.wait(**options)["msg"].startswith("The cluster is not healthy after 90 s: n3 is behind")
    assert cluster.now == pytest.approx(90)


def test_the_node_of_another_cluster_on_the_machine_may_also_take_long(monkeypatch):
    cluster = Cluster(monkeypatch)
    waiting = Mock(params={"wait": 90, "patient": True}, run_command=cluster.run_command)
    module("elastickv_clusters").catch_up(waiting, {"container": "jobs", "broken": []})
    assert cluster.now >= HOUR


def test_the_archive_may_take_as_long_as_its_first_backup(monkeypatch):
    assert Cluster(monkeypatch, kind="backup").wait(archive=True).get("msg") is None
    failure = Cluster(monkeypatch, kind="backup", stops_at=600).wait(archive=True)["msg"]
    assert "after 90 s without progress: the archive has no backup yet" in failure


@pytest.mark.parametrize(("name", "options"), [("member", {"id": "n4", "address": "d:1"}), ("defrag", {})])
def test_the_program_gets_a_timeout_only_from_the_operator(name, options, monkeypatch):
    run_command = Mock(return_value=(0, '{"changed": true, "before": null, "after": null}', ""))
    monkeypatch.setattr(AnsibleModule, "run_command", run_command)
    for timeout, flags in (({}, []), ({"timeout": 60}, ["--timeout=60.000000s"])):
        run_module(f"elastickv_{name}", program=["app"], nodes=NODES, **options, **timeout)
        assert [word for word in run_command.call_args.args[0] if "timeout" in word] == flags


@pytest.mark.parametrize(
    "progress",
    [
        Progress("receiving_snapshot", "n1", "checking", 1_234_567_890, 5 * 10**12, 110e6, 45_000.0, 0.1),
        Progress("backup", "", "preparing", 0, 0, 0, None, 130),
        Progress("sending_log", "n2", "sending", 999_999, 0, 5000, None, 0),
    ],
)
def test_progress_reads_as_that_of_the_program_and_is_no_part_of_an_error(progress, monkeypatch, tmp_path):
    line, path = progress_text(progress), tmp_path / "progress"
    assert progress_file.line_of(asdict(progress)) == line
    monkeypatch.setenv(progress_file.VARIABLE, str(path))
    script = (
        'echo "$0" >&2; until grep -qF "$0" "$1"; do sleep 0.01; done; echo result; echo "5 GB are needed" >&2; exit 3'
    )
    result = run_module("elastickv_command", argv=["timeout", "60", "sh", "-c", script, line, str(path)])
    assert (result["failed"], result["rc"], result["stdout"], result["stderr"]) == (
        True,
        3,
        "result",
        "5 GB are needed",
    )
    assert not path.exists()


def test_the_progress_of_a_copy_is_the_size_of_its_target(monkeypatch, tmp_path):
    for name, size in (("source", 400_000), ("target", 100_000)):
        (tmp_path / name).mkdir()
        (tmp_path / name / "file").write_bytes(b"x" * size)
    monkeypatch.setenv(progress_file.VARIABLE, str(tmp_path / "progress"))
    monkeypatch.setattr(module("elastickv_command"), "SHOW_SECONDS", 0.01)
    monkeypatch.chdir(tmp_path)
    script = "until grep -m 1 copy progress; do sleep 0.01; done"
    result = run_module(
        "elastickv_command", argv=["timeout", "60", "sh", "-c", script], copies=["source"], target="target"
    )
    assert re.fullmatch(r"copy, writing: 1\d\d kB of 4\d\d kB \(2\d %\), .*B/s, 0 s left", result["stdout"])
