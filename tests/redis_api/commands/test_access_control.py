"""ACL commands: the same replies as a real redis-server, and the same users on every node of a cluster."""

import asyncio
import re

import pytest

from elastickv.config import RedisSettings
from elastickv.kv.keyspace import USERS_KEY
from elastickv.kv.ports import Leader
from elastickv.redis_api.acl.categories import all_commands, categories
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import decode
from tests.kit.clients.socket_client import BlockingClient, connected
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.fakes.store import FakeStore
from tests.kit.references.redis_server import RedisReference

SAME_AS_REDIS = [
    b"ACL WHOAMI\r\nACL USERS\r\nACL LIST\r\nACL CAT\r\nACL CAT nope\r\nACL GETUSER nope\r\nACL\r\nACL NOPE\r\n",
    b"ACL SETUSER a\r\nACL SETUSER b on >x ~k* %R~r* &c* +@read +config|get (~a +get)\r\nACL LIST\r\n",
    b"ACL SETUSER b on >x ~k* (%W~b +set)\r\nACL GETUSER b\r\nHELLO 3 SETNAME x\r\nACL GETUSER b\r\n",
    b"ACL GENPASS x\r\nACL GENPASS 5000\r\nACL GENPASS 0\r\nACL SETUSER\r\nACL LOG x\r\nACL LOG RESET\r\nACL LOG\r\n",
    b"ACL DRYRUN nobody get\r\nACL SETUSER a +get\r\nACL DRYRUN a nope\r\nACL DRYRUN a get\r\nACL SAVE\r\nACL LOAD\r\n",
    b"ACL DELUSER default\r\nACL DELUSER a nope\r\nACL SETUSER c +@nope\r\nACL SETUSER c foo\r\nACL SETUSER c (foo\r\n",
    b"ACL SETUSER c ~* ~a\r\nACL SETUSER c &* &a\r\nACL SETUSER c #abc\r\nACL SETUSER c <abc\r\nACL SETUSER 'a b'\r\n",
    b"ACL SETUSER c +config|get|x\r\nACL SETUSER c +nope|x\r\nACL SETUSER c +config|nope\r\nACL SETUSER c +get|\r\n",
    b"ACL SETUSER d on >pw +@all ~* &*\r\nAUTH d no\r\nAUTH d pw\r\nACL WHOAMI\r\nAUTH nobody x\r\nACL WHOAMI\r\n",
    b"ACL SETUSER d on nopass +get ~a\r\nAUTH d x\r\nPING\r\nRESET\r\nPING\r\n",
    b"ACL SETUSER default +@all -@scripting -flushdb\r\nACL LIST\r\nACL SETUSER default +@all\r\nACL LIST\r\n",
    b"ACL SETUSER e +@all -@all +@write +config -config|get allkeys resetkeys ~x allchannels\r\nACL LIST\r\n",
    b"ACL SETUSER e %RW~a %W~b %R~b ~c ~c &d &d nopass >a >a <a #"
    + b"0" * 64
    + b" !"
    + b"0" * 64
    + b"\r\nACL LIST\r\n",
    *(
        b"DEL kl\r\nRPUSH kl 2 1\r\nACL SETUSER d on nopass +sort +sort_ro " + rules + b"\r\nAUTH d x\r\n"
        b"SORT kl\r\nSORT kl BY w_*\r\nSORT kl BY nosort\r\nSORT kl GET #\r\nSORT_RO kl GET k*\r\nSORT_RO kl BY k*\r\n"
        b"SORT kl GET\r\nSORT kl LIMIT x y BY w_*\r\nSORT kl NOPE BY w_*\r\nSORT kl BY w_* NOPE\r\nSORT no GET w_*\r\n"
        b"SORT kl STORE l GET #\r\nSORT kl STORE kl BY w_*\r\nSORT kl STORE kl\r\n"
        for rules in (
            b"~k*",
            b"%R~k* %W~*",
            b"%R~* %W~k*",
            b"~k* %RW~*",
            b"allkeys",
            b"~k* (+sort %R~*)",
            b"~k* (+get ~*)",
            b"~k* (+sort ~l)",
        )
    ),
    b"ACL CAT string x\r\nACL GENPASS 1 2\r\nACL LOG 1 2\r\nACL DRYRUN a\r\nACL WHOAMI x\r\nACL GETUSER\r\n",
]


