"""Files appear whole or not at all."""

import errno
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from elastickv.files import writing

KILLED = """
import os, pathlib, sys
from elastickv.files import writing
with writing(pathlib.Path(sys.argv[1])):
    os._exit(9)
"""


def test_a_run_that_is_killed_does_not_harm_one_that_overlaps_it(tmp_path):
    path = tmp_path / "daily [1].backup"
    path.write_bytes(b"yesterday")
    with writing(path) as first:
        first.write(b"today")
        assert subprocess.run([sys.executable, "-c", KILLED, path]).returncode == 9
        assert path.read_bytes() == b"yesterday"
    assert path.read_bytes() == b"today"
    assert len(list(tmp_path.iterdir())) == 2
    with writing(path) as file:
        file.write(b"tomorrow")
    assert list(tmp_path.iterdir()) == [path], "the draft of the killed run is deleted"
    assert path.stat().st_mode & 0o777 == 0o600


def test_an_error_leaves_the_former_file(tmp_path):
    path = tmp_path / "file"
    path.write_bytes(b"before")
    with pytest.raises(ZeroDivisionError), writing(path) as file:
        file.write(b"after" * (1 // 0))
    assert [(each, each.read_bytes()) for each in tmp_path.iterdir()] == [(path, b"before")]


def test_the_file_is_synced_before_it_gets_its_name_and_the_directory_after(tmp_path, monkeypatch):
    path, seen = tmp_path / "file", []
    monkeypatch.setattr(os, "fsync", lambda fd: seen.append((os.fstat(fd).st_ino, path.exists())))
    with writing(path):
        pass
    assert seen == [(path.stat().st_ino, False), (tmp_path.stat().st_ino, True)]


def test_links_and_pipes_stay(tmp_path):
    link, pipe = tmp_path / "link", tmp_path / "pipe"
    link.symlink_to("target")
    os.mkfifo(pipe)
    with ThreadPoolExecutor() as pool:
        received = pool.submit(pipe.read_bytes)
        for path in (link, pipe):
            with writing(path) as file:
                file.write(b"data")
    assert (link.is_symlink(), pipe.is_fifo()) == (True, True)
    assert (tmp_path / "target").read_bytes() == received.result() == b"data"


def test_an_error_names_the_file_and_not_its_draft(tmp_path):
    with pytest.raises(FileNotFoundError, match=r"missing/file'$"), writing(tmp_path / "missing/file"):
        pass


@pytest.mark.parametrize("size", [1, 1 << 20])
def test_a_failed_write_names_the_file(tmp_path, size):
    def write_to_full_disk():
        with writing(tmp_path / "backup") as file, Path("/dev/full").open("wb") as full_disk:
            os.dup2(full_disk.fileno(), file.fileno())
            file.write(bytes(size))

    with pytest.raises(OSError, match=r"No space left on device: '.*/backup'$"):
        write_to_full_disk()


def test_a_failed_sync_names_the_file(tmp_path, monkeypatch):
    def fail(descriptor):
        raise OSError(errno.EIO, "Input/output error")

    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(OSError, match=r"Input/output error: '.*/backup'$"), writing(tmp_path / "backup"):
        pass


def test_a_large_file_is_synced_while_it_is_written(tmp_path, monkeypatch):
    sizes = []
    monkeypatch.setattr(os, "fsync", lambda descriptor: sizes.append(os.fstat(descriptor).st_size >> 20))
    with writing(tmp_path / "backup") as file:
        for _ in range(20):
            file.write(bytes(1 << 20))
        assert sizes == [8, 16]
