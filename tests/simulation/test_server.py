"""All commands, on the same keys and under faults, have the replies and the effects that they have in Valkey.

python -m tests.kit.sim --server --seeds 20000        any number of seeds
"""

import asyncio
import logging
import os
from collections import Counter

import pytest

from tests.kit.sim.__main__ import main
from tests.kit.sim.cluster import Result
from tests.kit.sim.pinned import run_until_enough
from tests.kit.sim.runner import Failure, run_seed, run_seeds
from tests.kit.sim.server.cluster import FEATURES, ServerCluster
from tests.kit.sim.server.journals import Read, Write, check_journals
from tests.kit.sim.thresholds import draw_thresholds
from tests.kit.sim.violation import Violation
from tests.kit.thresholds import LEAST

QUICK = 40
SLOW = int(os.environ.get("ELASTICKV_SIM_SEEDS", "600")) // 3
SEED_WITH_ONE_BYTE_BUFFERS = 1002945


def test_the_seeds_pass_and_reach_many_commands_and_outcomes():
    features = {seed: ServerCluster(seed).features for seed in range(200)}
    of_each = [seed for name in FEATURES for seed in [one for one in features if name in features[one]][:3]]
    run_until_enough(sorted({*range(QUICK), *of_each}), "server", check_what_is_reached)


def check_what_is_reached(results):
    assert {name for result in results for name in ServerCluster(result.seed).features} >= FEATURES.keys()
    counts = sum((Counter(result.counts) for result in results), Counter())
    commands = {name for result in results for name in result.commands}
    assert len(commands) > 120
    assert sum(name.startswith("json.") for name in commands) > 15
    assert all(counts[f"request: {kind}"] for kind in ("multi", "watch", "scripts", "large", "wait", "examples")), (
        counts
    )
    assert all(counts[f"{api}: committed"] for api in ("DynamoDB", "TransactionalKV", "RawBatches")), counts
    assert all(counts[f"Redis: {outcome}"] for outcome in ("outcome unknown", "nothing was done")), counts
    assert all(counts[f"tracking: {option}"] for option in ("NOLOOP", "OPTIN", "OPTOUT", "BCAST", "REDIRECT")), counts
    assert counts["clients closed by their IDs"], counts
    assert counts["logins with changed passwords"], counts
    assert min(counts["cached replies at the end"], counts["messages"], counts["fault: transfer"]) > 0, counts


@pytest.mark.slow
@pytest.mark.timeout(5400)
def test_many_seeds():
    outcomes = run_seeds(range(QUICK, QUICK + SLOW), processes=2, kind="server")
    failures = [each for each in outcomes if isinstance(each, Failure)]
    assert not failures, f"seeds {[each.seed for each in failures]} failed, the first:\n{failures[0]}"


@pytest.mark.slow
def test_a_node_that_pauses_after_each_byte_is_not_taken_for_one_that_hangs():
    drawn = draw_thresholds(SEED_WITH_ONE_BYTE_BUFFERS)
    assert (drawn["piece_bytes"], drawn["socket_buffer_bytes"]) == (1, 1)
    outcome = run_seed(SEED_WITH_ONE_BYTE_BUFFERS, "server")
    assert isinstance(outcome, Result), str(outcome)


def test_small_socket_buffers_do_not_excuse_a_slow_recovery():
    class SlowToRecover(ServerCluster):
        def _run(self):
            self._finish(asyncio.sleep(70), "a client gets no reply")

    with pytest.raises(Violation, match="no recovery within 60 s: a client gets no reply"):
        SlowToRecover(SEED_WITH_ONE_BYTE_BUFFERS).run()


@pytest.mark.parametrize("option", ["--failing", "--search"])
def test_runs_that_replace_functions_are_refused_with_compiled_modules(option, monkeypatch, capsys):
    monkeypatch.setattr("tests.kit.sim.__main__.IS_COMPILED", True)
    with pytest.raises(SystemExit, match="2"):
        main([option, "--seeds", "1"])
    assert f"{option} replaces functions" in capsys.readouterr().err


def test_a_run_names_what_it_has_not_reached(capsys):
    assert main(["--server", "--seeds", "1", "--processes", "1"]) == 0
    marks, _, commands = capsys.readouterr().out.partition("commands that have succeeded in no seed:")
    assert "a leader hands over because of its disk" in marks
    assert "migrate" in commands.split()
    assert "set" not in commands.split()


def test_each_threshold_is_sometimes_the_least_and_sometimes_the_default():
    drawn = [draw_thresholds(seed) for seed in range(100)]
    for name, least in LEAST.items():
        assert {least, None} <= {values.get(name) for values in drawn}, name


def test_a_logged_exception_is_a_violation():
    cluster = ServerCluster(0)
    cluster.world.after(0.1, lambda: logging.getLogger("elastickv.any").error("planted", exc_info=IndexError()))
    with pytest.raises(Violation, match="planted"):
        cluster.run()


@pytest.mark.parametrize(
    ("write", "seen", "final"),
    [
        pytest.param(Write(["x", "y"], 1), "", "x", id="half of a write"),
        pytest.param(Write(["x", "y"], 1), "x", "xy", id="half of it is seen"),
        pytest.param(Write(["x", "y"], 1), "xy", "", id="seen and lost"),
        pytest.param(Write(["x", "y"], 1), "", "xxyy", id="twice"),
        pytest.param(Write(["x", "y"], 1, ended=2), "", "", id="acknowledged and lost"),
        pytest.param(Write(["x", "y"], 1, ended=2), "", "xy", id="an old read"),
        pytest.param(Write(["x", "y"], 1, refused=True), "", "xy", id="refused and done"),
    ],
)
def test_the_model_of_dynamodb_and_grpc_objects(write, seen, final):
    def read(names, moment):
        return Read({name: ["token"] * names.count(name) for name in "xyz"}, moment, moment + 1)

    with pytest.raises(Violation):
        check_journals({"token": write}, [read(seen, 3), read(final, 5)])
