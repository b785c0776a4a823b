"""The decisions of images/build.py that need no Docker engine: the names of an image, and what its processor needs."""

import pytest
import yaml

from elastickv import __version__
from tests.ansible.plugins import PROJECT, load

LATEST, COMPILED = "elastickv:latest", f"elastickv:{__version__}"


@pytest.fixture
def build(monkeypatch):
    monkeypatch.syspath_prepend(PROJECT / "images")
    module = load(PROJECT / "images" / "build.py", "tests_build")
    module.architecture.cache_clear()
    return module


def test_the_compiled_image_has_the_name_that_the_collection_uses(build):
    default = yaml.safe_load((PROJECT / "roles/elastickv/defaults/main.yml").read_text())["elastickv_image"]
    assert default.startswith("localhost/"), "Docker would look for another name in a public registry"
    assert build.names(python_only=False) == [COMPILED, default, LATEST]
    local = yaml.safe_load((PROJECT / "inventories/local/group_vars/elastickv.yml").read_text())
    assert local["elastickv_image"] == build.LAST_BUILT


@pytest.mark.parametrize(
    ("images", "more"),
    [
        ({}, [LATEST]),
        ({LATEST: "of a former release"}, [LATEST]),
        ({LATEST: "compiled", COMPILED: "compiled"}, []),
    ],
)
def test_an_uncompiled_image_takes_no_name_from_the_compiled_one(build, monkeypatch, images, more):
    monkeypatch.setattr(build, "inputs_of", lambda image: images.get(image, ""))
    assert build.names(python_only=True) == [f"{COMPILED}-uncompiled", f"localhost/{COMPILED}-uncompiled", *more]


@pytest.mark.parametrize(("engine", "machine"), [("amd64", "x86_64"), ("arm64", "aarch64")])
def test_the_wheels_are_for_the_processor_of_the_engine(build, monkeypatch, engine, machine):
    monkeypatch.setattr(build, "run", lambda *command: f"{engine}\n")
    assert build.platforms()[0] == f"manylinux_2_41_{machine}"
    assert build.platforms(build.PREVIOUS_DEBIAN)[0] == f"manylinux_2_36_{machine}"
    assert all(tag.endswith(machine) for tag in build.platforms())


def test_make_test_can_install_the_python_of_the_image(build):
    assert build.conda_forge.PACKAGES[f"python-{build.DEBIAN.python}"] == f"python={build.DEBIAN.python}"


def test_another_processor_is_refused(build, monkeypatch):
    monkeypatch.setattr(build, "run", lambda *command: "s390x\n")
    with pytest.raises(build.BuildError, match="Docker runs on s390x"):
        build.platforms()
