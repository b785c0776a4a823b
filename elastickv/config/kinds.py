"""The kinds of values that settings can have, each with its parser.

A parser raises ValueError with the reason that completes the message `invalid value "x" for …: <reason>`. The kinds
accept the usual spellings of Redis, Go, YAML and the shell, and refuse what could mean two things.
"""

from __future__ import annotations

import ipaddress
import os
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from enum import Enum, auto
from pathlib import Path
from types import MappingProxyType
from typing import Generic, Literal, TypeVar

from elastickv.config.quantities import (
    NUMBER,
    parse_any_size,
    parse_duration,
    parse_size,
    parse_time,
    show_duration,
    show_size,
)
from elastickv.config.text_files import unquoted

T = TypeVar("T")


class Shape(Enum):
    """How a value may be written in a configuration file, besides as text."""

    TEXT = auto()
    NUMBER = auto()
    BOOLEAN = auto()
    LIST = auto()
    """A list, or a table for a list of "key=value"."""


@dataclass(frozen=True, slots=True)
class Kind(Generic[T]):
    placeholder: str
    """The placeholder for the value in --help; empty for a boolean."""
    parse: Callable[[str], T]
    shape: Shape = Shape.TEXT

    @property
    def boolean(self) -> bool:
        return self.shape is Shape.BOOLEAN


def _typed(placeholder: str, parse: Callable[[str], T], shape: Shape = Shape.TEXT) -> Kind[T]:
    """A kind whose values never have spaces or quotes around them, so that these can be removed."""
    return Kind(placeholder, lambda text: parse(unquoted(text).strip()), shape)


def _items(text: str) -> list[str]:
    """Split a list at commas, semicolons and spaces, but not at the spaces around a "="."""
    return [unquoted(item) for item in re.findall(r"[^\s,;]+", "=".join(map(str.strip, text.split("="))))]


def list_of(placeholder: str, parse: Callable[[str], T]) -> Kind[tuple[T, ...]]:
    return _typed(f"{placeholder},...", lambda text: tuple(map(parse, _items(text))), Shape.LIST)


# ---- plain ----------------------------------------------------------------------------------------------------------

TRUE_WORDS = frozenset({"1", "t", "true", "y", "yes", "on"})
FALSE_WORDS = frozenset({"0", "f", "false", "n", "no", "off"})


def _boolean(text: str) -> bool:
    if text.lower() not in TRUE_WORDS | FALSE_WORDS:
        raise ValueError("neither true nor false")
    return text.lower() in TRUE_WORDS


def _identifier(text: str) -> str:
    if text and not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._:-]{0,63}", text):
        raise ValueError(
            "a node ID has 1 to 64 characters, letters, digits and . _ : -, and begins with a letter or a digit"
        )
    return text


STRING = Kind("text", str)
BOOLEAN = _typed("", _boolean, Shape.BOOLEAN)
NODE_ID = _typed("id", _identifier)
NODE_IDS = list_of("id", _identifier)


def _name(text: str) -> str:
    """Parse the name of a master. The characters are those that Redis Sentinel allows."""
    if not re.fullmatch(r"[A-Za-z0-9._-]+", text):
        raise ValueError(f'"{text}" has characters other than letters, digits and . _ -')
    return text


NAMES = list_of("name", _name)


def _zone(text: str) -> str:
    if text and not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._:-]{0,63}", text):
        raise ValueError(
            "a zone has 1 to 64 characters, letters, digits and . _ : -, and begins with a letter or a digit"
        )
    return text


def _zones(text: str) -> tuple[str, ...]:
    zones = tuple(filter(None, map(_zone, _items(text.removeprefix("[").removesuffix("]")))))
    for zone in zones:
        if zones.count(zone) > 1:
            raise ValueError(f'"{zone}" is listed twice')
    return zones


ZONE = _typed("zone", _zone)
ZONES = _typed("zone,...", _zones, Shape.LIST)


def _path(text: str) -> Path:
    """Do what a shell does with quotes, and with ~ or a variable at the beginning, unless there is such a file."""
    if "\0" not in text and not os.path.lexists(text):
        first, slash, rest = unquoted(text).partition("/")
        text = (os.path.expandvars(first) if first.startswith("$") else os.path.expanduser(first)) + slash + rest
    if not text or "\0" in text:
        raise ValueError("a path is expected")
    return Path(text)


def _optional_path(text: str) -> Path | None:
    return _path(text) if unquoted(text) else None


PATH = Kind("path", _path)
OPTIONAL_PATH = Kind("path", _optional_path)


def choice(*words: str, **other_names: Iterable[str]) -> Kind[str]:
    """Return a kind that accepts one of `words`, ignoring case. `other_names` has the aliases of each word."""
    meanings = {name: word for word in words for name in (word, *other_names.get(word, ()))}

    def parse(text: str) -> str:
        if text.lower() not in meanings:
            raise ValueError(f"must be one of {', '.join(words)}")
        return meanings[text.lower()]

    return _typed("|".join(words), parse)


