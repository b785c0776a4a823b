"""ACL: users and their permissions. Users are shared by the whole cluster; each node has its own ACL LOG."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final

from elastickv.formats import SUPPORTED, needs_finalize
from elastickv.redis_api.acl import rules
from elastickv.redis_api.acl.categories import CATEGORIES, members
from elastickv.redis_api.acl.permissions import denial
from elastickv.redis_api.acl.rules import RuleError, Selector, UnmatchedParenthesis, User, merge_selectors
from elastickv.redis_api.acl.users import DEFAULT
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import RedisError, subcommand_syntax
from elastickv.redis_api.codecs.replies import OK, Members
from elastickv.redis_api.commands.help import container
from elastickv.redis_api.execution.footprint import length_of
from elastickv.redis_api.execution.jobs import run_job
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Handler, Reply
from elastickv.thresholds import THRESHOLDS

_OPEN: Final = Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.LOCAL
_AT_LEADER: Final = Flag.ADMIN | Flag.NOSCRIPT | Flag.LOADING | Flag.STALE
_HERE: Final = _AT_LEADER | Flag.LOCAL

_NO_FILE: Final = RedisError(
    b"ERR This instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER "
    b"command and then issue a CONFIG REWRITE (assuming you have a configuration file set) in order to store users in "
    b"the configuration."
)
_MAX_BITS: Final = 4096
_BAD_BITS: Final = RedisError(
    b"ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096"
)
_MAX_RULES: Final = 50_000
_MAX_SELECTORS: Final = 10_000
"""Rules and selectors are limited, because the clients of each node wait while it parses them."""
_MAX_USERS: Final = 20_000
"""All users are in one record, and each node goes through all of them in one step after a change."""
_BAD_USERNAME: Final = RedisError(b"ERR Usernames can't contain spaces or null characters")


manual("""
    ACL
    A container for Access List Control commands.
    since: 6.0.0, complexity: Depends on subcommand.

    ACL HELP
    Returns helpful text about the different subcommands.
    since: 6.0.0, complexity: O(1)
    help:
    ACL <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    CAT [<category>]
        List all commands that belong to <category>, or all command categories
        when no category is specified.
    DELUSER <username> [<username> ...]
        Delete a list of users.
    DRYRUN <username> <command> [<arg> ...]
        Returns whether the user can execute the given command without executing the command.
    GETUSER <username>
        Get the user's details.
    GENPASS [<bits>]
        Generate a secure 256-bit user password. The optional `bits` argument can
        be used to specify a different size.
    LIST
        Show users details in config file format.
    LOAD
        Not supported: there is no ACL file.
    LOG [<count> | RESET]
        Show the ACL log entries of this node.
    SAVE
        Not supported: every change to users is stored at once.
    SETUSER <username> <attribute> [<attribute> ...]
        Create or modify a user with the specified attributes.
    USERS
        List all the registered usernames.
    WHOAMI
        Return the current connection username.
    HELP
        Print this help.
""")
container("acl", group="server")


def _sub(name: str, arity: int, flags: Flag, **fields: Any) -> Callable[[Handler], Handler]:
    return COMMANDS.command(f"acl|{name}", arity=arity, flags=flags, group="server", **fields)


def _all_arguments(argv: Sequence[bytes]) -> range:
    return range(2, len(argv))


@manual("""
    ACL SETUSER username [rule...]
    Creates and modifies an ACL user and its rules.
    since: 6.0.0, complexity: O(N). Where N is the number of rules provided.
    history: 6.2.0 Added Pub/Sub channel patterns.
    history: 7.0.0 Added selectors and key based permissions.
    example: ACL SETUSER u on nopass ~m{i}
    many: ACL SETUSER u [~t:{j}:*:x]
    many: ACL SETUSER u [&t:{j}:*:x]
    many: ACL SETUSER u [>p{j}]
    many: ACL SETUSER u [+@read]
    many: ACL SETUSER u [+select|{j}]
    many: ACL SETUSER u [(~k{j} +get)]
