"""Declares all settings of a node and their flags, in one frozen dataclass per package.

Durations are in seconds (float), sizes in bytes. Defaults are written as an operator would write them. `load` sets the
fields without a flag, and checks the settings that depend on each other.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from elastickv.config.flags import flag
from elastickv.config.groups import RAFT_GROUP, SHARD_RANGES, RaftGroup, ShardRange
from elastickv.config.kinds import (
    ADDRESS_MAP,
    ADVERTISED_ADDRESS,
    BOOLEAN,
    FALSE_WORDS,
    LISTEN_ADDRESS,
    MEMBERS,
    NAMES,
    NODE_ID,
    OPTIONAL_LISTEN_ADDRESS,
    OPTIONAL_PATH,
    OUTPUT_LIMITS,
    PATH,
    STRING,
    TRUE_WORDS,
    ZONE,
    ZONES,
    Address,
    Member,
    OutputLimits,
    choice,
    duration,
    integer,
    optional,
    size,
    whole,
)
from elastickv.problems import Code, Problem

SINGLE_NODE_ID = "n1"


@dataclass(frozen=True, slots=True)
class RaftSettings:
    """Cluster and replication"""

    id: str = flag(
        "raftId",
        NODE_ID,
        "",
        f"ID of this node; required when other nodes are configured, otherwise {SINGLE_NODE_ID}",
    )
    data_dir: Path = flag(
        "raftDataDir", PATH, "data/", "data directory; only a node with the ID that created the directory can use it"
    )
    bootstrap: bool = flag(
        "raftBootstrap",
        BOOLEAN,
        "false",
        "create a cluster with the members in --raftBootstrapMembers, or with only this node if that list is empty. "
        "Several nodes, or all nodes, may have this flag with the same list and release, and still create exactly "
        "one cluster. A node that already has data ignores this flag, so it may stay on the command line. A node "
        "that has no --raftId, no members and no address maps always creates its own cluster",
    )
    bootstrap_members: tuple[Member, ...] = flag(
        "raftBootstrapMembers",
        MEMBERS,
        "",
        "the initial voters for --raftBootstrap; the list must contain this node with its --address",
    )
    redis_map: Mapping[str, str] = flag(
        "raftRedisMap",
        ADDRESS_MAP,
        "",
        "Redis address of each member, by its Raft address, as Sentinel and Cluster clients "
        "should use it. Members announce their --redisAddress themselves, so this flag is needed only when "
        "addresses are translated (NAT)",
    )
    dynamo_map: Mapping[str, str] = flag(
        "raftDynamoMap",
        ADDRESS_MAP,
        "",
        "DynamoDB address of each member, by its Raft address. This node announces its own entry instead of its "
        "--dynamoAddress, and `elastickv status --json` shows it. Followers do not need it, because they forward "
        "requests to the leader's Raft address",
    )
    zone: str = flag(
        "zone",
        ZONE,
        "",
        "name of this node's failure domain, such as a rack, an availability zone or a site. `elastickv status` then "
        "says whether the cluster survives the loss of each zone",
    )
    leader_zones: tuple[str, ...] = flag(
        "leaderZones",
        ZONES,
        "",
        "the zones that should have the leader, the most preferred zone first; give all nodes the same list. The "
        "leadership returns to a voter in a preferred zone when that voter has been ready and has reached a majority "
        "for 10 times --electionTimeout",
    )
    heartbeat_interval: float = flag(
        "heartbeatInterval",
        duration(least=0.01, most=60),
        "100ms",
        "how often the leader sends heartbeats. With 270 ms or more, reads in an idle cluster have to wait for a "
        "round trip between the nodes",
    )
    election_timeout: float = flag(
        "electionTimeout",
        duration(least=0.05, most=600),
        "1s",
        "a follower starts an election when it has received nothing from a leader for this duration. The value must "
        "be at least 3 times --heartbeatInterval, and less than 300ms counts as 300ms. If the leader's process has "
        "ended, a follower starts an election after only 0.3 s",
    )
    lease_reads: bool = flag(
        "raftLeaseReads",
        BOOLEAN,
        "false",
        "let the leader answer reads while it has a lease, instead of having a majority confirm each read (ReadIndex). "
        "Use this only on machines that are never paused, saved or migrated: the clocks of a virtual machine may "
        "stop, so a former leader could answer with stale values",
    )
    minority_delay: float = flag(
        "raftMinorityDelay",
        duration(least=0, most=0.02),
        "3ms",
        "while writes follow each other faster than this, the leader sends them immediately only to the fastest "
        "majority, and in batches to the other followers, which saves CPU time and calls of fsync. If a follower in "
        "that majority slows down, a write is delayed by at most this duration. 0 sends every write to all followers "
        "immediately",
    )
    max_clock_offset: float = flag(
        "maxClockOffset",
        duration(least=0.01, most=60),
        "500ms",
        "how much the wall clocks of the members may differ; a clock that differs more is reported and ignored",
    )
    max_append_bytes: int = flag(
        "raftMaxAppendBytes",
        size(least=1 << 10, most=64 << 20),
        "1mb",
        "size of the log entries that are sent to a follower in one message; a single larger entry is sent alone",
    )
    max_entry_bytes: int = flag(
        "raftMaxEntryBytes",
        size(least=4 << 20, most=768 << 20),
        "32mb",
        "limit for the data that one command, transaction or script writes, because this data becomes one log entry; "
        "this also limits the value of a Redis SET. A large entry needs several times its size in memory, and delays "
        "other requests while it is sent",
    )
    max_inflight_bytes: int = flag(
        "raftMaxInflightBytes",
        size(least=1 << 20, most=64 << 20),
        "16mb",
        "limit for the size of the log entries that a follower has not acknowledged yet; the entry that reaches the "
        "limit is still sent. While this much data is not committed, further writes of Redis clients wait, but reads "
        "do not",
    )
    snapshot_entries: int = flag(
        "raftSnapshotEntries",
        integer(least=100, most=10**9),
        "10000",
        "number of applied entries after which the Raft log is truncated",
    )
    log_retain: int | None = flag(
        "raftLogRetain",
        optional(integer(least=0, most=10**9)),
        "",
        "number of applied entries that stay in the Raft log, so that a follower that lags needs no snapshot. Without "
        "this flag: 5000, and up to two million while a member lacks them",
    )
    log_retain_bytes: int | None = flag(
        "raftLogRetainBytes",
        optional(size(least=0, most=1 << 40)),
        "",
        "size of the applied entries that stay in the Raft log; the lower of this limit and --raftLogRetain applies. "
        "Without this flag: 64mb, and while a member lacks them up to half the size of the data, but at most 4gb and "
        "a quarter of the spare disk space",
    )

    @property
    def named_members(self) -> list[tuple[str, Address]]:
        """Pairs of a flag's name and a Raft address that the flag lists."""
        found = [("raftBootstrapMembers", member.address) for member in self.bootstrap_members if self.bootstrap]
        for name, addresses in (("raftRedisMap", self.redis_map), ("raftDynamoMap", self.dynamo_map)):
            found += [(name, ADVERTISED_ADDRESS.parse(address)) for address in addresses]
        return found


