"""Logins and permissions at a node whose copy of the users is old or missing."""

import asyncio
from contextlib import AsyncExitStack

import hiredis
import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.keyspace import USERS_KEY
from elastickv.redis_api.acl import confirmations
from elastickv.redis_api.acl.confirmations import DIAGNOSIS_SECONDS
from elastickv.redis_api.client import access
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.execution.dispatch import Router
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import NoAnswer, connected
from tests.kit.event_loop import pass_time, until_idle
from tests.kit.eventually import eventually

APP = "ACL SETUSER app on >old ~* &* +@all"


class Lagging:
    """The follower n2, which gets the changes of users only with the answer to a ReadIndex request."""

    def __init__(self, cluster, stack):
        self.cluster, self._stack = cluster, stack
        self.store = cluster.store("n2")
        self.store.read_barrier = self._read_barrier
        cluster.store("n1").followers.remove(self.store)
        self.answers = asyncio.Event()
        self.answers.set()
        self.is_cut_off = False
        self.requests = 0

    async def _read_barrier(self, *, timeout=None):
        self.requests += 1
        await self.answers.wait()
        if self.is_cut_off:
            raise KvError(Fault.NO_QUORUM)
        self.catch_up()

    def catch_up(self):
        self.store._observers[USERS_KEY](self.store.engine.data.get(USERS_KEY))

    def cut_off(self):
        self.is_cut_off = True
        self.store.change(serving=False, leader=None)

    def reconnect(self):
        self.is_cut_off = False
        self.store.change(serving=False, leader=self.cluster.store("n1").leader())

    async def client(self, *commands, node="n2"):
        client = await self._stack.enter_async_context(connected(self.cluster.ports[node]))
        for command in commands:
            assert not await error(client, command)
        return client


@pytest.fixture
async def n2(cluster):
    async with AsyncExitStack() as stack:
        yield Lagging(cluster, stack)


@pytest.fixture
async def admin(n2):
    client = await n2.client(APP, node="n1")
    n2.catch_up()
    return client


async def error(client, command):
    """Return the code of the error, "closed", or "" if the command succeeds."""
    try:
        reply = await client.call(*command.split())
    except NoAnswer as failure:
        return "closed" if type(failure) is NoAnswer else "hung"
    return str(reply).split()[0] if isinstance(reply, hiredis.ReplyError) else ""


@pytest.mark.parametrize("login", ["AUTH app {}", "HELLO 2 AUTH app {}"])
@pytest.mark.parametrize("change", ["SETUSER app resetpass >new", "SETUSER app off", "DELUSER app"])
async def test_an_old_password_opens_no_session(n2, admin, login, change):
    client = await n2.client("PING")
    assert not await error(admin, f"ACL {change}")
    assert await error(client, login.format("old")) == "WRONGPASS"
    assert await error(client, login.format("new")) == ("" if "new" in change else "WRONGPASS")


async def test_auth_in_a_transaction_is_confirmed(n2, admin):
    client = await n2.client("MULTI", "AUTH app old")
    await admin.ask("ACL SETUSER app resetpass", "+OK")
    assert str((await client.call("EXEC"))[0]).startswith("WRONGPASS")


@pytest.mark.parametrize("command", ["GET a", "SET a 1", "PING", "INFO", "PUBLISH a b", "HELLO 3"])
async def test_the_implicit_login_is_confirmed(n2, admin, command):
    await admin.ask("CONFIG SET requirepass new", "+OK")
    assert await error(await n2.client(), command) == "NOAUTH"


async def test_a_client_needs_no_password_as_soon_as_it_is_removed(n2, admin):
    await admin.ask("CONFIG SET requirepass new", "+OK")
    n2.catch_up()
    await admin.ask("ACL SETUSER default nopass", "+OK")
    assert not await error(await n2.client(), "SET a 1")


async def test_open_sessions_survive_a_new_password_as_in_valkey(n2, redis_reference):
    async def replies(port, other_port):
        async with connected(other_port) as admin, connected(port) as idle, connected(port) as app:
            await admin.ask(APP, "+OK")
            await app.ask("AUTH app old", "+OK")
            await admin.ask("ACL SETUSER app resetpass off", "+OK")
            await admin.ask("CONFIG SET requirepass new", "+OK")
            found = [await error(client, "GET a") for client in (idle, app)]
            found += [await error(app, command) for command in ("RESET", "GET a")]
            found += [await error(idle, command) for command in ("PUBLISH a b", "AUTH wrong", "GET a")]
            await admin.ask("ACL SETUSER default nopass", "+OK")
            await admin.ask("ACL DELUSER app", ":1")
            return found

    valkey = await replies(redis_reference.port, redis_reference.port)
    assert await replies(n2.cluster.ports["n2"], n2.cluster.ports["n1"]) == valkey
    assert valkey == ["", "", "", "NOAUTH", "", "WRONGPASS", ""]


LOCAL = ["PUBLISH a b", "SUBSCRIBE a", "MONITOR", "CONFIG GET port", "SLOWLOG GET", "CLIENT LIST", "ACL LOG", "SYNC"]
LOCAL += ["CLIENT KILL ID 1", "CONFIG SET timeout 0", "CLIENT TRACKING OFF", "SHUTDOWN ABORT"]