""")
@_sub("setuser", -3, _AT_LEADER | Flag.AWAIT_COPY, find_secrets=_all_arguments)
def acl_setuser(call: Call) -> Reply:
    """Applies all rules or none."""
    is_long = len(call.argv) > THRESHOLDS.many_arguments or length_of(call.argv) > THRESHOLDS.piece_bytes
    is_long = is_long or call.state.users.stored_bytes(call.argv[2]) > THRESHOLDS.piece_bytes
    return run_job(call, _set_user, True) if is_long and not call.view.in_job else _set_user(call)


def _set_user(call: Call) -> Reply:
    users, view = call.state.users, call.view
    name = call.argv[2]
    if rules.has_spaces(name):
        raise _BAD_USERNAME
    if len(users.all) >= _MAX_USERS and users.get(name) is None:
        raise RedisError(b"ERR a cluster can have at most %d users" % _MAX_USERS)
    try:
        before, words = users.get(name) or User(name), merge_selectors(call.argv[3:])
        added = sum(word.startswith(b"(") for word in words)
        if added and len(before.selectors) - 1 + added > _MAX_SELECTORS:
            raise RedisError(b"ERR a user can have at most %d selectors" % _MAX_SELECTORS)
        if sum(len(word.split(maxsplit=_MAX_RULES)) for word in view.counted(words)) > _MAX_RULES:
            raise RedisError(b"ERR too many arguments; the limit is %d rules" % _MAX_RULES)
        user = before.changed(words, view.counted)
    except UnmatchedParenthesis as error:
        raise RedisError(b"ERR Unmatched parenthesis in acl selector starting at '%b'." % error.word) from None
    except RuleError as error:
        raise RedisError(b"ERR Error in ACL SETUSER modifier '%b': %b" % (error.word, error.reason)) from None
    for rule, version in view.counted(_formats_of(user)) if view.format_version < SUPPORTED.newest else ():
        if view.format_version < version:
            reason = needs_finalize("this rule", version).encode()
            raise RedisError(b"ERR Error in ACL SETUSER modifier '%b': %b" % (rule, reason))
    others = [rule for rule in view.counted(call.argv[3:]) if rule[:1] not in (b">", b"<", b"#", b"!")]
    view.pause()
    users.acting = call.session
    try:
        users.put(user)
    finally:
        users.acting = None
    call.session.record("ACL SETUSER", {"name": name, "rules": others, "passwords": len(call.argv) - 3 - len(others)})
    return OK


def _formats_of(user: User) -> Iterator[tuple[bytes, int]]:
    """Yield rules with the format of their command, because a node of the release before would disable the user."""
    for selector in user.selectors:
        for rule in selector.rules.values():
            if command := COMMANDS.named(rule[1:]) or COMMANDS.named(rule[1:].partition(b"|")[0]):
                yield rule, command.format_version
            elif rule[1:2] == b"@" and (category := rule[2:].decode("latin-1").lower()) in CATEGORIES:
                yield rule, min(member.format_version for member in members(category))


@manual("""
    ACL DELUSER username...
    Deletes ACL users, and terminates their connections.
    since: 6.0.0, complexity: O(1) amortized time considering the typical user.
    example: ACL SETUSER u on ; ACL DELUSER u
""")
@_sub("deluser", -3, _AT_LEADER | Flag.AWAIT_COPY, find_secrets=_all_arguments)
def acl_deluser(call: Call) -> Reply:
    users = call.state.users
    names = call.argv[2:]
    if DEFAULT in names:
        raise RedisError(b"ERR The 'default' user cannot be removed")
    users.acting = call.session
    try:
        deleted = users.delete(names)
    finally:
        users.acting = None
    if deleted:
        call.session.record("ACL DELUSER", {"names": deleted})
    return len(deleted)


def _selector(selector: Selector) -> dict[bytes, object]:
    return {
        b"commands": selector.describe_commands(),
        b"keys": selector.describe_keys(),
        b"channels": selector.describe_channels(),
        b"databases": selector.describe_databases(),
    }


@manual("""
    ACL GETUSER username
    Lists the ACL rules of a user.
    since: 6.0.0, complexity: O(N). Where N is the number of password, command and pattern rules that the user has.
    history: 6.2.0 Added Pub/Sub channel patterns.
    history: 7.0.0 Added selectors and changed the format of key and channel patterns from a list to their rule
        representation.
    example: ACL GETUSER default
""")
@_sub("getuser", 3, _AT_LEADER)
def acl_getuser(call: Call) -> Reply:
    user = call.state.users.get(call.argv[2])
    if user is None:
        return None
    return {
        b"flags": Members(user.flags()),
        b"passwords": list(user.passwords),
        **_selector(user.root),
        b"selectors": [_selector(selector) for selector in user.selectors[1:]],
    }


@manual("""
    ACL LIST
    Dumps the effective rules in ACL file format.
    since: 6.0.0, complexity: O(N). Where N is the number of configured users.
    example: ACL LIST
""")
@_sub("list", 2, _AT_LEADER)
def acl_list(call: Call) -> Reply:
    return [user.describe() for user in call.state.users.all.values()]


@manual("""
    ACL USERS
    Lists all ACL users.
    since: 6.0.0, complexity: O(N). Where N is the number of configured users.
    example: ACL USERS
