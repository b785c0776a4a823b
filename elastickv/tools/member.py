"""`elastickv member`: shows and changes the members of a cluster."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from elastickv.config import ADVERTISED_ADDRESS, BOOLEAN, NODE_ID, flag, parse_value
from elastickv.tools.frame import Action, Call, Tool, to_stderr
from elastickv.tools.progress_bar import showing
from elastickv.tools.settings import TOTAL_TIME, ChangeSettings, ClusterSettings

if TYPE_CHECKING:
    from elastickv.admin.changes import TargetSuffrage


@dataclass(frozen=True, slots=True)
class MemberSettings(ChangeSettings):
    """Flags of `elastickv member`"""

    timeout: float | None = flag(
        "timeout",
        TOTAL_TIME,
        "",
        "how long the change may take, including the time that a new voter needs to catch up; by default, as long as "
        "that voter makes progress",
    )


@dataclass(frozen=True, slots=True)
class AddSettings(MemberSettings):
    """Flags of `elastickv member add`"""

    learner: bool = flag("learner", BOOLEAN, "false", "add a learner, which receives all data but does not vote")


USAGE = """\
Usage: elastickv member list [flags]                 show the members
       elastickv member add ID HOST:PORT [flags]     add a node, which first receives the data and then votes
       elastickv member promote ID [flags]           make a learner a voter, as soon as it has caught up
       elastickv member demote ID [flags]            make a voter a learner
       elastickv member remove ID [flags]            remove a member, whose machine may be dead

HOST:PORT is the --address of the node. If the member is already in the wanted state, the command succeeds without
changing anything. A change is refused if, after it, too few voters would answer to form a majority.
`add` with the new address of a member moves that member, and a learner then stays a learner.
If `add` or `promote` was interrupted, run it again: the node keeps what it has received.

"""


def _list(call: Call[ClusterSettings]) -> None:
    from elastickv.admin.changes import QUERY_SECONDS
    from elastickv.admin.cluster import ask_members, summary

    call.use_credentials()
    members = summary(ask_members(call.settings.address_texts, QUERY_SECONDS))["members"]
    call.result(members, "\n".join(f"{listed['id']}  {listed['address']}  {listed['suffrage']}" for listed in members))


def _add(call: Call[AddSettings]) -> None:
    address = parse_value(ADVERTISED_ADDRESS, call.operands[1], "HOST:PORT")
    _change(call, "learner" if call.settings.learner else "voter", str(address))


def _change(call: Call[MemberSettings], wanted: TargetSuffrage, address: str = "") -> None:
    from elastickv.admin.changes import change_member
    from elastickv.admin.watching import Watcher

    settings, member_id = call.settings, parse_value(NODE_ID, call.operands[0], "ID")
    watcher = Watcher()
    with showing(watcher.progress):
        done = change_member(
            settings.address_texts,
            member_id,
            wanted,
            address,
            timeout=settings.timeout,
            secret=call.use_credentials(),
            dry_run=settings.dry_run,
            move_keeps_role=True,
            watcher=watcher,
        )
    if "warning" in done:
        to_stderr(f"elastickv: warning: {done['warning']}")
    before, after = done["before"], done["after"]
    if after is None:
        texts = "is not a member", "is no longer a member", "would no longer be a member"
    else:
        role = after["suffrage"] + (f" at {address}" if before and before["address"] != after["address"] else "")
        texts = f"is a {role}", f"is now a {role}", f"would become a {role}"
    call.result(done, f"{member_id} {settings.tense(done['changed'], *texts)}")


member = Tool(
    "member",
    USAGE,
    {
        "list": Action(ClusterSettings, _list),
        "add": Action(AddSettings, _add, ("ID", "HOST:PORT")),
        "promote": Action(MemberSettings, lambda call: _change(call, "voter"), ("ID",)),
        "demote": Action(MemberSettings, lambda call: _change(call, "learner"), ("ID",)),
        "remove": Action(MemberSettings, lambda call: _change(call, "absent"), ("ID",)),
    },
)
