"""Tells from the versions of an archive's key when the archive was created, overwritten and deleted."""

from __future__ import annotations

from typing import Final, Literal, NamedTuple

from elastickv.tools.backups.encryption import KEY
from elastickv.tools.backups.restore_points import time_text
from elastickv.tools.backups.s3 import Objects

_SHOWN: Final = 3
"""Of a long history, so many of the first and of the last changes are shown."""


class Change(NamedTuple):
    what: Literal["written", "overwritten", "deleted"]
    unix_ms: int

    def __str__(self) -> str:
        return f"{self.what} at {time_text(self.unix_ms)}"


class KeyHistory:
    """It is empty if the server has no versions, or if the access keys may not list them."""

    def __init__(self, objects: Objects) -> None:
        self._location = objects.text
        self.changes: list[Change] = []
        try:
            versions = [one for one in objects.versions(KEY) if one["Key"] == objects.prefix + KEY]
        except OSError:
            return
        exists = False
        versions.reverse()  # the newest is listed first, and times may be whole seconds
        for one in sorted(versions, key=lambda one: (one["LastModified"], one["IsLatest"])):
            unix_ms = round(one["LastModified"].timestamp() * 1000)
            if "Size" in one:  # a delete marker has none
                self.changes.append(Change("overwritten" if exists else "written", unix_ms))
            elif exists:
                self.changes.append(Change("deleted", unix_ms))
            exists = "Size" in one

    def __str__(self) -> str:
        if not self.changes:
            return f"the bucket shows no versions of {KEY}"
        texts = list(map(str, self.changes))
        if len(texts) > 2 * _SHOWN + 1:
            texts[_SHOWN:-_SHOWN] = [f"changed {len(texts) - 2 * _SHOWN} times"]
        return f"{KEY} was {', '.join(texts)}"

    def deletion(self) -> str:
        """Return a warning if the bucket still has the key of an archive that was deleted."""
        times = [time_text(change.unix_ms) for change in self.changes if change.what == "deleted"]
        if not times:
            return ""
        return (
            f"an earlier archive was deleted here at {times[-1]}; while the bucket keeps its versions, `elastickv "
            f"restore {self._location} --list --asOf TIME` with an earlier time shows it"
        )
