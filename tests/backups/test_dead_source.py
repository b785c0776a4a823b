"""The archive gives up a node whose machine has died, although nothing closes the connection, but not a slow one."""

import signal
import subprocess
import sys
import time
from contextlib import closing
from pathlib import Path

import pytest

from elastickv.admin.client import AdminClient, AdminError
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.tools.archives.directory_store import DirectoryStore
from elastickv.tools.archiving import archiver
from elastickv.tools.archiving.follower import Follower, Schedule
from tests.kit.faulty_link import link_to

NODE = """
import grpc, threading
from concurrent.futures import ThreadPoolExecutor

def entries(request, context):
    if request:
        yield b"\\x0a\\x80\\x80\\x80\\x01" + bytes(2 << 20)
        return
    yield b""
    threading.Event().wait()

methods = {"Entries": grpc.unary_stream_rpc_method_handler(entries)}
server = grpc.server(ThreadPoolExecutor(1), [grpc.method_handlers_generic_handler("RaftAdmin", methods)])
port = server.add_insecure_port("127.0.0.1:0")
server.start()
print(port, flush=True)
server.wait_for_termination()
"""


def test_the_stream_ends_when_the_node_is_silent(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(archiver, "_KEEPALIVE_SECONDS", 0.2)
    monkeypatch.setattr(archiver, "_CONNECTION_SECONDS", 8.0)  # without keepalive, the error is "no answer in time"
    with subprocess.Popen([sys.executable, "-c", NODE], stdout=subprocess.PIPE) as node:
        try:
            assert node.stdout is not None
            monkeypatch.setattr(Follower, "caught_up", lambda *_: node.send_signal(signal.SIGSTOP))
            store = DirectoryStore(tmp_path)
            program = archiver.Archiver(store, [], Schedule(1, 1), lambda: ("c", ""))
            with closing(store), closing(store.lock("c")) as writer, pytest.raises(AdminError, match="not reachable"):
                program.follow(Follower(writer, Schedule(1, 1)), f"127.0.0.1:{int(node.stdout.readline())}")
        finally:
            node.kill()


def test_an_entry_may_take_much_longer_than_the_node_may_be_silent():
    def slowly(data):
        time.sleep(len(data) / 500_000)
        return data

    with subprocess.Popen([sys.executable, "-c", NODE], stdout=subprocess.PIPE) as node:
        try:
            with (
                link_to("127.0.0.1", int(node.stdout.readline()), slowly) as port,
                AdminClient(f"127.0.0.1:{port}", 60, keepalive=0.5) as client,
            ):
                (part,) = client.stream(pb.EntriesRequest(after=1), pb.EntriesResponse)
            assert len(part.data) == 2 << 20
        finally:
            node.kill()
