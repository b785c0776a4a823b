"""When a client counts as having left. The sockets are real, because the kernel says that."""

import socket
import struct
import time
from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from elastickv.clock import SystemClock
from elastickv.kv.clients.outages import Outages, Presence
from elastickv.network.held_input import HeldInput
from elastickv.network.tcp_state import peer_state
from tests.kit.eventually import wait_until

KERNEL_TICKS = 0.03
"""The kernel's times are less exact than this."""


class Node:
    """Real time passes, so that it agrees with the kernel's, but only the test causes outages."""

    def __init__(self, stack):
        self._stack = stack
        self._skipped = 0.0
        self.is_cut_off = False
        self._listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.outages = Outages(SimpleNamespace(monotonic=self._now))
        self.outages.watch(lambda: 0.0 if self.is_cut_off else self._now(), heartbeat_seconds=3600)

    def _now(self):
        return SystemClock().monotonic() + self._skipped

    def pause(self):
        time.sleep(KERNEL_TICKS)
        self._skipped += 7200

    def run_for_hours(self):
        time.sleep(KERNEL_TICKS)
        for _ in range(3):
            self._skipped += 3000
            self.outages.look(self._now())

    def connect(self):
        client = self._stack.enter_context(socket.create_connection(self._listener.getsockname()))
        accepted = self._stack.enter_context(self._listener.accept()[0])
        presence = Presence(self.outages, HeldInput(), lambda: None)
        presence.transport = SimpleNamespace(is_closing=lambda: False, get_extra_info=lambda name: accepted)
        client.sendall(b"write")
        accepted.recv(5)
        presence.note_input(5, 0)
        return client, presence


@pytest.fixture
def node():
    with ExitStack() as stack:
        yield Node(stack)


def close(client, presence, *, resets=False):
    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
    client.close()
    wait_until(lambda: peer_state(presence.transport).has_closed, "the kernel has seen the end")


@pytest.mark.parametrize("resets", [False, True])
@pytest.mark.parametrize(("event", "has_left"), [("nothing", False), ("pause", True), ("cut", True)])
def test_a_client_that_has_closed_has_left_only_after_an_outage(node, event, has_left, resets):
    client, presence = node.connect()
    close(client, presence, resets=resets)
    node.is_cut_off = event == "cut"
    node.pause() if event == "pause" else node.run_for_hours()
    assert presence.has_left() == has_left


def test_a_client_may_leave_at_any_time_until_it_sends_again(node):
    (waiting, of_waiting), (sending, of_sending) = node.connect(), node.connect()
    node.pause()
    assert (of_waiting.has_left(), of_sending.has_left()) == (False, False)
    time.sleep(KERNEL_TICKS)
    sending.sendall(b"another write")
    close(waiting, of_waiting)
    close(sending, of_sending)
    assert of_sending.note_input(13, 0)
    assert (of_waiting.has_left(), of_sending.has_left()) == (True, False)


def test_a_new_client_may_close_at_once_after_an_outage(node):
    node.pause()
    node.outages.last_at()
    time.sleep(KERNEL_TICKS)
    client, presence = node.connect()
    close(client, presence)
    assert not presence.has_left()


@pytest.mark.parametrize(
    ("drain_seconds", "unfinished_bytes", "has_left"), [(60, 0, True), (0.001, 1 << 18, True), (0.001, 100, False)]
)
def test_the_rest_of_a_large_request_does_not_show_that_its_client_is_still_there(
    node, monkeypatch, drain_seconds, unfinished_bytes, has_left
):
    monkeypatch.setattr("elastickv.kv.clients.outages._DRAIN_SECONDS", drain_seconds)
    client, presence = node.connect()
    node.pause()
    presence.note_input(1 << 18, 0)
    time.sleep(KERNEL_TICKS)
    client.sendall(b"what had to wait at the client")
    close(client, presence)
    presence.note_input(30, unfinished_bytes)
    assert presence.has_left() == has_left


def test_the_log_says_now_and_then_that_writes_are_dropped(node, caplog):
    for _ in range(2):
        node.outages.refuse_write()
        node.outages.refuse_write()
        node.pause()
    assert caplog.text.count("writes are dropped") == 2
