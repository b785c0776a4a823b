"""A few minutes of the endurance trial, with the modules of this project. `make endurance` has compiled them."""

import subprocess
import sys

import pytest

from tests.endurance.mixture import MB
from tests.kit.clusters.cgroups import NoCgroup
from tests.kit.clusters.local_cluster import REPOSITORY
from tests.kit.clusters.machines import DiskSpeed, machine
from tests.kit.delayed_disk import NoDisk


@pytest.mark.e2e
@pytest.mark.timeout(3600)
def test_three_nodes_endure_all_kinds_of_work_and_faults(tmp_path):
    """The first seed has TLS and the write buffer."""
    try:
        with machine(tmp_path / "probe", 64 * MB, DiskSpeed(1, 3000, 100 * MB)):
            pass
    except (NoCgroup, NoDisk) as error:
        pytest.skip(str(error))
    command = [sys.executable, "-m", "tests.endurance", "--minutes=2", "--busy", "--build=.", "--keep", tmp_path]
    code = subprocess.run(command, cwd=REPOSITORY, check=False).returncode
    for file in [*tmp_path.rglob("*.mdb"), *tmp_path.rglob("*.img")]:
        file.unlink()  # pytest would keep several GB
    assert code == 0, "the output of the trial has its findings"
