"""Which addresses are private, and which belong to the machines of the members."""

import asyncio
import ipaddress
import socket

import pytest

from elastickv.network import machines
from elastickv.network.machines import Machines, is_own, is_private

PRIVATE = """10.0.0.0 10.255.255.255 172.16.0.0 172.31.255.255 192.168.0.0 192.168.255.255 100.64.0.0 100.127.255.255
    127.8.0.1 169.254.1.1 ::1 fc00:: fdff::1 fe80::1%eth0 ::ffff:10.0.0.1 ::ffff:127.0.0.1"""
PUBLIC = """9.255.255.255 11.0.0.0 172.15.255.255 172.32.0.0 192.169.0.0 100.63.255.255 100.128.0.0 192.0.2.1
    198.51.100.1 203.0.113.1 198.18.0.1 240.0.0.1 2001:db8::1 fe00::1 ::ffff:192.0.2.1 64:ff9b::10.0.0.1 ::10.0.0.1"""


def test_private_addresses():
    assert [ip for ip in PRIVATE.split() if not is_private(ip)] == []
    assert [ip for ip in PUBLIC.split() if is_private(ip)] == []


def test_own_addresses():
    assert is_own(ipaddress.ip_address("127.0.0.1"))
    assert not is_own(ipaddress.ip_address("192.0.2.7"))


async def test_a_change_of_the_members_counts_at_once():
    hosts = ["192.0.2.11"]
    known = Machines(lambda: hosts)
    assert await known.have("::ffff:192.0.2.11")
    hosts[:] = ["2001:db8::12"]
    assert not await known.have("192.0.2.11")
    assert await known.have("2001:db8:0::12")


async def test_a_name_keeps_its_addresses_while_dns_hangs(monkeypatch: pytest.MonkeyPatch):
    lookups, answers = [], asyncio.Queue()

    async def getaddrinfo(host, port, **_):
        lookups.append(host)
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", (await answers.get(), 0))]

    monkeypatch.setattr(asyncio.get_running_loop(), "getaddrinfo", getaddrinfo)
    monkeypatch.setattr(machines, "RESOLVED_SECONDS", 0)
    known = Machines(lambda: ["n2.test"])
    answers.put_nowait("192.0.2.12")
    assert await known.have("192.0.2.12")
    with monkeypatch.context() as impatient:
        impatient.setattr(machines, "LOOKUP_SECONDS", 0.001)
        assert [await known.have("192.0.2.12") for _ in range(3)] == [True] * 3
    assert len(lookups) == 2
    answers.put_nowait("192.0.2.22")
    assert not await known.have("192.0.2.12")
