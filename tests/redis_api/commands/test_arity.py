"""The commands for keys and their values refuse too few and too many arguments."""

import pytest

from elastickv.redis_api.commands import COMMANDS

GROUPS = ("generic", "string", "bitmap", "list", "set", "hash", "sorted-set", "geo")


@pytest.mark.parametrize("name", sorted(name for name, command in COMMANDS.items() if command.group in GROUPS))
def test_arity(redis, name):
    error = b"ERR wrong number of arguments for '%b' command" % name.encode()
    arity = COMMANDS[name].arity
    if abs(arity) > 1:
        assert redis.error(name, *["1"] * (abs(arity) - 2)) == error
    if arity > 0:
        assert redis.error(name, *["1"] * arity) == error
