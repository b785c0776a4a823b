"""COMMAND DOCS and COMMAND INFO are those of Valkey, apart from the differences in `command_reasons.toml`."""

from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.table.documentation import documentation
from tests.conformance.command_difference import NO_LINE, NO_REASON, difference, explained, lines, table
from tests.kit.clients.direct_client import DirectClient


def test_each_difference_has_a_reason_and_each_reason_a_difference() -> None:
    grouped = difference()
    assert grouped.get(NO_REASON, []) == []
    assert grouped.get(NO_LINE, []) == []


def test_differences_are_found_and_matched_with_their_reasons() -> None:
    client = DirectClient.alone()
    ours, theirs = table(client.encoded), table(client.encoded)
    del ours["object|freq"], theirs["get"]
    ours["lpos"]["arguments"].remove("RANK integer")
    theirs["del"]["arity"] = ["2"]
    assert explained(lines(ours, theirs), {"get: only here": "known", "set: only here": "outdated"}) == {
        "known": ["get: only here"],
        NO_REASON: [
            "del: arity: Valkey has 2; we have -2",
            "lpos: arguments: Valkey has RANK integer",
            "object|freq: only in Valkey",
        ],
        NO_LINE: ["set: only here"],
    }


def test_help_names_each_supported_subcommand() -> None:
    for name, container in COMMANDS.items():
        if "help" in container.subcommands and not container.refusal and name != "sentinel":
            named = {line.split()[0].lower() for line in documentation()[f"{name}|help"].help.splitlines()}
            assert {sub for sub, command in container.subcommands.items() if not command.refusal} - named <= {"slaves"}
