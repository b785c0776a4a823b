"""What each command may read of a large key, according to the complexity that Valkey documents.

Redis 8 and its modules are the reference for commands that Valkey lacks. The keys are those of `cold_keys.KEYS`.
`<a|b>` stands for one case with each word, `<any>` for one with a key of each type, `{n}` for the number of elements,
`{half}` for half of it, and `{most}` for all but ten.
"""

ANY = "string|hash|expiring|set|zset|list|stream|bloom|json|suggestions"

PART = """
    WATCH <any>
    <DEL|UNLINK|EXISTS|TOUCH|TYPE|DELEX> <any>
    <RENAME|RENAMENX> <any> new
    RENAME short <any>
    COPY short <any> REPLACE
    COPY <any> short
    MOVE <any> 1
    EXPIRE <any> <100|0>
    <PEXPIRE|EXPIREAT|PEXPIREAT> <string|hash> 9999999999999
    <PERSIST|TTL|PTTL|EXPIRETIME|PEXPIRETIME> <string|hash>
    OBJECT ENCODING <any>
    OBJECT REFCOUNT <string|hash>
    MEMORY USAGE <any>
    MEMORY USAGE <consumers|groups|producers>
    MEMORY USAGE <hash|set|zset|list|stream> SAMPLES 20
    DEBUG OBJECT <any>
    <SORT|SORT_RO> <list|zset|set> BY nosort LIMIT 0 10
    SORT <list|zset> BY nosort LIMIT {half} 10 <ASC|DESC> GET # STORE new
    SORT few ALPHA STORE <any>

    SET <any> value
    SET string value <NX|XX|KEEPTTL>
    SET string value IFEQ other
    <SETNX|MSET|MSETNX> <string|hash> value
    <SETEX|PSETEX> <string|hash> 100 value
    MSETEX 1 <string|hash> value EX 100
    MGET hash list short
    DELIFEQ string other
    DELEX string <IFEQ|IFNE> other
    APPEND string more
    STRLEN string
    <GETRANGE|SUBSTR> string {n} {n}
    GETRANGE string -10 -1
    SETRANGE string {n} other
    SETBIT string {n} 1
    GETBIT string {n}
    BITCOUNT string <0|-100> 100
    BITCOUNT string -100 -1 <BYTE|BIT>
    BITPOS string <0|1>
    BITPOS string 1 {n}
    BITFIELD string GET u8 0 INCRBY u8 {n} 1
    BITFIELD_RO string GET u8 {n}
    BITOP NOT <string|hash> short
    LCS string none LEN
    PFADD hll new
    PFCOUNT hll
    PFMERGE new hll
    PFDEBUG ENCODING hll

    <HSET|HMSET|HSETNX> <hash|expiring> <m1|new> value
    <HGET|HMGET|HDEL|HEXISTS|HSTRLEN> <hash|expiring> m1
    HLEN <hash|expiring>
    <HINCRBY|HINCRBYFLOAT> <hash|expiring> number 1
    HRANDFIELD <hash|expiring>
    HRANDFIELD <hash|expiring> <10|-10> WITHVALUES
    HSCAN <hash|expiring> 0 MATCH none* COUNT 10
    <HEXPIRE|HPEXPIRE|HEXPIREAT|HPEXPIREAT> <hash|expiring> 9999999999 FIELDS 1 m1
    <HPERSIST|HTTL|HPTTL|HEXPIRETIME|HPEXPIRETIME|HGETDEL> <hash|expiring> FIELDS 1 m1
    HGETEX <hash|expiring> EX 100 FIELDS 1 m1
    HSETEX <hash|expiring> EX 100 FIELDS 1 m1 value

    <SADD|SREM|SISMEMBER|SMISMEMBER> set <m1|new>
    SADD set a b c
    SMOVE set few m5
    SMOVE few set other
    <SCARD|SPOP|SRANDMEMBER> set
    SPOP set 10
    SRANDMEMBER set <10|-10>
    SSCAN set 0 MATCH none* COUNT 10
    SINTER set <few|none>
    SINTERSTORE new set few
    SINTERCARD 2 set few
    SINTERCARD 2 set set LIMIT 10
    SDIFF <few|none> set
    SDIFFSTORE new few set
    SDIFF set few set
    SINTER set set few
    <SUNIONSTORE|SINTERSTORE|SDIFFSTORE> set few

    ZADD zset <NX|GT|INCR> {half} <m1|new>
    ZINCRBY zset {half} m1
    <ZREM|ZSCORE|ZMSCORE|ZRANK|ZREVRANK> zset m{half}
    <ZCARD|ZPOPMIN|ZPOPMAX|ZRANDMEMBER> zset
    <ZPOPMIN|ZPOPMAX|BZPOPMIN|BZPOPMAX> zset 10
    ZMPOP 1 zset MAX COUNT 10
    BZMPOP 1 1 zset MIN COUNT 10
    ZRANDMEMBER zset <5|-5> WITHSCORES
    ZSCAN zset 0 MATCH none* COUNT 10
    <ZRANGE|ZREVRANGE> zset {half} {half}
    ZRANGE zset -inf +inf BYSCORE LIMIT {half} 10
    ZRANGE lex + - BYLEX REV LIMIT {half} 10
    ZRANGEBYSCORE zset -inf +inf LIMIT {half} 10
    ZREVRANGEBYSCORE zset +inf -inf LIMIT {half} 10
    ZRANGEBYLEX lex - + LIMIT {half} 10
    ZREVRANGEBYLEX lex + - LIMIT {half} 10
    ZRANGESTORE <new|zset> zset -inf +inf BYSCORE LIMIT {half} 10
    ZCOUNT zset 5 {most}
    ZLEXCOUNT lex [m1 [m8
    <ZREMRANGEBYRANK|ZREMRANGEBYSCORE> zset 5 <10|{most}>
    ZREMRANGEBYRANK zset 0 -1
    ZREMRANGEBYLEX lex [m1 <[m10|[m8>
    <ZINTER|ZINTERCARD> 2 <zset|set> <zfew|none>
    ZINTERSTORE new 2 zset few
    ZINTERCARD 2 zset set LIMIT 10
    ZDIFF 2 <zfew|none> <zset|set>
    ZDIFFSTORE new 2 zfew zset
    ZDIFF 3 zset few zset
    ZINTER 3 zset zset zfew
    <ZUNIONSTORE|ZINTERSTORE|ZDIFFSTORE> zset 1 zfew

    GEOADD geo 1 1 new
    <GEODIST|GEOHASH|GEOPOS> geo m1 m2
    GEOSEARCH geo FROMMEMBER m1 BYRADIUS 10 km ASC
    GEOSEARCH geo FROMLONLAT 0.5 0.5 BYBOX 10 10 km
    GEOSEARCH geo BYPOLYGON 3 0.4 0.4 0.6 0.4 0.4 0.6
    GEOSEARCH geo FROMMEMBER m1 BYRADIUS 5000 km COUNT 10 ANY
    GEOSEARCHSTORE <new|geo> geo FROMMEMBER m1 BYRADIUS 5000 km COUNT 10 ANY
    <GEORADIUS|GEORADIUS_RO> geo 0.5 0.5 10 km
    <GEORADIUSBYMEMBER|GEORADIUSBYMEMBER_RO> geo m1 10 km

    <LPUSH|RPUSH|LPUSHX|RPUSHX> list new
    <LLEN|LPOP|RPOP> list
    <LPOP|RPOP|BLPOP|BRPOP> list 10
    LMPOP 1 list RIGHT COUNT 10
    BLMPOP 1 1 list LEFT COUNT 10
    LMOVE list list LEFT RIGHT
    BLMOVE list new RIGHT LEFT 1
    RPOPLPUSH list list
    BRPOPLPUSH list new 1
    LINDEX list <0|{half}|-1>
    LSET list <0|{half}|-1> new
    LRANGE list {half} {half}
    LRANGE list -10 -1
    LINSERT list <BEFORE|AFTER> first new
    LREM list 1 first
    LREM list -1 last
    LPOS list first
    LPOS list first COUNT 1
    LPOS list last RANK -1
    LPOS list none COUNT 0 RANK <1|-1> MAXLEN 10
    LTRIM list <1|{most}> -1
    LTRIM list <0|20> 10

    XADD <stream|consumers|groups|producers> * field value
    XADD <stream|log> MAXLEN <=|~> {n} * field value
    XADD log MINID 5 * field value
    XADD producers IDMP <m1|new> second * field value
    XADD producers IDMPAUTO m1 * field value
    XLEN <stream|consumers|groups|producers>
    XRANGE stream {half} + COUNT 10
    XREVRANGE stream {half} - COUNT 10
    XREAD COUNT 10 STREAMS stream <0|{half}|+|$>
    XREADGROUP GROUP group <one|two> COUNT 10 STREAMS stream <0|{half}>
    XREADGROUP GROUP group m1 COUNT 5 STREAMS consumers '>'
    XREADGROUP GROUP m1 one COUNT 5 STREAMS groups '>'
    XREADGROUP GROUP group two COUNT 5 CLAIM <0|1000000> STREAMS claimed '>'
    XDEL <stream|groups> <1|5|{n}>
    XDELEX stream <KEEPREF|DELREF|ACKED> IDS 1 {half}
    XACKDEL stream group <KEEPREF|DELREF|ACKED> IDS 1 {half}
    XTRIM <stream|log> MAXLEN <0|10|{most}>
    XTRIM <stream|log> MINID <10|{most}>
    XTRIM log <MAXLEN|MINID> ~ {half} LIMIT 100
    XTRIM stream MAXLEN {most} <DELREF|ACKED>
    XTRIM groups MAXLEN 5
    XTRIM stream MAXLEN ~ 10 LIMIT 100 DELREF
    XTRIM log MAXLEN 10 <DELREF|ACKED>
    XADD kept MAXLEN ~ 10 ACKED * field value
    XDELEX consumers <DELREF|ACKED> IDS 1 5
    XSETID <stream|groups> 99999999 ENTRIESADDED 9999999 MAXDELETEDID 5
    XINFO STREAM producers FULL
    XRANGE stream - + COUNT 0
    XSETID stream 99999999
    XGROUP CREATE <stream|groups> new <0|{half}|$>
    XGROUP SETID stream group <0|{half}|$>
    XGROUP DESTROY <stream|consumers> group
    XGROUP DESTROY groups m1
    XGROUP CREATECONSUMER <stream|consumers> group new
    XGROUP DELCONSUMER stream group <one|two>
    XGROUP DELCONSUMER consumers group m1
    XINFO STREAM <stream|consumers|groups|producers>
    XINFO STREAM stream FULL
    XINFO GROUPS stream
    XINFO CONSUMERS stream group
    XACK <stream|consumers> group 5
    XNACK stream group FAIL IDS 1 {half}
    XPENDING stream group
    XPENDING <stream|consumers> group - + 10
    XPENDING stream group - + 10 <one|two>
    XPENDING stream group IDLE 0 {half} + 10
    XCLAIM <stream|consumers> group two 0 5
    XAUTOCLAIM <stream|consumers> group two <0|1000000> 0 COUNT 5
    XCFGSET <stream|producers> IDMP-MAXSIZE 1
    XIDMPRECORD stream producer message 1-0
    XRESTORE stream CONSUMER group one 1 1

    BF.RESERVE new 0.01 {n}00
    <BF.ADD|BF.MADD|BF.EXISTS|BF.MEXISTS> bloom <m1|new>
    BF.INSERT bloom ITEMS new
    <BF.CARD|BF.INFO|BF.DEBUG> bloom
    BF.SCANDUMP bloom <0|1>

    <JSON.GET|JSON.RESP|JSON.MGET> json <$.number|$.object.m1|$.array[{half}]>
    JSON.GET json $.array[5:10]
    JSON.TYPE json <$|$.array|$.object|$.text|$.*>
    JSON.OBJKEYS json
    JSON.OBJLEN json $.object
    JSON.ARRLEN json $.array
    JSON.STRLEN json $.text
    JSON.DEBUG MEMORY json $.number
    JSON.ARRAPPEND json $.array 1
    JSON.ARRINSERT json $.array <0|{half}> 1
    JSON.ARRPOP json $.array <0|{half}|-1>
    JSON.ARRTRIM json $.array 1 -2
    JSON.ARRINDEX json $.array 1 {most} {n}
    JSON.ARRINDEX json $.array 1 0 10
    <JSON.NUMINCRBY|JSON.NUMMULTBY|JSON.NUMPOWBY> json $.number 2
    JSON.TOGGLE json $.flag
    JSON.STRAPPEND json $.text '"more"'
    <JSON.SET|JSON.MSET> json $ 1
    <JSON.SET|JSON.MSET|JSON.MERGE> json <$.number|$.object.new|$.array[{half}]> 1
    JSON.MERGE json $ '{{"object":{{"m1":null,"new":1}}}}'
    <JSON.DEL|JSON.FORGET> json <$|$.object.m1|$.array[{half}]>
    JSON.CLEAR json $.number

    FT.SUGADD suggestions <m1|new> 5 INCR
    FT.SUGGET suggestions <m|m1>
    FT.SUGGET suggestions m12 FUZZY
    FT.SUGDEL suggestions m1
    FT.SUGLEN suggestions

    <HLEN|DEL|EXISTS> expired
    <HGET|HDEL> expired m1
    HSET expired m1 value
    HSCAN expired 0 COUNT 10
    <ZCARD|ZPOPMIN|ZRANDMEMBER|DEL> zcut
    ZSCAN zcut 0 COUNT 10
    ZRANGE zcut 0 -1
    ZADD zcut {half} m{half}
    DUMP zcut
    COPY zcut new
    MEMORY USAGE <expired|zcut|orphans>
    XPENDING orphans group
    XPENDING orphans group - + 10
    XPENDING orphans group - + 10 two
    XAUTOCLAIM orphans group two 0 0 COUNT 5
    XREADGROUP GROUP group two COUNT 10 STREAMS orphans 0
"""
"""Valkey looks at a part of the key or at a sample. The reads must hardly grow with the key."""

