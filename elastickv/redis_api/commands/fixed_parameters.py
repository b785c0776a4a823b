"""Parameters of redis.conf that have only one possible value here.

CONFIG GET returns the value, and CONFIG SET accepts only that value, because tools write back what they have read. The
parameters are grouped by the reason that CONFIG SET gives when it refuses another value.
"""

from __future__ import annotations

from typing import Final

_TABLE: Final = {
    "every write is on the disks of a majority before it is answered": """
        save
        appendonly yes
        appendfsync always
        appendfilename appendonly.aof
        appenddirname appendonlydir
        dbfilename dump.rdb
        no-appendfsync-on-rewrite no
        auto-aof-rewrite-percentage 0
        auto-aof-rewrite-min-size 67108864
        aof-load-truncated yes
        aof-use-rdb-preamble yes
        aof-timestamp-enabled no
        aof-disable-auto-gc no
        aof-rewrite-incremental-fsync yes
        rdb-save-incremental-fsync yes
        rdb-del-sync-files no
        rdbcompression yes
        rdbchecksum yes
        stop-writes-on-bgsave-error yes
    """,
    "nodes replicate by Raft, and every node returns the leader's data": """
        masterauth
        masteruser
        primaryauth
        primaryuser
        dual-channel-replication-enabled no
        repl-mptcp no
        min-replicas-to-write 0
        min-slaves-to-write 0
        min-replicas-max-lag 10
        min-slaves-max-lag 10
        propagation-error-behavior ignore
        repl-backlog-ttl 3600
        repl-disable-tcp-nodelay no
        repl-diskless-load disabled
        repl-diskless-sync yes
        repl-diskless-sync-delay 5
        repl-diskless-sync-max-replicas 0
        repl-ping-replica-period 10
        repl-ping-slave-period 10
        repl-timeout 60
        replica-announce-ip
        slave-announce-ip
        replica-announce-port 0
        slave-announce-port 0
        replica-announced yes
        replica-ignore-disk-write-errors no
        replica-ignore-maxmemory yes
        slave-ignore-maxmemory yes
        replica-lazy-flush yes
        slave-lazy-flush yes
        replica-priority 100
        slave-priority 100
        replica-read-only no
        slave-read-only no
        replica-serve-stale-data no
        slave-serve-stale-data no
    """,
    "every node serves all keys, and Raft manages the nodes": """
        cluster-allow-pubsubshard-when-down yes
        cluster-allow-reads-when-down no
        cluster-allow-replica-migration yes
        cluster-announce-bus-port 0
        cluster-announce-client-ipv4
        cluster-announce-client-ipv6
        cluster-announce-client-port 0
        cluster-announce-client-tls-port 0
        cluster-announce-hostname
        cluster-announce-human-nodename
        cluster-announce-ip
        cluster-announce-port 0
        cluster-announce-tls-port 0
        cluster-blacklist-ttl 60
        cluster-config-file nodes.conf
        cluster-config-save-behavior sync
        cluster-link-sendbuf-limit 0
        cluster-manual-failover-timeout 5000
        cluster-migration-barrier 1
        cluster-node-timeout 15000
        cluster-port 0
        cluster-preferred-endpoint-type ip
        cluster-replica-no-failover no
        cluster-slave-no-failover no
        cluster-replica-validity-factor 10
        cluster-slave-validity-factor 10
        cluster-require-full-coverage yes
        cluster-slot-migration-log-max-len 1000
        cluster-slot-stats-enabled no
        slot-migration-max-failover-repl-bytes 0
    """,
    "the flags --tls… of the node configure TLS": """
        tls-auth-clients-user off
        tls-auto-reload-interval 0
        tls-ca-cert-dir
        tls-ciphers
        tls-ciphersuites
        tls-client-cert-file
        tls-client-key-file
        tls-client-key-file-pass
        tls-cluster no
        tls-dh-params-file
        tls-key-file-pass
        tls-prefer-server-ciphers no
        tls-protocols
        tls-replication no
        tls-session-cache-size 20480
        tls-session-cache-timeout 300
        tls-session-caching yes
    """,
    "data is stored on disk, and deleted data is removed in the background": """
        active-defrag-cycle-max 25
        active-defrag-cycle-min 1
        active-defrag-cycle-us 500
        active-defrag-ignore-bytes 104857600
        active-defrag-max-scan-fields 1000
        active-defrag-threshold-lower 10
        active-defrag-threshold-upper 100
        active-expire-effort 1
        activedefrag no
        activerehashing yes
        dynamic-hz no
        hz 10
        jemalloc-bg-thread no
        lazyfree-lazy-eviction yes
        lazyfree-lazy-expire yes
        lazyfree-lazy-server-del yes
        lazyfree-lazy-user-del yes
        lazyfree-lazy-user-flush yes
    """,
    "`elastickv import` suspends expiry with EXPIRYMODE instead": """
        import-mode no
    """,
    "HELLO and INFO always report the names of both Redis and Valkey": """
        extended-redis-compatibility yes
    """,
    "the flags --log… of the node configure its log": """
        hide-user-data-from-log no
        log-format legacy
        log-timestamp-format legacy
    """,
    "the parameter does not apply to this server": """
        acl-pubsub-default resetchannels
        always-show-logo no
        aof-rewrite-cpulist
        aof_rewrite_cpulist
        bgsave-cpulist
        bgsave_cpulist
        bind-source-addr
        bio-cpulist
        bio_cpulist
        crash-log-enabled yes
        crash-memcheck-enabled no
        disable-thp no
        enable-debug-command yes
        enable-module-command no
        enable-protected-configs no
        hash-seed
        ignore-warnings
        io-threads 1
        io-threads-do-reads no
        locale-collate
        logfile
        max-new-connections-per-cycle 10
        max-new-tls-connections-per-cycle 1
        mptcp no
        oom-score-adj no
        oom-score-adj-values 0 200 800
        pidfile
        prefetch-batch-max-size 16
        proc-title-template {title} {listen-addr} {server-mode}
        rdb-version-check strict
        rdma-bind
        rdma-completion-vector -1
        rdma-port 0
        rdma-rx-size 1048576
        sanitize-dump-payload yes
        server-cpulist
        server_cpulist
        set-proc-title no
        shutdown-on-sigint default
        shutdown-on-sigterm default
        socket-mark-id 0
        supervised no
        syslog-enabled no
        syslog-facility local0
        syslog-ident redis
        tcp-backlog 511
        unixsocket
        unixsocketgroup
        unixsocketperm 0
    """,
}

FIXED: Final = {
    name: (value, reason)
    for reason, lines in _TABLE.items()
    for name, _, value in (line.strip().partition(" ") for line in lines.strip().splitlines())
}
"""Name -> (value, reason why no other value is possible)."""
