# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""A small Redis client, so that the hosts need only Python's standard library."""

from __future__ import annotations

import socket
import ssl
from collections.abc import Mapping
from typing import Any

LOGIN_OPTIONS = {
    "login_host": {"type": "str", "default": "localhost"},
    "login_port": {"type": "int", "default": 6379},
    "login_user": {"type": "str", "default": "default"},
    "login_password": {"type": "str", "no_log": True},
}
TLS_OPTIONS: dict[str, Any] = {
    "ca_certs": {"type": "path"},
    "client_cert_file": {"type": "path"},
    "client_key_file": {"type": "path", "no_log": False},
}


def tls_of(p: Mapping[str, Any]) -> ssl.SSLContext | None:
    """Return the context for the options of a module; None without `ca_certs`. Raises OSError."""
    if not p["ca_certs"]:
        return None
    context = ssl.create_default_context(cafile=p["ca_certs"])
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # Python 3.13 would refuse certificates that nodes accept
    if p["client_cert_file"]:
        context.load_cert_chain(p["client_cert_file"], p["client_key_file"])
    return context


class RedisError(Exception):
    """The reply is an error, or there is none."""


class Redis:
    """One connection. Use it as a context manager."""

    def __init__(self, host: str, port: int, tls: ssl.SSLContext | None = None, timeout: float = 10) -> None:
        self._place = f"{host}:{port}"
        try:
            self._socket = socket.create_connection((host, port), timeout)
            if tls is not None:
                self._socket = tls.wrap_socket(self._socket, server_hostname=host)
        except OSError as error:
            raise RedisError(f"{self._place} cannot be reached: {error}") from None
        self._replies = self._socket.makefile("rb")

    def __enter__(self) -> Redis:
        return self

    def __exit__(self, *_: object) -> None:
        self._replies.close()
        self._socket.close()

    def call(self, *words: str) -> object:
        """Send a command and return its reply: text, an integer, None, or a list of these."""
        encoded = [word.encode("utf-8", "surrogateescape") for word in words]
        try:
            self._socket.sendall(b"*%d\r\n" % len(encoded) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in encoded))
            return self._reply()
        except OSError as error:
            raise RedisError(f"{self._place} does not answer: {error}") from None

    def _reply(self) -> object:
        line = self._replies.readline()
        if not line.endswith(b"\r\n"):
            raise RedisError(f"{self._place} has closed the connection")
        kind, rest = line[:1], line[1:-2].decode("utf-8", "surrogateescape")
        if kind == b"-":
            raise RedisError(rest)
        if kind == b":":
            return int(rest)
        if kind == b"+":
            return rest
        if int(rest) < 0:
            return None
        if kind == b"$":
            return self._replies.read(int(rest) + 2)[:-2].decode("utf-8", "surrogateescape")
        return [self._reply() for _element in range(int(rest))]