@dataclass(frozen=True, slots=True)
class GrpcSettings:
    """gRPC listener"""

    address: Address = flag(
        "address",
        ADVERTISED_ADDRESS,
        "localhost:50051",
        "address of the gRPC listener, which is also the Raft address at which the other members reach this node",
    )
    group: RaftGroup | None = flag(
        "raftGroups",
        RAFT_GROUP,
        "",
        "ID of the cluster's only Raft group (1 without this flag), and the address of this node in that group. This "
        "address is the default of --address, and the two must be equal. Several groups are refused",
    )
    ranges: tuple[ShardRange, ...] = flag(
        "shardRanges",
        SHARD_RANGES,
        "",
        "the key ranges that the gRPC service Distribution reports, such as `:m=1,m:=1`. The ranges must belong to "
        "the only Raft group, and together cover every key exactly once",
    )
    max_message_bytes: int = flag(
        "grpcMaxMessageBytes",
        size(least=4 << 20, most=(1 << 31) - 1),
        "64mb",
        "size limit for a gRPC message, received or sent",
    )
    max_concurrent_requests: int = flag(
        "grpcMaxConcurrentRequests",
        integer(least=16, most=10**6),
        "1024",
        "limit for concurrent requests to each of the services RawKV, TransactionalKV and Distribution; further "
        "requests are refused with RESOURCE_EXHAUSTED",
    )
    trust_members: bool = flag(
        "grpcTrustMembers",
        BOOLEAN,
        "true",
        "while the cluster has no passwords, access keys, tokens or required client certificates, let clients on the "
        "machines of the members change the cluster without the cluster secret; set this to false if a proxy on one "
        "of these machines forwards requests from other machines",
    )
    tokens_file: Path | None = flag(
        "grpcTokensFile",
        OPTIONAL_PATH,
        "",
        "file with the tokens of gRPC clients, as lines of the form `token role`; the roles are read, write and admin. "
        "With this flag, RawKV and TransactionalKV need a token, or a certificate with the name "
        "<role>.<tlsNodeName>. A node that receives SIGHUP reads the file again",
    )
    raw_max_value_bytes: int = flag(
        "rawMaxValueBytes",
        size(least=1 << 10, most=1 << 30),
        "16mb",
        "largest value that RawKV and TransactionalKV accept",
    )
    raw_retention: float = flag(
        "rawRetention",
        duration(least=0),
        "30m",
        "how far in the past the timestamps of reads and transactions of RawKV and TransactionalKV may be",
    )

    @property
    def group_id(self) -> int:
        return self.group.id if self.group else 1

    @property
    def routes(self) -> tuple[ShardRange, ...]:
        return self.ranges or (ShardRange(b"", b"", self.group_id),)


