"""Merging layers of many keys gives the same pairs as a dict."""

from collections.abc import Iterator
from itertools import islice
from random import Random

import pytest

from elastickv.kv.views.layers import Layer
from elastickv.kv.views.merging import merged
from elastickv.kv.views.view import Reader
from tests.kit.fakes.engine import DictEngine
from tests.kit.fakes.store import FakeStore

Pairs = list[tuple[bytes, bytes]]


def random_layers(seed: int) -> tuple[list[Layer], dict[bytes, bytes], dict[bytes, bytes]]:
    """Return layers (the newest first), the data of the engine, and the merged data."""
    rng = Random(seed)
    engine = {b"%05d" % rng.randrange(20_000): b"old" for _ in range(rng.choice((0, 30, 3000)))}
    model = dict(engine)
    layers: list[Layer] = []
    for number in range(rng.randrange(1, 5)):
        layer = Layer()
        for _ in range(rng.choice((0, 1))):
            start, end = sorted((b"%05d" % rng.randrange(20_000), b"%05d" % rng.randrange(20_000)))
            layer.delete_range(start, end)
            model = {key: value for key, value in model.items() if not start <= key < end}
        for _ in range(rng.choice((0, 10, 100, 2000))):
            key = b"%05d" % rng.randrange(20_000)
            if rng.random() < 0.4:
                layer.puts[key] = None
                model.pop(key, None)
            else:
                layer.puts[key] = model[key] = b"%d" % number
        layers.insert(0, layer)
    return layers, engine, model


@pytest.mark.parametrize("seed", range(40))
def test_merged_pairs_equal_those_of_a_dict(seed: int) -> None:
    layers, engine, model = random_layers(seed)
    for low, high in [(b"", b""), (b"05", b"15"), (b"0999", b""), (b"1", b"1001")]:
        for reverse in (False, True):
            inside = [pair for pair in engine.items() if low <= pair[0] and (not high or pair[0] < high)]
            expected = sorted(pair for pair in model.items() if low <= pair[0] and (not high or pair[0] < high))
            found = merged(
                layers, iter(sorted(inside, reverse=reverse)), low, high, lambda index: None, reverse=reverse
            )
            assert list(found) == (expected[::-1] if reverse else expected)


def test_the_scan_reports_the_layers_that_it_has_read() -> None:
    near, far, beneath = Layer(), Layer(), Layer()
    near.puts[b"a"] = b""
    far.puts.update({b"%03d" % number: b"" for number in range(200)})
    far.puts[b"z"] = None
    met: list[int] = []
    pairs = merged([near, far, beneath], iter(()), b"000", b"b", met.append, reverse=False)
    assert next(pairs) == (b"000", b"")
    assert met == [1]
    list(pairs)
    assert set(met) == {0, 1}


class Counting(DictEngine):
    read = 0

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        for pair in super().scan(start, end, reverse=reverse):
            self.read += 1
            yield pair


def scan(
    layers: list[Layer], engine: DictEngine, low: bytes, high: bytes, reverse: bool
) -> Iterator[tuple[bytes, bytes]]:
    """Scan with gaps. The first layer is not committed."""
    flushed = engine.scan(low, high, reverse=reverse)
    return merged(layers, flushed, low, high, lambda _: None, reverse=reverse, scan_flushed=engine.scan, speculative=1)


@pytest.mark.parametrize("reverse", [False, True])
@pytest.mark.parametrize("as_range", [False, True])
def test_the_head_of_a_queue_is_read_without_the_deleted_keys_before_it(reverse: bool, as_range: bool) -> None:
    keys = sorted((b"%05d" % number for number in range(4000)), reverse=reverse)
    engine, applied = Counting(), Layer()
    engine.data = dict.fromkeys(keys, b"")
    layers = [Layer(), applied]
    if as_range:
        applied.merge_parts({}, [(min(keys[:3000]), max(keys[:3000]) + b"\0")])
    else:
        applied.merge_parts(dict.fromkeys(keys[:3000]), [])
        for _ in range(3):
            next(scan(layers, engine, b"", b"", reverse))
    # An old item is put back, and stays at the head.
    applied.merge_parts({keys[5]: b"again"}, [])
    engine.read = 0
    for key in keys[3000:3100]:
        assert list(islice(scan(layers, engine, b"", b"", reverse), 2)) == [(keys[5], b"again"), (key, b"")]
        applied.merge_parts({key: None}, [])
    assert engine.read < 100 * 100


