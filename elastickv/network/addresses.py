"""Resolves the host of a listener to the addresses to bind.

`localhost` usually resolves to ::1 and 127.0.0.1, even on machines without IPv6, where binding ::1 fails. So addresses
that the machine does not have are left out as long as one remains. A host that resolves to a single address, such as an
IP address, is always bound, and an error is reported when the machine does not have it.
"""

from __future__ import annotations

import errno
import ipaddress
import socket
from collections.abc import Iterable, Sequence

_ABSENT = (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT)


def addresses(host: str) -> Sequence[str] | None:
    """Return the IP addresses to bind for `host`, or None (every interface) when it is empty.

    This may wait for a name server. Raises OSError (gaierror) for an unknown name.
    """
    if not host:
        return None
    found = dict.fromkeys(
        (family, str(address[0]))
        for family, _, _, _, address in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
    )
    if len(found) == 1:
        return [text for _, text in found]
    return [text for family, text in found if _is_here(family, text)] or [text for _, text in found]


def _is_here(family: int, text: str) -> bool:
    try:
        with socket.socket(family, socket.SOCK_STREAM) as probe:
            probe.bind((text, 0))
    except OSError as error:
        return not is_absent(error)
    return True


def is_absent(error: OSError) -> bool:
    """Whether an address could not be bound because this machine does not have it."""
    return error.errno in _ABSENT


def loopback_warning(own: str, others: Iterable[str], *, joins: bool) -> str:
    """Return a warning if the host name `own` is a loopback address here, although members are on other machines.

    Debian and Ubuntu have such a line in /etc/hosts. `others` are the hosts of the members; a node that `joins` a
    cluster may know none yet. It is no error, because a proxy may forward connections. This may wait for a name server.
    """
    found = _resolved(own)
    if not found or not all(ip.is_loopback for ip in found):
        return ""
    hosts = sorted(set(others) - {own})
    remote = next((host for host in hosts if not all(ip.is_loopback for ip in _resolved(host))), "")
    if not remote and (hosts or not joins):
        return ""
    return (
        f"{own} resolves to {', '.join(map(str, found))} on this machine; so this node listens only there, and "
        f"{remote or 'members on other machines'} cannot connect to it. Correct the line of {own} in /etc/hosts, or "
        "use the machine's IP address in --address (elastickv_address in an inventory)"
    )


def _resolved(host: str) -> list[ipaddress.IPv4Address | ipaddress.IPv6Address]:
    try:
        return [ipaddress.ip_address(text) for text in addresses(host) or ()]
    except OSError:
        return []
