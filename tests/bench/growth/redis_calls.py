"""Calls of Redis commands whose documented cost does not depend on n, or only by its logarithm.

Each line is a case, which runs on the keys of `large_keys` that it names; a case without them gets the n small keys.
`{i}` counts the repetitions from 1, `{n}` is n, and `{middle}` is n / 2 + i. What stands before "=>" is sent once and
not measured. Commands that ";" separates are sent together; the case belongs to the one with a "*", or to the first.
"""

SCRIPT = "return(redis.call('hget',KEYS[1],'m1'))"
LIBRARY = "#!lua name=l\nredis.register_function{function_name='f',callback=function()return 1 end,flags={'no-writes'}}"

SMALL = """
APPEND string x
BITCOUNT string 100 200
BITFIELD string INCRBY u8 800 1
BITFIELD_RO string GET u8 800
BITPOS string 1 1000
GETBIT string {middle}
GETRANGE string 1000 1010
SUBSTR string 1000 1010
SETBIT string {i}00 1
SETRANGE string {i}00 y
STRLEN string
EXPIRE string 100{i}
PEXPIRE string 100000{i}
EXPIREAT string 400000000{i}
PEXPIREAT string 400000000000{i}
EXPIRE string 1000 ; *PERSIST string
TTL string
TYPE string
EXISTS string
MEMORY USAGE string
OBJECT ENCODING string
RENAME string new ; RENAME new string
MOVE string 1 ; SELECT 1 ; MOVE string 0 ; SELECT 0
GET m{i}
SET m{i} x
SET m{i} x EX 1000
SETEX m{i} 1000 x
PSETEX m{i} 1000000 x
SETNX new{i} x
GETSET m{i} x
GETEX m{i} EX 1000
GETDEL m{i}
MGET m1 m2
MSET m{i} x new y
MSETNX new{i} x
MSETEX 1 m{i} x EX 1000
DELIFEQ m{i} v{i}
DELEX m{i} IFEQ v{i}
DIGEST m1
DEL m{i}
UNLINK m{i}
TOUCH m1
COPY m1 new{i}
DUMP m1
LCS m11 m12
BITOP AND new m11 m12
SCAN 0
SCAN 0 MATCH m1* COUNT 100
SCAN 0 TYPE string COUNT 100
SCAN 0 TYPE STRING COUNT 100
KEYS m1
RANDOMKEY
PFADD hll new{i}
PFCOUNT hll
PFCOUNT hll other-hll
PFMERGE new{i} hll other-hll
HSET hash new{i} x
HMSET hash new{i} x
HGET hash m{i}
HMGET hash m1 m2
HDEL hash m{i}
HGETDEL hash FIELDS 1 m{i}
HRANDFIELD hash
HRANDFIELD hash 10 WITHVALUES
HSCAN hash 0
HSCAN hash 0 MATCH m1* COUNT 100
HEXPIRE hash 1000 FIELDS 1 m{i}
HPEXPIRE hash 1000000 FIELDS 1 m{i}
HEXPIREAT hash 4000000000 FIELDS 1 m{i}
HPEXPIREAT hash 4000000000000 FIELDS 1 m{i}
HGETEX hash EX 1000 FIELDS 1 m{i}
HSETEX hash EX 1000 FIELDS 1 m{i} x
HEXPIRE hash 1000 FIELDS {n} ... => HPERSIST hash FIELDS 1 m{i}
HEXPIRE hash 1000 FIELDS {n} ... => HTTL hash FIELDS 1 m{i}
HEXPIRE hash 1000 FIELDS {n} ... => HLEN hash
HEXPIRE hash 1000 FIELDS {n} ... => HSET hash m{i} x
HPTTL hash FIELDS 1 m1
HEXPIRETIME hash FIELDS 1 m1
HPEXPIRETIME hash FIELDS 1 m1
MEMORY USAGE hash
SADD set new{i}
SREM set m{i}
SMISMEMBER set m1 m2
SPOP set
SPOP set 10
SRANDMEMBER set
SRANDMEMBER set 10
SSCAN set 0
SADD few m1 m2 x => SINTER set few
SADD few m1 m2 x => SINTERSTORE new set few
SADD few m1 m2 x => SDIFF few set
SADD few m1 m2 x => SDIFFSTORE new few set
SINTERCARD 2 set other-set LIMIT 10
LPUSH list x
RPUSH list x
LPUSHX list x
RPUSHX list x
LPOP list
RPOP list
BLPOP list 0
LMPOP 1 list LEFT
BLMPOP 0 1 list LEFT
LINDEX list {middle}
LSET list {middle} x
LRANGE list {middle} {middle}
LRANGE list 0 99
LINSERT list BEFORE m{i} x
LPOS list m10
LREM list 1 m{i}
LTRIM list 1 -1
ZADD zset {middle} new{i}
ZINCRBY zset 100 m{i}
ZREM zset m{middle}
ZMSCORE zset m1 m2
ZPOPMIN zset
ZPOPMAX zset
ZMPOP 1 zset MIN
BZMPOP 0 1 zset MIN
ZRANDMEMBER zset 10
ZRANGE zset {middle} {middle}
ZRANGE zset 0 99 WITHSCORES
ZRANGE zset -inf +inf BYSCORE LIMIT {middle} 10
ZREVRANGE zset 0 9
ZRANGEBYSCORE zset {middle} +inf LIMIT 0 10
ZREVRANGEBYSCORE zset {middle} -inf LIMIT 0 10
ZRANGEBYLEX zset - + LIMIT 0 10
ZREVRANGEBYLEX zset + - LIMIT 0 10
ZRANGESTORE new zset 0 9
ZREMRANGEBYRANK zset 100 101
ZREMRANGEBYSCORE zset {middle} {middle}
ZUNIONSTORE zset 1 zset WEIGHTS 0 => ZREMRANGEBYLEX zset [m{i} [m{i}
ZSCAN zset 0
ZADD few 1 m1 2 x => ZINTER 2 zset few
ZADD few 1 m1 2 x => ZINTERSTORE new 2 zset few
ZADD few 1 m1 2 x => ZINTERCARD 2 zset few
ZADD few 1 m1 2 x => ZDIFF 2 few zset
ZADD few 1 m1 2 x => ZDIFFSTORE new 2 few zset
ZINTERCARD 2 zset other-zset LIMIT 10
GEOADD geo 1 2 new{i}
GEOHASH geo m1
GEOPOS geo m1
GEOSEARCH geo FROMMEMBER m1 BYRADIUS 10 km ASC WITHDIST
GEOSEARCH geo FROMLONLAT 1 1 BYBOX 10 10 km
GEOSEARCH geo FROMMEMBER m1 BYRADIUS 20000 km COUNT 10 ANY
GEOSEARCHSTORE new geo FROMMEMBER m1 BYRADIUS 10 km
GEORADIUS geo 1 1 10 km
GEORADIUS_RO geo 1 1 10 km
GEORADIUSBYMEMBER geo m1 10 km
GEORADIUSBYMEMBER_RO geo m1 10 km
XADD stream * f v
XADD stream MAXLEN {n} * f v
XADD stream MAXLEN ~ {n} * f v
XADD stream IDMP producer {i} * f v
XTRIM stream MINID {i}
XDEL stream {middle}-1
XDELEX stream DELREF IDS 1 {middle}-1
XACK stream group {middle}-1
XACKDEL stream group IDS 1 {middle}-1
XNACK stream group FAIL IDS 1 {middle}-1
XCLAIM stream group two 0 {middle}-1
XAUTOCLAIM stream group two 0 {middle} COUNT 10
XAUTOCLAIM stream group two 1000000 0 COUNT 10
XPENDING stream group
XPENDING stream group - + 10
XPENDING stream group - + 100 one
XCLAIM stream group two 0 {n}-1 => XPENDING stream group - + 10 two
XCLAIM stream group two 0 {n}-1 => XREADGROUP GROUP group two STREAMS stream 0
XCLAIM stream group two 0 {n}-1 ; *XGROUP DELCONSUMER stream group two
XGROUP SETID stream group 0 => XREADGROUP GROUP group two COUNT 10 STREAMS stream >
XRANGE stream {middle} + COUNT 10
XREVRANGE stream + - COUNT 10
XREAD COUNT 10 STREAMS stream {middle}
XINFO STREAM stream
XINFO STREAM stream FULL
XINFO GROUPS stream
XINFO CONSUMERS stream group
EVAL {script} 1 hash
EVAL_RO {script} 1 hash
SCRIPT LOAD {script} => EVALSHA {sha} 1 hash
SCRIPT LOAD {script} => EVALSHA_RO {sha} 1 hash
SCRIPT LOAD {script} => SCRIPT SHOW {sha}
SCRIPT LOAD {script}
SCRIPT EXISTS {sha}
SCRIPT LOAD {script} ; *SCRIPT FLUSH
SCRIPT DEBUG NO
FUNCTION LOAD REPLACE {library}
FUNCTION LOAD REPLACE {library} => FCALL f 0
FUNCTION LOAD REPLACE {library} => FCALL_RO f 0
FUNCTION LOAD REPLACE {library} => FUNCTION LIST
FUNCTION LOAD REPLACE {library} => FUNCTION DUMP
FUNCTION LOAD REPLACE {library} ; *FUNCTION DELETE l
FUNCTION LOAD REPLACE {library} ; *FUNCTION FLUSH
FUNCTION STATS
MULTI ; GET m1 ; *EXEC
MULTI ; SET m1 x ; EXEC
MULTI ; *DISCARD
WATCH m{i}
UNWATCH
ACL CAT
ACL SETUSER u on ; *ACL DELUSER u
ACL DRYRUN default GET m1
ACL GENPASS
ACL GETUSER default
ACL LIST
ACL LOG
ACL SETUSER u on nopass ~m{i}
ACL USERS
ACL WHOAMI
AUTH default any
CLIENT TRACKING ON OPTIN => CLIENT CACHING YES
CLIENT CAPA redirect
CLIENT GETNAME
CLIENT GETREDIR
CLIENT ID
CLIENT IMPORT-SOURCE OFF
CLIENT INFO
CLIENT KILL ID 999999
CLIENT LIST
CLIENT NO-EVICT ON
CLIENT NO-TOUCH ON
CLIENT PAUSE 0
CLIENT REPLY ON
CLIENT SETINFO LIB-NAME x
CLIENT SETNAME x
CLIENT TRACKING ON
CLIENT TRACKINGINFO
CLIENT UNBLOCK 999999
CLIENT UNPAUSE
COMMAND COUNT
COMMAND DOCS
COMMAND DOCS get
COMMAND GETKEYS GET m1
COMMAND GETKEYSANDFLAGS GET m1
COMMAND INFO
COMMAND INFO get
COMMAND LIST
COMMANDLOG GET 10 slow
COMMANDLOG LEN slow
COMMANDLOG RESET slow
CONFIG GET maxmemory
CONFIG GET *
CONFIG RESETSTAT
CONFIG SET slowlog-max-len 128
DEBUG SLEEP 0
ECHO x
HELLO 2
INFO
INFO everything
INFO replication
LASTSAVE
LATENCY DOCTOR
LATENCY HISTOGRAM get
LATENCY HISTORY command
LATENCY LATEST
LATENCY RESET
MEMORY DOCTOR
MEMORY MALLOC-STATS
MEMORY STATS
MODULE LIST
PING
PSUBSCRIBE c{i}*
PUNSUBSCRIBE c*
SUBSCRIBE c{i}
UNSUBSCRIBE c
SSUBSCRIBE c{i}
SUNSUBSCRIBE c
PUBLISH c x
SPUBLISH c x
PUBSUB CHANNELS
PUBSUB NUMPAT
PUBSUB NUMSUB c
PUBSUB SHARDCHANNELS
PUBSUB SHARDNUMSUB c
REPLCONF capa eof
RESET
ROLE
SELECT 0
SLOWLOG GET
SLOWLOG LEN
SLOWLOG RESET
TIME
WAIT 0 0
WAITAOF 0 0 0
"""

