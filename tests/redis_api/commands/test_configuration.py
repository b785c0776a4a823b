"""CONFIG GET and SET, also for parameters that can only have one value."""

import logging
import re
from dataclasses import replace

import pytest

from elastickv.formats import SUPPORTED
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.commands.parameters import PARAMETERS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import BlockingClient, connected
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.references.redis_server import RedisReference


@pytest.fixture
def server() -> DirectClient:
    return DirectClient.alone()


def test_what_was_read_can_be_set(server: DirectClient) -> None:
    names = [name for name, parameter in PARAMETERS.items() if parameter.parse is not None and not parameter.shared]
    before = server.run("CONFIG", "GET", "*")
    for name in names:
        value = server.run("CONFIG", "GET", name)[name.encode()]
        assert server.run("CONFIG", "SET", name, value) == b"OK", name
    assert server.run("CONFIG", "GET", "*") == before


def test_every_parameter_of_redis_is_known(redis_reference: RedisReference) -> None:
    words = BlockingClient(redis_reference.port).exchange(b"CONFIG GET *\r\n").decode().split("\r\n")[2::2]
    theirs = set(words[::2])
    assert len(theirs) > 150
    assert theirs - set(PARAMETERS) == set()


def test_defaults_of_redis_can_be_set_unless_there_is_a_reason(server: DirectClient) -> None:
    for name, value in (
        ("activerehashing", "yes"),
        ("auto-aof-rewrite-min-size", "64mb"),
        ("appendonly", "YES"),
        ("tls-port", "0"),
    ):
        assert server.run("CONFIG", "SET", name, value) == b"OK", name
    reason = server.error("CONFIG", "SET", "appendfsync", "everysec")
    assert reason.endswith(b"it can only be 'always': every write is on the disks of a majority before it is answered")


def test_the_log_level_is_the_one_of_the_process(server: DirectClient) -> None:
    root = logging.getLogger()
    before = root.level
    try:
        root.setLevel(logging.ERROR)
        assert server.run("CONFIG", "GET", "loglevel") == {b"loglevel": b"warning"}
        assert server.run("CONFIG", "SET", "loglevel", "warning") == b"OK"
        assert root.level == logging.ERROR
        root.setLevel(logging.INFO)
        assert server.run("CONFIG", "GET", "loglevel") == {b"loglevel": b"notice"}
        for name, level in (("debug", logging.DEBUG), ("verbose", logging.INFO), ("nothing", logging.CRITICAL + 1)):
            assert server.run("CONFIG", "SET", "loglevel", name) == b"OK"
            assert server.run("CONFIG", "GET", "loglevel") == {b"loglevel": name.encode()}
            assert root.level == level
        assert server.error("CONFIG", "SET", "loglevel", "loud").endswith(
            b"argument(s) must be one of the following: debug, verbose, notice, warning, nothing"
        )
    finally:
        root.setLevel(before)


async def test_a_parameter_with_two_names_has_one_value() -> None:
    async with RedisNode() as node:
        client = DirectClient(node)
        for name, other in (("listpack", "ziplist"), ("ziplist", "listpack")):
            client.ask("CONFIG", "SET", f"hash-max-{name}-entries", "7")
            client.ask("CONFIG", "SET", "maxmemory", "1gb")
            assert client.ask("CONFIG", "GET", f"hash-max-{other}-entries").endswith(b"$1\r\n7\r\n")
            client.ask("CONFIG", "SET", f"hash-max-{name}-entries", "512")


def test_one_value_only(server: DirectClient) -> None:
    assert server.run("CONFIG", "SET", "save", "", "appendonly", "YES") == b"OK"
    assert server.error("CONFIG", "SET", "timeout", "7", "appendonly", "no") == (
        b"ERR CONFIG SET failed (possibly related to argument 'appendonly') - it can only be 'yes': every"
        b" write is on the disks of a majority before it is answered"
    )
    assert server.state.limits.timeout_seconds == 0
    assert server.error("CONFIG", "SET", "databases", "16") == (
        b"ERR CONFIG SET failed (possibly related to argument 'databases') - can't set immutable config"
    )


def test_latency_tracking_can_be_disabled(server: DirectClient) -> None:
    server.run("SET", "a", "1")
    assert b"latency_percentiles_usec_set" in server.run("INFO", "latencystats")
    assert server.run("CONFIG", "SET", "latency-tracking", "no") == b"OK"
    assert b"latency_percentiles_usec_set" not in server.run("INFO", "latencystats")
    assert not server.run("LATENCY", "HISTOGRAM", "set")
    assert server.run("CONFIG", "GET", "latency-tracking") == {b"latency-tracking": b"no"}
    with pytest.raises(RedisError, match="argument must be 'yes' or 'no'"):
        server.run("CONFIG", "SET", "latency-tracking", "maybe")
    server.run("CONFIG", "SET", "latency-tracking", "yes")
    assert b"latency_percentiles_usec_set" in server.run("INFO", "latencystats")