FAILING = """
    <INCR|DECR|INCREX> string
    <INCRBY|DECRBY|INCRBYFLOAT> string 1
    <GET|GETDEL|GETEX|DIGEST> <hash|list>
    <PFADD|PFCOUNT> string
    <HGETALL|SMEMBERS|LLEN|ZCARD|XLEN> string
    OBJECT <IDLETIME|FREQ> hash
    RESTORE <string|hash> 0 damaged REPLACE
    BF.LOADCHUNK bloom 2 damaged
"""
"""Like `PART`, for commands that return an error."""

WHOLE = """
    <GET|GETDEL|GETEX|MGET|DIGEST|BITCOUNT> string
    GETSET string value
    SET string value GET
    DELEX string IFDEQ 0000000000000000
    BITOP NOT new string
    LCS string short LEN
    COPY <string|hash|list> new
    DUMP <string|hash|list>
    MEMORY USAGE <hash|list> SAMPLES 0
    <SORT|SORT_RO> <list|set> ALPHA LIMIT 0 10
    SORT set BY nosort LIMIT 0 10 STORE new
    <HGETALL|HKEYS|HVALS> hash
    SMEMBERS set
    <SUNION|SDIFF> set few
    SUNIONSTORE new set few
    <ZUNION|ZDIFF> 2 zset zfew
    GEOSEARCH geo FROMMEMBER m1 BYRADIUS 5000 km COUNT 10
    LINSERT list BEFORE last new
    LREM list 0 none
    LPOS list none
    XPENDING stream group IDLE 1000000 - + 10
    XPENDING consumers group
    XINFO GROUPS groups
    XINFO STREAM consumers FULL
    XTRIM <stream|log> <MAXLEN|MINID> {half}
    XTRIM stream MAXLEN 10 <DELREF|ACKED>
    XADD stream MAXLEN 10 ACKED * field value
    XINFO CONSUMERS consumers group
    XDELEX groups DELREF IDS 1 5
    JSON.GET json
    JSON.DEBUG MEMORY json
    JSON.ARRINDEX json $.array 1
    JSON.ARRTRIM json $.array 1 2
    <JSON.DEL|JSON.CLEAR> json <$.array|$.object>
    JSON.SET json $.array 1
    JSON.MERGE json $ 1
"""
"""Valkey also visits or returns all elements. The reads may grow in proportion to the key."""

MORE_THAN_VALKEY: dict[str, str] = {
    "XINFO GROUPS consumers": "The record of a group does not have the number of its consumers, so they are counted.",
    "XREADGROUP GROUP group two COUNT 5 CLAIM 0 STREAMS stream '>'": (
        "A group has no records in the order of delivery until its first CLAIM writes them."
    ),
    "HRANDFIELD expired": "Expired fields that wait for their removal lie between the few others, which have no index.",
}
"""Cases whose reads grow in proportion to the key, although Valkey's work does not, each with its reason."""

NO_CASE = {
    "eval eval_ro evalsha evalsha_ro fcall fcall_ro": "A script reads what its commands read.",
    "ssubscribe sunsubscribe spublish": "The argument is a channel, which counts as a key only for its slot.",
    "clusterscan": "The argument is a cursor, which counts as a key only for its slot.",
    "function|load function|delete function|flush function|restore": "A write declares keys, even if it has none.",
    "migrate restore-asking": "The command is refused.",
}
"""Commands that declare keys and have no case, with the reason."""
