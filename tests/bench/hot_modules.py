"""Shows which modules typical loads execute, to choose the modules that are compiled (pyproject.toml).

    python -m tests.bench.hot_modules

Three uncompiled nodes count the lines that they execute in each module. Each load goes to the leader, and then to a
follower. The table has each module's largest share of the lines of one load, and marks the compiled modules.
"""

import json
import signal
import sys
import tempfile
import tomllib
from collections import Counter
from functools import partial
from pathlib import Path

from tests.bench import dynamodb_load
from tests.bench.applications import bullmq
from tests.bench.releases.cases import CASES, JOB, VALUE, prepare_node
from tests.bench.releases.clients import Clients
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster
from tests.kit.ports import fresh_network

REQUESTS = 160
SHOWN_PERCENT = 1

# On SIGRTMIN, the node writes its counts to the file lines.json beside its data directory, and counts from zero.
_COUNTING_NODE = """
import collections, json, pathlib, signal, sys
import elastickv.app, elastickv.cli
lines = collections.Counter()
def count(frame, event, _):
    lines[frame.f_code.co_filename] += event == "line"
    return count
def report(*_):
    sys.settrace(None)
    file = pathlib.Path(sys.argv[sys.argv.index("--raftDataDir") + 1]).with_name("lines.new")
    file.write_text(json.dumps(lines))
    file.replace(file.with_suffix(".json"))
    lines.clear()
    sys.settrace(count)
signal.signal(signal.SIGRTMIN, report)
sys.exit(elastickv.cli.main())
"""

_INDEX = "FT.CREATE products PREFIX 1 product: SCHEMA title TEXT price NUMERIC color TAG"
_DOCUMENT = '{"jobs":[' + ",".join([JOB] * 10) + '],"visits":0}'
_COMMANDS = {
    "keys": ["MSET a:KEY 1 b:KEY 2", "MGET a:KEY b:KEY", "EXPIRE a:KEY 1000", "EXISTS a:KEY", "DEL a:KEY b:KEY"],
    "transaction": ["WATCH t:KEY", "MULTI", "INCR t:KEY", "EXPIRE t:KEY 1000", "EXEC"],
    "queue": [f"LPUSH queue {VALUE}", f"LPUSH queue {VALUE}", "BRPOP queue 1", "LRANGE queue 0 9"],
    "set": ["SADD members KEY", "SISMEMBER members KEY", "SCARD members"],
    "large hash": [f"HSET fields KEY {VALUE}", "HGET fields KEY"],
    "leaderboard": ["ZADD board 7 KEY", "ZRANK board KEY", "ZRANGE board 0 9 WITHSCORES"],
    "stream": [f"XADD events * text {VALUE}", "XREADGROUP GROUP workers KEY COUNT 1 STREAMS events >"],
    "JSON": [f"JSON.SET j:KEY $ {_DOCUMENT}", "JSON.NUMINCRBY j:KEY $.visits 1", "JSON.GET j:KEY"],
    "indexed hash": ["HSET product:KEY title machine price 7 color red"],
}


def send_commands(commands, node):
    with node.redis(socket_timeout=120) as client:
        for number in range(REQUESTS):
            for command in commands:
                client.execute_command(*command.replace("KEY", f"{node.id}:{number}").split())


def send_requests(requests, pipeline, node):
    clients = Clients(node)
    clients.send(requests, pipeline)
    clients.close()


def loads(leader):
    """Prepare each load, and yield its name and a function that sends it to a node."""
    prepare_node(leader)
    for case in CASES:
        keys = [f"{case.name}:{number}".replace(" ", "") for number in range(REQUESTS * (1 + 4 * (case.pipeline > 1)))]
        for fill in case.fill:
            send_requests([*map(fill, keys)], case.pipeline, leader)
        yield case.name, partial(send_requests, [*map(case.request, keys)], case.pipeline)
    query = {"KeyConditionExpression": "p = :p", "ExpressionAttributeValues": {":p": {"S": "GetItem:0"}}}
    request = dynamodb_load.http("Query", {"TableName": dynamodb_load.TABLE, **query})
    yield "Query", partial(send_requests, [request] * REQUESTS, 1)
    yield "BullMQ", lambda node: bullmq.run((node.ip, 6379), REQUESTS)
    with leader.redis() as client:
        client.xgroup_create("events", "workers", mkstream=True)
        for name, commands in _COMMANDS.items():
            if name == "indexed hash":
                client.execute_command(*_INDEX.split())
            yield name, partial(send_commands, commands)


def executed_lines(cluster):
    """Return the lines that all nodes have executed in each module since the last call."""
    lines = Counter()
    for node in cluster.nodes:
        file = node.data_dir.with_name("lines.json")
        node.process.send_signal(signal.SIGRTMIN)
        cluster.wait_until(file.exists, "the counts of a node", pause=0.01)
        for path, count in json.loads(file.read_text()).items():
            if Path(path).is_relative_to(REPOSITORY / "elastickv"):
                lines[str(Path(path).relative_to(REPOSITORY))] += count
        file.unlink()
    return lines


def main():
    compiled = tomllib.loads((REPOSITORY / "pyproject.toml").read_text())["tool"]["elastickv"]["compiled"]
    largest = dict.fromkeys(compiled, (0.0, ""))
    options = {"base": f"{fresh_network()}11", "executable": [sys.executable, "-c", _COUNTING_NODE], "steady": True}
    with tempfile.TemporaryDirectory() as scratch, LocalCluster(Path(scratch), nodes=3, **options) as cluster:
        cluster.wait_until_ready()
        leader, follower = cluster.wait_for_leader(), cluster.followers()[0]
        for name, send in loads(leader):
            for node, title in (leader, name), (follower, f"{name}, through a follower"):
                executed_lines(cluster)
                send(node)
                lines = executed_lines(cluster)
                total = lines.total()
                for module, count in lines.items():
                    largest[module] = max(largest.get(module, (0.0, "")), (100 * count / total, title))
    for module, (percent, load) in sorted(largest.items(), key=lambda item: item[1], reverse=True):
        if module in compiled or percent >= SHOWN_PERCENT:
            print(f"{percent:5.1f} %  {'compiled' * (module in compiled):8}  {module:60} {load}")


if __name__ == "__main__":
    main()
