"""PING, ECHO, AUTH, HELLO, SELECT, RESET, QUIT. The CLIENT commands are in `clients`."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from elastickv.redis_api.acl.users import DEFAULT
from elastickv.redis_api.codecs import errors
from elastickv.redis_api.codecs.arguments import string_to_integer
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.replies import OK, PONG, Simple
from elastickv.redis_api.codecs.resp import INT_MAX
from elastickv.redis_api.execution import versions
from elastickv.redis_api.execution.login import log_in
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table import modules
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply

command = partial(COMMANDS.command, group="connection")

_OPEN = (
    Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.FAST | Flag.NO_AUTH | Flag.ALLOW_BUSY | Flag.LOCAL | Flag.SESSION
)

_HELLO_SYNTAX = Syntax("AUTH username password", "SETNAME name")
_NO_PASSWORD = errors.RedisError(
    b"ERR AUTH <password> called without any password configured for the default user. "
    b"Are you sure your configuration is correct?"
)
_BAD_NAME = errors.RedisError(b"ERR Client names cannot contain spaces, newlines or special characters.")
_NOT_32_BITS = errors.RedisError(b"ERR value is out of range, value must between -2147483648 and 2147483647")
_BAD_OPTION = b"ERR Syntax error in HELLO option '%b'"
_BAD_PROTOCOL = errors.RedisError(b"ERR Protocol version is not an integer or out of range")
_HELLO_NO_AUTH = errors.RedisError(
    b"NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> "
    b"<pass> option can be used to authenticate the client and select the RESP protocol version at the same time"
)


@manual("""
    PING [message]
    Returns the server's liveliness response.
    since: 1.0.0, complexity: O(1)
    example: PING
""")
@command("ping", arity=-1, flags=Flag.FAST | Flag.LOCAL | Flag.WHILE_SUBSCRIBED)
def ping(call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 2:
        raise errors.wrong_arity("ping")
    if call.session.in_subscribed_mode:
        return [b"pong", argv[1] if len(argv) == 2 else b""]
    return argv[1] if len(argv) == 2 else PONG


@manual("""
    ECHO message
    Returns the given string.
    since: 1.0.0, complexity: O(1)
    example: ECHO x
""")
@command("echo", arity=2, flags=Flag.LOADING | Flag.STALE | Flag.FAST | Flag.LOCAL)
def echo(call: Call) -> Reply:
    return call.argv[1]


@manual("""
    AUTH [username]@6.0.0 password
    Authenticates the connection.
    since: 1.0.0, complexity: O(N) where N is the number of passwords defined for the user
    history: 6.0.0 Added ACL style (username and password).
    example: AUTH default any
""")
@command("auth", arity=-2, flags=_OPEN | Flag.SKIP_SLOWLOG, find_secrets=lambda argv: range(1, len(argv)))
def auth(call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 3:
        raise errors.SYNTAX
    if len(argv) == 2 and call.state.users.default.no_password:
        raise errors.NO_LEADER if call.session.is_unconfirmed else _NO_PASSWORD
    log_in(call.session, argv[1] if len(argv) == 3 else DEFAULT, argv[-1], argv[0])
    return OK


def is_name(name: bytes) -> bool:
    """Whether all characters are printable and not blank, so that CLIENT LIST can be parsed."""
    return all(33 <= byte <= 126 for byte in name)


def _secrets_of_hello(argv: Sequence[bytes]) -> tuple[int, ...]:
    """All after AUTH but SETNAME and its name, because the user may be missing, or the password may have a space."""
    words = [word.lower() for word in argv]
    first = words.index(b"auth") + 1 if b"auth" in words else len(words)
    has_name = len(words) == first + 4 and words[-2] == b"setname"
    return tuple(range(first, first + 2 if has_name else len(words)))


@manual("""
    HELLO [arguments: protover:integer [AUTH <auth: username password>] [SETNAME clientname]]
    Handshakes with the Redis server.
    since: 6.0.0, complexity: O(1)
    history: 6.2.0 `protover` made optional; when called without arguments the command reports the current connection's
        context.
    example: HELLO 2
""")
@command("hello", arity=-1, flags=_OPEN | Flag.SKIP_SLOWLOG, find_secrets=_secrets_of_hello)
def hello(call: Call) -> Reply:
    argv = call.argv
    session = call.session
    protocol = 0
    if len(argv) > 1:
        number = string_to_integer(argv[1])
        if number is None:
            raise _BAD_PROTOCOL
        if number not in (2, 3):
            raise errors.NO_PROTO
        protocol = number
    login: tuple[bytes, bytes] | None = None
    name: bytes | None = None
    options = Options(_HELLO_SYNTAX, argv, 2, lambda word: errors.RedisError(_BAD_OPTION % word))
    while option := options.next():
        if option == b"AUTH":
            login = options.value, options.values()[1]
        elif not is_name(name := options.value):
            raise _BAD_NAME
    if login is not None:
        log_in(session, *login, argv[0])
    if not session.authenticated:
        raise _HELLO_NO_AUTH
    if name is not None:
        session.name = name
    if protocol:
        call.protocol = protocol
    session.update_mode()
    zone = call.state.availability_zone
    return {
        b"server": b"redis",
        b"version": versions.REDIS.encode(),
        b"proto": call.protocol,
        b"id": session.id,
        b"mode": call.state.mode.encode(),
        b"role": b"master" if call.state.store.serving else b"replica",
        b"modules": modules.announced(call.state.routes.has_modules),
        **({b"availability_zone": zone.encode()} if zone else {}),
    }


@manual("""
    SELECT index
    Changes the selected database.
    since: 1.0.0, complexity: O(1)
    example: SELECT 0
""")
@command(
    "select",
    arity=2,
    flags=Flag.LOADING | Flag.STALE | Flag.FAST | Flag.ALLOW_BUSY | Flag.LOCAL | Flag.SESSION,
    find_databases=lambda argv: argv[1:2],
)
def select(call: Call) -> Reply:
    number = string_to_integer(call.argv[1])
    if number is None:
        raise errors.NOT_AN_INTEGER
    if not -INT_MAX - 1 <= number <= INT_MAX:
        raise _NOT_32_BITS
    numbered = call.databases.numbered
    if not 0 <= number < len(numbered):
        raise errors.DB_OUT_OF_RANGE
    call.db = numbered[number]
    return OK


@manual("""
    RESET
    Resets the connection.
    since: 6.2.0, complexity: O(1)
    example: RESET
    many: PSUBSCRIBE [t:{j}:*:x] => RESET
""")
@command("reset", arity=1, flags=_OPEN | Flag.IMMEDIATE | Flag.DROPS_QUEUE | Flag.WHILE_SUBSCRIBED)
def reset(call: Call) -> Reply:
    call.session.reset()
    call.session.link.authentication_changed()
    return Simple(b"RESET")


@manual("""
    QUIT
    Closes the connection.
    since: 1.0.0, complexity: O(1)
    example (once): QUIT
""")
@command("quit", arity=-1, flags=_OPEN | Flag.IMMEDIATE | Flag.DROPS_QUEUE | Flag.WHILE_SUBSCRIBED)
def quit(call: Call) -> Reply:
    call.session.closing = True
    return OK
