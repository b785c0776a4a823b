"""The history of an archive's key, from a server whose times are whole seconds, as those of AWS and SeaweedFS are."""

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from elastickv.tools.object_storage.encryption import KEY
from elastickv.tools.object_storage.key_history import KeyHistory


def history_of(requests):
    """`requests` are such as "put 1, delete 1", with the second of each. Returns the changes in the same form."""
    versions, markers = [], []
    for request in requests.split(", "):
        method, second = request.split()
        listed = {"Key": KEY, "LastModified": datetime.fromtimestamp(int(second), UTC), "IsLatest": False}
        if method == "put":
            listed["Size"] = 1
        (versions if method == "put" else markers).insert(0, listed)
    listed["IsLatest"] = True
    objects = SimpleNamespace(text="s3:bucket", prefix="", versions=lambda _: versions + markers)
    return ", ".join(f"{change.what} {change.unix_ms // 1000}" for change in KeyHistory(objects).changes)


@pytest.mark.parametrize(
    ("requests", "changes"),
    [
        ("put 1, delete 1, put 2", "written 1, deleted 1, written 2"),
        ("put 1, delete 1, put 1", "written 1, deleted 1, written 1"),
        ("put 1, delete 2, put 2", "written 1, deleted 2, written 2"),
        ("put 1, delete 2, put 2, put 3", "written 1, deleted 2, written 2, overwritten 3"),
        ("put 1, put 2, delete 2", "written 1, overwritten 2, deleted 2"),
        ("put 1, delete 1, put 1, delete 1, put 2", "written 1, deleted 1, written 1, deleted 1, written 2"),
        ("delete 1, put 2, delete 3, delete 3", "written 2, deleted 3"),
    ],
)
def test_a_deletion_is_found_whatever_else_happened_in_its_second(requests, changes):
    assert history_of(requests) == changes