def optional(kind: Kind[T]) -> Kind[T | None]:
    """Return a kind like `kind` that parses an empty text as None."""
    return Kind(kind.placeholder, lambda text: kind.parse(text) if text else None, kind.shape)


OPTIONAL_TIME = _typed("time", parse_time)


# ---- numbers --------------------------------------------------------------------------------------------------------


def integer(*, least: int, most: int) -> Kind[int]:
    def parse(text: str) -> int:
        if not re.fullmatch(f"[+-]?{NUMBER}", text):
            raise ValueError("a whole number is expected")
        return _within(int(text), least, most, str)

    return _typed("number", parse, Shape.NUMBER)


def size(*, least: int, most: int = 1 << 46) -> Kind[int]:
    return _typed("size", lambda text: _within(parse_any_size(text), least, most, show_size), Shape.NUMBER)


def duration(*, least: float, most: float = 366 * 86400.0) -> Kind[float]:
    return _typed("duration", lambda text: _within(parse_duration(text), least, most, show_duration))


def whole(unit: Literal["seconds", "milliseconds"], *, most: int) -> Kind[int]:
    """Return a kind for settings that are a number without a unit in redis.conf. A duration such as 5m works, too."""

    def parse(text: str) -> int:
        is_number = re.fullmatch(f"[+-]?{NUMBER}", text)
        value = int(text) if is_number else round(parse_duration(text) * (1 if unit == "seconds" else 1000), 9)
        if value != int(value):
            raise ValueError(f"whole {unit} are expected")
        return _within(int(value), 0, most, str)

    return _typed(unit, parse, Shape.NUMBER)


N = TypeVar("N", int, float)


def _within(value: N, least: N, most: N, show: Callable[[N], str]) -> N:
    if value < least:
        raise ValueError(f"must be at least {show(least)}")
    if value > most:
        raise ValueError(f"must be at most {show(most)}")
    return value


# ---- addresses ------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Address:
    """host:port. An empty host means every interface. IPv6 hosts are kept without their brackets."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def every_interface(self) -> bool:
        ip = _ip(self.host)
        return not self.host or (ip is not None and ip.is_unspecified)

    @property
    def loopback(self) -> bool:
        """Whether the host is a loopback address or localhost. Other names are not resolved."""
        ip = _ip(self.host)
        if ip is not None:
            return ip.is_loopback
        return self.host == "localhost" or self.host.endswith(".localhost")


def _ip(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None


_HOST_NAME = re.compile(r"(?!-)[a-z0-9_-]{1,63}(?<!-)(\.(?!-)[a-z0-9_-]{1,63}(?<!-))*\.?")


def parse_address(text: str) -> Address:
    host, colon, port = text.rpartition(":")
    if not colon:
        raise ValueError(f'"{text}" has no port; host:port is expected')
    if host.startswith("[") and host.endswith("]"):
        host = host[1:-1]
        ip = _ip(host)
        if ip is None or ip.version != 6:
            raise ValueError(f'"{host}" is not an IPv6 address')
    elif ":" in host and (_ip(host) or _ip(text)):
        raise ValueError(f'an IPv6 address is written in brackets, such as "[{host if _ip(host) else text}]:50051"')
    if not re.fullmatch(r"[0-9]{1,5}", port) or int(port) > 65535:
        raise ValueError(f'"{port}" is not a port (0 to 65535)')
    host = host.lower()
    ip = _ip(host)
    if ip is not None:
        host = str(ip)  # one spelling per address, so that addresses can be compared
    elif re.fullmatch(r"[0-9.]+", host):
        raise ValueError(f'"{host}" is not an IPv4 address')
    elif host and not _HOST_NAME.fullmatch(host):
        raise ValueError(f'"{host}" is not a host name')
    return Address(host, int(port))


def parse_advertised(text: str) -> Address:
    """Parse an address that is announced to other machines, so they must be able to connect to it."""
    address = parse_address(text)
    if address.every_interface:
        shown = f'"{address.host}"' if address.host else "an empty host"
        raise ValueError(
            f"this address is announced to other members, and they cannot connect to {shown}; "
            f"use the address at which they reach this node, such as 10.0.0.11:{address.port or 50051}"
        )
    if address.port == 0:
        raise ValueError("this address is announced to other members, so its port cannot be 0")
    return address


def _host_and_port(text: str) -> str:
    """Convert other ways to write an address: redis://host:6379, http://host:8000/ and *:6379."""
    if re.fullmatch(r"[0-9]{1,5}", text):
        raise ValueError(f"the host is missing; write localhost:{text}, or an address of the machine before :{text}")
    scheme, _, rest = text.lower().partition("://")
    if rest and scheme in ("rediss", "https", "grpcs", "tls"):
        raise ValueError(f"{scheme}:// does not turn on TLS; write host:port, and use the flags for TLS")
    if rest:
        text = rest.removesuffix("/0").removesuffix("/")
        if scheme not in ("redis", "http", "grpc", "tcp") or re.search("[@/?]", text):
            raise ValueError("host:port is expected, without the other parts of a URL")
    return text[1:] if text.startswith("*:") else text