@pytest.mark.parametrize("stream", SAME_AS_REDIS, ids=lambda stream: stream[:80].decode())
async def test_same_input_same_output(node: RedisNode, redis_reference: RedisReference, stream: bytes) -> None:
    clean = b"DEL kl\r\nACL DELUSER a b c d e\r\nACL SETUSER default reset on nopass ~* &* +@all\r\n"

    def play(port: int) -> list[bytes]:
        BlockingClient(port).exchange(clean)
        replies = BlockingClient(port).exchange(stream)
        BlockingClient(port).exchange(clean)
        return re.sub(rb"(?s)%7\r\n\$6\r\nserver.*?(?=%7\r\n\$5\r\nflags)", b"", replies).split(
            b"\r\n"
        )  # without HELLO

    expected = await asyncio.to_thread(play, redis_reference.port)
    assert list(map(without_alldbs, await asyncio.to_thread(play, node.port))) == list(map(without_alldbs, expected))


def without_alldbs(line: bytes) -> bytes:
    """Valkey shows this default rule in ACL LIST, which also changes the lengths."""
    return re.sub(rb"^\$\d+$", b"$", line.replace(b" alldbs", b""))


async def test_categories_are_those_of_redis(redis_reference: RedisReference) -> None:
    connection = BlockingClient(redis_reference.port)
    differences = []
    for command in all_commands():
        reply = decode(connection.one(b"COMMAND", b"INFO", command.name.encode()))
        assert isinstance(reply, list)
        info = reply[0]
        if info is None:
            continue
        theirs = {name.decode().lstrip("@") for name in info[6]}
        mine = set(categories(command))
        if mine != theirs:
            differences.append((command.name, sorted(mine - theirs), sorted(theirs - mine)))
    connection.close()
    assert not differences


async def test_the_texts_of_refusals(node: RedisNode) -> None:
    async with connected(node.port) as admin, connected(node.port) as client:
        await admin.ask("ACL SETUSER u on nopass +set +get +subscribe +multi +exec ~a* &ok", "+OK")
        await client.ask("AUTH u x", "+OK")
        for command, text in [
            ("DEL a", b"-NOPERM User u has no permissions to run the 'del' command\r\n"),
            ("CONFIG GET x", b"-NOPERM User u has no permissions to run the 'config|get' command\r\n"),
            ("GET b", b"-NOPERM No permissions to access a key\r\n"),
            ("SUBSCRIBE no", b"-NOPERM No permissions to access a channel\r\n"),
        ]:
            client.send(command)
            assert await client.reader.readline() == text
        client.send("MULTI", "SET a 1", "GET a", "DEL a", "EXEC")
        assert await client.reader.readuntil(b"errors.\r\n") == (
            b"+OK\r\n+QUEUED\r\n+QUEUED\r\n-NOPERM User u has no permissions to run the 'del' command\r\n"
            b"-EXECABORT Transaction discarded because of previous errors.\r\n"
        )
        client.send("MULTI", "SET a 1", "GET a")
        await client.expect("+OK +QUEUED +QUEUED")
        await admin.ask("ACL SETUSER u -get", "+OK")
        client.send("EXEC")
        assert await client.reader.readuntil(b"subcommand\r\n") == (
            b"*2\r\n+OK\r\n-NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC "
            b"call. This command is no longer allowed for the following reason: no permission to execute the command "
            b"or subcommand\r\n"
        )
        admin.send("ACL DRYRUN u get a")
        assert (await admin.reader.readuntil(b"command\r\n")).endswith(
            b"User u has no permissions to run the 'get' command\r\n"
        )
        admin.send("ACL DRYRUN u set b 1")
        assert (await admin.reader.readuntil(b"key\r\n")).endswith(
            b"User u has no permissions to access the 'b' key\r\n"
        )


async def test_acl_log(node: RedisNode) -> None:
    async with connected(node.port) as admin, connected(node.port) as client:
        await admin.ask("ACL SETUSER u on >pw +get +multi +exec ~a", "+OK")
        client.send("AUTH u wrong", "AUTH u pw", "SET a 1", "SET a 2", "GET b", "MULTI", "DEL x", "EXEC")
        await client.reader.readuntil(b"EXECABORT Transaction discarded because of previous errors.\r\n")
        log = await admin.call("ACL", "LOG")
        entries = [dict(zip(entry[::2], entry[1::2], strict=True)) for entry in log]
        seen = [(one[b"reason"], one[b"context"], one[b"object"], one[b"username"], one[b"count"]) for one in entries]
        assert seen == [
            (b"command", b"multi", b"del", b"u", 1),
            (b"key", b"toplevel", b"b", b"u", 1),
            (b"command", b"toplevel", b"set", b"u", 2),
            (b"auth", b"toplevel", b"AUTH", b"u", 1),
        ]
        assert b"user=u " in entries[0][b"client-info"]
        await admin.ask("CONFIG SET acllog-max-len 1", "+OK")
        assert len(node.server.state.audit.entries) == 1
        await admin.ask("ACL LOG RESET", "+OK")
        await admin.ask("ACL LOG", "*0")


