"""CLIENT: information about the clients of this node, and commands to pause, disconnect or track them.

Each node handles only its own connections. When a node forwards the commands of a client, the leader shows the
connection of that node in CLIENT LIST. The keys of CLIENT TRACKING are stored on the client's own node.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.arguments import integer_between, timeout_milliseconds
from elastickv.redis_api.codecs.errors import SYNTAX, UNBLOCKED, RedisError
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.replies import NO_REPLY, OK, Members, Verbatim
from elastickv.redis_api.commands.client_filters import matching_clients
from elastickv.redis_api.commands.connection import is_name
from elastickv.redis_api.commands.help import container
from elastickv.redis_api.execution.blocking import Blocked
from elastickv.redis_api.execution.client_info import describe
from elastickv.redis_api.execution.footprint import PREFIX_BYTES
from elastickv.redis_api.execution.session import Call, Later, Session
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.messages.pubsub import Nodes
from elastickv.redis_api.messages.tracking import TrackingOptions
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Handler, Reply

_COMMON: Final = Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.LOCAL | Flag.SESSION
_ADMIN: Final = _COMMON | Flag.ADMIN
_OWN: Final = _COMMON | Flag.ALLOW_BUSY
"""These only concern the client's own connection, so they need not wait for a script."""

_OF_TRACKING: Final = Syntax("REDIRECT id", "PREFIX prefix", "BCAST", "OPTIN", "OPTOUT", "NOLOOP")
_NO_SUCH_CLIENT: Final = RedisError(b"ERR No such client")
_BAD_NAME: Final = RedisError(b"ERR Client names cannot contain spaces, newlines or special characters.")
_NOT_TRACKING: Final = RedisError(
    b"ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"
)

manual("""
    CLIENT
    A container for client connection commands.
    since: 2.4.0, complexity: Depends on subcommand.

    CLIENT HELP
    Returns helpful text about the different subcommands.
    since: 5.0.0, complexity: O(1)
    help:
    CLIENT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    CACHING (YES|NO)
        Enable/disable tracking of the keys for next command in OPTIN/OPTOUT modes.
    CAPA <capability> [<capability> ...]
        Announce what the client can handle. CLIENT LIST shows REDIRECT.
    IMPORT-SOURCE OFF
        Accepted without effect. ON is refused, because import-mode is always off.
    GETREDIR
        Return the client ID we are redirecting to when tracking is enabled.
    GETNAME
        Return the name of the current connection.
    ID
        Return the ID of the current connection.
    INFO
        Return information about the current client connection.
    KILL <ip:port>
        Kill connection made from <ip:port>.
    KILL <filter> <value> [<filter> <value> ...]
        Close the connections that pass all filters.
    LIST [<filter> <value> ...]
        Describe the connections that pass all filters. The filters are:
        * ID <client-id> [<client-id> ...]
        * TYPE (NORMAL|PRIMARY|REPLICA|PUBSUB)
        * USER <username>, NAME <name>, LIB-NAME <name>, LIB-VER <version>, DB <number>
        * ADDR <ip:port>, LADDR <ip:port>, IP <ip>
        * FLAGS <letters>, CAPA <letters>
          The client has all of these.
        * NOT-ID, NOT-TYPE, NOT-USER and so on
          The opposite of a filter above.
        * MAXAGE <seconds>, IDLE <seconds>
          The client has been connected, or idle, for at least this long.
        * SKIPME (YES|NO)
          Whether the current connection is left out (default: yes for KILL, no for LIST).
    UNPAUSE
        Stop the current client pause, resuming traffic.
    PAUSE <timeout> [WRITE|ALL]
        Suspend all, or just write, clients for <timeout> milliseconds.
    REPLY (ON|OFF|SKIP)
        Control the replies sent to the current connection.
    SETNAME <name>
        Assign the name <name> to the current connection.
    SETINFO <option> <value>
        Set client meta attr. Options are:
        * LIB-NAME: the client lib name.
        * LIB-VER: the client lib version.
    UNBLOCK <clientid> [TIMEOUT|ERROR]
        Unblock the specified blocked client.
    TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]]
             [OPTIN] [OPTOUT] [NOLOOP]
        Control server assisted client side caching.
    TRACKINGINFO
        Report tracking status for the current connection.
    NO-EVICT (ON|OFF)
        Protect current client connection from eviction.
    NO-TOUCH (ON|OFF)
        Will not touch LRU/LFU stats when this mode is on.
    HELP
        Print this help.
""")
container("client", group="connection", help_categories=("connection",))


