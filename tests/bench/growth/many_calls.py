"""Calls with n arguments, and calls beside n things that clients have made. Each line is a case.

They are written like the examples of the commands. Before "=>", a part that begins with "other:" is sent by a second
client, and one with "each:" by each of n clients, whose number is `{i}`. The case belongs to its last command.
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
[FUNCTION LOAD {library}] => FUNCTION LOAD REPLACE {library}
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

ARGUMENTS = """
other: SUBSCRIBE [c{j}] => PUBSUB CHANNELS
other: PSUBSCRIBE [t:{j}:*:x] ; CONFIG SET notify-keyspace-events KA => MSET [k{j} x]
other: CLIENT TRACKING ON BCAST [PREFIX p{j}:] => MSET [p{j}:k x]
other: CLIENT TRACKING ON ; other: MGET [k{j}] => CONFIG SET tracking-table-max-keys 1
MULTI ; [SET k{j} x] ; EXEC
other: BLPOP [k{j}] 0 => MSET [k{j} x]
"""
"""The other calls with n arguments are examples of their commands."""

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
