"""CLUSTER and other commands of Redis Cluster, for clients in cluster mode (--redisClusterEnabled).

The leader owns all slots, and the other members are its replicas. No node redirects clients: every command works on
every node, with any keys (docs/decisions/0094-sentinel-and-cluster-clients.md). Without cluster mode, all these
commands return the same error as those of Redis.
"""

from __future__ import annotations

import re
from binascii import crc_hqx
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import islice
from typing import Final

from elastickv.redis_api.cluster.topology import Instance, Topology, run_id, topology, with_master
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.arguments import string_to_integer
from elastickv.redis_api.codecs.errors import NO_LEADER, RedisError
from elastickv.redis_api.codecs.replies import OK, Verbatim
from elastickv.redis_api.commands.help import help_lines
from elastickv.redis_api.commands.keys import scan_keys
from elastickv.redis_api.commands.scan_options import cursor, scan_options
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Handler, KeySpec, Reply
from elastickv.redis_api.values import key_scans

SLOTS: Final = 16384

_DISABLED: Final = RedisError(b"ERR This instance has cluster support disabled")
_MANAGED_BY_RAFT: Final = b"ERR Raft manages the members and the leader, and every node serves all slots"
_REFUSAL: Final = _MANAGED_BY_RAFT.decode().partition(" ")[2]
_QUERY_FLAGS: Final = Flag.STALE | Flag.LOCAL
_READ_MODE_FLAGS: Final = _QUERY_FLAGS | Flag.LOADING | Flag.FAST
_ADMIN_FLAGS: Final = Flag.ADMIN | Flag.STALE | Flag.LOCAL


def command(
    name: str, arity: int, flags: Flag = _QUERY_FLAGS, *, categories: tuple[str, ...] = (), refusal: str = ""
) -> Callable[[Handler], Handler]:
    """Declare a command that needs cluster mode."""

    def declare(handler: Handler) -> Handler:
        def run(call: Call) -> Reply:
            if not call.state.settings.cluster_enabled:
                raise _DISABLED
            return handler(call)

        COMMANDS.command(name, arity=arity, flags=flags, group="cluster", categories=categories, refusal=refusal)(run)
        return handler

    return declare


def _refuse(call: Call) -> Reply:
    raise RedisError(_MANAGED_BY_RAFT)