def _sub(name: str, arity: int, flags: Flag = _COMMON) -> Callable[[Handler], Handler]:
    return COMMANDS.command(f"client|{name}", arity=arity, flags=flags, group="connection", categories=("connection",))


@manual("""
    CLIENT ID
    Returns the unique client ID of the connection.
    since: 5.0.0, complexity: O(1)
    example: CLIENT ID
""")
@_sub("id", 2, flags=_OWN)
def client_id(call: Call) -> Reply:
    return call.session.id


@manual("""
    CLIENT INFO
    Returns information about the connection.
    since: 6.2.0, complexity: O(1)
    example: CLIENT INFO
""")
@_sub("info", 2)
def client_info(call: Call) -> Reply:
    return Verbatim(b"txt", describe(call.session, call.argv))


@manual("""
    CLIENT LIST [ID client-id...]@6.2.0 [TYPE <client-type: NORMAL | MASTER | PRIMARY | SLAVE | REPLICA | PUBSUB>]@5.0.0
        [USER username]@8.1.0 [ADDR addr]@8.1.0 [LADDR laddr]@8.1.0 [SKIPME <skipme: YES | NO>]@8.1.0
        [MAXAGE maxage:integer]@8.1.0 [IDLE idle:integer]@9.0.0 [NAME name]@9.0.0 [FLAGS flags]@9.0.0
        [LIB-NAME lib-name]@9.0.0 [LIB-VER lib-ver]@9.0.0 [DB db:integer]@9.0.0 [CAPA capa]@9.0.0 [IP ip]@9.0.0
        [NOT-ID not-id:integer...]@9.0.0 [NOT-TYPE not-type]@9.0.0 [NOT-USER not-user]@9.0.0 [NOT-ADDR not-addr]@9.0.0
        [NOT-LADDR not-laddr]@9.0.0 [NOT-NAME not-name]@9.0.0 [NOT-FLAGS not-flags]@9.0.0
        [NOT-LIB-NAME not-lib-name]@9.0.0 [NOT-LIB-VER not-lib-ver]@9.0.0 [NOT-DB not-db:integer]@9.0.0
        [NOT-CAPA not-capa]@9.0.0 [NOT-IP not-ip]@9.0.0
    Lists open connections.
    since: 2.4.0, complexity: O(N) where N is the number of client connections
    example: CLIENT LIST
    many: CLIENT LIST ID [1{j}] NOT-ID [2{j}]
""")
@_sub("list", -2, flags=_ADMIN)
def client_list(call: Call) -> Reply:
    argv = call.argv
    if len(argv) == 3:
        raise SYNTAX
    shown = matching_clients(call, skip_me=False)
    return Verbatim(
        b"txt",
        b"".join(describe(session, argv if session is call.session else None, all_fields=True) for session in shown),
    )


