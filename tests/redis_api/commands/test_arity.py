"""All commands refuse too few and too many arguments. EXEC has another error, because it ends the transaction."""

import pytest

from elastickv.redis_api.commands import COMMANDS
from tests.kit.clients.examples import TURN_ON_MODULES


@pytest.mark.parametrize("name", sorted(COMMANDS.keys() - {"exec"}))
def test_arity(redis, name):
    redis.run(*TURN_ON_MODULES)
    error = b"ERR wrong number of arguments for '%b' command" % name.encode()
    arity = COMMANDS[name].arity
    if abs(arity) > 1:
        assert redis.error(name, *["1"] * (abs(arity) - 2)) == error
    if arity > 0:
        assert redis.error(name, *["1"] * arity) == error
