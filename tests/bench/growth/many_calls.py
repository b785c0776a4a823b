"""Calls with n arguments, and calls beside n things that clients have made. Each line is a case.

`[words]` stands for these words n times, in which `{j}` counts from 0; brackets around a whole command repeat the
command. `{i}`, `{n}`, ";" and "=>" are as in `redis_calls`. Before "=>", a part that begins with "other:" is sent by a
second client, and one with "each:" by each of n clients, whose number is `{i}`. The case belongs to its last command.
"""

BESIDE_STATE = """
other: PSUBSCRIBE [*:tenant:{j}:*] => PUBLISH a:tenant:7:b x
other: PSUBSCRIBE [__keyspace@0__:t:{j}:*:x] ; CONFIG SET notify-keyspace-events KA => SET t:7:{i}:x x
PSUBSCRIBE [t:{j}:*:x] => PSUBSCRIBE new:{i}:*:x
PSUBSCRIBE [t:{j}:*:x] => PUNSUBSCRIBE t:{i}:*:x
other: PSUBSCRIBE [t:{j}:*:x] => PUBSUB NUMPAT
other: SUBSCRIBE [c{j}] => PUBLISH c{i} x
other: SSUBSCRIBE [c{j}] => SPUBLISH c{i} x
other: SUBSCRIBE [c{j}] => PUBSUB NUMSUB c1
other: CLIENT TRACKING ON BCAST [PREFIX p{j}:] => SET p{i}:k x
other: CLIENT TRACKING ON ; other: MGET [k{j}] => SET k{i} x
other: CLIENT TRACKING ON ; other: MGET [k{j}] => INFO stats
other: WATCH [k{j}] => SET k{i} x
WATCH [k{j}] => WATCH new{i}
other: BLPOP [k{j}] 0 => RPUSH new x
ACL SETUSER u on nopass +@all [~t:{j}:*:x] ; AUTH u x ; GET t:7:a:x => GET t:7:{i}:x
ACL SETUSER u on nopass +@all [&t:{j}:*:x] ; AUTH u x ; PUBLISH t:7:a:x x => PUBLISH t:7:{i}:x x
[SCRIPT LOAD return({j})] ; EVAL return 0 => EVAL return(-{i}) 0
XADD s 1 f v ; [XGROUP CREATE s g{j} 0] => XADD s * f v
XGROUP CREATE s g 0 MKSTREAM ; [XGROUP CREATECONSUMER s g c{j}] => XREADGROUP GROUP g c{i} STREAMS s >
"""

BESIDE_CLIENTS = """
each: PING => GET k
each: BLPOP jobs 0 => RPUSH jobs x
each: BLPOP jobs{i} 0 => RPUSH jobs{i} x
each: BZPOPMIN ranks 0 => ZADD ranks 1 x
each: XREAD BLOCK 0 STREAMS s{i} 0 => XADD s{i} * f v
each: SUBSCRIBE c{i} => PUBLISH c{i} x
each: CLIENT TRACKING ON BCAST PREFIX p{i}: => SET p{i}:k x
[ACL SETUSER u{j} on nopass +@all] => AUTH u{i} x
[FUNCTION LOAD {library}] => FCALL f{i} 0
"""
"""n is smaller here, as in `OF_ALL_CLIENTS`."""

OF_ALL_CLIENTS = """
each: PING => CLIENT LIST
each: PING => CLIENT KILL ID 999999999
each: BLPOP jobs{i} 0 => INFO clients
each: BLPOP jobs 0 => RPUSH jobs [m{j}]
each: XREAD BLOCK 0 STREAMS s 0 => XADD s * f v
each: SUBSCRIBE c => PUBLISH c x
each: CLIENT TRACKING ON BCAST => SET k x
each: WATCH k => SET k x
other: XREAD BLOCK 0 STREAMS [s{j}] [9] => MULTI ; [XADD s{j} 1 f v] ; EXEC
[ACL SETUSER u{j} on] => ACL SETUSER new on
[ACL SETUSER u{j} on] => ACL LIST
[ACL SETUSER u{j} on] => ACL DELUSER [u{j}]
[FUNCTION LOAD {library}] => FUNCTION LIST
[FUNCTION LOAD {library}] => FUNCTION DELETE l1
"""

_SOURCES = {
    "[SADD k{j} a m{j}]": ("SINTER", "SUNION", "SDIFF", "SINTERSTORE new", "SUNIONSTORE new", "SDIFFSTORE new"),
    "[SADD k{j} a]": ("SINTERCARD {n}",),
    "[ZADD k{j} 1 a]": ("ZDIFF {n}", "ZDIFFSTORE new {n}", "ZINTERCARD {n}"),
    "[PFADD k{j} {j}]": ("PFCOUNT", "PFMERGE new"),
    "MSET [k{j} x]": ("BITOP OR new",),
}
_WEIGHTED = ("ZUNION", "ZINTER", "ZUNIONSTORE new", "ZINTERSTORE new")
_OF_FIELDS = ("HPEXPIRE h 999999", "HEXPIREAT h 4000000000", "HPEXPIREAT h 4000000000000", "HPERSIST h", "HPTTL h")

