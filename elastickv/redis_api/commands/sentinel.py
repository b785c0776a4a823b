"""SENTINEL: every node answers clients of Redis Sentinel that look for the leader, as a sentinel does.

The replies have the fields of Redis 7.0. Those about the connections and checks of a sentinel have the value that they
have when everything works.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.cluster.topology import Instance, Topology, topology, with_master
from elastickv.redis_api.codecs.errors import NO_LEADER, RedisError
from elastickv.redis_api.codecs.replies import NULL_ARRAY, Simple
from elastickv.redis_api.commands.help import container
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply

# Unlike the commands of a real sentinel, these are not in the ACL categories @admin and @dangerous: they only read, and
# applications need them.
command = partial(
    COMMANDS.command, group="sentinel", flags=Flag.NOSCRIPT | Flag.LOADING | Flag.STALE | Flag.LOCAL | Flag.SESSION
)

_UNKNOWN_MASTER: Final = RedisError(b"ERR No such master with that name")

manual("""
    SENTINEL
    A container for Redis Sentinel commands, with which clients find the leader.
    since: 2.8.4, complexity: Depends on subcommand.

    SENTINEL HELP
    Returns helpful text about the different subcommands.
    since: 6.2.0, complexity: O(1)
    help:
    SENTINEL <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    CKQUORUM <master-name>
        Check if this node can reach a majority of the voters, which is needed to
        elect a leader.
    GET-MASTER-ADDR-BY-NAME <master-name>
        Return the ip and port number of the leader.
    MASTER <master-name>
        Show the state and info of the leader.
    MASTERS
        Show the same for each master name.
    GET-PRIMARY-ADDR-BY-NAME, PRIMARY, PRIMARIES
        Other names of the three subcommands above.
    MYID
        Return the ID of this node.
    REPLICAS <master-name>
        Show a list of the other nodes and their state.
    SENTINELS <master-name>
        Show a list of the nodes that answer as sentinels, without this one.
    HELP
        Print this help.
""")
container("sentinel", group="sentinel")


def _knows(call: Call, name: bytes) -> bool:
    return name.decode("latin-1") in call.state.settings.sentinel_masters


def _named(call: Call) -> str:
    """Return the name of the master in the arguments; raise RedisError if it is not known."""
    if not _knows(call, call.argv[2]):
        raise _UNKNOWN_MASTER
    return call.argv[2].decode()


def _fields(fields: dict[str, object]) -> Reply:
    """Encode a map, whose values are always strings."""
    return {name.encode(): str(value).encode() for name, value in fields.items()}


def _instance(name: str, role: str, instance: Instance) -> dict[str, object]:
    return {
        "name": name,
        "ip": instance.host,
        "port": instance.port,
        "runid": instance.id,
        "flags": role if instance.up else f"s_down,{role},disconnected",
        "link-pending-commands": 0,
        "link-refcount": 1,
        "last-ping-sent": 0,
        "last-ok-ping-reply": 0,
        "last-ping-reply": 0,
        "down-after-milliseconds": 5000,
    }


def _master(call: Call, name: str, now: Topology) -> Reply:
    if now.master is None:
        raise NO_LEADER
    return _fields(
        _instance(name, "master", now.master)
        | {
            "info-refresh": 0,
            "role-reported": "master",
            "role-reported-time": 0,
            "config-epoch": now.term,
            "num-slaves": len(now.replicas),
            "num-other-sentinels": len(now.replicas),
            "quorum": now.quorum,
            "failover-timeout": int(call.state.facts.request_timeout * 1000),
            "parallel-syncs": 1,
        }
    )


@manual("""
    SENTINEL PRIMARIES
    Does the same as SENTINEL MASTERS.
    since: 8.0.0, complexity: O(N) where N is the number of nodes
    example: SENTINEL PRIMARIES

    SENTINEL MASTERS
    Returns the state of the leader, once for each name.
    since: 2.8.4, complexity: O(N) where N is the number of nodes
    example: SENTINEL MASTERS
""")
@command("sentinel|primaries", arity=2)
@command("sentinel|masters", arity=2)
def masters(call: Call) -> Reply:
    """Without a leader, the list is empty, so that the client asks another node."""
    names = call.state.settings.sentinel_masters
    return with_master(call, lambda now: [_master(call, name, now) for name in names if now.master is not None])


@manual("""
    SENTINEL PRIMARY primary-name
    Does the same as SENTINEL MASTER.
    since: 8.0.0, complexity: O(N) where N is the number of nodes
    example: SENTINEL PRIMARY mymaster

    SENTINEL MASTER master-name
    Returns the state of the leader.
    since: 2.8.4, complexity: O(N) where N is the number of nodes
    example: SENTINEL MASTER mymaster
