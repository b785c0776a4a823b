"""Settings for all tests.

Property tests have no time limits for generating and running examples, because the machine may be busy. They draw the
same examples in each run, and new ones with --hypothesis-profile=soak.
"""

from __future__ import annotations

import asyncio
import fcntl
import gc
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

from tests.kit.event_loop import EventLoop
from tests.kit.soak import thorough
from tests.kit.thresholds import thresholds

os.environ["OPENBLAS_NUM_THREADS"] = "1"  # as in a node; further threads of numpy would only spin

settings.register_profile(
    "soak", settings.get_profile("default"), deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.register_profile(
    "seeded", settings.get_profile("soak"), derandomize=True, database=None, max_examples=thorough(100, otherwise=40)
)
settings.load_profile("seeded")


def pytest_configure(config: pytest.Config) -> None:
    gc.set_threshold(50_000, 20, 50)  # as in a node
    # On Python 3.14, gc.freeze() hides the reference that Hypothesis keeps to its own random generator.
    config.addinivalue_line("filterwarnings", "ignore:It looks like `register_random` was passed")


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Iterator[None]:
    """Let one worker of xdist at a time import a test file, so that the other workers find its bytecode."""
    if not isinstance(collector, pytest.Module):
        return (yield)
    with collector.path.open() as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        return (yield)


def pytest_itemcollected(item: pytest.Item) -> None:
    """With --dist loadgroup, the tests of a file stay with one worker, because they may share a cluster.

    test_released_data.py is too long for one worker. Only its tests of the same format version must not run at the
    same time, because the addresses of the nodes are in the data.
    """
    if item.config.pluginmanager.hasplugin("xdist"):
        is_divided = item.path.name == "test_released_data.py"
        version = item.callspec.params.get("version") if is_divided and hasattr(item, "callspec") else None
        group = item.nodeid.partition("::")[0] if version is None else f"format {version}"
        item.add_marker(pytest.mark.xdist_group(group))


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems() -> Iterator[None]:
    """Here Hypothesis parses all imported modules for their constants, which the seeded tests do not use."""
    with without_local_constants():
        return (yield)


def pytest_collection_finish() -> None:
    """Modules and tests live until the end, so the garbage collector need not visit them again and again."""
    gc.collect()
    gc.freeze()


def pytest_sessionfinish() -> None:
    """xdist kills a worker that needs long to exit, and `make coverage` would lose what it has measured."""
    if "coverage" in sys.modules and (measuring := sys.modules["coverage"].Coverage.current()):
        measuring.save()


@contextmanager
def without_local_constants() -> Iterator[None]:
    """Hypothesis also draws constants from the modules that earlier tests have imported. No setting turns this off.

    Without this patch of a private function, the examples would depend on the order of the tests. In a new clone, it
    also saves each worker of `make test` 5 s of CPU time, which the function needs after the collection.
    """
    with pytest.MonkeyPatch.context() as patch:
        if settings().derandomize:
            patch.setattr(providers, "_get_local_constants", providers.Constants)
        yield


@pytest.fixture(autouse=True, scope="session")
def same_examples_in_any_order() -> Iterator[None]:
    with without_local_constants():
        yield


@pytest.fixture(autouse=True)
def restored_thresholds() -> Iterator[None]:
    with thresholds():
        yield


@pytest.fixture
def report_time(request: pytest.FixtureRequest) -> Callable[..., None]:
    """Hands seconds and their limit to `tests.bench.time_limits`, so they fail `make bench-check`, not the test."""
    return lambda seconds, *, limit, what="": request.node.user_properties.append((what, (seconds, limit)))


def pytest_asyncio_loop_factories() -> dict[str, Callable[[], asyncio.AbstractEventLoop]]:
    return {"asyncio": EventLoop}