@manual("""
    CLIENT KILL <filter: ip:port | <new-format: [ID client-id...]@2.8.12
        [TYPE <client-type: NORMAL | MASTER | PRIMARY | SLAVE | REPLICA | PUBSUB>]@2.8.12 [USER username]@6.0.0
        [ADDR addr]@2.8.12 [LADDR laddr]@6.2.0 [SKIPME <skipme: YES | NO>]@2.8.12 [MAXAGE maxage:integer]@8.0.0
        [IDLE idle:integer]@9.0.0 [NAME name]@9.0.0 [FLAGS flags]@9.0.0 [LIB-NAME lib-name]@9.0.0
        [LIB-VER lib-ver]@9.0.0 [DB db:integer]@9.0.0 [CAPA capa]@9.0.0 [IP ip]@9.0.0 [NOT-ID not-id:integer...]@9.0.0
        [NOT-TYPE not-type]@9.0.0 [NOT-USER not-user]@9.0.0 [NOT-ADDR not-addr]@9.0.0 [NOT-LADDR not-laddr]@9.0.0
        [NOT-NAME not-name]@9.0.0 [NOT-FLAGS not-flags]@9.0.0 [NOT-LIB-NAME not-lib-name]@9.0.0
        [NOT-LIB-VER not-lib-ver]@9.0.0 [NOT-DB not-db:integer]@9.0.0 [NOT-CAPA not-capa]@9.0.0 [NOT-IP not-ip]@9.0.0>>
    Terminates open connections.
    since: 2.4.0, complexity: O(N) where N is the number of client connections
    example: CLIENT KILL ID 999999
    many: CLIENT KILL ID [99999{j}] NOT-ID [2{j}]
""")
@_sub("kill", -3, flags=_ADMIN | Flag.WHEN_KEPT)
def client_kill(call: Call) -> Reply:
    argv = call.argv
    me = call.session
    if len(argv) == 3:
        for session in list(me.clients.values()):
            if session.address == argv[2]:
                call.state.when_kept(partial(_kill, session, me))
                return OK
        raise _NO_SUCH_CLIENT
    chosen = matching_clients(call, skip_me=True)
    for session in chosen:
        call.state.when_kept(partial(_kill, session, me))
    return len(chosen)


def _kill(session: Session, me: Session) -> None:
    """Close the connection of a client. Our own is closed after the reply has been sent."""
    if session is me:
        session.closing = True
    else:
        session.link.abort()


@manual("""
    CLIENT GETNAME
    Returns the name of the connection.
    since: 2.6.9, complexity: O(1)
    example: CLIENT GETNAME
""")
@_sub("getname", 2, flags=_OWN)
def client_getname(call: Call) -> Reply:
    return call.session.name or None


@manual("""
    CLIENT SETNAME connection-name
    Sets the connection name.
    since: 2.6.9, complexity: O(1)
    example: CLIENT SETNAME x
""")
@_sub("setname", 3, flags=_OWN)
def client_setname(call: Call) -> Reply:
    name = call.argv[2]
    if not is_name(name):
        raise _BAD_NAME
    call.session.name = name
    call.session.sync_epoch += 1
    return OK


@manual("""
    CLIENT SETINFO <attr: LIB-NAME libname | LIB-VER libver>
    Sets information specific to the client or connection.
    since: 7.2.0, complexity: O(1)
    example: CLIENT SETINFO LIB-NAME x
""")
@_sub("setinfo", 4, flags=_OWN)
def client_setinfo(call: Call) -> Reply:
    _, _, option, value = call.argv
    lowered = option.lower()
    if lowered not in (b"lib-name", b"lib-ver"):
        raise RedisError(b"ERR Unrecognized option '%b'" % option)
    if not is_name(value):
        raise RedisError(b"ERR %b cannot contain spaces, newlines or special characters." % lowered)
    if lowered == b"lib-name":
        call.session.library_name = value
    else:
        call.session.library_version = value
    return OK


@manual("""
    CLIENT CAPA capability...
    Announces capabilities of the client. No node redirects clients, so only CLIENT LIST shows them.
    since: 8.0.0, complexity: O(1)
    example: CLIENT CAPA redirect
    many: CLIENT CAPA [c{j}]
""")
@_sub("capa", -3, flags=_OWN)
def client_capa(call: Call) -> Reply:
    """A client may announce capabilities that the server does not know."""
    if any(word.lower() == b"redirect" for word in call.argv[2:]):
        call.session.follows_redirects = True
    return OK


