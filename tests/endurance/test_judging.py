"""The trial notices what it promises to notice."""

import json
import re

import pytest

from tests.endurance.mixture import Mixture
from tests.endurance.scene import Harm, Scene
from tests.endurance.watching import Watch, documented_memory_mb
from tests.kit.clusters.local_cluster import REPOSITORY, LocalCluster


@pytest.fixture
def scene(tmp_path):
    return Scene(Mixture.of(0), LocalCluster(tmp_path, nodes=3), None, judges_speed=True)


def test_the_limit_of_memory_is_that_of_the_manual():
    manual = (REPOSITORY / "docs/sizing.md").read_text(encoding="utf-8")
    small, large = re.search(r"Sum with search\*\* \| \| \*\*(\d+) MB\*\* \| \*\*([\d,]+) MB", manual).groups()
    assert documented_memory_mb(512) == int(small) + 8
    assert documented_memory_mb(4096) == int(large.replace(",", "")) + 256


def test_eight_seeds_have_all_sizes_of_memory_and_mostly_tls():
    mixtures = [Mixture.of(seed) for seed in range(8)]
    assert {mixture.memory_mb for mixture in mixtures} == {384, 512, 576, 768}
    assert sum(mixture.has_tls for mixture in mixtures) == 7
    assert all(len(set(mixture.disks)) == 3 for mixture in mixtures)


def log_line(level, message):
    return json.dumps({"time": "2027-01-05T06:00:00.000Z", "level": level, "message": message})


@pytest.mark.parametrize(
    ("line", "findings"),
    [
        (log_line("info", "node started"), 0),
        (log_line("error", "a command has failed"), 1),
        (log_line("warning", "the state is damaged"), 1),
        ("Fatal Python error: Segmentation fault", 1),
    ],
)
def test_an_error_in_a_log_is_found_once(scene, line, findings):
    node = scene.cluster.nodes[0]
    node.log_path.parent.mkdir()
    node.log_path.write_text(f"{line}\nhalf of a line with an Error")
    watch = Watch(scene, node)
    watch.read_log()
    watch.read_log()
    assert len(scene.findings) == findings


@pytest.mark.parametrize(
    ("harmed", "hit_leader", "asked", "findings"),
    [(0, False, 15, 0), (0, False, 31, 1), (1, False, 15, 1), (1, True, 15, 0), (1, True, 31, 1)],
)
def test_only_harm_excuses_an_unready_node(scene, harmed, hit_leader, asked, findings):
    scene.harms.append(Harm("kill", scene.cluster.nodes[harmed], hit_leader, began=10, ended=20, healed=30))
    Watch(scene, scene.cluster.nodes[0]).check_readiness(["no leader"], asked)
    assert len(scene.findings) == findings