""")
@_sub("users", 2, _AT_LEADER)
def acl_users(call: Call) -> Reply:
    return list(call.state.users.all)


@manual("""
    ACL WHOAMI
    Returns the authenticated username of the current connection.
    since: 6.0.0, complexity: O(1)
    example: ACL WHOAMI
""")
@_sub("whoami", 2, _OPEN)
def acl_whoami(call: Call) -> Reply:
    return call.session.user.name


@manual("""
    ACL CAT [category]
    Lists the ACL categories, or the commands inside a category.
    since: 6.0.0, complexity: O(1) since the categories and commands are a fixed set.
    example: ACL CAT
""")
@_sub("cat", -2, _OPEN)
def acl_cat(call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 3:
        raise subcommand_syntax(argv[0], argv[1])
    offers = call.state.routes.offers
    if len(argv) == 2:
        return [name.encode() for name in CATEGORIES if any(map(offers, members(name)))]
    category = argv[2].decode("latin-1").lower()
    if category not in CATEGORIES:
        raise RedisError(b"ERR Unknown category '%b'" % argv[2][:128])
    return [command.name.encode() for command in members(category) if offers(command)]


@manual("""
    ACL DRYRUN username command [arg...]
    Simulates the execution of a command by a user, without executing the command.
    since: 7.0.0, complexity: O(1).
    example: ACL DRYRUN default GET m1
    many: ACL SETUSER u +mget [~k{j}] => ACL DRYRUN u MGET [k{j}]
""")
@_sub("dryrun", -4, _AT_LEADER)
def acl_dryrun(call: Call) -> Reply:
    user = call.state.users.get(call.argv[2])
    if user is None:
        raise RedisError(b"ERR User '%b' not found" % call.argv[2])
    argv = call.argv[3:]
    command = COMMANDS.find(argv)
    if command is None:
        raise RedisError(b"ERR Command '%b' not found" % argv[0])
    if not command.accepts(len(argv)):
        raise RedisError(b"ERR wrong number of arguments for '%b' command" % command.name.encode())
    found = denial(user, command, argv, call.db.number, len(call.databases.numbered))
    return OK if found is None else found.text(verbose=True)


@manual("""
    ACL GENPASS [bits:integer]
    Generates a pseudorandom, secure password that can be used to identify ACL users.
    since: 6.0.0, complexity: O(1)
    example: ACL GENPASS
""")
@_sub("genpass", -2, _OPEN)
def acl_genpass(call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 3:
        raise subcommand_syntax(argv[0], argv[1])
    bits = read_integer(argv[2]) if len(argv) == 3 else 256
    if not 0 < bits <= _MAX_BITS:
        raise _BAD_BITS
    digits = (bits + 3) // 4
    return secrets.token_hex((digits + 1) // 2).encode()[:digits]


@manual("""
    ACL LOG [operation: count | RESET]
    Lists recent security events generated due to ACL rules.
    since: 6.0.0, complexity: O(N) with N being the number of entries shown.
    history: 7.2.0 Added entry ID, timestamp created, and timestamp last updated.
    example: ACL LOG
""")
@_sub("log", -2, _HERE)
def acl_log(call: Call) -> Reply:
    argv = call.argv
    audit = call.state.audit
    if len(argv) > 3:
        raise subcommand_syntax(argv[0], argv[1])
    if len(argv) == 3 and argv[2].lower() == b"reset":
        audit.entries.clear()
        return OK
    count = max(0, read_integer(argv[2])) if len(argv) == 3 else 10
    now = call.state.clock.wall_ms()
    return [
        {
            b"count": entry.count,
            b"reason": entry.reason,
            b"context": entry.context,
            b"object": entry.object,
            b"username": entry.username,
            b"age-seconds": (now - entry.created_ms) / 1000,
            b"client-info": entry.client_info,
            b"entry-id": entry.id,
            b"timestamp-created": entry.created_ms,
            b"timestamp-last-updated": entry.updated_ms,
        }
        for entry in list(audit.entries)[:count]
    ]


@manual("""
    ACL LOAD
    since: 6.0.0, complexity: O(1)
""")
@_sub("load", 2, _HERE, refusal="users are stored in the keyspace, and there is no ACL file")
def acl_load(_: Call) -> Reply:
    raise _NO_FILE


@manual("""
    ACL SAVE
    since: 6.0.0, complexity: O(1)
""")
@_sub("save", 2, _HERE, refusal="every change to users is stored at once")
def acl_save(_: Call) -> Reply:
    raise _NO_FILE
