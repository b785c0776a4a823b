"""Random JSON commands have the replies and the effects that they have in the model (`tests.kit.documents`).

ELASTICKV_JSON_SEEDS=2000 pytest tests/redis_api/json/test_model.py        more seeds
"""

import os
import subprocess
import sys
from random import Random

import pytest

from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.documents import model
from tests.kit.documents.generator import Generator
from tests.kit.documents.replies import agree
from tests.kit.thresholds import set_thresholds

SEEDS = int(os.environ.get("ELASTICKV_JSON_SEEDS", "12"))
COMMANDS_PER_SEED = 200
THRESHOLDS = {
    "document_part_bytes": (16, 16, 23, 40, 70, 150, 4000),
    "document_children": (3, 3, 4, 128),
    "document_bucket_members": (1, 2, 96),
    "document_decoded_parts": (1, 2, 32),
}


@pytest.mark.parametrize("seed", range(SEEDS))
def test_random_commands_agree_with_the_model(seed):
    rng, protocol = Random(seed), 2 + seed % 2
    drawn = {name: rng.choice(values) for name, values in THRESHOLDS.items()}
    set_thresholds(**drawn)
    redis = DirectClient.alone(batch=rng.choice([1, 5, 60]))
    redis.run(*TURN_ON_MODULES)
    redis.run("SET", "string", "{}")
    data = {b"string": model.OTHER}
    generator = Generator(rng, [b"one"] * 20 + [b"two"] * 10 + [b"string"], size=rng.choice([10, 30, 30, 120]))
    for _ in range(COMMANDS_PER_SEED):
        argv = generator.command(data)
        context = f"{argv}\non {[data.get(key) for key in model.keys_of(argv)]}\nwith {drawn}"
        ours, expected = redis.encoded(argv, protocol), model.execute(data, argv, protocol)
        assert agree(argv, ours, expected), f"{ours} instead of {expected} for {context}"
        for key in sorted({b"one", b"two"}.intersection(argv)):
            assert redis.run("JSON.GET", key) == data.get(key), f"after {context}"
            if key in data and rng.random() < 0.2:
                assert not has_lost_parts(redis, key), f"after {context}"


def has_lost_parts(redis, key):
    """Unlike JSON.SET, JSON.MERGE deletes the parts of the root one by one. Those without a reference remain."""
    redis.run("COPY", key, "copy", "REPLACE")
    redis.run("JSON.MERGE", "copy", "$", "0")
    redis.run("JSON.SET", "zero", "$", "0")
    return redis.run("MEMORY", "USAGE", "copy") != redis.run("MEMORY", "USAGE", "zero")


def test_the_model_shares_no_code_with_the_server():
    check = "import sys, tests.kit.documents.generator; sys.exit('elastickv' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", check]).returncode == 0
