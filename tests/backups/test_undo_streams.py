"""`undo` brings a stream back with everything that clients can see of it."""

from contextlib import asynccontextmanager, nullcontext

import pytest
import redis

from elastickv.redis_api.values.stream import kind
from elastickv.tools.undo import undo
from elastickv.tools.undoing import keys, past
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import calls, examples, large_keys
from tests.kit.clients.resp import words
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import in_thread
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.engine import DictEngine
from tests.kit.fakes.store import FakeStore


class World:
    def __init__(self, node, client, tmp_path, monkeypatch):
        self.store, self.port, self.client, self.path, self.patch = node.store, node.port, client, tmp_path, monkeypatch

    def say(self, line):
        return self.client.execute_command(*line.split())

    def write(self):
        self.say("XADD s 1-1 f v")
        self.say("XCFGSET s IDMP-DURATION 86400 IDMP-MAXSIZE 3")
        added = [self.say(f"XADD s IDMP shop {name} * f v").decode() for name in "abcdb"]
        self.say("XADD s IDMPAUTO bank * f v")
        self.say("XGROUP CREATE s g 0")
        self.say("XREADGROUP GROUP g first STREAMS s >")
        self.say(f"XDEL s {added[3]}")
        self.say(f"XNACK s g FAIL IDS 2 {added[2]} 1-1")
        self.store.clock.advance(5)
        self.say(f"XCLAIM s g second 0 {added[1]} {added[0]}")
        self.store.clock.advance(5)
        self.say("XREADGROUP GROUP g second STREAMS s >")
        self.say("XGROUP CREATECONSUMER s g idle")
        self.say("XADD settings 1-1 f v")
        self.say("XCFGSET settings IDMP-DURATION 100")
        self.say("XADD plain 1-1 f v")
        self.store.clock.advance(5)

    def keep_past(self):
        engine = DictEngine()
        engine.data.update(self.store.view.scan(b"", b""))
        then = past.Past(FakeStore(ManualClock(wall_ms=self.store.clock.wall_ms()), engine).view, "c", self.path)
        self.patch.setattr(past, "opened", lambda *_: nullcontext(then))

    def undo(self):
        """Flush all keys and bring them back."""
        lines = []
        self.keep_past()
        self.say("FLUSHALL")
        code = undo(["backup", "--match", "*", "--redisAddress", f"127.0.0.1:{self.port}"], {}, lines.append)
        assert sorted(self.say("KEYS *")) == [b"plain", b"s", b"settings"]
        return code, "\n".join(lines)

    def shown(self, name):
        """Without the figures about nodes, which do not have the deleted entries any more."""
        reply = self.say(f"XINFO STREAM {name} FULL")
        return {key: value for key, value in zip(reply[::2], reply[1::2], strict=True) if not key.startswith(b"radix")}

    def seen(self):
        return [(self.shown(name), self.say(f"PTTL {name}")) for name in ("s", "settings", "plain")]

    def future(self, name):
        """What later commands find: the order of the pending entries, and which messages are known."""
        lines = [f"XREADGROUP GROUP g third CLAIM 0 STREAMS {name} >", f"XADD {name} IDMPAUTO bank * f v"]
        replies = [self.say(line) for line in lines + [f"XADD {name} IDMP shop {one} * f v" for one in "dcbabd"]]
        return replies[0][0][1], replies[1:]


@pytest.fixture
def world(tmp_path, monkeypatch):
    @asynccontextmanager
    async def running():
        async with RedisNode() as node:
            yield node

    monkeypatch.setattr("signal.signal", lambda *_: None)
    with in_thread(running()) as node, redis.Redis("127.0.0.1", node.port, protocol=2) as client:
        client.response_callbacks.clear()
        made = World(node, client, tmp_path, monkeypatch)
        made.write()
        yield made


@pytest.mark.parametrize("pending_at_once", [5000, 1], ids=["few pending", "many pending"])
def test_a_stream_comes_back_as_it_was(world, monkeypatch, pending_at_once):
    monkeypatch.setattr(kind, "PENDING_AT_ONCE", pending_at_once)
    monkeypatch.setattr(keys, "KEYS_AT_ONCE", 3)
    before = world.seen()
    world.say("COPY s copy")
    future = world.future("copy")
    world.say("DEL copy")
    assert world.undo()[0] == 0
    assert world.seen() == before
    assert world.future("s") == future


