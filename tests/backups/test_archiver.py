"""What an operator learns about an archive that does not work."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import grpc
import orjson
import pytest

from elastickv.admin.client import AdminError
from elastickv.admin.notices import notices
from elastickv.metadata.archives import Archives, Report
from elastickv.tools.archives.directory_store import DirectoryStore
from elastickv.tools.archiving import archiver
from elastickv.tools.archiving.archiver import Archiver
from elastickv.tools.archiving.follower import Follower, Schedule
from tests.kit.fakes.reports import report, three


def test_the_archive_of_the_former_cluster_restores_nothing_of_this_one() -> None:
    archives = Archives()
    assert archives.restorable_ms("new") is None
    former = {"a": Report("former", 42_000, 7, 42_000)}
    archives.use(orjson.dumps(former))
    assert (archives.restorable_ms("former"), archives.restorable_ms("new")) == (42_000, 0)
    (warning,) = notices(three(n1=report("n1", archive_restorable=archives.restorable_ms("new"))), [], 1e9)
    assert warning.text.startswith("the archive cannot restore anything")
    archives.use(orjson.dumps(former | {"b": Report("new", 41_000, 9, 43_000)}))
    assert archives.restorable_ms("new") == 41_000


def test_tls_is_named_when_no_node_can_be_reached(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """To a client without TLS, a node that requires it looks like a closed port."""
    Archiver(DirectoryStore(tmp_path), ["127.0.0.1:1"], Schedule(1, 1), lambda: ("", "")).take_turn()
    assert "127.0.0.1:1: not reachable; if the nodes run, the cause may be TLS: check --tlsCaFile" in caplog.text


@pytest.mark.parametrize(
    ("secret", "reason"),
    [("former", r"the data directory \(--raftDataDir\) does not have the secret of this cluster"), ("", "send the")],
)
def test_the_secret_of_another_cluster(secret: str, reason: str, tmp_path: Path) -> None:
    def entries(request: bytes, context: grpc.ServicerContext) -> Iterator[bytes]:
        context.set_trailing_metadata((("fault", "PERMISSION_DENIED"), ("elastickv-code", "secret_needed")))
        context.abort(grpc.StatusCode.PERMISSION_DENIED, "Entries is refused to strangers: send the metadata")

    methods = {"Entries": grpc.unary_stream_rpc_method_handler(entries)}
    server = grpc.server(ThreadPoolExecutor(1), [grpc.method_handlers_generic_handler("RaftAdmin", methods)])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    store = DirectoryStore(tmp_path)
    archiver = Archiver(store, [], Schedule(1, 1), lambda: ("c", secret))
    archiver._secret = secret
    try:
        refusal = pytest.raises(AdminError, match=f"^Entries is refused to strangers: {reason}")
        with closing(store), closing(store.lock("c")) as writer, refusal:
            archiver.follow(Follower(writer, Schedule(1, 1)), f"127.0.0.1:{port}")
    finally:
        server.stop(None)


@pytest.mark.parametrize("thread", ["_report_for_ever", "_protect_for_ever"])
def test_a_bug_ends_no_thread(thread, monkeypatch, caplog):
    work = Mock(side_effect=[KeyError("a bug"), SystemExit])
    program = archiver.Archiver(Mock(protect=work), [], Schedule(1, 1), lambda: ("c", ""))
    program._cluster, program._follower, program._reporter = Mock(), Mock(), Mock(report=work, unprotected="")
    monkeypatch.setattr(archiver, "time", Mock())
    with pytest.raises(SystemExit):
        getattr(program, thread)()
    assert "KeyError: 'a bug'" in caplog.text
