"""`elastickv correct-time`: sets the cluster time to the clocks of a majority (docs/runbooks.md)."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from elastickv.config import duration, flag
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import ChangeSettings


@dataclass(frozen=True, slots=True)
class CorrectTimeSettings(ChangeSettings):
    """Flags of `elastickv correct-time`"""

    timeout: float = flag("timeout", duration(least=1), "5m", "how long the change may take")


USAGE = """\
Usage: elastickv correct-time [flags]

Sets the cluster time to the clocks of a majority of the voters, if these clocks agree with each other but not with the
cluster time. `elastickv status` says when this is the case. Check first that the clocks are right.

Keys that have expired do not return, and IDs and timestamps keep rising. The expiry times of keys do not change. For
example, after the time was set back by an hour, a key whose TTL was set while the time was wrong lives an hour longer.

"""


def _text(unix_ms: int) -> str:
    return f"{datetime(1970, 1, 1, tzinfo=UTC) + timedelta(milliseconds=unix_ms):%Y-%m-%d %H:%M:%S} UTC"


def _correct(call: Call[CorrectTimeSettings]) -> None:
    from elastickv.admin.changes import correct_time
    from elastickv.observability.texts import difference_text

    settings, secret = call.settings, call.use_credentials()
    done = correct_time(settings.address_texts, timeout=settings.timeout, secret=secret, dry_run=settings.dry_run)
    before, after = done["previous_unix_ms"], done["unix_ms"]
    by = difference_text((after - before) / 1000)
    change = f"set {'back' if after < before else 'ahead'} by {by}, from {_text(before)} to {_text(after)}"
    text = settings.tense(
        done["changed"],
        f"the cluster time agrees with the clocks of a majority: {_text(after)}",
        f"the cluster time was {change}",
        f"the cluster time would be {change}",
    )
    if after < before:
        text += f"\nkeys that got their time to live by the wrong time live {by} longer"
    call.result(done, text)


correct_time = Tool("correct-time", USAGE, {"": Action(CorrectTimeSettings, _correct)})