@pytest.mark.parametrize("pattern", ["plain", "pl\\ain"])
def test_an_exact_name_is_undone_without_a_scan(world, monkeypatch, pattern):
    world.keep_past()
    world.say("MSET plain 1 new 1")
    monkeypatch.setattr(past, "key_scans", None)
    world.say("ACL SETUSER default -scan")
    words = ["backup", "--match", pattern, "--replace", "--redisAddress", f"127.0.0.1:{world.port}"]
    assert undo(words, {}, print) == 0
    assert (world.say("TYPE plain"), world.say("GET new")) == (b"stream", b"1")


def test_xrestore_names_what_is_wrong(world):
    for line, error in {
        "s IDMP 00 1-1": "64 hexadecimal digits",
        f"s IDMP {'0' * 64} x": "Invalid stream ID",
        "s IDMP a b c": "syntax error",
        "none PENDING g 1-1": "no such key",
        "s PENDING none 1-1": "NOGROUP",
        "s PENDING g 2-2": "not pending",
        "s CONSUMER g none 1 1": "no such consumer",
        "s CONSUMER g first -1 1": "must not be negative",
        "s CONSUMER g first 1 -2": "must not be negative",
    }.items():
        with pytest.raises(redis.ResponseError, match=error):
            world.say(f"XRESTORE {line}")


def test_the_examples_of_xrestore_work():
    """No comparison with another server runs them."""
    client = DirectClient.alone()
    own = [one for one in examples("example", "large") if one.command.name == "xrestore"]
    for call in large_keys(4)["stream"]:
        client.run(*call)
    assert [client.encoded(words(*call)) for one in own for call in calls(one.text, 4)] == [b"+OK\r\n"] * 2


@pytest.mark.parametrize("cause", ["too large", "forbidden", "turned off"])
def test_a_key_that_cannot_be_written_is_named_and_does_not_end_the_undo(world, capsys, cause):
    world.say("CONFIG SET json-and-search yes")
    world.say("JSON.SET bad $ 1" if cause == "turned off" else f"RPUSH bad {'x' * 300_000}")
    world.client.mset({f"key{number}": "v" for number in range(250)})
    world.keep_past()
    world.say("FLUSHALL")
    if cause == "too large":
        world.store.view.most_bytes = 200_000
        world.patch.setattr(keys, "most_bytes", lambda _: 200_000)
    else:
        world.say("CONFIG SET json-and-search no" if cause == "turned off" else "ACL SETUSER default resetkeys ~[kps]*")
    words = ["backup", "--match", "*", "--redisAddress", f"127.0.0.1:{world.port}"]
    for options, code, size in (["--dryRun"], 1, 0), ([], 1, 253), (["--acceptLoss=keys"], 0, 253):
        lines = []
        assert (undo(words + options, {}, lines.append), world.say("DBSIZE")) == (code, size)
        assert sum('loss (keys): the key "bad" of database 0' in line for line in lines) == 1
        assert ("--acceptLoss keys" in capsys.readouterr().err) == bool(code)
        assert "all changes were written" not in lines


def test_a_newer_key_that_cannot_be_deleted_does_not_keep_the_others(world):
    world.keep_past()
    world.say("MSET bad 1 surplus 1")
    world.say("ACL SETUSER default resetkeys ~[ps]*")
    lines = []
    assert undo(["backup", "--match=*", "--replace", f"--redisAddress=127.0.0.1:{world.port}"], {}, lines.append) == 1
    assert (world.say("EXISTS surplus"), 'the key "bad" of database 0 cannot be deleted' in lines[-1]) == (0, True)


def test_an_index_that_comes_back_changed_is_a_loss(world):
    world.say("CONFIG SET json-and-search yes")
    world.say("FT.CREATE books TEMPORARY 3600 PREFIX 1 book: SCHEMA title TEXT")
    world.keep_past()
    world.say("FT.DROPINDEX books")
    words, lines = ["backup", "--match=*", "--dryRun", f"--redisAddress=127.0.0.1:{world.port}"], []
    assert undo(words, {}, lines.append) == 1
    assert lines[-1].startswith("loss (index-details): TEMPORARY 3600 is left out")
    assert undo([*words, "--acceptLoss=index-details"], {}, print) == 0


def test_keys_that_are_evicted_during_an_undo_are_a_loss(world, capsys):
    world.client.mset({f"key{number}": "x" * 100 for number in range(300)})
    world.keep_past()
    world.say("FLUSHALL")
    world.say("CONFIG SET maxmemory 20000 maxmemory-policy allkeys-random")
    code = undo(["backup", "--match", "*", "--redisAddress", f"127.0.0.1:{world.port}"], {}, print)
    assert (code, "loss (keys): the cluster has evicted keys" in capsys.readouterr().out) == (1, True)
