"""Listeners on machines that do not have all addresses of a host name."""

from __future__ import annotations

import errno
import socket
from typing import Any

import pytest

from elastickv.network import addresses


@pytest.fixture
def localhost_is_both(monkeypatch: pytest.MonkeyPatch) -> None:
    """As /etc/hosts usually says."""

    def getaddrinfo(host: str, port: Any, **_: Any) -> list[Any]:
        assert host == "localhost"
        return [
            (socket.AF_INET6, socket.SOCK_STREAM, 6, "", ("::1", 0, 0, 0)),
            (socket.AF_INET, socket.SOCK_STREAM, 6, "", ("127.0.0.1", 0)),
        ]

    monkeypatch.setattr("elastickv.network.addresses.socket.getaddrinfo", getaddrinfo)


def without(monkeypatch: pytest.MonkeyPatch, *absent: str) -> None:
    class Probe:
        def __init__(self, family: int, kind: int) -> None:
            pass

        def __enter__(self) -> Probe:
            return self

        def __exit__(self, *error: object) -> None:
            pass

        def bind(self, address: tuple[str, int]) -> None:
            if address[0] in absent:
                raise OSError(errno.EADDRNOTAVAIL, "Cannot assign requested address")

    monkeypatch.setattr("elastickv.network.addresses.socket.socket", Probe)


@pytest.mark.usefixtures("localhost_is_both")
@pytest.mark.parametrize(
    ("absent", "bound"),
    [((), ["::1", "127.0.0.1"]), (("::1",), ["127.0.0.1"]), (("::1", "127.0.0.1"), ["::1", "127.0.0.1"])],
)
def test_addresses_that_the_machine_does_not_have_are_left_out(
    monkeypatch: pytest.MonkeyPatch, absent: tuple[str, ...], bound: list[str]
) -> None:
    """If the machine has none of the addresses, all are returned, so that the error names them."""
    without(monkeypatch, *absent)
    assert addresses.addresses("localhost") == bound


def test_an_ip_address_is_always_used() -> None:
    assert addresses.addresses("192.0.2.7") == ["192.0.2.7"]
    assert addresses.addresses("::1") == ["::1"]


def test_an_empty_host_is_every_interface() -> None:
    assert addresses.addresses("") is None


HOSTS = {"db-1": "127.0.1.1", "db-2": "192.0.2.2", "beside": "127.0.1.2", "192.0.2.3": "192.0.2.3"}


@pytest.mark.parametrize(
    ("own", "others", "joins", "unable"),
    [
        ("db-1", ["db-1", "db-2"], False, "db-2"),
        ("db-1", ["beside", "192.0.2.3"], False, "192.0.2.3"),
        ("db-1", [], True, "members on other machines"),
        ("db-1", ["db-1"], False, ""),
        ("db-1", ["beside", "unknown"], True, ""),
        ("db-2", ["192.0.2.3"], True, ""),
    ],
)
def test_a_name_that_is_loopback_only_here(
    own: str, others: list[str], joins: bool, unable: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def resolve(host: str, *_: object, **__: object) -> list[tuple[object, ...]]:
        if host not in HOSTS:
            raise socket.gaierror
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", (HOSTS[host], 0))]

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    expected = f"db-1 resolves to 127.0.1.1 on this machine; so this node listens only there, and {unable} cannot"
    assert addresses.loopback_warning(own, others, joins=joins).partition(" connect")[0] == (expected if unable else "")
