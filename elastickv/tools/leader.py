"""`elastickv leader`: shows the leader, or transfers the leadership."""

from __future__ import annotations

from dataclasses import dataclass

from elastickv.config import NODE_ID, UsageError, duration, flag, integer
from elastickv.config.kinds import optional
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import ChangeSettings


@dataclass(frozen=True, slots=True)
class LeaderSettings(ChangeSettings):
    """Flags of `elastickv leader`"""

    to: str = flag("to", NODE_ID, "", "transfer the leadership to this node, if it is fit to lead")
    away_from: str = flag(
        "from",
        NODE_ID,
        "",
        "if this node is the leader, transfer the leadership to the fittest voter: among equals, a voter in the "
        "most preferred zone, and within that zone the voter with the shortest round trip to a majority",
    )
    max_lag: int | None = flag(
        "maxLag",
        optional(integer(least=0, most=10**9)),
        "",
        "how many log entries the new leader may lag behind. Without this flag, it only has to be fit to lead",
    )
    timeout: float = flag("timeout", duration(least=1), "15s", "how long the transfer may take")


USAGE = """\
Usage: elastickv leader [flags]                      show the leader
       elastickv leader --to ID [flags]              transfer the leadership to a node
       elastickv leader --from ID [flags]            transfer the leadership away from a node, before you stop it

With --leaderZones, the leadership returns to a preferred zone after a minute, or as soon as the former leader has
restarted.

"""


def _transfer(call: Call[LeaderSettings]) -> None:
    from elastickv.admin.changes import transfer_leadership

    settings = call.settings
    if settings.to and settings.away_from:
        raise UsageError("--to and --from cannot be used together")
    if not settings.to and not settings.away_from:
        call.warn_unused("without --to or --from", "maxLag")
    done = transfer_leadership(
        settings.address_texts,
        to=settings.to,
        away_from=settings.away_from,
        max_lag=settings.max_lag,
        timeout=settings.timeout,
        secret=call.use_credentials(),
        dry_run=settings.dry_run,
    )
    call.result(done, f"{done['leader']} {settings.tense(done['changed'], 'is', 'is now', 'would become')} the leader")


leader = Tool("leader", USAGE, {"": Action(LeaderSettings, _transfer)})
