"""The filters of CLIENT LIST and CLIENT KILL."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.arguments import string_to_integer
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError
from elastickv.redis_api.execution.client_info import flags_of
from elastickv.redis_api.execution.session import Clients, Session
from elastickv.redis_api.execution.state import ServerState

Filter = Callable[[Session], bool]

_NOT: Final = b"NOT-"
_TYPES: Final = frozenset((b"normal", b"master", b"primary", b"replica", b"slave", b"pubsub"))
_FLAGS: Final = frozenset(b"OSMPxbtRBdcuAUreTIiEN")
"""All client flags of Valkey, some of which never occur here."""
_TEXTS: Final[dict[bytes, Callable[[Session], bytes]]] = {
    b"ADDR": lambda client: client.address,
    b"LADDR": lambda client: client.local_address,
    b"IP": lambda client: client.address.rpartition(b":")[0].strip(b"[]"),
    b"NAME": lambda client: client.name,
    b"LIB-NAME": lambda client: client.library_name,
    b"LIB-VER": lambda client: client.library_version,
}


class Selection:
    """The filters in the arguments of a command. A filter replaces an earlier one of the same name, but IDs add up."""

    def __init__(self, state: ServerState, argv: list[bytes], *, skip_me: bool) -> None:
        """`skip_me` is the default of SKIPME."""
        self._skip_me = skip_me
        self._filters: dict[bytes, Filter] = {}
        ids: dict[bytes, set[int]] = {}
        at = 2
        while at < len(argv):
            option = argv[at].upper()
            at += 1
            if option.removeprefix(_NOT) == b"ID":
                numbers = ids.setdefault(option, set())
                while at < len(argv) and (number := string_to_integer(argv[at])) is not None:
                    if number < 1:
                        raise RedisError(b"ERR client-id should be greater than 0")
                    numbers.add(number)
                    at += 1
                self._filters[option] = _has_id(numbers)
                continue
            if at == len(argv):
                raise SYNTAX
            value = argv[at]
            at += 1
            if option == b"SKIPME" and value.lower() in (b"yes", b"no"):
                self._skip_me = value.lower() == b"yes"
            else:
                self._filters[option] = _filter(state, option, value)
        self.ids = ids.get(b"ID")
        """The numbers of the filter ID; None without that filter."""

    def of(self, clients: Clients, me: Session | None) -> list[Session]:
        """Return the clients that pass all filters. `me` has sent the command, unless another node has."""
        tests = [(passes, option.startswith(_NOT)) for option, passes in self._filters.items()]
        return [
            client
            for client in clients.values()
            if not (self._skip_me and client is me) and all(passes(client) != negated for passes, negated in tests)
        ]


def _has_id(numbers: set[int]) -> Filter:
    return lambda client: client.id in numbers


def _filter(state: ServerState, option: bytes, value: bytes) -> Filter:  # noqa: C901
    """Check the value of an option, and return the filter of the option without NOT-."""
    name = option.removeprefix(_NOT)
    which = b"provided" if name == option else option
    if name in _TEXTS:
        # A client without a name does not have the empty name.
        return lambda client: bool(value) and _TEXTS[name](client) == value
    if option in (b"MAXAGE", b"IDLE"):
        least = read_integer(value, RedisError(b"ERR %b is not an integer or out of range" % option.lower()))
        if least < 1:
            raise RedisError(b"ERR %b should be greater than 0" % option.lower())
        if option == b"IDLE":
            return lambda client: client.link.stats().idle_seconds >= least
        return lambda client: client.link.stats().age_seconds >= least
    match name:
        case b"TYPE":
            lowered = value.lower()
            if lowered not in _TYPES:
                raise RedisError(b"ERR Unknown client type '%b'" % value)
            # There are no clients of the other types, because nodes replicate by Raft.
            return lambda client: lowered == (b"pubsub" if client.subscriptions else b"normal")
        case b"USER":
            if state.users.get(value) is None:
                raise RedisError(b"ERR No such user '%b'" % value)
            return lambda client: client.user.name == value
        case b"DB":
            number = string_to_integer(value)
            if number is None or not -(1 << 31) <= number < 1 << 31:
                raise RedisError(b"ERR %b is not an integer or out of range" % option)
            count = len(state.databases.numbered)
            if not 0 <= number < count:
                raise RedisError(b"ERR %b number should be between 0 and %d" % (option, count - 1))
            return lambda client: client.call.db.number == number
        case b"FLAGS":
            flags = set(value)
            if not flags <= _FLAGS:
                raise RedisError(b"ERR Unknown flags found in the %b filter: %b" % (which, value))
            return lambda client: flags.issubset(flags_of(client).encode())
        case b"CAPA":
            if value.strip(b"r"):
                raise RedisError(b"ERR Unknown capa found in the %b filter: %b" % (which, value))
            return lambda client: client.follows_redirects or not value
    raise SYNTAX
