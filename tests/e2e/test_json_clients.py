"""The JSON clients of redis-py and node-redis use all their commands through a follower."""

import subprocess
from pathlib import Path

import pytest
from redis.commands.json.commands import JSONCommands

from tests.kit import tools

PROGRAMS = Path(__file__).parent / "json_clients"
VALUE = {"n": 1, "on": True, "text": "Zoë", "list": [1, 2], "inner": {"n": 2.5, "nothing": None}}

both_protocols = pytest.mark.parametrize("protocol", [2, 3])


@pytest.fixture(scope="module")
def follower(make_shared_cluster):
    return make_shared_cluster(3).followers()[0]


class Recorded:
    """Notes the names of the methods that are used."""

    def __init__(self, client):
        self.client, self.used = client, set()

    def __getattr__(self, name):
        self.used.add(name)
        return getattr(self.client, name)


def use_documents(json, protocol, directory):
    assert json.set("key", "$", VALUE) is True
    assert json.set("key", "$", 1, nx=True) is None
    assert json.get("key") == VALUE
    assert json.get("key", "$..n", "$.on") == {"$..n": [1, 2.5], "$.on": [True]}
    assert (json.get("key", ".text", no_escape=True), json.get("missing")) == ("Zoë", None)
    assert json.set("other", "$", [1, 2.5], fpha="FP32")
    assert json.mset([("other", "$", {"n": 7}), ("key", "$.new", 0)])
    assert json.mget(["key", "other", "missing"], "$.n") == [[1], [7], None]
    assert json.merge("key", "$", {"new": None, "inner": {"more": 1}})
    assert json.type("key") == {2: "object", 3: ["object"]}[protocol]
    assert json.type("key", "$..n") == {2: ["integer", "number"], 3: [["integer", "number"]]}[protocol]
    assert json.resp("key", ".list") == ["[", 1, 2]
    assert json.debug("MEMORY", "key", "$.list") == [5]
    assert len(json.debug("HELP")) > 1
    (directory / "file.json").write_text("[1]")
    assert json.set_file("from a file", "$", str(directory / "file.json"))
    assert json.set_path("$", str(directory)) == {str(directory / "file.json"): True}
    with pytest.deprecated_call():
        assert json.jsonset("old", ".", 1)
        assert (json.jsonget("old"), json.jsonmget(["old"], ".")) == (1, [1])


def use_members(json, protocol):
    assert (json.objkeys("key"), json.objlen("key", "$.inner")) == (list(VALUE), [3])
    assert json.numincrby("key", "$..n", 2) == [3, 4.5]
    assert json.numincrby("key", ".n", 1) == {2: 4, 3: [4]}[protocol]
    with pytest.deprecated_call():
        assert json.nummultby("key", "$.n", 2) == [8]
    assert (json.toggle("key", "$.on"), json.toggle("key", ".on")) == ([0], True)
    assert (json.strappend("key", "!", "$.text"), json.strlen("key", ".text")) == ([5], 5)
    assert json.arrappend("key", "$.list", "a", {"b": 1}) == [4]
    assert json.arrinsert("key", "$.list", 0, 0) == [5]
    assert json.arrindex("key", "$.list", "a", 1, 4) == [3]
    assert (json.arrpop("key", ".list"), json.arrpop("key", ".list", 0)) == ({"b": 1}, 0)
    assert (json.arrtrim("key", "$.list", 1, -1), json.arrlen("key", "$.list")) == ([2], [2])
    assert (json.clear("key", "$.inner"), json.delete("key", "$.on")) == (1, 1)
    assert json.get("key") == {"n": 8, "text": "Zoë!", "list": [2, "a"], "inner": {}}
    assert json.forget("key") == 1


@both_protocols
def test_redis_py(follower, protocol, tmp_path):
    with follower.redis(protocol=protocol, db=protocol, decode_responses=True) as client:
        json = Recorded(client.json())
        use_documents(json, protocol, tmp_path)
        use_members(json, protocol)
        assert json.used == {name for name in vars(JSONCommands) if not name.startswith("_")}
        transaction = json.pipeline().set("key", "$", [1]).arrappend("key", "$", 2).get("key")
        assert transaction.execute() == [True, [2], [1, 2]]


@both_protocols
def test_node_redis(follower, protocol):
    tools.npm_ci(PROGRAMS)
    command = [tools.node(), PROGRAMS / "node_redis.mjs", *follower.redis_address.split(":"), str(protocol)]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