async def test_clients_of_deleted_users_are_disconnected(node: RedisNode) -> None:
    async with connected(node.port) as admin, connected(node.port) as client, connected(node.port) as listener:
        await admin.ask("ACL SETUSER u on nopass +@all ~* &*", "+OK")
        await client.ask("AUTH u x", "+OK")
        await listener.ask("AUTH u x", "+OK")
        await listener.ask("SUBSCRIBE c", "*3 $9 subscribe $1 c :1")
        await admin.ask("ACL SETUSER u resetchannels &d", "+OK")
        assert await listener.reader.read(1) == b""
        await client.ask("PING", "+PONG")
        await client.ask("ACL DELUSER u", ":1")
        assert await client.reader.read(1) == b""
        await admin.ask("ACL SETUSER default on >pw", "+OK")
        await admin.ask("PING", "+PONG")
        async with connected(node.port) as late:
            late.send("SET a 1")
            assert await late.reader.readline() == b"-NOAUTH Authentication required.\r\n"
            await admin.ask("ACL SETUSER default nopass", "+OK")
            await late.ask("SET a 1", "+OK")


async def test_a_password_from_the_start() -> None:
    async with RedisNode(settings=RedisSettings(require_pass="pw")) as node, connected(node.port) as client:
        client.send("PING")
        assert await client.reader.readline() == b"-NOAUTH Authentication required.\r\n"
        await client.ask("AUTH pw", "+OK")
        client.send("ACL LIST")
        assert b"user default on sanitize-payload #" in await client.reader.readuntil(b"+@all\r\n")


