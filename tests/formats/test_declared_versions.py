"""A release fixes which commands, types and operations its format version has (`tests.surface.format_versions`)."""

import re
from dataclasses import replace

import pytest

from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.registry import READ, Call, Registry
from elastickv.dynamodb_api.model.shapes import Shape
from elastickv.formats import FORMATS, SUPPORTED
from elastickv.redis_api.commands import COMMANDS
from tests.formats import recording
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.fakes.view import FakeView
from tests.surface import declared, format_versions
from tests.surface.record import recorded

NEWEST = SUPPORTED.newest


def test_what_the_last_release_lacks_has_the_next_format_version():
    assert format_versions.violations(declared.format_versions(), recorded("requests")) == []


@pytest.fixture
def mark_newest(tmp_path, monkeypatch):
    """A function that writes the heading of the newest release."""
    monkeypatch.setattr(format_versions, "CHANGELOG", tmp_path / "changelog")

    def mark(words):
        format_versions.CHANGELOG.write_text(f"# Changelog\n\n## {FORMATS[NEWEST].release}{words}\n")

    mark(" (not released yet)")
    return mark


@pytest.mark.parametrize("version", [1, NEWEST - 1, NEWEST + 1])
def test_a_new_command_needs_the_unreleased_version(version, mark_newest):
    [message] = format_versions.violations({"command trial": version, "command other": NEWEST}, ())
    assert re.search(f"trial is new.*: declare it with format_version={NEWEST}", message)


def test_a_released_command_works_before_finalize(mark_newest):
    [message] = format_versions.violations({"command get": NEWEST}, ["command get"])
    assert "get is released" in message


def test_the_changelog_alone_closes_a_version(mark_newest):
    mark_newest("")
    [message] = format_versions.violations({"command early": NEWEST, "command late": NEWEST}, ["command early"])
    assert re.search(f"late is new.*: add the version {NEWEST + 1} .*format_version={NEWEST + 1}", message)


def test_a_new_operation_is_refused_until_finalize():
    operations, view = Registry(), FakeView()
    operations.operation("Trial", permission=READ, shape=Shape(), write=False, format_version=NEWEST)(lambda _: {})
    (operation,) = operations.values()
    view.format_version = NEWEST
    assert (operation.format_version, operation.body(Call(view, {}))) == (NEWEST, {})
    view.format_version = NEWEST - 1
    with pytest.raises(ValidationException, match=f"Trial needs format version {NEWEST}"):
        operation.body(Call(view, {}))


async def test_a_rule_for_a_new_command_is_refused_until_finalize(monkeypatch):
    async with RedisNode() as node:
        monkeypatch.setitem(COMMANDS, "get", replace(COMMANDS["get"], format_version=NEWEST))
        client = DirectClient(node)
        node.store.view.format_version = NEWEST - 1
        assert b"this rule needs format version" in (client.send("ACL SETUSER ann +get") or await client.later())
        node.store.view.format_version = NEWEST
        assert (client.send("ACL SETUSER ann +get") or await client.later()) == b"+OK\r\n"


def test_the_bytes_of_a_released_version_are_not_recorded_again(mark_newest, tmp_path, monkeypatch):
    monkeypatch.setattr(recording, "path_of", lambda _: tmp_path / "bytes")
    mark_newest("")
    with pytest.raises(SystemExit, match=f"The format version {NEWEST} is released"):
        recording.main()
    assert not (tmp_path / "bytes").exists()