@dataclass(frozen=True, slots=True)
class RedisSettings:
    """Redis listener"""

    address: Address = flag("redisAddress", LISTEN_ADDRESS, "localhost:6379", "Redis listener")
    require_pass: str = flag(
        "redisRequirePass",
        STRING,
        "",
        "password of the default user on all nodes; it takes effect as soon as one node starts with this password. "
        "Every user of the machine can see command lines, so prefer --redisRequirePassFile",
        secret=True,
    )
    """One password per line."""
    require_pass_file: Path | None = flag(
        "redisRequirePassFile",
        OPTIONAL_PATH,
        "",
        "file with the password of the default user. Further lines contain further valid passwords, such as the "
        "previous password until all clients have the new password. A node that receives SIGHUP reads the file again",
    )
    max_clients: int = flag(
        "redisMaxClients", integer(least=1, most=10**6), "10000", "limit for the number of Redis clients of this node"
    )
    databases: int = flag("redisDatabases", integer(least=1, most=1 << 14), "16", "number of databases for SELECT")
    proto_max_bulk_len: int = flag(
        "redisProtoMaxBulkLen",
        size(least=1 << 20, most=1 << 40),
        "512mb",
        "size limit for a single argument of a command",
    )
    client_query_buffer_limit: int = flag(
        "redisClientQueryBufferLimit",
        size(least=1 << 20, most=1 << 40),
        "1gb",
        "limit for the unprocessed input of a connection",
    )
    client_output_buffer_limit: OutputLimits = flag(
        "redisClientOutputBufferLimit",
        OUTPUT_LIMITS,
        "normal 0 0 0 replica 256mb 64mb 60 pubsub 32mb 8mb 60",
        "limits at which a client that does not read its replies is disconnected, as in redis.conf: the hard limit, "
        "the soft limit, and for how many seconds the client may exceed the soft limit; 0 is no limit",
    )
    timeout: int = flag(
        "redisTimeout",
        whole("seconds", most=10**9),
        "0",
        "idle seconds after which a connection is closed; 0 is never",
    )
    tcp_keepalive: int = flag(
        "redisTcpKeepalive",
        whole("seconds", most=10**6),
        "300",
        "idle seconds after which TCP keepalive probes are sent, or 2 while a client is blocked; 0 is never, also for "
        "blocked clients, and more than 32767 counts as 32767",
    )
    busy_reply_threshold: int = flag(
        "redisBusyReplyThreshold",
        whole("milliseconds", most=10**9),
        "5000",
        "milliseconds after which a running script can be killed and other clients get BUSY errors, as in redis.conf",
    )
    script_memory: int | None = flag(
        "redisScriptMemory",
        optional(size(least=16 << 20, most=1 << 36)),
        "",
        "memory limit for all scripts and functions together; while they use more than half of this limit, they "
        "cannot call commands. Without this flag: 256mb, or an eighth of the memory if that is less",
    )
    sentinel_masters: tuple[str, ...] = flag(
        "redisSentinelMasters",
        NAMES,
        "mymaster",
        "master names under which clients that use Redis Sentinel find the leader; with an empty list, they do not "
        "find it",
    )
    cluster_enabled: bool = flag(
        "redisClusterEnabled",
        BOOLEAN,
        "false",
        "answer as a node of a Redis Cluster, for clients in cluster mode; other clients can still connect",
    )
    cluster_wide_clients: bool = flag(
        "redisClusterWideClients",
        BOOLEAN,
        "true",
        "let CLIENT LIST, CLIENT KILL and CLIENT UNBLOCK cover the clients of all nodes, not only those of this node",
    )
    availability_zone: str = flag(
        "redisAvailabilityZone",
        STRING,
        "",
        "zone that this node reports in INFO and HELLO, for clients that prefer to read in their own zone. Without "
        "this flag: the value of --zone",
    )


