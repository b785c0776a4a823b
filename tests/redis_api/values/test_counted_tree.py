"""The counted tree is compared with a sorted list. Small nodes cause all kinds of splits and merges."""

from bisect import bisect_left, insort
from random import Random

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from elastickv.kv.keyspace import prefix_end
from elastickv.redis_api.values.tree.counted_tree import CountedTree
from elastickv.redis_api.values.tree.nodes import COUNTS, NODE, SLOT, Inner, Leaf, separator
from elastickv.redis_api.values.zset.score_keys import score_key
from elastickv.thresholds import THRESHOLDS
from tests.kit.fakes.store import FakeStore
from tests.kit.soak import in_soak
from tests.kit.thresholds import SMALL_TREES, set_thresholds

PREFIX = b"E12345678"
SHAPES = [
    SMALL_TREES,
    {"leaf_entries": 8, "leaf_bytes": 120, "node_slots": 2, "lower_children": 4, "upper_children": 4},
    {"leaf_entries": 16, "leaf_bytes": 4096, "node_slots": 5, "lower_children": 5, "upper_children": 7},
    {},
]


class TreeAndList:
    """A tree and a sorted list. Each method changes both in the same way."""

    def __init__(self, shape: dict[str, int], entries: list[bytes] | None = None) -> None:
        self.store = FakeStore()
        set_thresholds(**shape)
        self.loaded: list[Leaf] = []
        self.tree = CountedTree(self.store.view, PREFIX, None, self.loaded.append)
        self.plain = sorted(entries or [])
        if entries is not None:
            self.tree.fill(self.plain)

    def reopen(self) -> None:
        self.tree = CountedTree(self.store.view, PREFIX, self.tree.state(), self.loaded.append)

    def unload(self) -> None:
        self.tree.state()
        for leaf in self.loaded:
            leaf.entries = None
        self.loaded.clear()

    def add(self, entry: bytes) -> None:
        self.tree.change([entry], [])
        insort(self.plain, entry)

    def remove(self, entry: bytes) -> None:
        self.tree.change([], [entry])
        self.plain.remove(entry)

    def move(self, old: bytes, new: bytes) -> None:
        self.tree.change([new], [old])
        self.plain.remove(old)
        insort(self.plain, new)

    def cut(self, start: int, stop: int) -> None:
        assert self.tree.cut(start, stop) == self.plain[start:stop]
        del self.plain[start:stop]

    def check(self) -> None:
        size = len(self.plain)
        assert self.tree.slice(0, size) == self.plain
        self._check_nodes()

    def _check_nodes(self) -> None:
        """Check bounds, counts and sizes, and that removed nodes have no records."""
        self.tree.state()
        records = {key for key, _ in self.store.view.scan(PREFIX, prefix_end(PREFIX))}
        expected: set[bytes] = set()

        def slots(node: Leaf | Inner) -> list[bytes]:
            return [PREFIX + SLOT + node.id + bytes((slot,)) for slot in range(max(node.spent, node.used))]

        def walk(node: Leaf | Inner, low: bytes, high: bytes | None) -> int:
            if isinstance(node, Leaf):
                entries = self.tree._store.entries(node)
                assert all(low <= entry and (high is None or entry < high) for entry in entries)
                assert entries or node is self.tree._root
                assert len(entries) <= THRESHOLDS.leaf_entries
                assert node.size_bytes == sum(map(len, entries))
                if entries or PREFIX + NODE + node.id in records:
                    expected.add(PREFIX + NODE + node.id)
                expected.update(slots(node))
                return len(entries)
            if not node.children:
                self.tree._store.load_inner(node)
            assert len(node.separators) == len(node.children) - 1
            limit = THRESHOLDS.lower_children if node.level == 1 else THRESHOLDS.upper_children
            assert 1 <= len(node.children) <= limit
            assert node is not self.tree._root or len(node.children) > 1
            expected.update((PREFIX + NODE + node.id, PREFIX + COUNTS + node.id), slots(node))
            bounds = [low, *node.separators, high]
            found = []
            for child, lower, upper in zip(node.children, bounds, bounds[1:], strict=False):
                assert lower is not None
                found.append(walk(child, lower, upper))
            assert list(node.counts) == found
            return sum(found)

        assert walk(self.tree._root, b"", None) == len(self.plain)
        assert records == expected


def _entry(number: float, member: bytes) -> bytes:
    return score_key(number) + member


def _member(rng: Random) -> bytes:
    length = rng.choice((0, 1, 2, 3, 20, 20, 90, 300))
    return bytes(rng.choice(b"ab\x00\xff") for _ in range(length))


def play(tried: TreeAndList, rng: Random, steps: int) -> None:
    by_member = {entry[8:]: entry for entry in tried.plain}
    order = rng.choice(("random", "up", "down"))
    shrink = 0.3
    for step in range(steps):
        if rng.random() < 0.02:
            shrink = rng.choice((0.05, 0.3, 0.8))
            order = rng.choice(("random", "up", "down"))
        chance = rng.random()
        score = {"random": float(rng.randint(-50, 50)), "up": float(step), "down": float(-step)}[order]
        member = b"%d" % step if rng.random() < 0.7 else _member(rng)
        if by_member and chance < shrink:
            entry = by_member.pop(rng.choice(sorted(by_member)))
            tried.remove(entry)
        elif by_member and chance < shrink + 0.15:
            member = rng.choice(sorted(by_member))
            old, new = by_member[member], _entry(score, member)
            if old != new:
                tried.move(old, new)
                by_member[member] = new
        elif by_member and chance > 0.985:
            size = len(tried.plain)
            start = rng.randint(0, size)
            stop = rng.randint(start, min(size, start + rng.choice((3, 12, 40, size))))
            for entry in tried.plain[start:stop]:
                del by_member[entry[8:]]
            tried.cut(start, stop)
        elif member not in by_member:
            by_member[member] = _entry(score, member)
            tried.add(by_member[member])
        if rng.random() < 0.05:
            rng.choice((tried.reopen, tried.unload, tried.store.settle))()
        size = len(tried.plain)
        bound = _entry(score, member) if rng.random() < 0.5 else rng.choice((b"", b"\xff" * 9, score_key(score)))
        assert tried.tree.below(bound) == bisect_left(tried.plain, bound)
        start = rng.randint(0, size)
        stop = rng.randint(start, size)
        assert tried.tree.slice(start, stop) == tried.plain[start:stop]
        if rng.random() < 0.03:
            tried.check()
    tried.check()
    tried.reopen()
    tried.check()


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("seed", range(6))
def test_the_tree_equals_a_sorted_list(shape: dict[str, int], seed: int) -> None:
    play(TreeAndList(shape), Random(seed), 250)