manual("""
    CLUSTER
    A container for Redis Cluster commands.
    since: 3.0.0, complexity: O(1)

    CLUSTER HELP
    Returns helpful text about the different subcommands.
    since: 5.0.0, complexity: O(1)
    help:
    CLUSTER <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    COUNTKEYSINSLOT <slot>
        Return the number of keys in <slot>.
    GETKEYSINSLOT <slot> <count>
        Return the names of at most <count> keys in <slot>.
    GETSLOTMIGRATIONS
        Return an empty list, because slots are never moved.
    INFO
        Return information about the cluster.
    KEYSLOT <key>
        Return the hash slot for <key>.
    MYID
        Return the node id.
    MYSHARDID
        Return the id of the shard, to which all nodes belong.
    NODES
        Return cluster configuration seen by node. Output format:
        <id> <ip:port> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...
    REPLICAS <node-id>
        Return the replicas of the master.
    SHARDS
        Return information about slot range mappings and the nodes associated with them.
    SLOTS
        Return information about slots range mappings. Each range is made of:
        start, end, master and replicas IP addresses, ports and ids
    HELP
        Print this help.

    CLUSTER ADDSLOTS
    since: 3.0.0, complexity: O(1)

    CLUSTER ADDSLOTSRANGE
    since: 7.0.0, complexity: O(1)

    CLUSTER BUMPEPOCH
    since: 3.0.0, complexity: O(1)

    CLUSTER CANCELSLOTMIGRATIONS
    since: 9.0.0

    CLUSTER COUNT-FAILURE-REPORTS
    since: 3.0.0, complexity: O(1)

    CLUSTER DELSLOTS
    since: 3.0.0, complexity: O(1)

    CLUSTER DELSLOTSRANGE
    since: 7.0.0, complexity: O(1)

    CLUSTER FAILOVER
    since: 3.0.0, complexity: O(1)

    CLUSTER FLUSHSLOTS
    since: 3.0.0, complexity: O(1)

    CLUSTER FORGET
    since: 3.0.0, complexity: O(1)

    CLUSTER LINKS
    since: 7.0.0, complexity: O(1)

    CLUSTER MEET
    since: 3.0.0, complexity: O(1)

    CLUSTER MIGRATESLOTS
    since: 9.0.0

    CLUSTER REPLICATE
    since: 3.0.0, complexity: O(1)

    CLUSTER RESET
    since: 3.0.0, complexity: O(1)

    CLUSTER SAVECONFIG
    since: 3.0.0, complexity: O(1)

    CLUSTER SET-CONFIG-EPOCH
    since: 3.0.0, complexity: O(1)

    CLUSTER SETSLOT
    since: 3.0.0, complexity: O(1)

    CLUSTER SLOT-STATS
    since: 8.0.0

    CLUSTER SYNCSLOTS
    since: 9.0.0

    CLUSTER FLUSHSLOT
    since: 9.0.0
""")
command("cluster", -2, Flag.LOCAL)(_refuse)
command("cluster|help", 2, _QUERY_FLAGS | Flag.LOADING)(help_lines)
for _name, _arity, _flags in (
    ("addslots", -3, _ADMIN_FLAGS),
    ("addslotsrange", -4, _ADMIN_FLAGS),
    ("bumpepoch", 2, _ADMIN_FLAGS),
    ("cancelslotmigrations", 2, _ADMIN_FLAGS),
    ("count-failure-reports", 3, _ADMIN_FLAGS),
    ("delslots", -3, _ADMIN_FLAGS),
    ("delslotsrange", -4, _ADMIN_FLAGS),
    ("failover", -2, _ADMIN_FLAGS),
    ("flushslots", 2, _ADMIN_FLAGS),
    ("forget", 3, _ADMIN_FLAGS),
    ("links", 2, _QUERY_FLAGS),
    ("meet", -4, _ADMIN_FLAGS),
    ("migrateslots", -4, _ADMIN_FLAGS),
    ("replicate", -3, _ADMIN_FLAGS),
    ("reset", -2, _ADMIN_FLAGS | Flag.NOSCRIPT),
    ("saveconfig", 2, _ADMIN_FLAGS),
    ("set-config-epoch", 3, _ADMIN_FLAGS),
    ("setslot", -4, _ADMIN_FLAGS),
    ("slot-stats", -4, _QUERY_FLAGS | Flag.LOADING),
    ("syncslots", -3, _ADMIN_FLAGS),
):
    command(f"cluster|{_name}", _arity, _flags, refusal=_REFUSAL)(_refuse)
command("cluster|flushslot", -3, _ADMIN_FLAGS, categories=("keyspace", "write"), refusal=_REFUSAL)(_refuse)


@manual("""
    CLUSTER GETSLOTMIGRATIONS
    Returns an empty list, because slots are never moved.
    since: 9.0.0, complexity: O(1)
    example: CLUSTER GETSLOTMIGRATIONS
""")
@command("cluster|getslotmigrations", 2, _ADMIN_FLAGS)
def getslotmigrations(_: Call) -> Reply:
    return []


@manual("""
    RESTORE-ASKING
    since: 3.0.0
""")
@COMMANDS.command(
    "restore-asking",
    arity=-4,
    flags=Flag.WRITE | Flag.DENYOOM | Flag.LOCAL,
    key_access=("OW UPDATE",),
    group="server",
    categories=("keyspace", "dangerous"),
    refusal="no slots are moved to this server; use RESTORE",
)
def restore_asking(_: Call) -> Reply:
    raise RedisError(b"ERR no slots are moved to this server; use RESTORE")


# the nodes


def _reply_with_master(call: Call, answer: Callable[[Topology, Instance], Reply]) -> Reply:
    """Answer with the topology and the master. Without a master, the error makes the client ask another node."""

    def check(now: Topology) -> Reply:
        if now.master is None:
            raise NO_LEADER
        return answer(now, now.master)

    return with_master(call, check)


