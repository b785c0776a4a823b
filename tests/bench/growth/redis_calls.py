"""Cases that belong to no single Redis command. They are written like the examples of the commands."""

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

LUA = {
    "bit": "local x=0 for i=1,ARGV[1] do x=bit.bxor(bit.lshift(x,1),bit.band(i,255)) end return x",
    "struct": "for i=1,ARGV[1] do struct.unpack('>I4d',struct.pack('>I4d',i,i)) end",
    "cjson": "local t={} for i=1,ARGV[1] do t[i]={id=i,name='m'..i} end return #cjson.decode(cjson.encode(t))",
    "cmsgpack": "local t={} for i=1,ARGV[1] do t[i]={id=i,name='m'..i} end return #cmsgpack.unpack(cmsgpack.pack(t))",
    "redis.call": "for i=1,ARGV[1] do redis.call('get','none') end",
    "redis.sha1hex": "for i=1,ARGV[1] do redis.sha1hex(i) end",
}
"""Scripts that use a library n times."""
