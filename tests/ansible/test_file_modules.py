"""Tests the modules that change files: elastickv_files and elastickv_data."""

import json
import os
from pathlib import Path
from unittest.mock import DEFAULT, Mock, patch

import pytest

from tests.ansible.plugins import run_module


def tree(path):
    return sorted(str(file.relative_to(path)) for file in path.rglob("*") if file.is_file())


# ---- elastickv_files ------------------------------------------------------------------------------------------------


def test_files_are_written_once(tmp_path):
    secret = tmp_path / "secrets" / "password"
    files = [
        {"path": str(secret.parent), "state": "directory", "mode": "0700"},
        {"path": str(secret), "content": "\t#pä$$\t\r\n", "mode": "0400"},
    ]
    assert run_module("elastickv_files", files=files, check_mode=True)["changed"]
    assert os.listdir(tmp_path) == []
    assert run_module("elastickv_files", files=files)["changed"]
    assert (secret.read_bytes().decode(), tree(tmp_path)) == ("\t#pä$$\t\r\n", ["secrets/password"])
    assert [path.stat().st_mode & 0o777 for path in (secret.parent, secret)] == [0o700, 0o400]
    assert not run_module("elastickv_files", files=files)["changed"]
    secret.chmod(0o644)
    assert run_module("elastickv_files", files=files)["changed"]
    assert secret.stat().st_mode & 0o777 == 0o400


def test_a_file_is_replaced_whole_and_its_former_text_is_returned(tmp_path):
    file = tmp_path / "file"
    file.write_text("old")
    with file.open() as reader:
        found = run_module("elastickv_files", files=[{"path": str(file), "content": "new"}])
        assert (reader.read(), file.read_text(), found["before"]) == ("old", "new", {str(file): "old"})


def test_a_link_is_removed_without_its_target(tmp_path):
    for name in ("kept", "gone"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "file").touch()
    (tmp_path / "link").symlink_to("kept")
    files = [{"path": str(tmp_path / name), "state": "absent"} for name in ("link", "gone")]
    assert run_module("elastickv_files", files=files)["changed"]
    assert (os.listdir(tmp_path), tree(tmp_path)) == (["kept"], ["kept/file"])
    assert not run_module("elastickv_files", files=files)["changed"]


def test_a_file_that_cannot_be_written_is_named(tmp_path):
    found = run_module("elastickv_files", files=[{"path": str(tmp_path / "no" / "file"), "content": "x"}])
    assert found["msg"] == f"{tmp_path}/no/file cannot be changed: No such file or directory"


# ---- elastickv_data -------------------------------------------------------------------------------------------------

FILES = ["aside-restored/identity.json", "identity.json", "log/1", "lost+found/1"]


@pytest.fixture
def data(tmp_path):
    for name in FILES:
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(json.dumps({"cluster_id": "new" if "restored" in name else "old"}))
    return tmp_path


def change(data, **parameters):
    return run_module("elastickv_data", path=str(data), **parameters)


def test_data_that_is_moved_aside_does_not_replace_former_data(data):
    first = Path(change(data, state="aside")["aside"])
    assert not change(data, state="aside")["changed"]
    (data / "identity.json").touch()
    second = Path(change(data, state="aside")["aside"])
    assert (tree(first), tree(second)) == (["identity.json", "log/1"], ["identity.json"])
    assert set(os.listdir(data)) == {first.name, second.name, "aside-restored", "lost+found"}


@pytest.mark.parametrize("renames", range(4))
def test_a_replacement_that_is_interrupted_is_continued(data, renames):
    (data / "aside-restored/log").mkdir()
    (data / "aside-restored/log/2").touch()
    wanted = {"state": "aside", "aside": "aside-one", "replacement": "aside-restored"}
    rename = Mock(wraps=os.rename, side_effect=[*[DEFAULT] * renames, KeyboardInterrupt])
    with patch("os.rename", rename), pytest.raises(KeyboardInterrupt):
        change(data, **wanted)
    change(data, **wanted)
    assert tree(data) == ["aside-one/identity.json", "aside-one/log/1", "identity.json", "log/2", "lost+found/1"]
    assert "new" in (data / "identity.json").read_text()


def test_restored_data_takes_the_place_of_the_present_data(data):
    aside = Path(change(data, state="aside", replacement="aside-restored")["aside"])
    assert set(os.listdir(data)) == {aside.name, "identity.json", "lost+found"}
    assert "new" in (data / "identity.json").read_text()
    assert "old" in (aside / "identity.json").read_text()


def test_the_data_of_the_named_cluster_is_removed(data):
    assert change(data, state="removed", cluster_id="old")["changed"]
    assert os.listdir(data) == []
    assert not change(data, state="removed", cluster_id="old")["changed"]


@pytest.mark.parametrize(
    ("parameters", "refusal"),
    [
        ({"state": "removed", "cluster_id": "other"}, "now contains old; its data was not removed"),
        ({"state": "removed"}, "cluster_id"),
        ({"state": "aside", "replacement": "aside-missing"}, "nothing was changed"),
        ({"state": "aside", "replacement": "log"}, "nothing was changed"),
    ],
)
def test_a_refusal_leaves_the_data(data, parameters, refusal):
    assert refusal in change(data, **parameters)["msg"]
    assert tree(data) == FILES


def test_data_of_an_unknown_cluster_is_not_removed(data):
    (data / "identity.json").write_text("{")
    assert "cannot be read" in change(data, state="removed", cluster_id="old")["msg"]
    assert tree(data) == FILES


@pytest.mark.parametrize("state", ["aside", "removed"])
def test_check_mode_leaves_the_data(data, state):
    assert change(data, state=state, cluster_id="old", check_mode=True)["changed"]
    assert tree(data) == FILES