@manual("""
    CLUSTER SLOTS
    Returns which node serves the slots, and its replicas.
    since: 3.0.0, complexity: O(N) where N is the number of nodes
    history: 4.0.0 Added node IDs.
    history: 7.0.0 Added additional networking metadata field.
    example: CLUSTER SLOTS
""")
@command("cluster|slots", 2, _QUERY_FLAGS | Flag.LOADING | Flag.SESSION)
def slots(call: Call) -> Reply:
    return _reply_with_master(
        call, lambda now, master: [[0, SLOTS - 1, *(_node(instance) for instance in now.instances if instance.up)]]
    )


def _node(instance: Instance) -> Reply:
    return [instance.host.encode(), instance.port, instance.id.encode(), {}]


@manual("""
    CLUSTER SHARDS
    Returns the slots and the nodes of the cluster.
    since: 7.0.0, complexity: O(N) where N is the number of nodes
    example: CLUSTER SHARDS
""")
@command("cluster|shards", 2, _QUERY_FLAGS | Flag.LOADING | Flag.SESSION)
def shards(call: Call) -> Reply:
    tls = call.state.facts.tls
    ports = [b"port"] if tls is None else [b"tls-port"] if tls.required else [b"port", b"tls-port"]

    def node(instance: Instance, master: Instance) -> Reply:
        return {
            b"id": instance.id.encode(),
            **dict.fromkeys(ports, instance.port),
            b"ip": instance.host.encode(),
            b"endpoint": instance.host.encode(),
            b"role": b"master" if instance is master else b"replica",
            b"replication-offset": instance.offset,
            b"health": b"online" if instance.up else b"fail",
        }

    return _reply_with_master(
        call,
        lambda now, master: [
            {b"slots": [0, SLOTS - 1], b"nodes": [node(instance, master) for instance in now.instances]}
        ],
    )


def _lines(now: Topology, master: Instance) -> Iterator[str]:
    """Yield the line of CLUSTER NODES for each node."""
    for instance in now.instances:
        flags = "master" if instance is master else "slave"
        if instance.id == now.me:
            flags = f"myself,{flags}"
        if not instance.up:
            flags += ",fail"
        of = "-" if instance is master else master.id
        link = "connected" if instance.up else "disconnected"
        line = f"{instance.id} {instance.host}:{instance.port}@{instance.raft_port} {flags} {of} 0 0 {now.term} {link}"
        yield f"{line} 0-{SLOTS - 1}" if instance is master else line


@manual("""
    CLUSTER NODES
    Returns the nodes of the cluster, one per line.
    since: 3.0.0, complexity: O(N) where N is the number of nodes
    example: CLUSTER NODES
""")
@command("cluster|nodes", 2, _QUERY_FLAGS | Flag.LOADING | Flag.SESSION)
def nodes(call: Call) -> Reply:
    """Replicas that are down are left out, as in CLUSTER SLOTS. Lettuce ignores the flag `fail`, and keeps its commands
    for a dead leader for as long as that node is listed."""

    def answer(now: Topology, master: Instance) -> Reply:
        now = replace(now, replicas=tuple(replica for replica in now.replicas if replica.up))
        return Verbatim(b"txt", "".join(f"{line}\n" for line in _lines(now, master)).encode())

    return _reply_with_master(call, answer)


def replicas(call: Call) -> Reply:
    wanted = call.argv[2]

    def answer(now: Topology, master: Instance) -> Reply:
        if wanted not in [instance.id.encode() for instance in now.instances]:
            raise RedisError(b"ERR Unknown node %b" % wanted)
        if wanted != master.id.encode():
            raise RedisError(b"ERR The specified node is not a master")
        return [line.encode() for line in _lines(now, master)][1:]

    return _reply_with_master(call, answer)


