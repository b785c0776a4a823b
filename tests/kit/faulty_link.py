"""A TCP relay on the loopback address that delays or damages what a server sends."""

import queue
import socket
import threading
from contextlib import contextmanager, suppress

_PIECE_BYTES = 16 << 10


def _pass_on(source, send, end):
    with suppress(OSError):
        while data := source.recv(_PIECE_BYTES):
            send(data)
    end()


def _shut(connection):
    with suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


def _relay(client, address, deliver):
    """Like a router with large buffers, this takes all that the server sends, however slowly it is delivered."""
    with client, socket.create_connection(address) as server, suppress(OSError):
        waiting = queue.SimpleQueue()
        for arguments in (
            (client, server.sendall, lambda: _shut(server)),
            (server, waiting.put, lambda: waiting.put(b"")),
        ):
            threading.Thread(target=_pass_on, args=arguments, daemon=True).start()
        try:
            while (data := waiting.get()) and (delivered := deliver(data)):
                client.sendall(delivered)
        finally:
            _shut(client)


@contextmanager
def link_to(host, port, deliver):
    """Yield the relay's port. `deliver` gets each piece from the server, may sleep, and returns the bytes for the
    client; none to cut the connection."""

    def accept():
        with suppress(OSError):
            while True:
                threading.Thread(target=_relay, args=(listener.accept()[0], (host, port), deliver), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        try:
            yield listener.getsockname()[1]
        finally:
            _shut(listener)
