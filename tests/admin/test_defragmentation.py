"""tests/e2e/test_compression.py and test_deleted_values.py defragment real nodes."""

import pytest

from elastickv.admin import defragmentation
from elastickv.admin.client import AdminError


def test_a_rewrite_is_refused_while_a_node_of_0_7_0_may_keep_deleted_values(monkeypatch):
    monkeypatch.setattr(defragmentation, "ask_members", lambda *_: [{"format_version": 7}])
    monkeypatch.setattr(defragmentation, "summary", lambda _: {"members": []})
    with pytest.raises(AdminError, match=r"--rewrite .*finalize"):
        list(defragmentation.defragment(["n1:50051"], min_percent=0, timeout=None, force=True, rewrite=True))
