"""Tests the checks of the image: its archive on the controller, and what the machines have."""

import hashlib
import io
import json
import tarfile

import pytest

from tests.ansible.plugins import filters, module

checks = filters("elastickv_image")
NAME = "elastickv:0.1.0"


def machine(image=None, architecture="amd64", archive=None):
    seen = {"reachable": True, "docker_socket": True, "architecture": architecture, "files": {"archive": archive}}
    return seen | {"image": image or {}}


# ---- the images of the machines -------------------------------------------------------------------------------------


@pytest.fixture
def inspected(monkeypatch):
    """Return what the module elastickv_host makes of an answer of the Docker engine."""
    docker = module("elastickv_host").docker

    def inspected(**changes):
        answer = {"Id": "sha256:1", "Architecture": "amd64", "RootFS": {"Layers": ["a"]}, "Config": {"Cmd": ["/app"]}}
        monkeypatch.setattr(docker, "get", lambda path: json.dumps(answer | changes).encode())
        return docker.image(NAME)

    return inspected


def differences(*machines):
    return checks.image_differences({f"n{number}": one for number, one in enumerate(machines, 1)}, NAME)


def test_both_image_stores_of_docker_may_be_mixed(inspected):
    other_store = inspected(Id="sha256:2", Config={"Cmd": ["/app"], "User": "", "Labels": None, "Hostname": ""})
    assert differences(machine(inspected()), machine(other_store)) == []


@pytest.mark.parametrize("changes", [{"RootFS": {"Layers": ["b"]}}, {"Config": {"Cmd": ["/app"], "Env": ["A=1"]}}])
def test_images_with_other_content_differ(inspected, changes):
    first, second = inspected(), inspected(**changes)
    said, *sums = differences(machine(first), machine(second), machine())
    assert said.startswith(f"The machines do not have the same {NAME}")
    assert sums == [f"n1: {first['content']}", f"n2: {second['content']}", "n3: does not have it"]


def test_one_name_may_stand_for_an_image_for_each_processor(inspected):
    amd = machine(inspected(RepoDigests=["registry.example/elastickv@sha256:all"]))

    def arm(digest):
        image = inspected(Architecture="arm64", RootFS={"Layers": ["b"]}, RepoDigests=[f"mirror/elastickv@{digest}"])
        return machine(image, "arm64")

    assert differences(amd, arm("sha256:all")) == []
    assert "do not have the same" in differences(amd, arm("sha256:newer"))[0]


def test_an_image_for_another_processor(inspected):
    [problem] = differences(machine(inspected()), machine(inspected(), "arm64"))
    assert problem.startswith(f"n2: the image {NAME} is for amd64 processors, but this machine has arm64")


def test_an_image_that_should_be_present():
    variables = {"elastickv_image_source": "present", "elastickv_image": NAME}
    assert checks.image_problems(variables, {"n1": machine()})[0].startswith(f"No machine has the image {NAME}")
    assert checks.image_problems(variables, {"n1": machine() | {"docker_socket": False}}) == []


# ---- the archive ----------------------------------------------------------------------------------------------------


@pytest.fixture
def archive(tmp_path):
    """An archive of `docker save` with its checksum, in the directory files beside the inventory."""
    path = tmp_path / "files" / "image.tar.gz"
    path.parent.mkdir()
    manifest = [{"Config": "blobs/sha256/c", "RepoTags": [NAME]}]
    with tarfile.open(path, "w:gz") as tar:
        for name, content in {"blobs/sha256/c": {"architecture": "amd64"}, "manifest.json": manifest}.items():
            data, member = json.dumps(content).encode(), tarfile.TarInfo(name)
            member.size = len(data)
            tar.addfile(member, io.BytesIO(data))
    path.with_name("SHA256SUMS").write_text(f"{'0' * 64}  old-image.tar.gz\r\n{sha256(path)} *./image.tar.gz\r\n")
    return path


def sha256(path):
    return hashlib.sha256(path.read_bytes()).hexdigest()


def problems(archive, seen=None, **changes):
    variables = {
        "inventory_dir": str(archive.parents[1]),
        "elastickv_image": NAME,
        "elastickv_image_source": "archive",
        "elastickv_image_archive": "files/image.tar.gz",
    } | {f"elastickv_{name}": value for name, value in changes.items()}
    return checks.image_problems(variables, {"n1": seen or machine(), "n2": {"reachable": False}})


def test_an_archive_beside_the_inventory(archive):
    assert problems(archive) == []
    assert problems(archive, image=f"docker.io/library/{NAME}") == []


@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ({"image": "elastickv"}, f"contains {NAME}, but elastickv_image is elastickv;"),
        ({"image_archive": "files/other.tar.gz"}, "elastickv_image_archive {}/files/other.tar.gz: does not exist"),
        ({"image_archive": ""}, "set elastickv_image_archive"),
        ({"image_archive_sha256": "1" * 64}, f"instead of {'1' * 64}; copy it again"),
        ({"seen": machine(architecture="arm64")}, "is for amd64 processors, but this machine has arm64"),
    ],
)
def test_a_wrong_archive(archive, tmp_path, monkeypatch, changes, words):
    monkeypatch.chdir(tmp_path)
    [problem] = problems(archive, **changes)
    assert words.format(tmp_path) in problem


def test_an_archive_needs_a_checksum(archive):
    archive.with_name("SHA256SUMS").unlink()
    assert "has no checksum" in problems(archive)[0]
    assert problems(archive, image_archive_sha256=f"sha256:{sha256(archive).upper()}") == []


def test_a_file_that_is_no_archive(archive):
    archive.write_text("<html>Not found</html>")
    assert "copy it again" in problems(archive)[0]
    assert "is not an archive that `docker save`" in problems(archive, image_archive_sha256=sha256(archive))[0]


def test_an_archive_is_only_loaded_again_if_it_or_the_image_is_missing():
    image = {"id": "sha256:1"}
    assert checks.has_archive(machine(image, archive="abc\n"), "abc")
    assert not checks.has_archive(machine(image, archive="abc\n"), "def")
    assert not checks.has_archive(machine(image), "abc")
    assert not checks.has_archive(machine(archive="abc\n"), "abc")
