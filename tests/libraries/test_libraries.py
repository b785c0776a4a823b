"""Libraries for search that need environments of their own work while the leader is killed: `make libraries`.

Each program in `programs` works through a follower and checks its own results. Its directory pins the packages that it
needs. The libraries that fit into .venv are in tests/e2e/test_search_*.py.
"""

import shutil
import sys
from pathlib import Path

import pytest

from tests.ansible.plugins import load
from tests.kit import tools
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster
from tests.kit.clusters.lost_leader import empty_follower, run_around_a_failover
from tests.kit.ports import fresh_network

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]  # for the downloads

PROGRAMS = Path(__file__).parent / "programs"
BUILT = REPOSITORY / "build/libraries"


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


def run(cluster, command, arguments, **environment):
    url = f"redis://{empty_follower(cluster).redis_address}"
    run_around_a_failover(cluster, [*command, url, *arguments], **environment)


def python_for(name):
    """Create the environment of a program, or bring it up to date, and return its Python."""
    uv, environment = tools.program("uv"), BUILT / name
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
def test_python(cluster, words):
    name, *arguments = words.split()
    run(cluster, [python_for(name), PROGRAMS / name / "program.py"], arguments, PYTHONPATH=str(REPOSITORY))


@pytest.mark.parametrize("words", ["langchain", "node-redis", "redis-om HASH", "redis-om JSON"])
def test_node(cluster, words):
    name, *arguments = words.split()
    tools.npm_ci(PROGRAMS / "node")
    run(cluster, [tools.node(), PROGRAMS / f"node/{name}.mjs"], arguments)


@pytest.mark.parametrize("words", ["jedis RESP2", "jedis RESP3", "redis-om-spring", "spring-ai"])
def test_java(cluster, words):
    name, *arguments = words.split()
    built = BUILT / "java" / name
    shutil.rmtree(built, ignore_errors=True)  # Maven would leave the jars of other versions
    path = "-cp", f"{built}:{built}/lib/*"
    sources = [source.name for source in (PROGRAMS / "java" / name).glob("*.java")]
    for tool, *options in (
        ("mvn", "-B", "-q", tools.COPY_DEPENDENCIES, f"-DoutputDirectory={built}/lib"),
        ("javac", *path, "-proc:none", "-parameters", "-d", str(built), *sources, "../Steps.java"),
    ):
        tools.build([tools.program(tool), *options], PROGRAMS / "java" / name, JAVA_TOOL_OPTIONS=tools.QUICK_JAVA)
    run(cluster, [tools.program("java"), *tools.QUICK_JAVA.split(), *path, "libraries.Program"], arguments)


@pytest.mark.parametrize("protocol", ["2", "3"])
def test_go_redis(cluster, protocol):
    built = str(BUILT / "go-redis")
    go = str(load(REPOSITORY / "images/conda_forge.py", "tests_conda_forge").program("go"))  # Debian's is too old
    tools.build([go, "build", "-o", built, "."], PROGRAMS / "go", CGO_ENABLED="0")
    run(cluster, [built], [protocol])
