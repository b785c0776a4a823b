"""docs/redis.md says what the command table says."""

from pathlib import Path

from elastickv.redis_api.acl.categories import all_commands
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.reference import supported
from elastickv.redis_api.table.documentation import documentation

PAGE = Path(__file__).resolve().parents[2] / "docs" / "redis.md"


def test_every_refusal_is_on_the_page() -> None:
    text = PAGE.read_text(encoding="utf-8")
    refused = [name for name, command in COMMANDS.items() if not supported(command)]
    assert refused
    assert [name for name in refused if name.upper() not in text] == []


def test_every_command_is_documented_and_nothing_else() -> None:
    assert documentation().keys() == {command.name for command in all_commands()}


def test_a_command_has_a_summary_unless_it_is_refused() -> None:
    assert [one.name for one in all_commands() if bool(documentation()[one.name].summary) is bool(one.refusal)] == []