@manual("""
    CLIENT IMPORT-SOURCE <enabled: ON | OFF>
    Accepts OFF. ON is refused, because the parameter import-mode is always off.
    since: 8.1.0, complexity: O(1)
    example: CLIENT IMPORT-SOURCE OFF
""")
@_sub("import-source", 3)
def client_import_source(call: Call) -> Reply:
    """The parameter import-mode is always off."""
    if call.argv[2].lower() != b"off":
        raise RedisError(b"ERR Server is not in import mode")
    return OK


def _on_or_off(value: bytes) -> bool:
    lowered = value.lower()
    if lowered not in (b"on", b"off"):
        raise SYNTAX
    return lowered == b"on"


@manual("""
    CLIENT NO-EVICT <enabled: ON | OFF>
    Sets the client eviction mode of the connection.
    since: 7.0.0, complexity: O(1)
    example: CLIENT NO-EVICT ON
""")
@_sub("no-evict", 3, flags=_OWN | Flag.ADMIN)
def client_no_evict(call: Call) -> Reply:
    call.session.no_evict = _on_or_off(call.argv[2])
    return OK


@manual("""
    CLIENT NO-TOUCH <enabled: ON | OFF>
    Controls whether commands affect the LRU/LFU of accessed keys.
    since: 7.2.0, complexity: O(1)
    example: CLIENT NO-TOUCH ON
""")
@_sub("no-touch", 3, flags=_OWN)
def client_no_touch(call: Call) -> Reply:
    """Commands of this client do not count as accesses for the eviction of keys."""
    call.session.no_touch = _on_or_off(call.argv[2])
    call.session.sync_epoch += 1
    call.session.update_mode()
    return OK


@manual("""
    CLIENT PAUSE timeout:integer [mode: WRITE | ALL]@6.2.0
    Suspends commands processing.
    since: 3.0.0, complexity: O(1)
    example: CLIENT PAUSE 0
""")
@_sub("pause", -3, flags=_ADMIN | Flag.WHEN_KEPT)
def client_pause(call: Call) -> Reply:
    argv = call.argv
    milliseconds = timeout_milliseconds(argv[2], call.now_ms)
    mode = argv[3].upper() if len(argv) > 3 else b"ALL"
    if len(argv) > 4 or mode not in (b"WRITE", b"ALL"):
        raise SYNTAX
    call.state.when_kept(partial(_pause, call.state, milliseconds, mode))
    return OK


def _pause(state: ServerState, milliseconds: int, mode: bytes) -> None:
    state.pause.extend(milliseconds, mode == b"ALL")
    state.some_wait = True


@manual("""
    CLIENT UNPAUSE
    Resumes processing commands from paused clients.
    since: 6.2.0, complexity: O(1)
    example: CLIENT UNPAUSE
""")
@_sub("unpause", 2, flags=_ADMIN | Flag.WHEN_KEPT)
def client_unpause(call: Call) -> Reply:
    call.state.when_kept(partial(_unpause, call))
    return OK


def _unpause(call: Call) -> None:
    call.state.pause.until = 0.0
    for session in call.session.clients.values():
        session.link.wake()


@manual("""
    CLIENT REPLY <action: ON | OFF | SKIP>
    Instructs the server whether to reply to commands.
    since: 3.2.0, complexity: O(1)
    example: CLIENT REPLY ON
""")
@_sub("reply", 3, flags=_OWN | Flag.NO_MULTI)
def client_reply(call: Call) -> Reply:
    session = call.session
    match call.argv[2].upper():
        case b"ON":
            session.muted = session.skip_next = session.skipping = False
            session.update_mode()
            return OK
        case b"OFF":
            session.muted = True
        case b"SKIP":
            session.skip_next = not session.muted
        case _:
            raise SYNTAX
    session.update_mode()
    return NO_REPLY


