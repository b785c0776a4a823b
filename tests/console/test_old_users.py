"""The console of a node whose copy of the users may be old."""

from elastickv.kv.keyspace import USERS_KEY
from elastickv.kv.ports import Leader
from elastickv.redis_api.acl.rules import hash_password
from tests.console.conftest import Browser, Open


async def test_without_a_majority_only_the_page_cluster_works(open_console: Open) -> None:
    browser = await open_console()
    await browser.administer(b"CONFIG", b"SET", b"requirepass", b"secret")
    browser.node.store.change(serving=False, leader=None)
    await browser.log_in()
    status, state = await browser.post("state", seconds=0, is_confirmed=True)
    assert (status, state["notices"], list(state["figures"])) == (200, [], ["n1"])
    for name in browser.console.methods.keys() - {"state"}:
        assert (await browser.post(name))[0] == 503, name
    assert (await browser.get("/console/reports/1")).status == 503


async def test_a_session_ends_with_a_change_that_its_node_has_not_received(browser: Browser) -> None:
    await browser.log_in()
    store = browser.node.store

    async def read_barrier() -> None:
        store._observers[USERS_KEY](b"user default on #%b ~* &* +@all" % hash_password(b"new"))

    assert (await browser.post("slow-log"))[0] == 200
    store.change(serving=False, leader=Leader("n2", "10.0.0.2:50051"))
    store.read_barrier = read_barrier
    assert (await browser.post("slow-log"))[0] == 401