""")
@command("sentinel|primary", arity=3)
@command("sentinel|master", arity=3)
def master(call: Call) -> Reply:
    return with_master(call, partial(_master, call, _named(call)))


@manual("""
    SENTINEL GET-PRIMARY-ADDR-BY-NAME primary-name
    Does the same as SENTINEL GET-MASTER-ADDR-BY-NAME.
    since: 8.0.0, complexity: O(N) where N is the number of nodes
    example: SENTINEL GET-PRIMARY-ADDR-BY-NAME mymaster

    SENTINEL GET-MASTER-ADDR-BY-NAME master-name
    Returns the address of the leader.
    since: 2.8.4, complexity: O(1)
    example: SENTINEL GET-MASTER-ADDR-BY-NAME mymaster
""")
@command("sentinel|get-primary-addr-by-name", arity=3)
@command("sentinel|get-master-addr-by-name", arity=3)
def get_master_addr_by_name(call: Call) -> Reply:
    if not _knows(call, call.argv[2]):
        return NULL_ARRAY
    return with_master(call, _address)


def _address(now: Topology) -> Reply:
    return NULL_ARRAY if now.master is None else [now.master.host.encode(), b"%d" % now.master.port]


@manual("""
    SENTINEL REPLICAS master-name
    Returns the state of the other nodes than the leader.
    since: 5.0.0, complexity: O(N) where N is the number of nodes
    example: SENTINEL REPLICAS mymaster

    SENTINEL SLAVES master-name
    Returns the state of the other nodes than the leader.
    since: 2.8.0, complexity: O(N) where N is the number of nodes
    example: SENTINEL SLAVES mymaster
""")
@command("sentinel|replicas", arity=3)
@command("sentinel|slaves", arity=3)
def replicas(call: Call) -> Reply:
    _named(call)
    return with_master(call, lambda now: [_replica(replica, now.master) for replica in now.replicas])


def _replica(replica: Instance, master: Instance | None) -> Reply:
    return _fields(
        _instance(f"{replica.host}:{replica.port}", "slave", replica)
        | {
            "info-refresh": 0,
            "role-reported": "slave",
            "role-reported-time": 0,
            "master-link-down-time": 0,
            "master-link-status": "err" if master is None or not replica.up else "ok",
            "master-host": "?" if master is None else master.host,
            "master-port": 0 if master is None else master.port,
            "slave-priority": 100,
            "slave-repl-offset": replica.offset,
            "replica-announced": 1,
        }
    )


@manual("""
    SENTINEL SENTINELS master-name
    Returns the other nodes, all of which answer as sentinels.
    since: 2.8.4, complexity: O(N) where N is the number of nodes
    example: SENTINEL SENTINELS mymaster
""")
@command("sentinel|sentinels", arity=3)
def sentinels(call: Call) -> Reply:
    _named(call)
    now = topology(call.state)
    return [
        _fields(
            _instance(instance.id, "sentinel", instance)
            | {"last-hello-message": 0, "voted-leader": "?", "voted-leader-epoch": 0},
        )
        for instance in now.instances
        if instance.id != now.me
    ]


@manual("""
    SENTINEL MYID
    Returns the ID of this node.
    since: 6.2.0, complexity: O(1)
    example: SENTINEL MYID
""")
@command("sentinel|myid", arity=2)
def myid(call: Call) -> Reply:
    return topology(call.state).me.encode()


@manual("""
    SENTINEL CKQUORUM master-name
    Checks whether this node can reach a majority of the voters.
    since: 2.8.4, complexity: O(N) where N is the number of nodes
    example: SENTINEL CKQUORUM mymaster
""")
@command("sentinel|ckquorum", arity=3)
def ckquorum(call: Call) -> Reply:
    """Whether this node can reach a majority, which is necessary to elect a leader."""
    _named(call)
    now = topology(call.state)
    if now.voters_up < now.quorum:
        raise RedisError(
            b"NOQUORUM %d usable Sentinels. Not enough available Sentinels to reach the majority and authorize a "
            b"failover" % now.voters_up
        )
    return Simple(b"OK %d usable Sentinels. Quorum and failover authorization can be reached" % now.voters_up)