@manual("""
    CLIENT GETREDIR
    Returns the client ID to which the connection's tracking notifications are redirected.
    since: 6.0.0, complexity: O(1)
    example: CLIENT GETREDIR
""")
@_sub("getredir", 2, flags=_OWN)
def client_getredir(call: Call) -> Reply:
    mode = call.session.tracking
    return -1 if mode is None else mode.redirect


@manual("""
    CLIENT TRACKINGINFO
    Returns information about server-assisted client-side caching for the connection.
    since: 6.2.0, complexity: O(1)
    example: CLIENT TRACKINGINFO
""")
@_sub("trackinginfo", 2)
def client_trackinginfo(call: Call) -> Reply:
    mode = call.session.tracking
    if mode is None:
        return {b"flags": Members([b"off"]), b"redirect": -1, b"prefixes": []}
    flags = [b"on"]
    if mode.broadcast:
        flags.append(b"bcast")
    if mode.optin:
        flags += [b"optin", b"caching-yes"] if mode.caching else [b"optin"]
    if mode.optout:
        flags += [b"optout", b"caching-no"] if mode.caching else [b"optout"]
    if mode.noloop:
        flags.append(b"noloop")
    if mode.broken:
        flags.append(b"broken_redirect")
    return {b"flags": Members(flags), b"redirect": mode.redirect, b"prefixes": list(mode.prefixes)}


@manual("""
    CLIENT TRACKING <status: ON | OFF> [REDIRECT client-id] [PREFIX prefix]... [BCAST] [OPTIN] [OPTOUT] [NOLOOP]
    Controls server-assisted client-side caching for the connection.
    since: 6.0.0, complexity: O(1). Some options may introduce additional complexity.
    example: CLIENT TRACKING ON
    many: CLIENT TRACKING ON BCAST [PREFIX p{j}:]
    many: CLIENT TRACKING ON BCAST [PREFIX p{j}:] => CLIENT TRACKING ON BCAST [PREFIX q{j}:]
    many: CLIENT TRACKING ON BCAST [PREFIX p{j}:] => CLIENT TRACKING OFF
""")
@_sub("tracking", -3)
def client_tracking(call: Call) -> Reply:
    """With ON, the reply is sent after the other nodes know that they must report changed keys to this node."""
    session = call.session
    tracking = call.state.tracking
    mode, prefixes = _tracking_options(call)
    status = call.argv[2].lower()
    if status == b"off":
        tracking.stop(session)
        session.link.authentication_changed()
        return OK
    if status != b"on":
        raise SYNTAX
    _check_switch(session.tracking, mode, prefixes)
    session.reserve(PREFIX_BYTES * len(prefixes))
    tracking.start(session, mode, prefixes)
    nodes = call.state.pubsub.nodes
    if session.in_exec or not nodes.reachable:
        return OK
    return Later(_informed(nodes))


async def _informed(nodes: Nodes) -> Reply:
    await nodes.informed()
    return OK


def _tracking_options(call: Call) -> tuple[TrackingOptions, list[bytes]]:
    redirect = 0
    prefixes: list[bytes] = []
    options = Options(_OF_TRACKING, call.argv, 3)
    while option := options.next():
        if option == b"REDIRECT":
            if redirect:
                raise RedisError(b"ERR A client can only redirect to a single other client")
            redirect = read_integer(options.value)
            if redirect not in call.session.clients:
                raise RedisError(b"ERR The client ID you want redirect to does not exist")
        elif option == b"PREFIX":
            prefixes.append(options.value)
    mode = TrackingOptions(
        redirect=redirect,
        broadcast=b"BCAST" in options.given,
        optin=b"OPTIN" in options.given,
        optout=b"OPTOUT" in options.given,
        noloop=b"NOLOOP" in options.given,
    )
    return mode, prefixes


