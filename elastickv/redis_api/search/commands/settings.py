"""FT.CONFIG. The options that can be set are parameters of CONFIG, too, as in Redis 8."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from elastickv.redis_api.acl.permissions import denial
from elastickv.redis_api.codecs import glob
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.commands.configuration import set_parameters
from elastickv.redis_api.commands.parameters import PARAMETERS
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.search.commands.access import command, refusal
from elastickv.redis_api.search.query.options import MAX_RESULTS
from elastickv.redis_api.search.schema.arguments import Arguments, shown
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply

_PARAMETERS: Final = {b"DEFAULT_DIALECT": "search-default-dialect", b"TIMEOUT": "search-timeout"}
_FIXED: Final = {
    b"MAXSEARCHRESULTS": b"%d" % MAX_RESULTS,
    b"MAXAGGREGATERESULTS": b"unlimited",
    b"ON_TIMEOUT": b"fail",
    b"MINPREFIX": b"1",
    b"MAXEXPANSIONS": b"unlimited",
    b"MAXPREFIXEXPANSIONS": b"unlimited",
}


def _is_set(argv: Sequence[bytes]) -> bool:
    return len(argv) > 1 and argv[1].upper() == b"SET"


@manual("""
    FT.CONFIG <action: GET option | <set: SET option value>>
    Returns the settings of search, or sets DEFAULT_DIALECT or TIMEOUT for the whole cluster.
    since: 8.0.0, complexity: O(1)
    example: FT.CONFIG GET MAXSEARCHRESULTS
""")
@command("ft.config", arity=-3, flags=Flag.LOCAL | Flag.AWAIT_COPY, at_leader=_is_set)
def ft_config(call: Call) -> Reply:
    arguments = Arguments(call.argv, 1)
    action, option = arguments.keyword(), arguments.keyword()
    if action == b"SET" and len(call.argv) == 4:
        _set(call, option, call.argv[3])
        return OK
    if action != b"GET" or len(call.argv) != 3:
        raise RedisError(b"ERR FT.CONFIG needs GET and the name of one option or *, or SET, an option and its value")
    settings = _FIXED | {
        name: str(PARAMETERS[parameter].show(call.state)).encode() for name, parameter in _PARAMETERS.items()
    }
    matches = glob.matcher(glob.checked(option))
    found = {name: value for name, value in settings.items() if matches(name)}
    return found if call.protocol == 3 else list(found.items())


def _set(call: Call, option: bytes, value: bytes) -> None:
    if option in _FIXED:
        if value.lower() != _FIXED[option]:
            raise RedisError(b"ERR %b can only be %b" % (option, _FIXED[option]))
        return
    if option not in _PARAMETERS:
        raise RedisError(b"ERR Invalid option %b; DEFAULT_DIALECT and TIMEOUT can be set" % shown(option))
    if call.script_time_us:
        raise RedisError(b"ERR FT.CONFIG SET is not allowed from script")
    argv = [b"CONFIG", b"SET", _PARAMETERS[option].encode(), value]
    # The setting changes the queries of all users, so the category @search is not enough.
    declared = None if call.session.permits is None else COMMANDS.find(argv)
    if declared and (denied := denial(call.session.user, declared, argv, call.db.number, len(call.databases.numbered))):
        raise refusal(call, denied, b"which FT.CONFIG SET needs")
    set_parameters(call, argv)