ONCE = """
DEL string
DEL hash
DEL zset
DEL stream
UNLINK list
SET string x
MONITOR
QUIT
"""
"""They cannot be repeated."""

BEHIND_DELETIONS = """
DEL ... => SCAN 0
DEL ... => RANDOMKEY
HDEL hash ... => HSCAN hash 0
HDEL hash ... => HRANDFIELD hash
SREM set ... => SSCAN set 0
SREM set ... => SRANDMEMBER set
SREM set ... => SPOP set
ZREM zset ... => ZRANGE zset 0 0
ZREM zset ... => ZSCAN zset 0
XDEL stream ... => XRANGE stream - + COUNT 1
XDEL stream ... => XREAD COUNT 1 STREAMS stream 0
XDEL stream ... => XINFO STREAM stream
XACK stream group ... => XPENDING stream group
XACK stream group ... => XAUTOCLAIM stream group two 0 0 COUNT 1
XACK stream group ... => XREADGROUP GROUP group one COUNT 1 STREAMS stream 0
"""
"""Here "..." stands for all elements but the last 50, and their deletions are not in the storage engine yet.
The first read is not measured."""

FIRST_BEHIND_DELETIONS = """
DEL ... => SCAN 0 COUNT 1
XACK stream group ... => XPENDING stream group - + 1
"""
"""The first read walks over the deletions, once for all later ones."""