def test_limits_of_output_are_set_class_by_class(server: DirectClient) -> None:
    name = "client-output-buffer-limit"
    assert server.run("CONFIG", "SET", name, "normal 1mb 0 0 slave 2mb 1mb 20") == b"OK"
    assert server.run("CONFIG", "SET", name, "pubsub 10mb 5mb 30") == b"OK"
    expected = b"normal 1048576 0 0 slave 2097152 1048576 20 pubsub 10485760 5242880 30"
    assert server.run("CONFIG", "GET", name) == {name.encode(): expected}
    for text, reason in (
        ("wrong number", b"Wrong number of arguments in buffer limit configuration."),
        ("master 10mb 10mb 60", b"Invalid client class specified in buffer limit configuration."),
        ("pubsub 10mbs 10mb 60", b"Error in hard, soft or soft_seconds setting in buffer limit configuration."),
        ("pubsub 10mb 10mb 60s", b"Error in hard, soft or soft_seconds setting in buffer limit configuration."),
    ):
        assert server.error("CONFIG", "SET", name, text).endswith(b" - " + reason)
    assert server.run("CONFIG", "GET", name) == {name.encode(): expected}


def test_requirepass_is_the_password_of_the_default_user(server: DirectClient) -> None:
    assert server.run("CONFIG", "SET", "requirepass", "one", "slowlog-log-slower-than", "0") == b"OK"
    assert server.run("CONFIG", "GET", "requirepass") == {b"requirepass": b"one"}
    assert b" nopass " not in server.run("ACL", "LIST")[0]
    assert server.error("AUTH", "two").startswith(b"WRONGPASS")
    assert server.run("AUTH", "one") == b"OK"
    server.run("CONFIG", "SET", "requirepass", "two")
    assert server.error("AUTH", "one").startswith(b"WRONGPASS")
    assert server.run("AUTH", "two") == b"OK"
    assert b"two" not in repr(server.run("SLOWLOG", "GET")).encode()
    server.run("ACL", "SETUSER", "default", "resetpass", ">three")
    assert server.run("CONFIG", "GET", "requirepass") == {b"requirepass": b""}
    server.run("CONFIG", "SET", "requirepass", "")
    assert b" nopass " in server.run("ACL", "LIST")[0]
    assert server.error("AUTH", "two").startswith(b"ERR AUTH <password> called without any password configured")


def ends_of(parameter) -> tuple[str, ...]:
    """The least and the greatest value of a number, from the error for one that is too large."""
    for text in (f"{1 << 40}gb", str(-(1 << 63))):
        try:
            (parameter.parse or str)(text)
        except ValueError as error:
            if found := re.search(r"between (\S+) and (\S+) inclusive", str(error)):
                return found.groups()
    return ()


@pytest.mark.parametrize("end", [0, 1], ids=["least", "greatest"])
async def test_new_clients_are_served_with_all_numbers_at_an_end_of_their_range(end: int) -> None:
    values = {name: ends[end] for name, parameter in PARAMETERS.items() if (ends := ends_of(parameter))}
    assert {"tcp-keepalive", "maxmemory", "list-max-listpack-size", "lua-time-limit"} <= values.keys()
    text = (
        "SET s v EX 100, GET s, APPEND s v, OBJECT FREQ s, HSET h f v, SADD i 1, SADD t m, ZADD z 1 m, RPUSH l a b, "
        "LINSERT l AFTER a c, PFADD p a, XADD x IDMP p 1 * f v, XADD x MAXLEN ~ 1 * f v, XINFO STREAM x, "
        "EVAL return(1) 0, CLIENT TRACKING ON, GET s, SLOWLOG GET, LATENCY LATEST, ACL LOG, INFO ALL, MEMORY STATS"
    )
    commands = text.split(", ")
    commands += [f"{command} {key}" for key in "shitzlpx" for command in ("DUMP", "OBJECT ENCODING", "MEMORY USAGE")]
    async with RedisNode() as node:
        admin = DirectClient(node)
        for name, value in {**values, "maxmemory-policy": "allkeys-lfu"}.items():
            assert admin.ask("CONFIG", "SET", name, value) == b"+OK\r\n", name
        admin.connection.connection_lost(None)
        async with connected(node.port) as client:
            for command in commands:
                assert not isinstance(await client.call(*command.split()), Exception), command


def test_a_new_parameter_can_be_set_only_after_finalize(monkeypatch: pytest.MonkeyPatch) -> None:
    client, name = DirectClient.alone(), "maxmemory-samples"
    monkeypatch.setitem(PARAMETERS, name, replace(PARAMETERS[name], format_version=SUPPORTED.newest))
    client.store.view.format_version = SUPPORTED.newest - 1
    assert b"elastickv finalize" in client.error("CONFIG", "SET", name, 7)
    client.store.view.format_version = SUPPORTED.newest
    assert client.run("CONFIG", "SET", name, 7) == b"OK"