@dataclass(frozen=True, slots=True)
class DynamoSettings:
    """DynamoDB listener"""

    address: Address = flag("dynamoAddress", LISTEN_ADDRESS, "localhost:8000", "DynamoDB listener")
    credentials_file: Path | None = flag(
        "dynamoCredentialsFile",
        OPTIONAL_PATH,
        "",
        "file with lines of `accessKeyId secretAccessKey [sessionToken]`, or an AWS credentials file; give every "
        "node the same file. Requests must be signed (Signature Version 4) with one of these credentials, which have "
        "all permissions, or with an access key that is stored in the cluster. If neither exists, no signature is "
        "required. A node that receives SIGHUP reads the file again",
    )
    max_connections: int = flag(
        "dynamoMaxConnections",
        integer(least=1, most=10**6),
        "10000",
        "limit for the number of DynamoDB connections; further connections are closed immediately",
    )
    idle_timeout: float = flag(
        "dynamoIdleTimeout",
        duration(least=0, most=10**6),
        "5m",
        "idle time after which a connection is closed; 0 is never",
    )
    receive_timeout: float = flag(
        "dynamoReceiveTimeout",
        duration(least=0.1, most=10**6),
        "1m",
        "how long a client may take to send a whole request; after that its connection is closed",
    )
    max_unfinished_bytes: int = flag(
        "dynamoMaxUnfinishedBytes",
        size(least=16 << 20, most=1 << 40),
        "128mb",
        "memory limit for incompletely received requests of all connections together; when it is exceeded, the largest "
        "request gets a ProvisionedThroughputExceededException",
    )


