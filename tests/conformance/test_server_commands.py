"""Commands about the connection and the server answer as on Valkey, at the leader and at a follower of real nodes."""

import re
from collections.abc import Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path

import pytest

from elastickv.redis_api.commands.parameters import PARAMETERS
from tests.conformance.server_comparison import (
    Address,
    Comparison,
    Way,
    compared_commands,
    name_of,
    reasons,
    written_cases,
)
from tests.kit.clients.resp import OK, decode, words
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.eventually import wait_until
from tests.kit.ports import fresh_network
from tests.kit.references.redis_server import running_redis_server

MANUAL = " ".join((Path(__file__).parents[2] / "docs/redis.md").read_text(encoding="utf-8").split())

WAYS = [
    Way("leader", "alone", 2, lower_case=False),
    Way("leader", "alone", 3, lower_case=True),
    Way("leader", "MULTI", 2, lower_case=True),
    Way("leader", "script", 3, lower_case=False),
    Way("follower", "alone", 2, lower_case=True),
    Way("follower", "MULTI", 3, lower_case=False),
    Way("follower", "script", 2, lower_case=True),
]
"""Each context is tried at both places, in both protocols and in both spellings."""

OTHER_DEFAULTS = {
    "appendfsync": "always",
    "appendonly": "yes",
    "auto-aof-rewrite-percentage": "0",
    "cluster-databases": "16",
    "crash-memcheck-enabled": "no",
    "disable-thp": "no",
    "enable-debug-command": "yes",
    "extended-redis-compatibility": "yes",
    "hide-user-data-from-log": "no",
    "jemalloc-bg-thread": "no",
    "repl-backlog-size": "5000",
    "replica-read-only": "no",
    "replica-serve-stale-data": "no",
    "sanitize-dump-payload": "yes",
    "save": "",
    "set-proc-title": "no",
    "shutdown-timeout": "5",
    "slave-read-only": "no",
    "slave-serve-stale-data": "no",
    "syslog-ident": "redis",
}
OF_THE_MACHINE = {"bind", "dir", "port", "maxmemory-clients"}
SET_BY_THE_TESTS = {"save": "3600 1 300 100 60 10000", "enable-debug-command": "no"}
"""Valkey's defaults, which `running_redis_server` changes."""
ONLY_HERE = {"json-and-search", "raft-max-entry-bytes", "rdb-dialect", "search-erase-delay"}
OF_REDIS = {
    "search-default-dialect",
    "search-timeout",
    "dynamic-hz",
    "io-threads-do-reads",
    "stream-idmp-duration",
    "stream-idmp-maxsize",
    "aof-disable-auto-gc",
}

VALUES = ("x", "-1", "0", "1000", "2mb", "2M", "1.5", "+1", "01", "YES", "10%", "5 50", "2147483648", str(2**63 - 1))
OTHER_RANGES = re.compile(r"maxclients|maxmemory-samples|.*log.*-max-len")


@dataclass
class Servers:
    nodes: dict[str, Address]
    valkey: Address
    """A primary with two replicas, which syncs each write."""
    replica: Address
    defaults: dict[str, dict[str, str]]
    """The parameters of the leader, the follower and Valkey after their start."""


def ask(address: Address, *argv: str) -> bytes:
    with closing(BlockingClient(*address)) as client:
        return client.one(*argv)


def parameters(address: Address) -> dict[str, str]:
    texts = [word.decode() for word in decode(ask(address, "CONFIG", "GET", "*"))]
    return dict(zip(texts[::2], texts[1::2], strict=True))


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    with ExitStack() as stack:
        cluster = LocalCluster(tmp_path_factory.mktemp("nodes"), nodes=3, base=f"{fresh_network()}11", forks=True)
        stack.callback(cluster.kill)
        cluster.start_steady()
        valkey = stack.enter_context(running_redis_server()).port, "127.0.0.1"
        defaults = {"valkey": parameters(valkey)}
        assert ask(valkey, "CONFIG", "SET", "appendonly", "yes", "repl-diskless-sync-delay", "0") == OK
        for _ in range(2):
            replica = stack.enter_context(running_redis_server("--replicaof", valkey[1], str(valkey[0])))
        cluster.wait_until_ready()
        chosen = {"leader": cluster.wait_for_leader(), "follower": cluster.followers()[0]}
        nodes = {place: (cluster.ports.redis, node.ip) for place, node in chosen.items()}
        assert ask(nodes["leader"], "CONFIG", "SET", "json-and-search", "no") == OK  # Valkey has no such modules
        wait_until(lambda: parameters(nodes["follower"])["json-and-search"] == "no", "the follower has the setting")
        defaults |= {place: parameters(address) for place, address in nodes.items()}
        for primary in (nodes["leader"], valkey):
            wait_until(lambda at=primary: ask(at, "INFO").count(b"state=online") == 2, "two replicas are connected")
        wait_until(lambda: not re.search(rb"(in_progress|scheduled):1", ask(valkey, "INFO")), "Valkey has its AOF")
        for address in (*nodes.values(), valkey):  # a busy machine makes any command slow
            assert ask(address, "CONFIG", "SET", "slowlog-log-slower-than", "-1") == OK
            assert ask(address, "SLOWLOG", "RESET") == OK
        yield Servers(nodes, valkey, (replica.port, replica.host), defaults)