async def test_users_exist_on_every_node(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as admin, cluster.client("n3") as client, cluster.client("n1") as at_leader:
        await admin.ask("ACL SETUSER u on >pw +get +set +publish ~a* &c", "+OK")
        for one in (client, at_leader):
            await one.ask("AUTH u pw", "+OK")
            await one.ask("SET a 1", "+OK")
            one.send("SET b 1")
            assert await one.reader.readline() == b"-NOPERM No permissions to access a key\r\n"
            one.send(*["SET a 2", "DEL a", "GET a"] * 3)
            for _ in range(3):
                await one.expect("+OK")
                assert await one.reader.readline() == b"-NOPERM User u has no permissions to run the 'del' command\r\n"
                await one.expect("$1 2")
            await one.ask("PUBLISH c x", ":0")
            one.send("PUBLISH d x")
            assert await one.reader.readline() == b"-NOPERM No permissions to access a channel\r\n"
        cluster.lead("n3")
        await client.ask("SET a 3", "+OK")
        await at_leader.ask("GET a", "$1 3")
        at_leader.send("GET b")
        assert await at_leader.reader.readline() == b"-NOPERM No permissions to access a key\r\n"
        await admin.ask("ACL DELUSER u", ":1")
        assert await client.reader.read(1) == b""
        assert await at_leader.reader.read(1) == b""


async def test_requirepass_applies_to_all_nodes(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as client:
        await client.ask("CONFIG SET requirepass pw", "+OK")
    for name in ("n1", "n2", "n3"):
        async with connected(cluster.nodes[name].port) as client:
            client.send("GET a")
            assert (await client.reader.readline()).startswith(b"-NOAUTH")
            await client.ask("AUTH pw", "+OK")
            await client.ask(f"SET a {name}", "+OK")


async def test_a_follower_gets_the_newest_users_before_it_refuses(cluster: RedisCluster) -> None:
    leader, follower = cluster.nodes["n1"].store, cluster.nodes["n2"].store
    leader.followers = []
    asked = 0

    async def barrier(*, timeout: float | None = None) -> None:
        nonlocal asked
        asked += 1
        for key, observer in follower._observers.items():
            observer(leader.engine.data.get(key))

    follower.read_barrier = barrier
    async with cluster.client("n1") as admin, cluster.client("n2") as client:
        await client.ask("PING", "+PONG")
        asked = 0
        await admin.ask("ACL SETUSER u on >pw +ping &*", "+OK")
        await client.ask("AUTH u pw", "+OK")
        assert asked == 1
        await admin.ask("ACL SETUSER u +@all ~*", "+OK")
        await client.ask("PUBLISH c x", ":0")
        assert asked == 2
        await client.ask("SET a 1", "+OK")
        client.send("AUTH u no")
        assert (await client.reader.readline()).startswith(b"-WRONGPASS")
        assert asked == 3


async def test_a_client_sees_its_changes_of_users_at_once(cluster: RedisCluster) -> None:
    follower = cluster.nodes["n2"].store
    asked = 0

    async def barrier(*, timeout: float | None = None) -> None:
        nonlocal asked
        asked += 1

    follower.read_barrier = barrier
    async with cluster.client("n2") as client:
        await client.ask("PING", "+PONG")
        asked = 0
        await client.ask("ACL SETUSER u on >pw", "+OK")
        assert asked == 1
        client.send("ACL SETUSER u off", "SET a 1", "ACL GETUSER nobody", "GET a")
        await client.expect("+OK +OK $-1 $1 1")


async def test_the_flag_applies_to_all_nodes_after_one_has_started() -> None:
    cluster = RedisCluster(RedisSettings(require_pass="first"))
    await cluster.start()

    async def passwords() -> list[set[str]]:
        """Return the accepted passwords of each node, or "" if it needs none."""
        found = []
        for node in cluster.nodes.values():
            async with connected(node.port) as client:
                client.send("PING")
                accepted = {""} if await client.reader.readline() == b"+PONG\r\n" else set()
                for password in () if accepted else ("first", "second", "third"):
                    client.send(f"AUTH {password}")
                    if await client.reader.readline() == b"+OK\r\n":
                        accepted.add(password)
            found.append(accepted)
        return found

    async def hold(password: str) -> None:
        async def everywhere() -> bool:
            return await passwords() == [{password}] * 3

        await eventually(everywhere)

    await hold("first")
    async with connected(cluster.nodes["n2"].port) as client:
        await client.ask("AUTH first", "+OK")
        await client.ask("CONFIG SET requirepass third", "+OK")
    await hold("third")
    for leader in ("n3", "n2", "n1"):  # the flag of the leader does not matter
        cluster.lead(leader)
        assert await passwords() == [{"third"}] * 3
    await cluster.restart("n3", RedisSettings(require_pass="second"))
    await hold("second")
    for leader in ("n2", "n3", "n1"):
        cluster.lead(leader)
        assert await passwords() == [{"second"}] * 3
    async with connected(cluster.nodes["n1"].port) as client:
        await client.ask("AUTH second", "+OK")
        await client.ask("ACL SETUSER default nopass", "+OK")
    await hold("")
    await cluster.restart("n2", RedisSettings(require_pass="second"))
    await hold("second")
    await cluster.stop()


async def test_a_flag_that_cannot_be_sent_to_the_leader_is_logged(caplog: pytest.LogCaptureFixture) -> None:
    store = FakeStore()
    store.change(serving=False, leader=Leader("n9", "10.0.0.9:50051"))
    settings = RedisSettings(require_pass="pw")
    async with RedisNode(settings=settings, store=store, request_timeout=0.05) as node, connected(node.port) as client:
        client.send("PING")
        assert (await client.reader.readline()).startswith(b"-NOAUTH")
        await eventually(lambda: "there is no link with n9" in caplog.text)
    assert caplog.text.count("--redisRequirePass has no effect on other nodes yet") == 1


def test_the_default_rule_for_databases_is_not_stored(client: DirectClient) -> None:
    assert client.run("ACL", "SETUSER", "u", "alldbs", "+@all", "-client|kill", "+select|1") == b"OK"
    assert b"alldbs" not in client.store.view.get(USERS_KEY)


def test_no_command_reaches_a_database_that_is_not_allowed(client: DirectClient, node: RedisNode) -> None:
    """Valkey 9.1 allows some of these."""
    client.run("RPUSH", "list", 1)
    client.run("ACL", "SETUSER", "u", "on", "nopass", "+@all", "~*", "db=1", "(+sort ~list db=0)")
    other = DirectClient(node)
    other.run("AUTH", "u", "x")
    assert b"denied due to insufficient ACL permissions" in other.error("SORT", "list", "GET", "secret*")
    client.run("ACL", "SETUSER", "u", "clearselectors")
    for command in ("COPY list b", "COPY list b DB 1", "MOVE list 1", "DEBUG OBJECT list", "CLUSTER GETKEYSINSLOT 0 1"):
        assert other.error(*command.split()) == b"NOPERM No permissions to access database"
    other.run("SELECT", 1)
    assert other.error("COPY", "a", "b", "REPLACE", "DB", 0) == b"NOPERM No permissions to access database"
    [entry] = client.run("ACL", "LOG", 1)
    assert other.error("SYNC") == b"NOPERM No permissions to access database"
    assert (entry[b"reason"], entry[b"object"]) == (b"database", b"0")
    assert b"acl_access_denied_db:7\r" in client.run("INFO")