@dataclass(frozen=True, slots=True)
class MetricsSettings:
    """Metrics and health"""

    address: Address | None = flag(
        "metricsAddress",
        OPTIONAL_LISTEN_ADDRESS,
        "localhost:9090",
        "listener for the web console, /metrics, /livez and /readyz. An address other than loopback requires a "
        "token, and an empty address disables the listener",
    )
    token: str = flag(
        "metricsToken",
        STRING,
        "",
        "bearer token for /metrics. Every user of the machine can see command lines, so prefer --metricsTokenFile",
        secret=True,
    )
    token_file: Path | None = flag(
        "metricsTokenFile",
        OPTIONAL_PATH,
        "",
        "file whose first line that is not a comment is the token. A node that receives SIGHUP reads it again",
    )
    console: bool = flag(
        "console",
        BOOLEAN,
        "true",
        "serve the web console at --metricsAddress; see docs/console.md for who may use it",
    )
    address_given: bool = False
    """The operator set the address. Then the node does not start when the port is in use. When the default port is in
    use, such as by another node on the same machine, the node only logs a warning."""


@dataclass(frozen=True, slots=True)
class TlsSettings:
    """TLS"""

    mode: str = flag(
        "tls",
        choice("off", "allow", "prefer", "require", off=FALSE_WORDS),
        "off",
        "allow: every port accepts clients with and without TLS; prefer: this node also uses TLS when it connects to "
        "other nodes; require: connections without TLS are refused. To turn TLS on in a running cluster, restart all "
        "nodes with allow, then with prefer, and then with require; to turn it off, go the other way",
    )
    cert_file: Path | None = flag(
        "tlsCertFile",
        OPTIONAL_PATH,
        "",
        "certificate of this node, followed by any intermediate certificates (PEM). Its DNS names must include the "
        "node ID and --tlsNodeName, and its other names are the addresses that clients use. A node that receives "
        "SIGHUP reads this file, --tlsKeyFile and --tlsCaFile again",
    )
    key_file: Path | None = flag("tlsKeyFile", OPTIONAL_PATH, "", "private key of the certificate (PEM)")
    ca_file: Path | None = flag("tlsCaFile", OPTIONAL_PATH, "", "CA certificates that this node trusts (PEM)")
    node_name: str = flag(
        "tlsNodeName",
        STRING,
        "elastickv-node",
        "DNS name that is in the certificate of every node of this cluster, and in no other certificate. A node "
        "accepts another node only if its certificate has this name",
    )
    auth_clients: str = flag(
        "tlsAuthClients",
        choice("no", "optional", "yes", no=FALSE_WORDS, yes=TRUE_WORDS),
        "no",
        "whether clients need a certificate, as with tls-auth-clients in redis.conf. Nodes always need a certificate",
    )
    remote_clients: bool = flag(
        "remoteClients",
        BOOLEAN,
        "false",
        "declare that clients connect from machines other than the members. The only effect is a warning while --tls "
        "is off. The playbooks set this flag if elastickv_firewall_client_networks is not empty",
    )

    @property
    def files(self) -> tuple[Path, Path, Path] | None:
        """The certificate, its key and the authorities; None without TLS."""
        if self.mode == "off" or self.cert_file is None or self.key_file is None or self.ca_file is None:
            return None
        return self.cert_file, self.key_file, self.ca_file


