"""redis-py with Sentinel and in cluster mode. test_sentinel_and_cluster.py explains what the clients do."""

from __future__ import annotations

import os
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

import redis
from redis.cluster import ClusterNode, LoadBalancingStrategy, RedisCluster
from redis.sentinel import Sentinel

NODES = [(host, int(port)) for host, _, port in (node.partition(":") for node in os.environ["NODES"].split(","))]
OPTIONS: dict[str, Any] = {"socket_timeout": 5.0, "password": os.environ["PASSWORD"] or None}
if os.environ["AUTHORITY"]:
    OPTIONS |= {"ssl": True, "ssl_ca_certs": os.environ["AUTHORITY"]}


def run(name: str, connect: Callable[[], tuple[Any, Any]]) -> None:
    clients = None
    number = 0
    while True:
        try:
            clients = clients or connect()
            writer, reader = clients
            writer.sadd(name, number)
            if not reader.sismember(name, number):
                raise LookupError(f"{number} is missing")
            sys.stdout.write(f"{name} {number}\n")
            sys.stdout.flush()
            number += 1
        except (redis.RedisError, LookupError) as error:
            sys.stderr.write(f"{name} {error!r}\n")
        time.sleep(0.2)


def with_sentinel() -> tuple[Any, Any]:
    sentinel: Any = Sentinel(NODES, sentinel_kwargs=OPTIONS, **OPTIONS)
    return sentinel.master_for("mymaster"), sentinel.slave_for("mymaster")


def in_cluster_mode() -> tuple[Any, Any]:
    nodes = [ClusterNode(host, port) for host, port in NODES]
    balanced = LoadBalancingStrategy.ROUND_ROBIN_REPLICAS
    return (
        RedisCluster(startup_nodes=nodes, **OPTIONS),
        RedisCluster(startup_nodes=nodes, load_balancing_strategy=balanced, **OPTIONS),
    )


threading.Thread(target=run, args=("redis-py-sentinel", with_sentinel)).start()
run("redis-py-cluster", in_cluster_mode)
