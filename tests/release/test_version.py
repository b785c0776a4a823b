"""One version number feeds the packages, the image and the collection."""

import shutil
import subprocess
import sys

import pytest
import yaml

from elastickv import __version__
from tests.ansible.plugins import PROJECT, load

version = load(PROJECT / "release" / "version.py", "tests_version")


@pytest.fixture
def copy(tmp_path):
    for name in (version.SOURCE, *version.COPIES, "release/version.py"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(PROJECT / name, tmp_path / name)
    return tmp_path


def change(root, number):
    return subprocess.run([sys.executable, root / "release/version.py", number], capture_output=True, text=True)


def test_all_files_have_the_same_version():
    assert version.mentions(version.SOURCE) == [__version__]
    assert version.differing() == []


def test_no_other_file_for_users_names_a_version_of_the_image_or_of_a_package():
    files = [PROJECT / "README.md"]
    for directory in ("docs", "inventories", "playbooks", "roles"):
        files += [*(PROJECT / directory).rglob("*.md"), *(PROJECT / directory).rglob("*.yml")]
    names = [file.relative_to(PROJECT).as_posix() for file in files]
    assert [name for name in names if version.mentions(name) and name not in version.COPIES] == []


def test_one_command_changes_the_version_everywhere(copy):
    assert change(copy, "10.20.30").returncode == 0
    assert '__version__ = "10.20.30"' in (copy / version.SOURCE).read_text()
    assert yaml.safe_load((copy / "galaxy.yml").read_text())["version"] == "10.20.30"
    defaults = yaml.safe_load((copy / "roles/elastickv/defaults/main.yml").read_text())
    assert defaults["elastickv_image"] == "localhost/elastickv:10.20.30"
    assert version.differing(copy) == []


def test_a_file_with_another_version_is_found(copy):
    (copy / "galaxy.yml").write_text("version: 0.0.1\n")
    assert version.differing(copy) == ["galaxy.yml"]


@pytest.mark.parametrize("number", ["1.2", "v1.2.3", "1.2.3rc1", "1.02.3"])
def test_a_number_that_the_packages_would_write_differently_is_refused(copy, number):
    done = change(copy, number)
    assert done.returncode == 2
    assert "is no version" in done.stderr
    assert version.mentions(version.SOURCE, copy) == [__version__]
