"""Libraries for search that need environments of their own work while the leader is killed: `make libraries`.

Each directory in `programs` has a program that checks its own results, and the packages that it needs. The libraries
that fit into .venv are in tests/e2e/test_search_*.py.
"""

import sys
from pathlib import Path

import pytest

from tests.kit import tools
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster
from tests.kit.clusters.lost_leader import empty_follower, run_around_a_failover
from tests.kit.ports import fresh_network

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]  # for the downloads

PROGRAMS = Path(__file__).parent / "programs"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = LocalCluster(
        tmp_path_factory.mktemp("cluster"), nodes=3, base=f"{fresh_network()}11", steady=True, forks=True
    )
    try:
        made.start_steady()
        yield made
    finally:
        made.kill()


def python_for(name):
    """Create the environment of a program, or bring it up to date, and return its Python."""
    uv, environment = tools.program("uv"), REPOSITORY / "build/libraries" / name
    python = str(environment / "bin/python")
    tools.build([uv, "venv", "--allow-existing", "--python", sys.executable, str(environment)], REPOSITORY)
    tools.build(
        [uv, "pip", "sync", "--system-certs", "--require-hashes", "--python", python, "requirements.lock"],
        PROGRAMS / name,
    )
    return python


@pytest.mark.parametrize(
    "words",
    [
        "langgraph-store",
        "litellm redis-semantic",
        "litellm valkey-semantic",
        "llama-index",
        "redis-om hash",
        "redis-om json",
    ],
)
def test_library(cluster, words):
    name, *arguments = words.split()
    command = [python_for(name), PROGRAMS / name / "program.py", f"redis://{empty_follower(cluster).redis_address}"]
    run_around_a_failover(cluster, [*command, *arguments], PYTHONPATH=str(REPOSITORY))
