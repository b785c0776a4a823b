"""Another process can read the name of the last request, whatever the system offers."""

import os
from unittest.mock import Mock

import pytest

from elastickv.process.activity import Activity, label


@pytest.mark.parametrize(("memfd_create", "name"), [(None, b"EVAL"), (Mock(side_effect=PermissionError), b"")])
def test_without_memfd_create(monkeypatch, memfd_create, name):
    monkeypatch.setattr(os, "memfd_create", memfd_create, raising=False)
    if memfd_create is None:
        monkeypatch.delattr(os, "memfd_create")
    activity = Activity()
    with open(activity.share(), "rb") as file:
        activity.note(label("EVAL"))
        assert os.pread(file.fileno(), 100, 0).strip() == name