@dataclass(frozen=True, slots=True)
class StorageSettings:
    """Storage"""

    encrypted_disk: bool = flag(
        "encryptedDisk",
        BOOLEAN,
        "false",
        "declare that the disk of --raftDataDir is encrypted, for example with LUKS; this flag encrypts nothing. "
        "DynamoDB tables can have server-side encryption only if every member has this flag or fscrypt",
    )
    flush_interval: float | None = flag(
        "storageFlushInterval",
        optional(duration(least=0.005, most=60)),
        "",
        "how long applied changes may stay in memory before they are written to the database file; they are already "
        "on disk in the Raft log. Without this flag: 5s, but up to 5m while writes continue and the write buffer "
        "(--storageMemtableBytes) may be larger than 32mb",
    )
    memtable_bytes: int | None = flag(
        "storageMemtableBytes",
        optional(size(least=1 << 20, most=1 << 36)),
        "",
        "size of the write buffer: applied changes are written to the database file before --storageFlushInterval "
        "when they reach this size in memory, or their log entries reach twice this size. Without this flag, the "
        "base size is 32mb or 1/64 of the memory, whichever is less, and the buffer grows to half the size of the "
        "database file, but to at most 256mb and 1/16 of the memory. When the disk is so slow that twice the base "
        "size is waiting to be written, writes slow down, so that a node holds at most eight times the base size",
    )
    compare_interval: float = flag(
        "storageCompareInterval",
        duration(least=0, most=365 * 86400),
        "24h",
        "how often the members read and compare all their data, so that a damaged copy is found and repaired; 0 "
        "turns the comparisons off. Only the leader's value counts",
    )
    map_bytes: int = flag(
        "storageMapBytes",
        size(least=16 << 20, most=1 << 44),
        "1024gb",
        "virtual address space that is reserved for the database file. This space uses neither memory nor disk until "
        "it is filled. If the system allows less, the node reserves less and enlarges the reservation as needed",
    )
    reserve_bytes: int = flag(
        "storageReserveBytes",
        size(least=0, most=1 << 44),
        "64mb",
        "the reserve: when less disk space than this is free, requests that add data are refused, but requests that "
        "remove data still work, for which they need at least 4mb. The reserve is at most a quarter of the disk",
    )
    compression: bool = flag(
        "storageCompression",
        BOOLEAN,
        "true",
        "compress the records that this node writes to its database file, from format version 7 on. Records that are "
        "compressed already stay readable without it",
    )


@dataclass(frozen=True, slots=True)
class LogSettings:
    """Logging"""

    format: str = flag(
        "logFormat",
        choice("auto", "text", "json"),
        "auto",
        "format of the log; auto is text on a terminal, otherwise json",
    )
    level: str = flag(
        "logLevel",
        choice(
            "debug",
            "info",
            "warning",
            "error",
            debug=["trace"],
            info=["verbose", "notice"],
            warning=["warn"],
            error=["err"],
        ),
        "info",
        "lowest level that is logged",
    )
    audit_file: Path | None = flag(
        "auditLogFile",
        OPTIONAL_PATH,
        "",
        "file for the audit log, which records who has changed members, users, settings or credentials, as one JSON "
        "object per line. By default, these lines go to the normal log with the logger name audit, regardless of "
        "--logLevel",
    )


@dataclass(frozen=True, slots=True)
class NodeSettings:
    """The node"""

    config: Path | None = flag(
        "config",
        OPTIONAL_PATH,
        "",
        "configuration file whose keys are the names of flags. The extension .yaml, .yml, .toml or .json selects the "
        "format; any other file has lines of `name = value`",
    )
    protected_mode: bool = flag(
        "protectedMode",
        BOOLEAN,
        "true",
        "an API that needs no credentials serves only clients at private, link-local and loopback addresses, on the "
        "machines of the members, or with a certificate. With false, it serves everybody who reaches its port",
    )
    request_timeout: float = flag(
        "requestTimeout",
        duration(least=0.05, most=3600),
        "5s",
        "how long a request waits for a leader or a majority before it fails",
    )
    maxmemory_clients: int | None = flag(
        "maxmemoryClients",
        optional(size(least=0)),
        "",
        "limit for the memory that this node uses for the clients of all APIs together; above the limit, the client "
        "that uses the most is disconnected, as with maxmemory-clients in redis.conf. 0 is no limit. Without this "
        "flag: a quarter of the memory of the container or machine",
    )
    drain_time: float = flag(
        "drainTime",
        duration(least=0, most=3600),
        "0s",
        "how long a node that was asked to stop still accepts connections and requests, while /readyz and the gRPC "
        "health service report that it is not ready. If clients connect through a load balancer, or through DNS with "
        "health checks, set this to the time that the health checks need to notice: for example 10s if they run "
        "every 3 s and three checks must fail",
    )
    shutdown_timeout: float = flag(
        "shutdownTimeout",
        duration(least=0, most=600),
        "5s",
        "how long a stopping node may take to transfer its leadership and to finish the requests in progress, in "
        "addition to --drainTime. After that, the node closes the remaining connections. Docker, systemd or whatever "
        "stops the process must wait longer than both durations together before it kills the process",
    )
    watchdog_timeout: float = flag(
        "watchdogTimeout",
        duration(least=0, most=3600),
        "10s",
        "how long the event loop may hang before the process logs where it hangs and ends with exit code 1 or 27, so "
        "that its supervisor restarts it; 0 disables this",
    )


