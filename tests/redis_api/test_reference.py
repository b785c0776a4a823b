"""docs/redis.md says what the command table says."""

from pathlib import Path

import pytest

from elastickv.redis_api.acl.categories import all_commands
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.reference import supported
from elastickv.redis_api.table.documentation import documentation, documentation_of
from elastickv.redis_api.table.syntax import parse_syntax

PAGE = Path(__file__).resolve().parents[2] / "docs" / "redis.md"


def test_every_refusal_is_on_the_page() -> None:
    text = PAGE.read_text(encoding="utf-8")
    refused = [name for name, command in COMMANDS.items() if not supported(command)]
    assert refused
    assert [name for name in refused if name.upper() not in text] == []


def test_every_command_is_documented_and_nothing_else() -> None:
    assert documentation().keys() == {command.name for command in all_commands()}


def test_a_command_has_a_summary_unless_it_is_refused() -> None:
    for one in all_commands():
        assert documentation_of(one).summary[-1:] == ("" if one.refusal else "."), one.name


@pytest.mark.parametrize(
    "syntax", ["[NX", "NX]", "[NX | XX]", "[a b]", "<name: a | b c>", "a | b", "key..", "[]", "@1"]
)
def test_a_malformed_syntax_is_refused(syntax: str) -> None:
    with pytest.raises(ValueError, match="malformed syntax"):
        parse_syntax(syntax)
