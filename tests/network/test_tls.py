from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import AsyncIterator
from contextlib import ExitStack, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, ClassVar

import pytest
import uvloop

from elastickv.network import listener
from elastickv.network.listener import Listener
from elastickv.network.tls import Certificate, Port, Tls, TlsError, TlsFiles, options_for_nodes
from elastickv.transport.packets import PREFACE
from elastickv.transport.shared_port import SharedPort
from tests.kit.certificates import NODE_NAME, Authority
from tests.kit.event_loop import pass_time, until_idle
from tests.kit.eventually import eventually


@pytest.fixture
def authority(tmp_path: Path) -> Authority:
    return Authority(tmp_path)


def node(authority: Authority, node_id: str = "n1", **options: Any) -> Tls:
    files = TlsFiles(*authority.node(node_id, "127.0.0.1"), authority.certificate)
    return Tls(files, node_name=NODE_NAME, node_id=node_id, **options)


class Echo(asyncio.Protocol):
    """Sends back what it receives."""

    connections: ClassVar[list[asyncio.Transport]] = []

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport
        self.connections.append(transport)

    def data_received(self, data: bytes) -> None:
        self.transport.write(data)


@pytest.fixture(autouse=True)
async def no_open_connections() -> AsyncIterator[None]:
    yield
    while Echo.connections:
        Echo.connections.pop().abort()
    await until_idle()


async def ask(port: int, **options: Any) -> bytes:
    """Send a line, and return the answer."""
    async with asyncio.timeout(10):
        reader, writer = await asyncio.open_connection("127.0.0.1", port, **options)
        try:
            writer.write(b"hello\n")
            return await reader.readline()
        finally:
            writer.close()


async def listening(tls: Tls | None, port: Port = Port.REDIS) -> tuple[Listener, int]:
    made = Listener(Echo, tls, port, b"TLS is required\n")
    return made, await made.start("127.0.0.1", 0)


@pytest.fixture
async def optional(authority: Authority) -> AsyncIterator[tuple[Tls, int]]:
    tls = node(authority, required=False)
    made, port = await listening(tls)
    yield tls, port
    made.close()
    await made.wait_closed()


async def test_clients_with_and_without_tls_use_the_same_port(optional: tuple[Tls, int]) -> None:
    tls, port = optional
    assert await ask(port) == b"hello\n"
    assert await ask(port, **options_for_nodes(tls)) == b"hello\n"


