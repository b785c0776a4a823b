"""The fast check of permissions never allows more than the general one, and allows what applications usually send."""

import random

import pytest

from elastickv.redis_api.acl.permissions import denial
from elastickv.redis_api.acl.permits import Permits
from elastickv.redis_api.acl.rules import User, merge_selectors
from elastickv.redis_api.commands import COMMANDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_node import RedisNode

WORDS = [
    *[b"shop:1", b"shop:2", b"shop:", b"shop", b"", b"other", b"a*", b"a\\", b"ab", b"0", b"1", b"1", b"2"],
    *[b"GET", b"SET", b"DB", b"STORE", b"STREAMS", b"FIELDS", b"PERSIST"],
]


def user(rules: str) -> User:
    return User(b"u").changed(merge_selectors(rules.encode().split()))


@pytest.mark.parametrize(
    "rules",
    [
        "~shop:* +@all",
        "~shop:* ~[012] ~[A-Z]* &shop:* +@all -@dangerous",
        "%R~?* %W~shop:* +@all",
        "%W~?* %R~shop:* +@all",
        "~a\\* ~*1 ~s?op* +@read +@write",
        "~* &* +@all db=0",
        "~* &* +@all db=1",
        "~other +@read +select|1 (%R~shop:* +@all) (~?* +set db=1)",
    ],
)
def test_what_is_covered_is_allowed(rules: str) -> None:
    rng = random.Random(rules)
    restricted = user(rules)
    permits = Permits(restricted)
    covered = 0
    for declared in COMMANDS.values():
        for command in (declared, *declared.subcommands.values()):
            for _ in range(12):
                count = command.arity if command.arity > 0 else rng.randint(0, 4) - command.arity
                argv = [command.name.encode(), *rng.choices(rng.sample(WORDS, 3), k=count - 1)]
                database = rng.randrange(2)
                if permits.cover(command, argv, database):
                    covered += 1
                    assert denial(restricted, command, argv, database, 16) is None, argv
    assert covered > 300


@pytest.mark.parametrize(
    "line", ["get shop:1", "get prices:1", "set shop:1 x ex 5", "mset shop:1 x shop:2 y", "eval x 1 shop:1 y", "exec"]
)
def test_usual_commands_are_covered(line: str) -> None:
    permits = Permits(user("~shop:* %R~prices:? +@all -@dangerous db=0"))
    assert permits.cover(COMMANDS[line.split(maxsplit=1)[0]], line.encode().split(), 0)


async def test_each_command_of_a_pipeline_is_checked_with_the_present_rules(node: RedisNode) -> None:
    operator, client = DirectClient(node), DirectClient(node)
    operator.send("ACL SETUSER u on nopass ~shop:* +@all", "RPUSH other a b")
    client.send("AUTH u x")
    refused = b"-NOPERM No permissions to access a key\r\n"
    assert client.send("GET shop:1", "GET secret", "GET shop:2") == b"$-1\r\n" + refused + b"$-1\r\n"
    assert client.send("LPOP other", "LPOP other") == refused * 2
    assert client.send("GET secret") == refused
    operator.send("ACL SETUSER u resetkeys ~secret")
    assert client.send("GET secret") == b"$-1\r\n"
    assert client.send("GET shop:1") == refused
