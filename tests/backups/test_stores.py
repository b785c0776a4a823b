"""How an archive is named, and who gets the lock of a directory. tests/e2e/test_archive_in_bucket.py has buckets."""

import fcntl
from contextlib import ExitStack, closing

import pytest

from elastickv.config import UsageError
from elastickv.tools.archive_locations import open_store
from elastickv.tools.archives.directory_store import DirectoryStore
from elastickv.tools.object_storage.encryption import passwords_in
from elastickv.tools.object_storage.s3 import Location


@pytest.mark.parametrize(
    ("text", "parts"),
    [
        ("s3:https://example.com:9000/bucket/a/b", ("https://example.com:9000", "bucket", "a/b/")),
        ("S3:HTTP://[::1]:9000/bucket//a b/", ("http://[::1]:9000", "bucket", "a b/")),
        ("s3:example.com/bucket", ("https://example.com", "bucket", "")),
        ("s3:s3.amazonaws.com/bucket/a", ("", "bucket", "a/")),
        ("s3://my.bucket/a", ("", "my.bucket", "a/")),
        ("s3://bucket", ("", "bucket", "")),
        ("s3://example.com:9000/bucket/a", ("https://example.com:9000", "bucket", "a/")),
        ("s3://s3.eu-west-1.amazonaws.com/bucket", ("https://s3.eu-west-1.amazonaws.com", "bucket", "")),
    ],
)
def test_locations_as_people_write_them(text, parts):
    assert Location.parse(text) == Location(*parts)


@pytest.mark.parametrize(
    "text",
    [
        *("s3:", "s3://", "s3:bucket", "s3:https://example.com/", "s3:ftp://example.com/bucket", "s3:/bucket/a"),
        *("s3://bucket/../a", "s3:https://key:secret@example.com/bucket", "s3:https://key:secret/1@example.com/a b"),
        "https://example.com/bucket",
    ],
)
def test_other_locations_are_refused(text):
    with pytest.raises(UsageError, match=r"BUCKET/PREFIX|must not") as error:
        open_store(text)
    assert "secret" not in str(error.value)


def test_the_password_comes_from_one_place(tmp_path):
    (tmp_path / "file").write_text("\t#new\t\nold\n")
    text, file = {"ELASTICKV_ARCHIVE_PASSWORD": "a b\n"}, {"ELASTICKV_ARCHIVE_PASSWORD_FILE": str(tmp_path / "file")}
    assert (passwords_in(text), passwords_in(file)) == (["a b"], ["#new", "old"])
    for environment in ({}, text | file, {"ELASTICKV_ARCHIVE_PASSWORD_FILE": str(tmp_path / "missing")}):
        with pytest.raises(UsageError, match="ELASTICKV_ARCHIVE_PASSWORD_FILE"):
            passwords_in(environment)


def test_a_directory_has_a_lock_for_each_cluster_and_respects_that_of_earlier_releases(tmp_path):
    with ExitStack() as stack:
        first, second = (stack.enter_context(closing(DirectoryStore(tmp_path))) for _ in range(2))
        assert first.prepare() == second.prepare()
        earlier = stack.enter_context((tmp_path / "lock").open("w"))
        fcntl.flock(earlier, fcntl.LOCK_EX)
        assert first.lock("former") is None
        fcntl.flock(earlier, fcntl.LOCK_UN)
        with closing(first.lock("former")):
            assert second.lock("former") is None
            second.lock("present").close()
        second.lock("former").close()
        with pytest.raises(BlockingIOError):
            fcntl.flock(earlier, fcntl.LOCK_EX | fcntl.LOCK_NB)
