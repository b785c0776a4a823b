"""A few minutes of the endurance trial, with the nodes of this Python. `make endurance` has compiled them."""

import sys

import pytest

from tests.endurance.trial import run_trial
from tests.kit.clusters.cgroups import NoCgroup
from tests.kit.delayed_disk import NoDisk


@pytest.mark.e2e
@pytest.mark.timeout(3600)
def test_three_nodes_endure_all_kinds_of_work_and_faults(tmp_path):
    """The seed has TLS, the write buffer, and three different disks."""
    try:
        scene = run_trial(0, 120, tmp_path, tmp_path, [sys.executable, "-m", "elastickv"], {}, judges_speed=False)
    except (NoCgroup, NoDisk) as error:
        pytest.skip(str(error))
    finally:
        for file in [*tmp_path.rglob("*.mdb"), *tmp_path.rglob("*.img")]:
            file.unlink()  # pytest would keep several GB
    assert scene.findings == [], str(scene)
