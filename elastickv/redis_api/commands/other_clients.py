"""CLIENT LIST, KILL and UNBLOCK, which find other clients.

This node applies the command to its own clients, and sends it to the other members (`cluster.member_questions`), each
of which does the same in `answer_member`. A transaction asks the members after its commit.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import integer_between
from elastickv.redis_api.codecs.errors import SYNTAX, UNBLOCKED, RedisError
from elastickv.redis_api.codecs.replies import OK, Verbatim
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.commands.client_filters import Selection
from elastickv.redis_api.commands.clients import ADMIN_FLAGS, client_command
from elastickv.redis_api.execution.blocking import BlockedClient
from elastickv.redis_api.execution.client_info import describe
from elastickv.redis_api.execution.session import AsyncReply, Call, Clients, Session
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.execution.transaction import LateReply
from elastickv.redis_api.search.commands.cursors import QUESTION, answer_about_cursor
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import Flag, Reply

_NO_SUCH_CLIENT: Final = RedisError(b"ERR No such client")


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
@client_command("list", -2, flags=ADMIN_FLAGS)
def client_list(call: Call) -> Reply:
    argv, me = call.argv, call.session
    if len(argv) == 3:
        raise SYNTAX
    selection = Selection(call.state, argv, skip_me=False)
    own = b"".join(
        describe(client, argv if client is me else None, all_fields=True) for client in selection.of(me.clients, me)
    )
    if not _needs_members(call, selection.ids):
        return Verbatim(b"txt", own)
    return _ask_members(call, lambda lists: Verbatim(b"txt", own + b"".join(lists)))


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
@client_command("kill", -3, flags=ADMIN_FLAGS | Flag.WHEN_KEPT)
def client_kill(call: Call) -> Reply:
    me, by_address = call.session, len(call.argv) == 3
    selection = _to_kill(call.state, call.argv)
    chosen = selection.of(me.clients, me)
    needs_members = not (by_address and chosen) and _needs_members(call, selection.ids)
    for session in chosen:
        if session is not me:
            call.state.when_kept(partial(_close, session))

    def reply(counts: list[bytes]) -> Reply:
        if me in chosen:
            me.state.when_kept(partial(_close_after_reply, me))
        count = len(chosen) + _sum_of(counts)
        if by_address and not count:
            raise _NO_SUCH_CLIENT
        return OK if by_address else count

    def has_found_all(counts: list[bytes]) -> bool:
        named = 1 if by_address else None if selection.ids is None else len(selection.ids)
        return named is not None and len(chosen) + _sum_of(counts) >= named

    return _ask_members(call, reply, has_found_all) if needs_members else reply([])


def _sum_of(counts: list[bytes]) -> int:
    return sum(int(answer or 0) for answer in counts)


def _to_kill(state: ServerState, argv: Words) -> Selection:
    if len(argv) == 3:  # the old form, which has only an address
        return Selection(state, [*argv[:2], b"ADDR", argv[2]], skip_me=False)
    return Selection(state, argv, skip_me=True)


def _close(session: Session) -> None:
    session.clients.pop(session.id, None)  # the connection ends only in the next turn, after the next command
    session.link.abort()


def _close_after_reply(session: Session) -> None:
    session.closing = True


@manual("""
    CLIENT UNBLOCK client-id [unblock-type: TIMEOUT | ERROR]
    Unblocks a client blocked by a blocking command from a different connection.
    since: 5.0.0, complexity: O(log N) where N is the number of client connections
    example: CLIENT UNBLOCK 999999
""")
@client_command("unblock", -3, flags=ADMIN_FLAGS)
def client_unblock(call: Call) -> Reply:
    id, how = _to_unblock(call.argv)
    if not _needs_members(call, [id]):
        return _unblock(call.session.clients.get(id), how)
    return _ask_members(call, _sum_of, lambda counts: _sum_of(counts) > 0)


def _to_unblock(argv: Words) -> tuple[int, bytes]:
    """Return the ID of the client, and TIMEOUT or ERROR."""
    how = argv[3].upper() if len(argv) > 3 else b"TIMEOUT"
    if len(argv) > 4:
        raise SYNTAX
    if how not in (b"TIMEOUT", b"ERROR"):
        raise RedisError(b"ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
    return integer_between(argv[2], -(1 << 63), (1 << 63) - 1), how


def _unblock(session: Session | None, how: bytes) -> int:
    """Return 1 if the client was blocked, and otherwise 0."""
    if session is None:
        return 0
    if session.link.waits_at_leader:
        session.link.unblock_at_leader(how)
        return 1
    if not isinstance(session.blocked, BlockedClient):
        return 0
    session.blocked.unblock(UNBLOCKED if how == b"ERROR" else None)
    return 1


def _needs_members(call: Call, ids: Collection[int] | None) -> bool:
    """Return whether the other members must be asked.

    `ids` are those of the only clients that the command can concern; None if it can concern any."""
    state, clients = call.state, call.session.clients
    if not state.settings.cluster_wide_clients or (ids is not None and all(id in clients for id in ids)):
        return False
    return state.members.exist()


def _ask_members(
    call: Call, make_reply: Callable[[list[bytes]], Reply], suffice: Callable[[list[bytes]], bool] | None = None
) -> AsyncReply | LateReply:
    members, argv = call.state.members, call.argv

    async def reply() -> Reply:
        return make_reply(await members.ask(argv, suffice=suffice))

    return LateReply(reply, call.protocol) if call.session.in_exec else AsyncReply(reply())


def answer_member(state: ServerState, clients: Clients, argv: Words) -> bytes:
    """Apply the command of another member to the clients of this node. That member has checked the permission and the
    arguments. Return the lines of CLIENT LIST, or the number of clients that were closed or unblocked.
    The questions of FT.CURSOR take the same way."""
    if argv[0] == QUESTION:
        return answer_about_cursor(state, argv)
    try:
        match argv[1].upper():
            case b"LIST":
                shown = Selection(state, argv, skip_me=False).of(clients, None)
                return b"".join(describe(client, all_fields=True) for client in shown)
            case b"KILL":
                chosen = _to_kill(state, argv).of(clients, None)
                for session in chosen:
                    _close(session)
                return b"%d" % len(chosen)
            case _:
                id, how = _to_unblock(argv)
                return b"%d" % _unblock(clients.get(id), how)
    except RedisError:
        return b""  # this node does not know the user or the database of a filter, so none of its clients has them
