"""The steps of test_older_clients.py with redis-py."""

import os

import redis

client, other = (redis.Redis(os.environ["HOST"], int(os.environ["PORT"]), decode_responses=True) for _ in range(2))

print("scan", len(set(client.scan_iter("key:*"))))
print("hscan", len(dict(client.hscan_iter("hash"))))
print("sscan", len(set(client.sscan_iter("set"))))
print("zscan", len(dict(client.zscan_iter("zset"))))

with client.pipeline(transaction=False) as pipeline:
    for _ in range(100):
        pipeline.incr("counter")
    print("pipeline", sum(pipeline.execute()))

with client.pipeline() as transaction:
    transaction.watch("counter")
    transaction.multi()
    print("transaction", *transaction.incr("counter").get("counter").execute())
    transaction.watch("counter")
    other.incr("counter")
    transaction.multi()
    try:
        transaction.incr("counter").execute()
        print("conflict executed")
    except redis.WatchError:
        print("conflict aborted")

print("eval", client.eval(os.environ["SCRIPT"], 0))
print("evalsha", client.register_script("return redis.call('INCR', KEYS[1])")(["counter"]))

print("blpop", client.blpop("jobs", 0)[1])
print("timeout", "element" if client.blpop("jobs", 1) else "nothing")

print("publish", client.publish("answers", "hello"))
with client.pubsub(ignore_subscribe_messages=True) as subscription:
    subscription.subscribe("news")
    print("message", next(subscription.listen())["data"])