@dataclass(frozen=True, slots=True)
class CheckSettings:
    """Only on the command line"""

    dry_run: bool = flag(
        "dryRun",
        BOOLEAN,
        "false",
        "only check the flags, the environment and --config, and exit with code 0 if they are valid or 2 if not. "
        "Nothing is started or created, and the addresses and the other files need not exist",
    )


WITHOUT_TLS = Problem(
    Code.NO_TLS, "passwords and data are sent without encryption, because --tls is not set; see docs/tls.md"
)


@dataclass(frozen=True, slots=True)
class Settings:
    raft: RaftSettings = field(default_factory=RaftSettings)
    grpc: GrpcSettings = field(default_factory=GrpcSettings)
    redis: RedisSettings = field(default_factory=RedisSettings)
    dynamo: DynamoSettings = field(default_factory=DynamoSettings)
    metrics: MetricsSettings = field(default_factory=MetricsSettings)
    tls: TlsSettings = field(default_factory=TlsSettings)
    storage: StorageSettings = field(default_factory=StorageSettings)
    log: LogSettings = field(default_factory=LogSettings)
    node: NodeSettings = field(default_factory=NodeSettings)
    warnings: tuple[str, ...] = ()
    """Probable mistakes in the settings, logged at the start."""
    notes: tuple[str, ...] = ()
    """Remarks on settings that are probably intended. Unlike the warnings, they are logged but not in the status."""

    @property
    def redis_for_members(self) -> str:
        """The address at which the other members reach the Redis listener; empty when they cannot."""
        return self._for_members(self.redis.address, self.raft.redis_map)

    @property
    def dynamo_for_members(self) -> str:
        """Like `redis_for_members`, for the DynamoDB listener."""
        return self._for_members(self.dynamo.address, self.raft.dynamo_map)

    def lacks_tls(self, *, redis_passwords: bool = False, access_keys: bool = False) -> bool:
        """Whether the node should warn with WITHOUT_TLS. The arguments say what is stored in the cluster."""
        listeners = (
            (self.redis.address, self.redis.require_pass or redis_passwords),
            (self.dynamo.address, self.dynamo.credentials_file or access_keys),
            (self.grpc.address, self.grpc.tokens_file),
            (self.metrics.address, self.metrics.token),
        )
        sends_secrets = any(secret and address and not address.loopback for address, secret in listeners)
        return self.tls.mode == "off" and (sends_secrets or self.tls.remote_clients)

    def open_apis(self, *, redis_password: bool, access_keys: bool) -> list[Problem]:
        """Return a warning if one API needs credentials, and other machines can use another one without any."""
        apis = (
            ("Redis", self.redis.address, redis_password),
            ("DynamoDB", self.dynamo.address, access_keys),
            ("gRPC", self.grpc.address, self.grpc.tokens_file is not None),
        )
        closed = " and ".join(name for name, _, protected in apis if protected)
        opened = " and ".join(name for name, address, protected in apis if not protected and not address.loopback)
        if not closed or not opened or (self.tls.mode == "require" and self.tls.auth_clients == "yes"):
            return []
        text = f"clients need credentials for {closed}, but whoever reaches the port can use {opened}"
        return [Problem(Code.OPEN_API, text)]

    def _for_members(self, listener: Address, known: Mapping[str, str]) -> str:
        own = self.grpc.address
        if str(own) in known:
            return known[str(own)]
        if not listener.port:
            return ""
        if listener.every_interface:
            # The listener accepts connections on every interface, including the one of --address.
            return str(Address(own.host, listener.port))
        return "" if listener.loopback and not own.loopback else str(listener)
