"""A call for long work lasts as long as the work makes progress."""

import json
import threading
from concurrent import futures
from dataclasses import asdict, replace

import grpc
import pytest

from elastickv.admin import cluster, watching
from elastickv.admin.client import AdminClient, AdminError
from elastickv.admin.watching import Watcher
from elastickv.long_work import Kind, Progress
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.problems import Code
from elastickv.tools.backups import client as backups
from tests.kit.fakes.reports import three

READING = Progress("digest", "", "reading", 1000, 4000, 100, 30, 0)


class Node:
    """Finishes its work when it has been asked `looks` times. Each time, a minute passes for the watcher."""

    def __init__(self):
        self.now, self.looks, self.work = 0.0, 0, lambda: [READING]
        self.deadlines, self.indexes = [], []
        self.header = [pb.BackupResponse(data=b"header")]
        self.finished, self.cancelled = threading.Event(), threading.Event()

    def monotonic(self):
        return self.now

    def stats(self, _, context):
        if self.deadlines:
            self.now += 60
            self.looks -= 1
            if not self.looks:
                self.finished.set()
        if (works := self.work()) == "broken":
            context.abort(grpc.StatusCode.UNAVAILABLE, "")
        return pb.StatsResponse(stats={} if works is None else {"long_work": json.dumps(list(map(asdict, works)))})

    def digest(self, _, context):
        context.add_callback(self.cancelled.set)
        self.deadlines.append(context.time_remaining())
        while not self.finished.wait(0.005) and context.is_active():
            pass
        return pb.DigestResponse(digest="c0ffee")

    def backup(self, request, context):
        yield from self.header
        yield pb.BackupResponse(data=self.digest(request, context).digest.encode())

    def addvoter(self, _, context):
        self.deadlines.append(context.time_remaining())
        return pb.Future()

    def await_(self, request, context):
        self.addvoter(request, context)
        return pb.AwaitResponse()


class Received(watching.Work):
    """Does not count what has arrived as progress, because it does not use the node's clock."""

    def progress(self):
        return replace(super().progress(), idle_seconds=1e9)


@pytest.fixture
def node(monkeypatch):
    node = Node()
    monkeypatch.setattr(watching, "LOOK_SECONDS", 0.001)
    monkeypatch.setattr(watching, "time", node)
    monkeypatch.setattr(watching, "Work", Received)
    methods = {"Stats": node.stats, "Digest": node.digest, "AddVoter": node.addvoter, "Await": node.await_}
    methods["Forget"] = lambda *_: pb.ForgetResponse()
    serializer = {"response_serializer": lambda response: response.SerializeToString()}
    handlers = {name: grpc.unary_unary_rpc_method_handler(call, **serializer) for name, call in methods.items()}
    handlers["Backup"] = grpc.unary_stream_rpc_method_handler(node.backup, **serializer)
    server = grpc.server(futures.ThreadPoolExecutor(4), [grpc.method_handlers_generic_handler("RaftAdmin", handlers)])
    node.address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
    server.start()
    yield node
    server.stop(None).wait()


def digest(node, timeout=None, watcher=None):
    with (watcher or Watcher()).client(node.address, Kind.DIGEST, timeout, "") as client:
        return client.call(pb.DigestRequest(), pb.DigestResponse).digest


def stopped(node, kind="digest"):
    return lambda: [replace(READING, kind=kind, idle_seconds=node.now)]


def test_work_that_makes_progress_may_take_hours_and_is_shown(node):
    watcher, shown = Watcher(), set()
    node.looks, node.work = 70, lambda: shown.add(watcher.progress()) or [READING]
    assert digest(node, watcher=watcher) == "c0ffee"
    assert node.deadlines[0] > 300 * 86400
    assert shown == {None, READING}
    assert watcher.progress() is None


@pytest.mark.parametrize(
    ("work", "cause", "minutes"),
    [
        (stopped, r"has stopped: digest, reading: 1 kB of 4 kB \(25 %\), no progress for 2 minutes", 2),
        (lambda _: lambda: "broken", "the node has not answered for 2 minutes: not reachable", 2),
        (lambda _: lambda: None, "the node has reported no progress of the digest for 60 minutes", 60),
        (lambda _: lambda: [replace(READING, kind="backup")], "no progress of the digest", 60),
    ],
    ids=["stopped", "silent", "of an earlier release", "only other work moves"],
)
def test_work_that_has_stopped_fails_with_its_cause(node, work, cause, minutes):
    node.work = work(node)
    with pytest.raises(AdminError, match=cause) as caught:
        digest(node)
    assert caught.value.code is Code.TIMED_OUT
    assert node.now >= 60 * minutes
    assert node.cancelled.wait(60)


def test_the_timeout_of_an_operator_is_the_only_limit(node):
    with pytest.raises(AdminError, match="no answer in time"):
        digest(node, timeout=0.05)
    node.looks, node.work = 10, stopped(node)
    assert digest(node, timeout=100) == "c0ffee"


def test_a_backup_may_send_nothing_while_the_node_sorts_it(node):
    node.looks, node.work = 70, lambda: [replace(READING, kind="backup")]
    with Watcher().client(node.address, Kind.BACKUP, None, "") as client:
        assert [part.data for part in client.stream(pb.BackupRequest(), pb.BackupResponse)] == [b"header", b"c0ffee"]


def test_the_timeout_of_a_backup_is_for_all_nodes_together(node, monkeypatch):
    node.header = []
    monkeypatch.setattr(backups, "ask_members", lambda *_: [])
    monkeypatch.setattr(backups, "candidates", lambda _: [{"id": "n2", "address": node.address}] * 3)
    with pytest.raises(AdminError, match=r"no answer in time; the timeout of 0\.2 s is over$"):
        backups.receive([node.address], None, timeout=0.2, secret="")
    assert len(node.deadlines) <= 2  # gRPC may end a call a little early


def test_the_target_of_a_backup_may_pause_for_an_hour(node):
    is_writing = threading.Event()
    node.work = lambda: stopped(node, "backup")() if is_writing.wait(60) else []
    with Watcher().client(node.address, Kind.BACKUP, None, "") as client:
        parts = client.stream(pb.BackupRequest(), pb.BackupResponse)
        next(parts)
        is_writing.set()
        assert node.cancelled.wait(60)
        with pytest.raises(AdminError, match="the target of the backup has taken nothing for 60 minutes"):
            next(parts)


def test_all_digests_begin_again_at_once_when_one_node_needs_a_newer_index(node, two_nodes, monkeypatch):
    other = two_nodes[1]
    other.node.oldest_index = 10

    def ask(*_):
        reports = three()
        if node.indexes:
            reports[0]["commit_index"] = 10
            node.finished.set()
        node.indexes.append(reports[0]["commit_index"])
        return reports

    monkeypatch.setattr(cluster, "ask", ask)
    digests, wrong = cluster.compare_data({"n1": node.address, "n2": other.address})
    assert (list(digests), wrong, node.indexes) == (["n1", "n2"], [], [9, 10])


def test_the_client_waits_longer_than_a_change_may_take_so_that_it_learns_the_cause(node):
    with AdminClient(node.address, 10_000) as client:
        client.change(pb.AddVoterRequest())
    of_change, of_waiting = node.deadlines
    assert of_waiting > of_change + 50