ARGUMENTS = """
SUBSCRIBE [c{j}]
SSUBSCRIBE [c{j}]
PSUBSCRIBE [t:{j}:*:x]
SUBSCRIBE [c{j}] => UNSUBSCRIBE [c{j}]
SSUBSCRIBE [c{j}] => SUNSUBSCRIBE [c{j}]
PSUBSCRIBE [t:{j}:*:x] => PUNSUBSCRIBE [t:{j}:*:x]
PSUBSCRIBE [t:{j}:*:x] => RESET
other: SUBSCRIBE [c{j}] => PUBSUB CHANNELS
PUBSUB NUMSUB [c{j}]
PUBSUB SHARDNUMSUB [c{j}]
other: PSUBSCRIBE [t:{j}:*:x] ; CONFIG SET notify-keyspace-events KA => MSET [k{j} x]
CLIENT TRACKING ON BCAST [PREFIX p{j}:]
CLIENT TRACKING ON BCAST [PREFIX p{j}:] => CLIENT TRACKING ON BCAST [PREFIX q{j}:]
CLIENT TRACKING ON BCAST [PREFIX p{j}:] => CLIENT TRACKING OFF
other: CLIENT TRACKING ON BCAST [PREFIX p{j}:] => MSET [p{j}:k x]
other: CLIENT TRACKING ON ; other: MGET [k{j}] => CONFIG SET tracking-table-max-keys 1
CLIENT LIST ID [1{j}] NOT-ID [2{j}]
CLIENT KILL ID [99999{j}] NOT-ID [2{j}]
CLIENT CAPA [c{j}]
WATCH [k{j}]
MULTI ; [SET k{j} x] ; EXEC
other: BLPOP [k{j}] 0 => MSET [k{j} x]
ACL SETUSER u [~t:{j}:*:x]
ACL SETUSER u [&t:{j}:*:x]
ACL SETUSER u [>p{j}]
ACL SETUSER u [+@read]
ACL SETUSER u [+select|{j}]
ACL SETUSER u [(~k{j} +get)]
ACL SETUSER u +mget [~k{j}] => ACL DRYRUN u MGET [k{j}]
COMMAND INFO [get]
COMMAND DOCS [get]
COMMAND GETKEYS MGET [k{j}]
COMMAND GETKEYSANDFLAGS MGET [k{j}]
CONFIG GET [a*{j}]
INFO [s{j}]
LATENCY RESET [e{j}]
LATENCY HISTOGRAM [c{j} get]
SCRIPT EXISTS [{sha}]
EVAL return(1) {n} [k{j}] [a{j}]
EVAL_RO return(1) {n} [k{j}] [a{j}]
SCRIPT LOAD return(1) => EVALSHA {sha} {n} [k{j}] [a{j}]
SCRIPT LOAD return(1) => EVALSHA_RO {sha} {n} [k{j}] [a{j}]
FUNCTION LOAD {library} => FCALL f0 {n} [k{j}] [a{j}]
FUNCTION LOAD {library} => FCALL_RO f0 {n} [k{j}] [a{j}]
BRPOP [k{j}] 0.001
BZPOPMIN [k{j}] 0.001
BZPOPMAX [k{j}] 0.001
LMPOP {n} [k{j}] LEFT
ZMPOP {n} [k{j}] MIN
BLMPOP 0.001 {n} [k{j}] LEFT
BZMPOP 0.001 {n} [k{j}] MIN
RPUSH l 1 => SORT l [GET k{j}*]
RPUSH l 1 => SORT_RO l [GET k{j}*]
GEOADD g 1 1 m => GEOSEARCHSTORE new g BYPOLYGON {n} [1.{j} 2.{j}]
[XADD s{j} 1 f v] => XREAD STREAMS [s{j}] [0]
[XGROUP CREATE s{j} g 0 MKSTREAM] => XREADGROUP GROUP g c STREAMS [s{j}] [>]
""" + "\n".join(
    [
        *(f"{before} => {call} [k{{j}}]" for before, calls in _SOURCES.items() for call in calls),
        *("[ZADD k{j} 1 a] => " + call + " {n} [k{j}] WEIGHTS [2]" for call in _WEIGHTED),
        *(
            "HSETEX h EX 999 FIELDS {n} [f{j} v] => " + call + " FIELDS {n} [f{j}]"
            for call in (*_OF_FIELDS, "HEXPIRETIME h", "HPEXPIRETIME h")
        ),
    ]
)
"""`large_calls` has the other commands with repeated arguments."""

REFUSED = """
CONFIG SET [p{j} x]
CLIENT TRACKING ON BCAST [PREFIX p{j}:] PREFIX z PREFIX zz
"""

SMALL_DUMPS = """
HSET h [f{j} v{j}] => DUMP h
HSET h [field:{j} a-value-of-thirty-bytes-or-{j}] => DUMP h
SADD s [a-member-of-twenty-{j}] => DUMP s
"""
"""With 50 and 500 elements, for which DUMP writes the compact forms of Redis."""
