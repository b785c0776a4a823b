"""What clients conclude from the versions that a node reports, and from the commands that it does not have."""

import asyncio
from contextlib import closing

import pytest
import redis
from redis.cache import CacheConfig

from elastickv.config import RedisSettings
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import decode
from tests.kit.clients.searching import SearchClient
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import wait_until
from tests.kit.references.redis_server import RedisReference, Server, running_redis_server

CONSTANTS = "return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM, server.SERVER_NAME, server.VALKEY_VERSION}"


def reported(server: DirectClient) -> list[object]:
    lines = server.run("INFO", "server").split()
    hello = server.run("HELLO")
    return [
        [line for line in lines if line.startswith((b"redis_version", b"valkey_version", b"server_name"))],
        [hello[b"server"], hello[b"version"]],
        server.eval(CONSTANTS),
    ]


def test_the_reported_versions() -> None:
    server = DirectClient.alone()
    assert reported(server) == [
        [b"redis_version:7.4.0", b"server_name:valkey", b"valkey_version:9.1.0"],
        [b"redis", b"7.4.0"],
        [b"7.4.0", 0x070400, b"valkey", b"9.1.0"],
    ]


@pytest.mark.parametrize("command", [b"MODULE LIST", b"HELLO 2", b"INFO modules"])
def test_the_module_of_bloom_filters_is_announced(command: bytes) -> None:
    assert b"20802" in SearchClient.alone().encoded(command.split())


async def test_redis_py_turns_on_its_cache_through_a_follower(cluster: RedisCluster) -> None:
    def use() -> None:
        with (
            redis.Redis(port=cluster.ports["n2"], protocol=3, cache_config=CacheConfig()) as client,
            redis.Redis(port=cluster.ports["n3"]) as writer,
        ):
            writer.set("a", "old")
            assert client.get("a") == b"old"
            assert client.get_cache().size == 1
            writer.set("a", "new")
            wait_until(lambda: client.get("a") == b"new", "the cached value is invalidated")

    await asyncio.to_thread(use)


def test_the_zone_of_the_node() -> None:
    server = DirectClient.alone(settings=RedisSettings(availability_zone="eu-1a"))
    assert server.run("HELLO")[b"availability_zone"] == b"eu-1a"
    assert b"\r\navailability_zone:eu-1a\r\n" in server.run("INFO")
    assert b"special characters" in server.error("CONFIG", "SET", "availability-zone", "a\r\nrole:master")
    server.run("CONFIG", "SET", "availability-zone", "")
    assert b"availability_zone" not in server.run("HELLO")


@pytest.mark.parametrize(
    ("command", "reason"),
    [
        ("JSON.GET a $", b"json-and-search yes"),
        ("ft._list", b"json-and-search yes"),
        ("CF.ADD a b", b"cuckoo filters"),
        ("TS.GET a", b"time series"),
        ("VCARD a", b"vector sets"),
        ("ARLEN a", b"arrays"),
        ("HOTKEYS GET", b"`elastickv top`"),
    ],
)
def test_a_refusal_begins_as_on_a_server_without_the_command(
    client: DirectClient, redis_reference: RedisReference, command: str, reason: bytes
) -> None:
    words = command.split()
    with closing(BlockingClient(redis_reference.port)) as valkey:
        unknown = decode(valkey.one(*words)).text
        assert client.ask("COMMAND", "INFO", words[0]) == valkey.one("COMMAND", "INFO", words[0])
    error = client.error(*words)
    assert error.startswith(unknown)
    assert reason in error.removeprefix(unknown)
    assert reason in client.eval_error("return redis.call(unpack(ARGV))", *words)


def test_all_commands_of_the_new_types_of_redis_are_refused_by_name(client: DirectClient) -> None:
    with running_redis_server(server=Server.REDIS_8) as reference, closing(reference.client(protocol=3)) as real:
        docs = real.execute_command("COMMAND DOCS")
    names = [name for name, one in docs.items() if one[b"group"] in (b"array", b"module")]
    assert len(names) > 30
    assert [name for name in names if b"not supported" not in client.error(name)] == []


async def test_redis_py_raises_the_error_of_an_unknown_command(node: RedisNode) -> None:
    def use() -> None:
        with redis.Redis(port=node.port) as client:
            assert client.module_list() == []
            with pytest.raises(redis.ResponseError, match=r"^unknown command 'JSON\.GET'.*json-and-search yes"):
                client.json().get("a")

    await asyncio.to_thread(use)


def test_a_library_may_use_the_name_server(redis: DirectClient) -> None:
    library = "#!lua name=new\nserver.register_function('one', function() return 1 end)"
    assert redis.run("FUNCTION", "LOAD", library) == b"new"
    assert redis.run("FCALL", "one", 0) == 1