def _listener(text: str) -> Address:
    return parse_address(_host_and_port(text))


def _advertised(text: str) -> Address:
    return parse_advertised(_host_and_port(text))


LISTEN_ADDRESS = _typed("host:port", _listener)
OPTIONAL_LISTEN_ADDRESS = _typed("host:port", lambda text: _listener(text) if text else None)
ADVERTISED_ADDRESS = _typed("host:port", _advertised)
OPTIONAL_ADVERTISED_ADDRESS = _typed("host:port", lambda text: _advertised(text) if text else None)
ADVERTISED_ADDRESSES = _typed("host:port,...", lambda text: tuple(map(_advertised, _items(text) or [text])))


def _pairs(text: str, left: str, right: str) -> list[tuple[str, str]]:
    pairs = []
    for item in _items(text):
        before, equals, after = item.partition("=")
        if not equals:
            raise ValueError(f'"{item}" has no "="; {left}={right},... is expected')
        pairs.append((before, after))
    return pairs


def _address_map(text: str) -> Mapping[str, str]:
    listeners: dict[str, str] = {}
    owner: dict[str, str] = {}
    for raft_text, listener_text in _pairs(text, "raftAddress", "address"):
        raft, listener = str(_advertised(raft_text)), str(_advertised(listener_text))
        if raft in listeners:
            raise ValueError(f'"{raft}" is listed twice')
        if listener in owner:
            raise ValueError(f'"{owner[listener]}" and "{raft}" have the same address "{listener}"')
        listeners[raft] = listener
        owner[listener] = raft
    return MappingProxyType(listeners)


@dataclass(frozen=True, slots=True)
class Member:
    """One of the voters with which a cluster is created."""

    id: str
    address: Address


def _members(text: str) -> tuple[Member, ...]:
    members: list[Member] = []
    for id_text, address_text in _pairs(text, "id", "host:port"):
        if not id_text:
            raise ValueError(f'"={address_text}" has no node ID before the "="')
        member = Member(_identifier(id_text), _advertised(address_text))
        for other in members:
            if other.id == member.id:
                raise ValueError(f'node ID "{member.id}" is listed twice')
            if other.address == member.address:
                raise ValueError(f'"{other.id}" and "{member.id}" have the same address {member.address}')
        members.append(member)
    return tuple(members)


ADDRESS_MAP = _typed("raftAddr=addr,...", _address_map, Shape.LIST)
MEMBERS = _typed("id=host:port,...", _members, Shape.LIST)


# ---- syntax of redis.conf -------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class OutputLimit:
    """When a client that does not read its replies is disconnected. 0 disables a limit."""

    hard_bytes: int
    soft_bytes: int
    soft_seconds: int


@dataclass(frozen=True, slots=True)
class OutputLimits:
    """Redis' client-output-buffer-limit; `str()` returns it as CONFIG GET does."""

    normal: OutputLimit = OutputLimit(0, 0, 0)
    replica: OutputLimit = OutputLimit(256 << 20, 64 << 20, 60)
    pubsub: OutputLimit = OutputLimit(32 << 20, 8 << 20, 60)

    def __str__(self) -> str:
        classes = (("normal", self.normal), ("slave", self.replica), ("pubsub", self.pubsub))
        return " ".join(f"{name} {x.hard_bytes} {x.soft_bytes} {x.soft_seconds}" for name, x in classes)


def named_output_limits(text: str, size: Callable[[str], int] = parse_size) -> dict[str, OutputLimit]:
    """Parse a client-output-buffer-limit and return the limits of the classes that it names."""
    words = text.split()
    if len(words) % 4:
        raise ValueError('four words per class are expected: "class hard-limit soft-limit soft-seconds"')
    named: dict[str, OutputLimit] = {}
    for start in range(0, len(words), 4):
        name, hard, soft, soft_seconds = words[start : start + 4]
        name = {"slave": "replica"}.get(name.lower(), name.lower())
        if name not in ("normal", "replica", "pubsub"):
            raise ValueError(f'"{name}" is not a client class (normal, replica, pubsub)')
        if not re.fullmatch(r"[0-9]{1,9}", soft_seconds):
            raise ValueError(f'"{soft_seconds}" is not a number of seconds')
        named[name] = OutputLimit(size(hard), size(soft), int(soft_seconds))
    return named


def parse_output_limits(text: str) -> OutputLimits:
    """Parse a client-output-buffer-limit. As in redis.conf, classes that it does not name keep their default."""
    return replace(OutputLimits(), **named_output_limits(text.replace(",", " "), parse_any_size))


OUTPUT_LIMITS = _typed("class hard soft seconds ...", parse_output_limits, Shape.LIST)
