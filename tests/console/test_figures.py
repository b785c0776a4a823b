"""What a node tells the consoles about its load and its keys."""

import asyncio
import time
from typing import Any

import orjson

from elastickv.console.figures import CLIENTS, SAMPLES, NodeFigures, Recorder
from elastickv.console.links import RedisLink
from elastickv.metadata.events import EventLog
from elastickv.observability.durations import Durations
from elastickv.pb import console_pb2 as pb
from tests.console.conftest import Browser
from tests.kit.clients.socket_client import connected


def loads_of(recorder: Recorder) -> list[Any]:
    return [sample[-1] for sample in orjson.loads(orjson.dumps(recorder.last(600)))]


def figures_of(browser: Browser) -> NodeFigures:
    server = browser.node.server
    return NodeFigures(Recorder(browser.node.control, {}), server.state, dict, server.hub.clients, EventLog())


async def test_samples_contain_the_requests_since_the_last_one(browser: Browser) -> None:
    now = round(time.time() * 1000)
    reads, others = Durations(), Durations()
    recorder = Recorder(browser.node.control, {"redis reads": lambda: [reads, others]})
    reads.observe(1000, 3)
    others.observe(1000)
    recorder.take(now)
    recorder.take(now)
    reads.observe(2000)
    recorder.take(now)
    reads.buckets = [0] * len(reads.buckets)  # CONFIG RESETSTAT
    reads.observe(1000)
    recorder.take(now)
    assert loads_of(recorder) == [
        {"redis reads": {"10": 4}},
        {},
        {"redis reads": {"11": 1}},
        {"redis reads": {"10": 2}},
    ]


async def test_samples_are_kept_for_ten_minutes(browser: Browser) -> None:
    now = round(time.time() * 1000)
    recorder = Recorder(browser.node.control, {})
    for number in range(SAMPLES + 1):
        recorder.take(now - 2000 * (SAMPLES - number))
    assert len(recorder.last(10_000)) == SAMPLES
    assert len(recorder.last(0)) == 0


async def test_the_commands_of_the_console_do_not_count_as_load(browser: Browser) -> None:
    stats = browser.node.server.state.stats
    await browser.log_in()
    assert await browser.redis("type", "key") == "none"
    assert await browser.redis("scan", 0) == ["0", []]
    assert stats.reads.count == 0
    async with connected(browser.node.port) as client:
        await client.ask("AUTH secret", "+OK")
        await client.ask("TYPE key", "+none")
    assert stats.reads.count == 2


async def test_keys_that_are_used_often(browser: Browser) -> None:
    state = browser.node.server.state
    await browser.log_in()
    asked = asyncio.create_task(figures_of(browser)(pb.ObserveRequest(hot_keys=True)))
    async with connected(browser.node.port) as client:
        await client.ask("AUTH secret", "+OK")
        while not asked.done():
            client.send("GET often", "MGET often seldom", "PING")
            await browser.redis("type", "only browsed")
            await asyncio.sleep(0.01)
        found = orjson.loads(await asked)["hot_keys"]
    (database, key, times), *others = found["keys"]
    assert (database, key) == (0, "often")
    assert times == found["commands"]
    assert [name for _, name, _ in others] == ["seldom"]
    assert not state.monitors


async def test_of_many_clients_the_largest_are_listed_and_all_can_be_found(browser: Browser) -> None:
    async def clients(text: str) -> Any:
        return orjson.loads(await figures_of(browser)(pb.ObserveRequest(clients=text)))["clients"]

    links = [RedisLink(browser.node.server.hub, f"10.0.0.7:{port}") for port in range(1000, 2000)]
    await links[0].run([[b"AUTH", b"secret"], [b"MULTI"], [b"SET", b"key", b"x" * 100_000]])
    await links[1].run([[b"AUTH", b"secret"], [b"CLIENT", b"SETNAME", b"Shop" * 1000]])
    found = await clients("")
    assert (found["count"], len(found["largest"])) == (1000, CLIENTS)
    assert (found["largest"][0]["address"], found["largest"][0]["memory"] > 100_000) == ("10.0.0.7:1000", True)
    (shop,) = (await clients("sHOP"))["largest"]
    assert (shop["name"], shop["user"], shop["command"]) == ("Shop" * 50, "default", "client|setname")
    assert (await clients(":1500"))["count"] == 1
    for link in links:
        link.close()
