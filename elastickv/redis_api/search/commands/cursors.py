"""FT.CURSOR.

A cursor is on the node that has executed its FT.AGGREGATE. Any other node asks the members for it
(`cluster.member_questions`), and then confirms that the page has arrived. Without this confirmation the cursor ends,
so a client that repeats a failed READ cannot skip a page.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from elastickv.redis_api.acl.permissions import refused_prefix
from elastickv.redis_api.acl.rules import READ
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import OK, Raw, encode
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.commands.help import container
from elastickv.redis_api.execution.session import AsyncReply, Call
from elastickv.redis_api.execution.state import ServerState
from elastickv.redis_api.search.aggregation.cursors import Cursor, Paging
from elastickv.redis_api.search.aggregation.replies import page_reply
from elastickv.redis_api.search.commands.access import command, wants_maps
from elastickv.redis_api.search.schema.arguments import Arguments, whole_number
from elastickv.redis_api.table import modules
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply

QUESTION: Final = b"CURSOR"
"""The first word of the questions to other members."""
_CONFIRM: Final = b"CONFIRM"
_MAX_WORDS: Final = 8
_NOT_FOUND: Final = RedisError(b"Cursor not found")
_NOT_DELETED: Final = RedisError(b"Cursor does not exist")
_NO_ANSWER: Final = RedisError(b"Cursor not found: a node has not answered in time")

# A transaction or a script can be aborted or repeated after a page was taken, and cannot wait for other nodes.
_cursor_command = partial(
    command, flags=Flag.LOCAL | Flag.SESSION | Flag.NOSCRIPT | Flag.NO_MULTI, categories=("read",)
)


class _Request(NamedTuple):
    user: bytes
    database: int
    protocol: int
    as_maps: bool
    argv: Words

    def question(self) -> Words:
        numbers = (self.database, self.protocol, self.as_maps)
        return [QUESTION, self.user, *[b"%d" % number for number in numbers], *self.argv]


manual("""
    FT.CURSOR
    A container for the commands of cursors.
    since: 8.0.0, complexity: Depends on subcommand.

    FT.CURSOR HELP
    Lists the subcommands.
    since: 8.0.0, complexity: O(1)
    help:
    READ <index> <cursor> [COUNT <count>] [MAXIDLE <milliseconds>] - returns the next rows of an FT.AGGREGATE
    DEL <index> <cursor>                                           - deletes a cursor before its end
    HELP                                                           - this message
""")
container("ft.cursor", group="search", module=modules.SEARCH)


@manual("""
    FT.CURSOR READ index:string cursor:integer [COUNT count] [MAXIDLE milliseconds]
    Returns the next rows of an aggregation with WITHCURSOR.
    since: 8.0.0, complexity: O(N) for N returned rows
    example (may fail): FT.CURSOR READ index 1 COUNT 10
""")
@_cursor_command("ft.cursor|read", arity=-4)
def ft_cursor_read(call: Call) -> Reply:
    if len(call.argv) > _MAX_WORDS:
        raise RedisError(b"ERR FT.CURSOR READ takes only one COUNT and one MAXIDLE")
    _paging(call.argv, Paging())
    return _here_or_at_members(call, _NOT_FOUND)


@manual("""
    FT.CURSOR DEL index:string cursor:integer
    Deletes a cursor before its end.
    since: 8.0.0, complexity: O(N) for N remaining rows
    example (may fail): FT.CURSOR DEL index 1
""")
@_cursor_command("ft.cursor|del", arity=4)
def ft_cursor_del(call: Call) -> Reply:
    return _here_or_at_members(call, _NOT_DELETED)


def _paging(argv: Words, before: Paging) -> Paging:
    arguments = Arguments(argv, 4)
    paging = before.changed_by(arguments, lambda steps: None)
    if arguments:
        arguments.keyword()
        raise arguments.unknown(b"in FT.CURSOR READ")
    return paging


def _here_or_at_members(call: Call, missing: RedisError) -> Reply:
    state = call.state
    request = _Request(call.session.user.name, call.db.number, call.protocol, wants_maps(call), call.argv)
    id = whole_number(call.argv[3], b"the ID of a cursor")
    cursor = state.cursors.find(id)
    if cursor is None and id:
        return AsyncReply(_ask_members(state, request, missing))
    reply = None if cursor is None else _execute(state, cursor, request)
    if reply is None:
        raise missing
    return reply


def _execute(state: ServerState, cursor: Cursor, request: _Request) -> Reply | None:
    """Return None if the cursor does not exist for this client."""
    argv = request.argv
    if (cursor.user, cursor.database) != (request.user, request.database) or argv[2] not in cursor.index_names:
        return None
    if argv[1].upper() == b"DEL":
        cursor.close()
        return OK
    if cursor.is_unconfirmed or not _may_still_read(state, cursor, argv):
        cursor.close()
        return None
    cursor.paging = _paging(argv, cursor.paging)
    state.cursors.touch(cursor)
    return page_reply(cursor, cursor.take_page(), request.protocol, request.as_maps)


def _may_still_read(state: ServerState, cursor: Cursor, argv: Words) -> bool:
    user, declared = state.users.get(cursor.user), COMMANDS.find(argv)
    assert declared is not None
    if user is None:
        return False
    is_unrestricted = state.users.permits_of(user) is None
    return is_unrestricted or refused_prefix(user, declared, argv, cursor.database, cursor.prefixes, READ) is None


async def _ask_members(state: ServerState, request: _Request, missing: RedisError) -> Reply:
    try:
        answer = next(filter(None, await state.members.ask(request.question(), first=True)), None)
    except RedisError:
        raise _NO_ANSWER from None
    if answer is None:
        raise missing
    if answer.startswith(b"*") and not answer.endswith(b"\r\n:0\r\n"):
        with suppress(RedisError):  # then the next READ fails
            await state.members.ask([QUESTION, _CONFIRM, request.argv[3]], first=True)
    return Raw(answer)


def answer_about_cursor(state: ServerState, question: Words) -> bytes:
    """Return the encoded reply for the client of another member; nothing if this node does not have the cursor.
    That member has checked the arguments, and that the user may run the command."""
    if len(question) == 3:  # a confirmation
        return _confirm(state.cursors.find(int(question[2])))
    request = _Request(question[1], int(question[2]), int(question[3]), question[4] == b"1", question[5:])
    cursor = state.cursors.find(int(request.argv[3]))
    reply = None if cursor is None else _execute(state, cursor, request)
    if cursor is None or reply is None:
        return b""
    cursor.is_unconfirmed = True
    return encode(reply, request.protocol)


def _confirm(cursor: Cursor | None) -> bytes:
    if cursor is None:
        return b""
    cursor.is_unconfirmed = False
    return encode(OK)
