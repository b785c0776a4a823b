"""Removing a range costs the same whatever its size. The replies are compared in `tests.conformance`."""

import pytest

from elastickv.kv.keyspace import ELEMENT
from elastickv.redis_api.values.removals import REMOVAL_PREFIX
from elastickv.redis_api.values.stream.streams import open_stream
from elastickv.redis_api.values.stream.tallies import Counting
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.fakes.engine import DictEngine
from tests.kit.fakes.store import FakeStore


class Meter(DictEngine):
    reads = largest_entry = 0

    def get(self, key):
        self.reads += 1
        return super().get(key)

    def scan(self, start, end, *, reverse=False):
        for pair in super().scan(start, end, reverse=reverse):
            self.reads += 1
            yield pair

    def fixed_state(self):
        return self

    def flush(self, layer):
        self.largest_entry = max(self.largest_entry, layer.entry_bytes())
        super().flush(layer)


def member(number):
    return b"%0100d" % number


def fill_sorted_set(redis, size, score=int):
    redis.run("ZADD", "k", *(word for number in range(size) for word in (score(number), member(number))))


def fill_list(redis, size):
    redis.run("RPUSH", "k", *map(member, range(size)))


def fill_stream(redis, size):
    for number in range(size):
        redis.run("XADD", "k", number + 1, "f", "v")