def _check_switch(old: TrackingOptions | None, new: TrackingOptions, prefixes: list[bytes]) -> None:
    """Raise when options contradict each other or the client's present tracking mode, in the same order as Redis."""
    if prefixes and not new.broadcast:
        raise RedisError(b"ERR PREFIX option requires BCAST mode to be enabled")
    if old is not None and old.broadcast != new.broadcast:
        raise RedisError(
            b"ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling "
            b"it with a different mode."
        )
    if new.broadcast and (new.optin or new.optout):
        raise RedisError(b"ERR OPTIN and OPTOUT are not compatible with BCAST")
    if new.optin and new.optout:
        raise RedisError(b"ERR You can't specify both OPTIN mode and OPTOUT mode")
    if old is not None and ((new.optin and old.optout) or (new.optout and old.optin)):
        raise RedisError(
            b"ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling "
            b"it with a different mode."
        )
    _check_overlaps(old.prefixes if old is not None else [], prefixes)


def _check_overlaps(known: list[bytes], prefixes: list[bytes]) -> None:
    """Raise for the first prefix that overlaps with another. In sorted order, a prefix is followed by all that begin
    with it."""
    given, overlapping, shortest = set(prefixes), set[bytes](), None
    for prefix in sorted([one for one in known if one not in given] + prefixes):
        if shortest is not None and prefix.startswith(shortest):
            overlapping.update((shortest, prefix))
        else:
            shortest = prefix
    for position, prefix in enumerate(prefixes):
        if prefix not in overlapping:
            continue
        for other in known:
            if prefix != other and (prefix.startswith(other) or other.startswith(prefix)):
                raise RedisError(
                    b"ERR Prefix '%b' overlaps with an existing prefix '%b'. Prefixes for a single client must not "
                    b"overlap." % (prefix, other)
                )
        for other in prefixes[position + 1 :]:
            if prefix.startswith(other) or other.startswith(prefix):
                raise RedisError(
                    b"ERR Prefix '%b' overlaps with another provided prefix '%b'. Prefixes for a single client must "
                    b"not overlap." % (prefix, other)
                )


@manual("""
    CLIENT CACHING <mode: YES | NO>
    Instructs the server whether to track the keys in the next request.
    since: 6.0.0, complexity: O(1)
    example: CLIENT TRACKING ON OPTIN => CLIENT CACHING YES
""")
@_sub("caching", 3, flags=_OWN)
def client_caching(call: Call) -> Reply:
    mode = call.session.tracking
    if mode is None:
        raise _NOT_TRACKING
    match call.argv[2].lower():
        case b"yes":
            if not mode.optin:
                raise RedisError(b"ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
        case b"no":
            if not mode.optout:
                raise RedisError(b"ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
        case _:
            raise SYNTAX
    mode.caching = True
    return OK


@manual("""
    CLIENT UNBLOCK client-id [unblock-type: TIMEOUT | ERROR]
    Unblocks a client blocked by a blocking command from a different connection.
    since: 5.0.0, complexity: O(log N) where N is the number of client connections
    example: CLIENT UNBLOCK 999999
""")
@_sub("unblock", -3, flags=_ADMIN)
def client_unblock(call: Call) -> Reply:
    argv = call.argv
    how = argv[3].upper() if len(argv) > 3 else b"TIMEOUT"
    if len(argv) > 4:
        raise SYNTAX
    if how not in (b"TIMEOUT", b"ERROR"):
        raise RedisError(b"ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
    id = integer_between(argv[2], -(1 << 63), (1 << 63) - 1)
    session = call.session.clients.get(id)
    if session is None:
        return 0
    if session.link.waits_at_leader:
        session.link.unblock_at_leader(how)
        return 1
    if not isinstance(session.blocked, Blocked):
        return 0
    session.blocked.unblock(UNBLOCKED if how == b"ERROR" else None)
    return 1