@settings(max_examples=in_soak(80), suppress_health_check=list(HealthCheck))
@given(st.randoms(use_true_random=False), st.integers(0, 120), st.sampled_from(SHAPES[:3]))
def test_a_filled_tree_equals_a_sorted_list(rng: Random, size: int, shape: dict[str, int]) -> None:
    members = {_member(rng) if rng.random() < 0.3 else b"%d" % number for number in range(size)}
    play(TreeAndList(shape, [_entry(rng.randint(0, 9), member) for member in members]), rng, 60)


@pytest.mark.parametrize("seed", range(5))
def test_an_undone_change_leaves_the_tree_unchanged(seed: int) -> None:
    rng = Random(seed)
    tried = TreeAndList(SMALL_TREES, [_entry(number, b"m%d" % number) for number in range(60)])
    state = tried.tree.state()
    view = tried.store.view
    view.begin()
    for entry in rng.sample(tried.plain, 40):
        tried.tree.change([], [entry])
    for number in range(50):
        tried.tree.change([_entry(rng.randint(0, 60), b"x%d" % number)], [])
    view.undo()
    tried.tree = CountedTree(view, PREFIX, state, tried.loaded.append)
    tried.check()
    # New nodes get the numbers of the undone ones again, and must not find their data.
    play(tried, rng, 100)


@pytest.mark.parametrize("direction", [1, -1])
def test_leaves_are_full_when_entries_are_added_in_order(direction: int) -> None:
    tried = TreeAndList({})
    for number in range(2000):
        tried.add(_entry(direction * number, b"m"))
    tried.check()
    leaves = {id(leaf) for leaf in tried.loaded}
    assert len(leaves) <= 2000 // 64 + 2


def test_removing_all_entries_one_by_one() -> None:
    tried = TreeAndList(SMALL_TREES, [_entry(number, b"m") for number in range(100)])
    while tried.plain:
        assert tried.tree.first() == tried.plain[0]
        tried.remove(tried.plain[0])
    tried.check()
    tried.add(_entry(1, b"again"))
    tried.check()


def test_removing_all_entries_at_once() -> None:
    tried = TreeAndList(SMALL_TREES, [_entry(number, b"m") for number in range(100)])
    tried.cut(0, 100)
    tried.check()
    tried.add(_entry(1, b"again"))
    tried.check()


def test_one_change_writes_only_small_records() -> None:
    tried = TreeAndList({}, [_entry(number, b"member:%08d" % number) for number in range(10_000)])
    view = tried.store.view
    tried.tree.state()
    tried.store.settle()
    tried.add(_entry(5000.5, b"member:0"))
    written = view.forming.puts
    tried.tree.state()
    assert sum(len(key) + len(value or b"") for key, value in written.items()) < 200
    assert len(written) == 2  # a slot of the node above the leaf, and the counts of the root


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("seed", range(4))
def test_many_entries_change_at_once(shape: dict[str, int], seed: int) -> None:
    rng = Random(seed)
    tried = TreeAndList(shape, [_entry(rng.randint(0, 99), b"m%d" % number) for number in range(300)])
    for number in range(60):
        kept = set(tried.plain)
        removed = rng.sample(tried.plain, rng.randint(0, len(kept)) if rng.random() < 0.2 else len(kept) // 9)
        low = rng.randint(0, 99)
        added = {_entry(rng.randint(low, 100), b"%d:%d" % (number, one)) for one in range(rng.choice((0, 3, 40, 200)))}
        tried.tree.change(sorted(added), sorted(removed))
        tried.plain = sorted(kept.difference(removed) | added)
        if rng.random() < 0.3:
            rng.choice((tried.reopen, tried.unload, tried.store.settle))()
        tried.check()


def test_a_leaf_changes_more_than_255_times_before_it_is_written() -> None:
    """One byte counts the successive changes of a leaf in a slot."""
    tried = TreeAndList({}, [_entry(number, b"m") for number in range(300)])
    tried.reopen()
    for number in range(150):
        tried.move(tried.plain[0], _entry(0, b"%d" % number))
    tried.reopen()
    tried.check()


def test_separators_are_short() -> None:
    assert separator(b"abc", b"abd") == b"abd"
    assert separator(b"a", b"ab") == b"ab"
    assert separator(b"abc", b"b") == b"b"
    assert separator(b"", b"\0") == b"\0"
    assert separator(b"a" * 500 + b"b", b"a" * 500 + b"cdef") == b"a" * 500 + b"c"


@given(st.binary(), st.binary())
def test_separators_separate(one: bytes, other: bytes) -> None:
    left, right = sorted((one, other))
    if left != right:
        found = separator(left, right)
        assert left < found <= right
        assert found[:-1] <= left