def fill_consumer(redis, size):
    fill_stream(redis, size)
    redis.run("XGROUP", "CREATE", "k", "g", 0)
    for name, entries in (("stays", size // 4), ("goes", size // 2)):
        redis.run("XREADGROUP", "GROUP", "g", name, "COUNT", entries, "STREAMS", "k", ">")


REMOVALS = {
    "by score": (fill_sorted_set, lambda n: ("ZREMRANGEBYSCORE", "k", n // 4, f"({3 * n // 4}")),
    "by rank": (fill_sorted_set, lambda n: ("ZREMRANGEBYRANK", "k", 0, n // 2 - 1)),
    "by lex": (
        lambda redis, size: fill_sorted_set(redis, size, score=lambda _: 0),
        lambda n: ("ZREMRANGEBYLEX", "k", b"[" + member(n // 2), "+"),
    ),
    "of a list": (fill_list, lambda n: ("LTRIM", "k", n // 4, 3 * n // 4 - 1)),
    "of a consumer": (fill_consumer, lambda _: ("XGROUP", "DELCONSUMER", "k", "g", "goes")),
}
SIZES = (1000, 16_000)


@pytest.fixture(autouse=True)
def _small_records():
    THRESHOLDS.deleted_singly = THRESHOLDS.trimmed_singly = THRESHOLDS.uncounted_units = 50
    THRESHOLDS.chunk_elements, THRESHOLDS.page_chunks = 2, 32


def filled(fill, size):
    redis = DirectClient.alone(store=FakeStore(engine=Meter()))
    fill(redis, size)
    redis.databases.trees.clear()
    redis.store.view.empty_cache()
    redis.store.engine.reads = redis.store.engine.largest_entry = 0
    return redis


def markers(redis):
    return [key for key in redis.store.engine.data if key.startswith(REMOVAL_PREFIX)]


@pytest.mark.parametrize(("fill", "command"), REMOVALS.values(), ids=REMOVALS)
def test_the_reads_and_the_entry_do_not_grow_with_the_range(fill, command):
    costs = []
    for size in SIZES:
        redis = filled(fill, size)
        assert redis.run(*command(size)) in (size // 2, b"OK")
        costs.append((redis.store.engine.reads, redis.store.engine.largest_entry))
    (few_reads, small_entry), (reads, entry) = costs
    assert reads <= 2 * few_reads + 20, costs
    assert entry <= 3 * small_entry + 5000, costs


@pytest.mark.parametrize(("fill", "command"), REMOVALS.values(), ids=REMOVALS)
def test_the_purge_keeps_to_the_limit_of_an_entry_and_frees_the_records(fill, command):
    redis = filled(fill, 8000)
    redis.store.view.most_bytes, records = 100_000, redis.stored_elements()
    redis.run(*command(8000))
    assert redis.databases.clearing.waiting_for_purge(10) == 1
    while redis.store.run(lambda _: redis.databases.purge(1000)):
        pass
    assert (markers(redis), redis.store.engine.largest_entry <= 100_000) == ([], True)
    assert redis.stored_elements() < 0.62 * records


@pytest.mark.parametrize(("fill", "command"), REMOVALS.values(), ids=REMOVALS)
def test_the_key_may_be_deleted_before_the_purge(fill, command):
    redis = filled(fill, 1000)
    redis.run(*command(1000))
    redis.run("DEL", "k")
    while redis.store.run(lambda _: redis.databases.purge(100)):
        pass
    assert (markers(redis), redis.stored_elements()) == ([], 0)


@pytest.mark.parametrize("trim", [("MINID", 4001), ("MAXLEN", 4000), ("MINID", "~", 4001, "LIMIT", 0)], ids=str)
async def test_no_step_of_a_large_trim_reads_much(trim):
    """The entries are counted in steps, each of which is a request of its own."""
    THRESHOLDS.cleared_records = 100
    async with RedisNode(store=FakeStore(engine=Meter())) as node:
        redis, store, steps = DirectClient(node), node.store, []
        fill_stream(redis, 8000)
        store.engine.reads = store.engine.largest_entry = 0
        settle = store.settle
        store.settle = lambda: steps.append(store.engine.reads - sum(steps)) or settle()
        assert (redis.ask("XTRIM", "k", *trim) or await redis.later()) == b":4000\r\n"
        assert max(steps) < 1500 < 4000 < sum(steps), steps
        assert store.engine.largest_entry < 5000
        assert redis.stored_elements() == redis.run("XLEN", "k") == 4000


def counted_stream(size, value="v"):
    """A stream whose tallies have stayed, as they do when the client of a large trim leaves."""
    redis = DirectClient.alone()
    for number in range(size):
        redis.run("XADD", "k", number + 1, "f", value)
    counting = Counting(open_stream(redis.call.db, b"k").incarnation, size, 1 << 128)
    while redis.store.run(counting.step):
        pass
    return redis


def check_entries(redis, numbers):
    assert [id for id, _ in redis.run("XRANGE", "k", "-", "+")] == [b"%d-0" % number for number in numbers]
    assert redis.run("XLEN", "k") == len(numbers)
    assert sum(key[9:10] == b"e" for key in redis.store.engine.data if key.startswith(ELEMENT)) == len(numbers)


def test_a_trim_that_ends_before_an_empty_block_keeps_the_rest_of_its_own():
    THRESHOLDS.cleared_records = 100
    redis = counted_stream(400)
    assert redis.run("XDEL", "k", *range(101, 201)) == 100
    assert redis.run("XTRIM", "k", "MAXLEN", 240) == 60
    check_entries(redis, [*range(61, 101), *range(201, 401)])


def test_a_trim_that_skips_a_small_block_deletes_the_right_entries():
    """The entries are large, so that few enough go to be deleted one by one. The last node is incomplete, and stays."""
    THRESHOLDS.cleared_records, THRESHOLDS.bytes_per_unit = 10, 10
    THRESHOLDS.trimmed_singly = THRESHOLDS.uncounted_units = 100
    redis = counted_stream(200, "v" * 140)  # a node has 29 entries
    assert redis.run("XDEL", "k", *range(12, 29)) == 17
    assert redis.run("XTRIM", "k", "MINID", "~", 39) == 12
    check_entries(redis, range(30, 201))


def test_a_sorted_set_with_too_many_unfinished_removals_deletes_the_records_itself():
    THRESHOLDS.removed_bounds = 2
    redis = filled(fill_sorted_set, 4000)
    deleted = []
    for first in (0, 2000):
        records = redis.stored_elements()
        assert redis.run("ZREMRANGEBYSCORE", "k", first, first + 999) == 1000
        deleted.append(records - redis.stored_elements())
    assert deleted[0] < 500 < 1000 <= deleted[1]
    assert redis.run("ZRANGE", "k", 0, -1) == [member(number) for number in (*range(1000, 2000), *range(3000, 4000))]


def slide_window(redis, turn):
    """Replace the oldest eighth of 4,000 members. The purge has the time to read half of the members."""
    first = 4000 + 500 * turn
    redis.run("ZADD", "k", *(word for number in range(first, first + 500) for word in (number, member(number))))
    assert redis.run("ZREMRANGEBYRANK", "k", 0, 499) == 500
    work = 0
    while work < 2000 and (removed := redis.store.run(lambda _: redis.databases.purge(100))):
        work += removed


def test_a_sorted_set_does_not_grow_if_each_removal_comes_before_the_sweep_has_ended():
    redis, sizes = filled(fill_sorted_set, 4000), []
    for turn in range(40):
        slide_window(redis, turn)
        assert markers(redis)
        sizes.append(sum(len(key) + len(value) for key, value in redis.store.engine.data.items()))
    assert max(sizes[30:]) < 1.1 * max(sizes[:10]), sizes


def test_a_sweep_that_never_ends_takes_turns_with_the_removals_from_later_keys():
    redis = filled(fill_sorted_set, 4000)
    slide_window(redis, 0)
    of_sorted_set = markers(redis)
    redis.run("RPUSH", "list", *map(member, range(4000)))
    redis.run("LTRIM", "list", 0, 99)
    assert len(markers(redis)) == 2
    for turn in range(1, 4):
        slide_window(redis, turn)
    assert markers(redis) == of_sorted_set