def test_each_command_has_a_case() -> None:
    called = {name_of(call) for case in written_cases() for call in case.calls}
    assert {command.name for command in compared_commands()} - called == set()


def test_each_accepted_difference_is_in_the_manual() -> None:
    assert [one.documented for one in reasons() if one.documented not in MANUAL] == []
    named = {*OTHER_DEFAULTS, *ONLY_HERE, "maxmemory-clients"}
    assert [name for name in named if f"`{name.replace('slave-', 'replica-')}`" not in MANUAL] == []


def test_a_reason_excuses_only_its_own_difference() -> None:
    comparison = Comparison()
    comparison.add("leader, alone: ACL LIST", "ACL LIST -> *[$user u on]", "ACL LIST -> *[$user u on alldbs]")
    comparison.add(
        "leader, alone: MODULE HELP", "MODULE HELP -> -ERR this server cannot load modules", "MODULE HELP -> *[]"
    )
    assert (comparison.differences, len(comparison.used)) == ([], 2)
    comparison.add("leader, alone: ACL LIST", "ACL LIST -> *[$user u off]", "ACL LIST -> *[$user u on alldbs]")
    comparison.add("leader, alone: MODULE HELP", "MODULE HELP -> -ERR internal error", "MODULE HELP -> *[]")
    assert len(comparison.differences) == 2


def test_each_difference_has_a_reason_and_each_reason_a_difference(servers: Servers) -> None:
    comparison = Comparison()
    for way in WAYS:
        comparison.play(servers.nodes[way.place], servers.valkey, way)
    assert not comparison.differences, "\n".join(comparison.differences)
    assert [one for one in reasons() if one not in comparison.used] == []


@pytest.mark.parametrize("place", ["leader", "follower"])
def test_the_default_of_each_parameter(servers: Servers, place: str) -> None:
    ours, theirs = servers.defaults[place], servers.defaults["valkey"] | SET_BY_THE_TESTS
    assert theirs.keys() - ours.keys() == set()
    assert ours.keys() - theirs.keys() == ONLY_HERE | OF_REDIS
    compared = theirs.keys() - OF_THE_MACHINE
    assert {name: ours[name] for name in compared if ours[name] != theirs[name]} == OTHER_DEFAULTS


def test_each_parameter_accepts_and_refuses_the_same_values(servers: Servers) -> None:
    """docs/redis.md has the parameters whose ranges differ."""

    def replies(address: Address, name: str, values: list[str]) -> list[tuple[str, bytes, bytes]]:
        with closing(BlockingClient(*address)) as client:
            before = decode(client.one("CONFIG", "GET", name))[1]
            found = []
            for value in values:
                reply, shown = client.many([words("CONFIG", "SET", name, value), words("CONFIG", "GET", name)])
                found.append((value, reply, shown if reply == OK else b""))
            assert client.one("CONFIG", "SET", name, before) == OK
            return found

    for name in servers.defaults["valkey"].keys() - {"requirepass"}:
        if PARAMETERS[name].store is None:
            continue
        values = ["x", "1.5", "64"] if OTHER_RANGES.fullmatch(name) else list(VALUES)
        assert replies(servers.nodes["follower"], name, values) == replies(servers.valkey, name, values), name


def test_a_parameter_that_valkey_can_set_accepts_its_own_value(servers: Servers) -> None:
    """Tools write back what they have read."""

    def refused(address: Address) -> set[str]:
        shown = {name: value for name, value in parameters(address).items() if name not in OF_THE_MACHINE}
        with closing(BlockingClient(*address)) as client:
            return {name for name, value in shown.items() if client.one("CONFIG", "SET", name, value) != OK}

    assert refused(servers.nodes["leader"]) - refused(servers.valkey) == set()


def test_wait_counts_the_replicas_of_the_leader_also_at_a_follower(servers: Servers) -> None:
    """A follower has no replicas of its own, like a replica of Valkey. But that refuses WAIT."""

    def replicas(address: Address) -> int:
        return int(re.search(rb"connected_slaves:(\d+)", ask(address, "INFO", "replication"))[1])

    for address in (*servers.nodes.values(), servers.valkey):
        with closing(BlockingClient(*address)) as client:
            assert [client.one("SET", "k", "v"), client.one("WAIT", 2, 0)] == [OK, b":2\r\n"]
            assert [client.one("WAIT", 3, 1), client.one("DEL", "k")] == [b":2\r\n", b":1\r\n"]
    assert replicas(servers.nodes["leader"]) == replicas(servers.valkey) == 2
    assert replicas(servers.nodes["follower"]) == replicas(servers.replica) == 0
    assert ask(servers.replica, "WAIT", "0", "0").startswith(b"-ERR WAIT cannot be used with replica instances")