async def test_a_client_that_is_silent_at_first_does_not_use_tls(
    optional: tuple[Tls, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(listener, "SILENCE_SECONDS", 0.05)
    reader, writer = await asyncio.open_connection("127.0.0.1", optional[1])
    await pass_time(0.2)
    writer.write(b"late\n")
    assert await reader.readline() == b"late\n"
    writer.close()


async def test_clients_without_tls_are_told_that_it_is_required(
    authority: Authority, caplog: pytest.LogCaptureFixture
) -> None:
    made, port = await listening(node(authority))
    assert await ask(port) == b"TLS is required\n"
    assert "a client was refused: it does not use TLS" in caplog.text
    made.close()
    await made.wait_closed()


@pytest.mark.parametrize("turns", range(1, 6))
async def test_closing_the_listener_closes_the_clients_that_have_sent_nothing(authority, turns):
    made, port = await listening(node(authority))
    with socket.create_connection(("127.0.0.1", port), timeout=10) as client:
        for _ in range(turns):  # after one of these, the connection is accepted, but its task has not begun
            await asyncio.sleep(0)
        made.close()
        await made.wait_closed()
        with suppress(ConnectionResetError):
            assert client.recv(1) == b""


async def test_nodes_recognise_each_other(optional: tuple[Tls, int], authority: Authority) -> None:
    tls, port = optional
    app = ssl.create_default_context(cafile=authority.certificate)
    app.load_cert_chain(*authority.issue("app", "n2"))
    for options, is_node, is_second in (
        (options_for_nodes(node(authority, "n2")), True, True),
        (options_for_nodes(node(authority, "n3")), True, False),
        ({"ssl": app}, False, False),
        ({}, True, True),  # because TLS is not required
    ):
        assert await ask(port, **options) == b"hello\n"
        side = Echo.connections[-1]
        assert (tls.is_node(side), tls.is_node(side, "n2")) == (is_node, is_second)


async def test_the_certificate_of_a_client_has_names_and_roles(optional: tuple[Tls, int], authority: Authority) -> None:
    tls, port = optional
    app = ssl.create_default_context(cafile=authority.certificate)
    app.load_cert_chain(*authority.issue("app", "shop", f"read.{NODE_NAME}", "admin.other-cluster"))
    await ask(port, ssl=app)
    names = ("admin.other-cluster", f"read.{NODE_NAME}", "shop")
    assert tls.certificate(Echo.connections[-1]) == Certificate(names, frozenset({"read"}), verified=True)


async def test_a_node_of_another_cluster_cannot_flood_the_log(
    authority: Authority, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(listener, "REPORT_SECONDS", 3600.0)
    shared = SharedPort(Echo, node(authority))
    port = await shared.start("127.0.0.1", 0)
    neighbour = ssl.create_default_context(cafile=authority.certificate)
    neighbour.load_cert_chain(*authority.node("n2", "127.0.0.1", node_name="other-cluster"))
    for _ in range(3):
        reader, writer = await asyncio.open_connection("127.0.0.1", port, ssl=neighbour)
        writer.write(PREFACE + b"hello")
        with suppress(OSError):
            assert await reader.read(1) == b""
        writer.close()
    shared.close()
    assert caplog.text.count("a client was refused: its certificate does not contain --tlsNodeName") == 1


async def test_invalid_certificates_are_refused(
    authority: Authority, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    tls = node(authority, auth_clients="yes")
    made, port = await listening(tls, Port.NODES)

    def client(issuer: Authority, *names: str, expires: datetime | None = None) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=authority.certificate)
        if names:
            context.load_cert_chain(*issuer.issue("client", *names, expires=expires))
        return context

    assert await ask(port, ssl=client(authority, "client")) == b"hello\n"
    other, yesterday = Authority(tmp_path / "other"), datetime.now(UTC) - timedelta(days=1)
    for context, reason in (
        (client(authority), "peer did not return a certificate"),
        (client(other, NODE_NAME), "unable to get local issuer certificate"),
        (client(authority, NODE_NAME, expires=yesterday), "certificate has expired"),
    ):
        made._reported_at = float("-inf")
        caplog.clear()
        with suppress(OSError):  # with TLS 1.3, the client only notices it when it reads
            assert await ask(port, ssl=context) == b""
        await eventually(lambda reason=reason: reason in caplog.text)
    made.close()
    await made.wait_closed()

    foreign = node(authority)
    foreign.files = TlsFiles(*authority.node("n2", "127.0.0.1"), authority.certificate)
    with pytest.raises(TlsError, match="needs the DNS name n1"):
        foreign.reload()
    foreign.files = TlsFiles(*authority.issue("app", "app", "127.0.0.1"), authority.certificate)
    with pytest.raises(TlsError, match="Hostname mismatch, certificate is not valid for 'elastickv-node'"):
        foreign.reload()


async def test_new_connections_use_the_new_certificate(optional: tuple[Tls, int], tmp_path: Path) -> None:
    tls, port = optional
    before, expires = options_for_nodes(tls), tls.expires
    reader, writer = await asyncio.open_connection("127.0.0.1", port, **before)
    new = Authority(tmp_path / "new")
    soon = datetime.now(UTC) + timedelta(days=2)
    tls.files = TlsFiles(*new.issue("n1", "n1", NODE_NAME, expires=soon), new.certificate)
    tls.reload()
    assert tls.expires < expires
    assert await ask(port, **options_for_nodes(tls)) == b"hello\n"
    with pytest.raises(ssl.SSLCertVerificationError):
        await ask(port, **before)
    writer.write(b"still connected\n")
    assert await reader.readline() == b"still connected\n"
    writer.close()


def test_a_certificate_that_cannot_be_used_changes_nothing(authority: Authority, tmp_path: Path) -> None:
    tls = node(authority)
    good, contents = tls.files, tls.contents
    _, other_key = authority.issue("other", "other")
    damaged = tmp_path / "damaged"
    damaged.write_text("nothing")
    stranger = Authority(tmp_path / "stranger")
    for files, reason in (
        (TlsFiles(good.certificate, other_key, good.authorities), "key values mismatch"),
        (TlsFiles(damaged, good.key, good.authorities), "cannot be loaded from"),
        (TlsFiles(good.certificate, tmp_path / "missing", good.authorities), "missing: No such file"),
        (TlsFiles(good.certificate, good.key, stranger.certificate), "other nodes would refuse the certificate"),
    ):
        tls.files = files
        with pytest.raises(TlsError, match=reason) as caught:
            tls.reload()
        assert "\n" not in str(caught.value)
        assert tls.contents == contents


def test_slow_clients_get_all_output_before_the_end(authority: Authority, monkeypatch: pytest.MonkeyPatch) -> None:
    """On the event loop of nodes. The output waits in the kernel, below TLS, or also in TLS."""
    monkeypatch.setattr("elastickv.network.tls_shutdown.CHECK_SECONDS", 0.05)
    sizes, closed, lost = (10, 25_000, 1_000_000), [], []

    class LastReply(asyncio.Protocol):
        def connection_made(self, transport):
            self.transport = transport
            transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4096)

        def data_received(self, data):
            for _ in range(2):
                self.transport.write(bytes(int(data)))
            self.transport.close()
            closed.append(self)

        def connection_lost(self, error):
            lost.append(error)

    def request(stack, port, size):
        context = ssl.create_default_context(cafile=authority.certificate)
        client = stack.enter_context(context.wrap_socket(socket.socket(), server_hostname="127.0.0.1"))
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.settimeout(60)
        client.connect(("127.0.0.1", port))
        client.sendall(b"%d" % size)
        return stack.enter_context(client.makefile("rb"))

    async def run():
        with ExitStack() as stack:
            made = Listener(LastReply, node(authority), Port.REDIS)
            port = await made.start("127.0.0.1", 0)
            stack.callback(made.close)
            replies = [await asyncio.to_thread(request, stack, port, size) for size in sizes]
            await eventually(lambda: len(closed) == len(sizes), timeout=60)
            await asyncio.sleep(1.2)
            assert [len(await asyncio.to_thread(reply.read)) for reply in replies] == [2 * size for size in sizes]
            await eventually(lambda: lost == [None] * len(sizes), timeout=60)  # although no client has closed its side

    uvloop.run(run())