manual("""
    CLUSTER REPLICAS node-id
    Lists the replicas of the master.
    since: 5.0.0, complexity: O(N) where N is the number of nodes
    example: CLUSTER REPLICAS {node}

    CLUSTER SLAVES node-id
    Lists the replicas of the master.
    since: 3.0.0, complexity: O(N) where N is the number of nodes
    example: CLUSTER SLAVES {node}
""")
command("cluster|replicas", 3, _ADMIN_FLAGS | Flag.SESSION)(replicas)
command("cluster|slaves", 3, _ADMIN_FLAGS | Flag.SESSION)(replicas)


@manual("""
    CLUSTER INFO
    Returns information about the state of the cluster.
    since: 3.0.0, complexity: O(1)
    example: CLUSTER INFO
""")
@command("cluster|info", 2, _QUERY_FLAGS | Flag.LOADING)
def info(call: Call) -> Reply:
    now = topology(call.state)
    served = 0 if now.master is None else SLOTS
    fields = {
        "cluster_state": "fail" if now.master is None else "ok",
        "cluster_slots_assigned": SLOTS,
        "cluster_slots_ok": served,
        "cluster_slots_pfail": 0,
        "cluster_slots_fail": SLOTS - served,
        "cluster_nodes_pfail": 0,
        "cluster_nodes_fail": sum(not instance.up for instance in now.instances),
        "cluster_voting_nodes_pfail": 0,
        "cluster_voting_nodes_fail": int(now.master is None),  # in Valkey, only masters with slots vote
        "cluster_known_nodes": len(now.instances),
        "cluster_size": 1,
        "cluster_current_epoch": now.term,
        "cluster_my_epoch": now.term,
        # There is no cluster bus.
        "cluster_stats_messages_sent": 0,
        "cluster_stats_messages_received": 0,
        **{
            f"cluster_stats_{kind}bytes_{way}": 0 for kind in ("", "pubsub_", "module_") for way in ("sent", "received")
        },
        "total_cluster_links_buffer_limit_exceeded": 0,
    }
    return Verbatim(b"txt", "".join(f"{name}:{value}\r\n" for name, value in fields.items()).encode())


@manual("""
    CLUSTER MYID
    Returns the ID of this node.
    since: 3.0.0, complexity: O(1)
    example: CLUSTER MYID
""")
@command("cluster|myid", 2, _QUERY_FLAGS | Flag.LOADING)
def myid(call: Call) -> Reply:
    return topology(call.state).me.encode()


@manual("""
    CLUSTER MYSHARDID
    Returns the ID of the shard, to which all nodes belong.
    since: 7.2.0, complexity: O(1)
    example: CLUSTER MYSHARDID
""")
@command("cluster|myshardid", 2, _QUERY_FLAGS | Flag.LOADING)
def myshardid(call: Call) -> Reply:
    """All nodes are in the same shard."""
    return run_id(call.state.control.raft_status().cluster_id).encode()


# keys


def slot_of(key: bytes) -> int:
    """Return the slot of a key. If it contains a part in braces that is not empty, only this part counts."""
    _, opened, rest = key.partition(b"{")
    tag, closed, _ = rest.partition(b"}")
    return crc_hqx(tag if opened and closed and tag else key, 0) % SLOTS


@manual("""
    CLUSTER KEYSLOT key:string
    Returns the hash slot of a key.
    since: 3.0.0, complexity: O(N) where N is the number of bytes in the key
    example: CLUSTER KEYSLOT m1
""")
@COMMANDS.command("cluster|keyslot", arity=3, flags=_QUERY_FLAGS, group="cluster")
def keyslot(call: Call) -> Reply:
    return slot_of(call.argv[2])


def _keys_in(call: Call, slot: int) -> Iterator[bytes]:
    """Yield the keys in a slot. There is no index of slots, so this reads all keys."""
    return (name for name, _ in key_scans.records(call.db) if slot_of(name) == slot)


_READS_KEYS: Final = Flag.READS_DATA | Flag.STALE | Flag.REPEATABLE


@manual("""
    CLUSTER COUNTKEYSINSLOT slot
    Returns the number of keys in a hash slot.
    since: 3.0.0, complexity: O(N) where N is the number of keys in the database
    example (linear): CLUSTER COUNTKEYSINSLOT 1
""")
@command("cluster|countkeysinslot", 3, _READS_KEYS)
def countkeysinslot(call: Call) -> Reply:
    slot = read_integer(call.argv[2])
    if not 0 <= slot < SLOTS:
        raise RedisError(b"ERR Invalid slot")
    return sum(1 for _ in _keys_in(call, slot))


