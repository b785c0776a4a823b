"""Saves seeds: a test first tries the seeds that are pinned in its source, and stops when it has seen what it wants.

After a change of the code, a pinned seed may no longer hit. The test then tries other seeds and still passes, but takes
longer. In `make pin-seeds`, it writes the seeds that hit into its source.
"""

import fcntl
import inspect
import os
import re
from contextlib import suppress
from pathlib import Path

from tests.kit.sim.cluster import Result
from tests.kit.sim.runner import run_seed
from tests.kit.soak import IS_THOROUGH

IS_PINNING = os.environ.get("ELASTICKV_PIN_SEEDS") == "1"


def passed(seed, kind=""):
    outcome = run_seed(seed, kind)
    assert isinstance(outcome, Result), str(outcome)
    return outcome


def run_until_enough(seeds, kind, check):
    """Run seeds, each of which must pass, until `check` accepts the list of their results. A thorough run takes all."""
    results = []
    for seed in dict.fromkeys(seeds):
        results.append(passed(seed, kind))
        if not IS_THOROUGH:
            with suppress(AssertionError):
                return check(results)
    return check(results)


def not_reached(wanted, seeds, reached_by, *, file, pinned_as):
    """Run seeds until `reached_by` has returned all that is wanted, and return the rest.

    `seeds` begins with the tuple that has the name `pinned_as` in `file`."""
    missing, reached = set(wanted), {}
    for seed in dict.fromkeys(seeds):
        reached[seed] = set(wanted).intersection(reached_by(seed))
        missing -= reached[seed]
        if not missing:
            _pin(file, rf"(?m)(^{pinned_as} = )\([^)]*\)", _fewest_seeds(reached))
            break
    return missing


def pin_bug(function, seed):
    """Pin the seed in the decorator `inject` of the function."""
    _pin(inspect.getfile(function), rf"(?s)(@inject\(\s*)[\d_]+(?=(?:(?!\ndef ).)*\ndef {function.__name__}\()", seed)


def _fewest_seeds(reached):
    chosen = []
    while any(reached.values()):
        chosen.append(max(reached, key=lambda seed, left=reached: len(left[seed])))
        reached = {seed: some - reached[chosen[-1]] for seed, some in reached.items()}
    return tuple(chosen)


def _pin(path, pattern, value):
    if not IS_PINNING:
        return
    with Path(path).open("r+", encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX)  # other workers pin seeds, too
        text, count = re.subn(pattern, rf"\g<1>{value}", file.read())
        assert count == 1, pattern
        file.seek(0)
        file.write(text)
        file.truncate()
