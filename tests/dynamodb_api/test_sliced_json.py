"""JSON in pieces has the same results and errors as JSON in one step."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator
from typing import Any

import orjson
import pytest

from elastickv.dynamodb_api.items.plain_items import plain_size
from elastickv.dynamodb_api.model import attributes, pacing, sliced_json
from elastickv.kv.long_requests.jobs import Job
from elastickv.thresholds import THRESHOLDS

STRINGS = [b'""', b'"a"', b'"b"', b'","', b'"],{"', rb'"\\"', rb'"\",["', rb'"\\\",\\"', rb'"\u0022,"', '"ä,"'.encode()]
SCALARS = [*STRINGS, b"0", b"-1.5e3", b"true", b"null"]


class Counting(Job):
    def __init__(self) -> None:
        self.checkpoints = 0

    def pause(self) -> None:
        self.checkpoints += 1


@pytest.fixture
def pace() -> Iterator[Counting]:
    made = Counting()
    pace = pacing.Pace(int)
    pace.job = made
    token = pacing.PACE.set(pace)
    yield made
    pacing.PACE.reset(token)


def document(rng: random.Random, depth: int) -> bytes:
    """Its objects often have a name twice."""
    if not depth or rng.random() < 0.2:
        return rng.choice(SCALARS)
    members = [document(rng, depth - 1) for _ in range(rng.randrange(5))]
    comma = rng.choice([b",", b" ,\n"])
    if rng.random() < 0.5:
        return b"[%b]" % comma.join(members)
    return b"{%b}" % comma.join(rng.choice(STRINGS) + b":" + member for member in members)


def outcome(loads: Callable[[bytes], Any], text: bytes) -> bytes | None:
    try:
        return orjson.dumps(loads(text))  # this shows the order of members, too
    except ValueError:
        return None


def test_random_and_damaged_documents(pace: Counting, monkeypatch: pytest.MonkeyPatch) -> None:
    rng = random.Random(1)
    refused = 0
    for _ in range(1500):
        monkeypatch.setattr(THRESHOLDS, "json_piece_bytes", rng.choice([1, 5, 30]))
        text = document(rng, 4)
        if rng.random() < 0.5:
            at = rng.randrange(len(text) + 1)
            text = (
                text[:at] + rng.choice([b"", *(bytes([one]) for one in b',"\\[]{}:')]) + text[at + rng.randrange(2) :]
            )
        expected = outcome(orjson.loads, text)
        assert outcome(sliced_json.loads, text) == expected, text
        refused += expected is None
    assert 300 < refused < 750
    assert pace.checkpoints > 3000


@pytest.mark.parametrize(
    "text", [b"[1,]", b"[,1]", b'{"a":1,}', b'{"a",1}', b"[1],[2]", b"1,2", b"[1,2]],3", b"[[1,2]"]
)
def test_a_cut_hides_no_error(pace: Counting, monkeypatch: pytest.MonkeyPatch, text: bytes) -> None:
    monkeypatch.setattr(THRESHOLDS, "json_piece_bytes", 1)
    assert outcome(sliced_json.loads, text) is None


def test_encoding(pace: Counting) -> None:
    rng = random.Random(2)
    for _ in range(200):
        value = {"parsed": orjson.loads(document(rng, 4)), "stored": [orjson.Fragment(b'{"a":1}')]}
        assert sliced_json.dumps(value) == orjson.dumps(value)
    assert pace.checkpoints > 1000


@pytest.mark.parametrize("measure", [attributes.check_item, attributes.item_size, plain_size])
@pytest.mark.parametrize("kind", ["item", "M", "L"])
def test_measuring_a_wide_item_pauses(pace: Counting, measure: Callable[[Any], int], kind: str) -> None:
    wide = {f"{number:04}": {"S": "x" * 100} for number in range(1000)}
    item = {"item": wide, "M": {"a": {"M": wide}}, "L": {"a": {"L": list(wide.values())}}}[kind]
    assert measure(item) == {"item": 104_000, "M": 105_004, "L": 101_004}[kind]
    assert pace.checkpoints == 6 + (measure is attributes.check_item)  # it ends with a checkpoint