@manual("""
    CLUSTER GETKEYSINSLOT slot count
    Returns the key names in a hash slot.
    since: 3.0.0, complexity: O(N) where N is the number of keys in the database
    example (linear): CLUSTER GETKEYSINSLOT 1 1000
""")
@command("cluster|getkeysinslot", 4, _READS_KEYS)
def getkeysinslot(call: Call) -> Reply:
    slot, most = read_integer(call.argv[2]), read_integer(call.argv[3])
    if not 0 <= slot < SLOTS or most < 0:
        raise RedisError(b"ERR Invalid slot or number of keys")
    return list(islice(_keys_in(call, slot), most))


_CURSOR: Final = re.compile(rb"([^-]*)-\{[^}]*\}-(\d+)").fullmatch
_OUR_CURSOR: Final = b"0-{06S}-%d"
"""Clients send a cursor to the node that has the slot of its hash tag. The leader has all slots, so any tag will do."""


@manual("""
    CLUSTERSCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot]
    Iterates over the keys of all slots, or of one; the cursor 0 begins and ends the iteration.
    since: 9.1.0, complexity: O(1) for every call. O(N) for a complete iteration, where N is the number of keys in all
        slots.
    example: CLUSTERSCAN 0
    large: none
""")
@COMMANDS.command(
    "clusterscan",
    arity=-2,
    flags=Flag.READONLY,
    key_specs=(KeySpec("NOT_KEY", index=1),),
    group="cluster",
    categories=("keyspace",),
)
def clusterscan(call: Call) -> Reply:
    """SCAN with another form of the cursor. With SLOT it reads all keys, too, because there is no index of slots."""
    if not call.state.settings.cluster_enabled:
        raise _DISABLED
    slot, words = _without_slot(call.argv[2:])
    options = scan_options(words, with_type=True)
    at = 0
    if call.argv[1] != b"0":
        found = _CURSOR(call.argv[1])
        if found is None:
            raise RedisError(b"ERR Invalid cursor")
        # The position in a cursor of Valkey means nothing here, so the iteration begins again, as it does there.
        at = cursor(found[2]) if found[1] == b"0" else 0
    following, names = scan_keys(call, at, options)
    if slot is not None:
        names = [name for name in names if slot_of(name) == slot]
    return [_OUR_CURSOR % following if following else b"0", names]


def _without_slot(words: list[bytes]) -> tuple[int | None, list[bytes]]:
    """Return the value of the option SLOT, and the other options."""
    slot = None
    others: list[bytes] = []
    for at in range(0, len(words), 2):
        if words[at].upper() != b"SLOT" or at + 1 == len(words):
            others += words[at : at + 2]
        elif slot is not None:
            raise RedisError(b"ERR SLOT option can only be specified once")
        elif (slot := string_to_integer(words[at + 1])) is None or not 0 <= slot < SLOTS:
            raise RedisError(b"ERR Invalid or out of range slot")
    return slot, others


# connections


@manual("""
    READONLY
    Has no effect, because every node answers reads and writes.
    since: 3.0.0, complexity: O(1)
    example: READONLY

    READWRITE
    Has no effect, because every node answers reads and writes.
    since: 3.0.0, complexity: O(1)
    example: READWRITE

    ASKING
    Accepted for clients in cluster mode; has no effect.
    since: 3.0.0, complexity: O(1)
    example: ASKING
""")
@COMMANDS.command("readonly", arity=1, flags=_READ_MODE_FLAGS, group="cluster", categories=("connection",))
@COMMANDS.command("readwrite", arity=1, flags=_READ_MODE_FLAGS, group="cluster", categories=("connection",))
@command("asking", 1, Flag.LOCAL | Flag.FAST, categories=("connection",))
def accept(_: Call) -> Reply:
    """Every node answers reads and writes of all slots on every connection."""
    return OK