@pytest.mark.parametrize("command", [*LOCAL, "INFO", "ROLE", "GET a", "SET a 1", "BLPOP a 0"])
async def test_an_old_rule_permits_nothing(n2, admin, command):
    client = await n2.client("AUTH app old")
    await admin.ask("ACL SETUSER app -@all", "+OK")
    assert await error(client, command) == "NOPERM"


async def test_a_transaction_does_not_publish_by_an_old_rule(n2, admin):
    client = await n2.client("AUTH app old", "MULTI", "PUBLISH a b")
    await admin.ask("ACL SETUSER app resetchannels", "+OK")
    assert str((await client.call("EXEC"))[0]).startswith("NOPERM")


async def test_a_read_is_judged_after_its_read_index(n2, admin):
    client = await n2.client("AUTH app old")
    await admin.ask("ACL SETUSER app resetkeys", "+OK")

    def read_locally(read):
        n2.catch_up()
        asyncio.get_running_loop().call_soon(read, True)

    n2.store.read_locally = read_locally
    assert await error(client, "GET a") == "NOPERM"
    assert n2.cluster.nodes["n2"].server.state.stats.forwarded == 0


async def test_a_blocked_client_gets_nothing_by_an_old_rule(n2, admin):
    client = await n2.client("AUTH app old")
    client.send("BLPOP jobs 0")
    await eventually(lambda: bool(n2.cluster.nodes["n1"].server.hub.clients.remote))
    await admin.ask("ACL SETUSER app resetkeys", "+OK")
    await admin.ask("RPUSH jobs secret", ":1")
    assert (await client.reader.readline()).startswith(b"-NOPERM")
    await admin.ask("LLEN jobs", ":1")


@pytest.mark.parametrize("is_cut_off", [False, True])
@pytest.mark.parametrize(
    ("listen", "change", "cause"),
    [
        (["SUBSCRIBE a"], "ACL SETUSER app resetchannels", "PUBLISH a secret"),
        (["HELLO 3", "CLIENT TRACKING ON BCAST"], "ACL DELUSER app", "SET secret 1"),
    ],
)
async def test_no_message_is_delivered_by_an_old_rule(n2, admin, listen, change, cause, is_cut_off):
    client = await n2.client("AUTH app old", *listen)
    n2.is_cut_off = is_cut_off
    assert not await error(admin, change)
    assert not await error(admin, cause)
    assert await asyncio.wait_for(client.reader.read(1), 10) == b""


async def test_other_subscribers_get_their_messages_in_order_after_a_change(n2, admin):
    client = await n2.client("SUBSCRIBE a")
    n2.answers.clear()
    await admin.ask("ACL DELUSER app", ":1")
    for number in range(3):
        await admin.ask(f"PUBLISH a {number}", ":1")
    assert await client.silent()
    n2.answers.set()
    for number in range(3):
        await client.expect(f"*3 $7 message $1 a $1 {number}")
    before = n2.requests
    await admin.ask("PUBLISH a 3", ":1")
    await client.expect("*3 $7 message $1 a $1 3")
    assert n2.requests == before