WITHOUT_REFERENCE = """
SAVE
SENTINEL CKQUORUM mymaster
SENTINEL GET-MASTER-ADDR-BY-NAME mymaster
SENTINEL GET-PRIMARY-ADDR-BY-NAME mymaster
SENTINEL HELP
SENTINEL MASTER mymaster
SENTINEL MASTERS
SENTINEL MYID
SENTINEL PRIMARIES
SENTINEL PRIMARY mymaster
SENTINEL REPLICAS mymaster
SENTINEL SENTINELS mymaster
SENTINEL SLAVES mymaster
"""
"""Valkey does this in another process."""

IN_BACKGROUND = """
BGREWRITEAOF
BGSAVE
"""
"""They answer with an error while the save before is in progress."""

IN_CLUSTER_MODE = """
ASKING
READONLY
READWRITE
CLUSTER GETSLOTMIGRATIONS
CLUSTER HELP
CLUSTER INFO
CLUSTER KEYSLOT m1
CLUSTER MYID
CLUSTER MYSHARDID
CLUSTER NODES
CLUSTER REPLICAS {node}
CLUSTER SHARDS
CLUSTER SLAVES {node}
CLUSTER SLOTS
CLUSTERSCAN 0
"""

LINEAR = "MEMORY PURGE"

LINEAR_IN_CLUSTER_MODE = """
CLUSTER COUNTKEYSINSLOT 1
CLUSTER GETKEYSINSLOT 1 1000
"""

ERRORS = """
DEBUG ERROR x
FUNCTION KILL
SCRIPT KILL
LATENCY GRAPH none
OBJECT FREQ hash
OBJECT IDLETIME hash
SHUTDOWN ABORT
"""
"""Their reply is an error."""

LUA = {
    "bit": "local x=0 for i=1,ARGV[1] do x=bit.bxor(bit.lshift(x,1),bit.band(i,255)) end return x",
    "struct": "for i=1,ARGV[1] do struct.unpack('>I4d',struct.pack('>I4d',i,i)) end",
    "cjson": "local t={} for i=1,ARGV[1] do t[i]={id=i,name='m'..i} end return #cjson.decode(cjson.encode(t))",
    "cmsgpack": "local t={} for i=1,ARGV[1] do t[i]={id=i,name='m'..i} end return #cmsgpack.unpack(cmsgpack.pack(t))",
    "redis.call": "for i=1,ARGV[1] do redis.call('get','none') end",
    "redis.sha1hex": "for i=1,ARGV[1] do redis.sha1hex(i) end",
}
"""Scripts that use a library n times."""