@pytest.mark.parametrize(("reverse", "reads_per_key"), [(False, 2), (True, 20)])
def test_scattered_keys_are_read_without_the_deleted_ones_between_them(reverse: bool, reads_per_key: int) -> None:
    keys = [b"%05d" % number for number in range(4000)]
    live = sorted(keys[50::100], reverse=reverse)
    engine, applied = Counting(), Layer()
    engine.data = dict.fromkeys(keys, b"")
    applied.merge_parts(dict.fromkeys(set(keys) - set(live)), [])
    for _ in range(2):
        engine.read = 0
        assert [key for key, _ in scan([Layer(), applied], engine, b"", b"", reverse)] == live
    assert engine.read < reads_per_key * len(live)


def test_a_key_between_two_gaps_has_its_newest_value() -> None:
    keys = [b"%05d" % number for number in range(1000)]
    engine, forming, applied = DictEngine(), Layer(), Layer()
    engine.data = dict.fromkeys(keys, b"old")
    applied.merge_parts(dict.fromkeys(set(keys) - set(keys[100::200])), [])
    list(scan([forming, applied], engine, b"", b"", False))
    forming.puts.update({keys[100]: b"new", keys[200]: b"in a gap", keys[300]: None})
    forming.delete_range(keys[450], keys[550])
    applied.merge_parts({keys[700]: b"committed"}, [])
    found = list(scan([forming, applied], engine, b"", keys[900] + b"\0", False))
    assert found == [(keys[100], b"new"), (keys[200], b"in a gap"), (keys[700], b"committed"), (keys[900], b"old")]


def test_a_key_between_two_gaps_reports_its_layer() -> None:
    engine, forming, applied = DictEngine(), Layer(), Layer()
    applied.merge_parts(dict.fromkeys(b"%05d" % number for number in range(100)), [])
    applied.gaps = [b"0", b"1", b"1\0", b"2"]
    forming.puts[b"1"] = None
    met: list[int] = []
    layers = [forming, applied]
    assert not list(
        merged(layers, iter(()), b"", b"", met.append, reverse=False, scan_flushed=engine.scan, speculative=1)
    )
    assert 0 in met


def test_a_scan_sees_a_gap_change_while_it_is_suspended() -> None:
    engine, applied = DictEngine(), Layer()
    applied.merge_parts(dict.fromkeys(b"%05d" % number for number in range(100)), [])
    applied.gaps = [b"0", b"1", b"1\0", b"2", b"2\0", b"3"]
    engine.data[b"2"] = b"old"
    pairs = scan([Layer(), applied], engine, b"", b"", False)
    assert next(pairs) == (b"2", b"old")
    applied.merge_parts({b"2\0": b"new"}, [])
    assert list(pairs) == [(b"2\0", b"new")]


def test_a_walk_over_deleted_keys_offers_pauses() -> None:
    view, pauses = FakeStore().view, []
    view.applied.merge_parts(dict.fromkeys(b"z%05d" % number for number in range(4000)), [])
    view.read_as(Reader(lambda: pauses.append(None)))
    assert not list(view.scan(b"z", b""))
    assert len(pauses) >= 6


@pytest.mark.parametrize("seed", range(10))
def test_scans_that_jump_over_gaps_miss_no_key(seed: int) -> None:
    rng = Random(seed)
    keys = [b"%03d" % number + suffix for number in range(300) for suffix in (b"", b"\0")]
    engine, forming, applied = DictEngine(), Layer(), Layer()
    engine.data = dict.fromkeys(rng.sample(keys, 300), b"old")
    committed: dict[bytes, bytes | None] = dict(engine.data)
    with_gaps = 0
    for step in range(150):
        first = rng.randrange(-100, len(keys))
        run = keys[max(first, 0) : max(first + rng.randrange(200), 2)]
        match rng.randrange(8):
            case 0:
                forming.puts.update(dict.fromkeys(key for key in run if seed < 5 or rng.random() < 0.97))
            case 1 | 2:
                forming.puts.update(dict.fromkeys(rng.sample(keys, 2), b"%d" % step))
            case 3 | 4 | 5:
                applied.merge(forming)
                committed |= forming.puts
                forming = Layer()
            case 6:
                forming = Layer()
            case 7 if run and seed % 2:
                applied.merge_parts({}, [(run[0], run[-1])])
                committed |= dict.fromkeys(run[:-1])
        low, high = sorted(rng.sample(keys, 2))
        low, high, reverse = rng.choice((low, b"")), rng.choice((high, b"")), rng.random() < 0.5
        model = committed | forming.puts
        expected = [(key, model[key]) for key in keys if model.get(key) and low <= key and (not high or key < high)]
        assert list(scan([forming, applied], engine, low, high, reverse)) == expected[:: -1 if reverse else 1]
        assert applied.gaps == sorted(set(applied.gaps))
        with_gaps += bool(applied.gaps)
    assert with_gaps > 50