async def test_withheld_messages_are_limited(n2, admin):
    client = await n2.client("SUBSCRIBE a")
    n2.answers.clear()
    await admin.ask("ACL DELUSER app", ":1")
    for _ in range(3):
        await admin.call("PUBLISH", "a", b"x" * (confirmations.MAX_WITHHELD_BYTES // 2))
    assert await asyncio.wait_for(client.reader.read(1), 10) == b""


@pytest.mark.parametrize("is_cut_off", [False, True])
async def test_monitor_shows_nothing_to_a_deleted_user(n2, admin, is_cut_off):
    other = await n2.client("PING")
    client = await n2.client("AUTH app old", "MONITOR")
    n2.is_cut_off = is_cut_off
    await admin.ask("ACL DELUSER app", ":1")
    await other.ask("SET a secret", "+OK")
    assert await asyncio.wait_for(client.reader.read(1), 10) == b""


async def test_without_a_majority_a_login_opens_only_the_diagnosis(n2, admin):
    await admin.ask("ACL SETUSER app resetpass >new", "+OK")
    n2.cut_off()
    client = await n2.client("AUTH app old", "PING", "INFO", "ROLE", "SENTINEL MASTERS", "CLIENT SETNAME me", "HELLO 2")
    for command in [*LOCAL[:-1], "GET a", "SET a 1"]:
        assert await error(client, command) == "CLUSTERDOWN", command
    assert await error(await n2.client(), "AUTH app new") == "CLUSTERDOWN"
    assert await error(await n2.client(), "AUTH secret") == "CLUSTERDOWN"
    n2.reconnect()
    assert await error(client, "GET a") == "closed"


async def test_a_valid_login_of_an_outage_lasts_once_it_is_confirmed(n2, admin):
    n2.cut_off()
    client = await n2.client("AUTH app old")
    n2.reconnect()
    await client.ask("SET a 1", "+OK")
    await admin.ask("ACL SETUSER app resetpass", "+OK")
    n2.catch_up()
    await client.ask("SET a 2", "+OK")


async def test_a_node_without_data_opens_no_lasting_session(n2, admin):
    await admin.ask("CONFIG SET requirepass new", "+OK")
    n2.catch_up()
    waiting = await n2.client()
    n2.cut_off()
    await until_idle()
    n2.store._observers[USERS_KEY](None)  # it has deleted its state
    clients = [waiting, await n2.client("PING"), await n2.client("RESET")]
    assert [await error(client, "GET a") for client in clients] == ["CLUSTERDOWN"] * 3
    n2.reconnect()
    assert [await error(client, "GET a") for client in clients] == ["NOAUTH"] * 3
    assert [await error(client, "AUTH new") for client in clients] == [""] * 3


async def test_no_node_is_shut_down_without_a_confirmation(n2, admin):
    await admin.ask("CONFIG SET requirepass new", "+OK")
    n2.is_cut_off = True
    client = await n2.client()
    assert await error(client, "SHUTDOWN ABORT") == "CLUSTERDOWN"
    n2.cut_off()
    assert await error(client, "SHUTDOWN ABORT") == "CLUSTERDOWN"


async def test_a_login_waits_for_an_election_but_a_health_check_does_not(n2, admin):
    await admin.ask("ACL SETUSER app >new", "+OK")
    n2.answers.clear()
    client, checker = await n2.client(), await n2.client()
    client.send("AUTH app new")
    checker.send("PING")
    await until_idle()
    await pass_time(DIAGNOSIS_SECONDS)
    await checker.expect("+PONG")
    assert await client.silent()
    n2.answers.set()
    await client.expect("+OK")


async def test_a_follower_that_is_behind_with_other_data_logs_clients_in(n2, admin):
    n2.answers.clear()
    client = await n2.client("AUTH app old", "SET a 1", "PUBLISH a b")
    assert await client.call("GET", "a") == b"1"


async def test_a_new_connection_needs_one_confirmation_and_its_data_commands_none(n2, admin):
    before = n2.requests
    await n2.client("CLIENT SETINFO LIB-NAME test", "SELECT 1", "PING", "SET a 1", "GET a", "MULTI", "INCR a", "EXEC")
    assert n2.requests == before + 1


async def test_a_pipeline_shares_a_confirmation_that_later_commands_cannot_use(n2, admin):
    client = await n2.client("AUTH app old")
    before = n2.requests
    client.send(*["PUBLISH a b"] * 100)
    await client.expect_only(b":0\r\n" * 100)
    assert n2.requests == before + 1
    await admin.ask("ACL SETUSER app -publish", "+OK")
    assert await error(client, "PUBLISH a b") == "NOPERM"


async def test_a_leader_that_cannot_confirm_its_leadership_opens_no_session(node, client):
    client.send(APP)
    node.store.hold_reads, node.store.known_leader = True, None
    late = DirectClient(node)
    assert late.send("AUTH app old") + await late.later() == b"+OK\r\n"
    for command in ("SUBSCRIBE a", "GET a"):
        assert (late.send(command) + await late.later()).startswith(b"-CLUSTERDOWN")
    assert client.send("PUBLISH a b") == b"", "it waits like a read"


def test_the_commands_that_work_without_a_majority_exist_and_are_local():
    routes = Router(COMMANDS).stats
    for name in access._OWN_SESSION | access._DIAGNOSIS:
        assert routes[name].local or routes[name].subroutes, name


@pytest.mark.parametrize("command", ["SET a 1", "PUBLISH a b", "ACL WHOAMI"])
async def test_a_session_ends_although_its_node_has_missed_the_deletion_of_its_user(n2, admin, command):
    for _ in range(2):
        client = await n2.client("AUTH app old", "SET a 0")
        assert not await error(admin, "ACL DELUSER app")
        assert not await error(admin, APP)
        assert await error(client, command) == "closed"


@pytest.mark.parametrize("node", ["n1", "n2"])
async def test_a_session_ends_if_one_transaction_deletes_and_creates_its_user(n2, admin, node):
    client = await n2.client("AUTH app old", node=node)
    await n2.client("MULTI", "ACL DELUSER app", APP, "EXEC", node="n1")
    n2.catch_up()
    assert await error(client, "PING") == "closed"


async def test_a_session_survives_changes_of_its_user_and_deletions_of_others(n2, admin):
    await n2.client("ACL DELUSER app", APP, "ACL SETUSER other", node="n1")
    client = await n2.client("AUTH app old")
    await n2.client("ACL DELUSER other", "ACL SETUSER app reset on >new ~* &* +@all", node="n1")
    for command in "SET a 1", "PUBLISH a b", "SET a 2":
        assert not await error(client, command)


async def test_the_users_of_format_7_have_no_generations(n2, admin):
    store = n2.cluster.store("n1")
    store.view.format_version = 7
    await n2.client("ACL DELUSER app", APP, node="n1")
    assert all(line.startswith(b"user ") for line in store.engine.data[USERS_KEY].split(b"\n"))
