"""Tells from the versions of an archive's key when the archive was created, overwritten and deleted."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import groupby
from typing import Any, Final, Literal, NamedTuple

from elastickv.tools.archives.restore_points import time_text
from elastickv.tools.object_storage.encryption import KEY
from elastickv.tools.object_storage.s3 import Objects, Unsupported

_SHOWN: Final = 3
"""How many changes are shown at each end of a long history."""


class Change(NamedTuple):
    what: Literal["written", "overwritten", "deleted"]
    unix_ms: int

    def __str__(self) -> str:
        return f"{self.what} at {time_text(self.unix_ms)}"


def _moment(version: Mapping[str, Any]) -> tuple[int, bool]:
    return round(version["LastModified"].timestamp() * 1000), version["IsLatest"]


class KeyHistory:
    def __init__(self, objects: Objects) -> None:
        self._location = objects.text
        self.changes: list[Change] = []
        self.error = ""
        """Why the versions could not be listed. Then `changes` is empty, although the bucket may have versions."""
        try:
            versions = [version for version in objects.versions(KEY) if version["Key"] == objects.prefix + KEY]
        except Unsupported:
            return
        except OSError as error:
            self.error = str(error)
            return
        # Versions and delete markers are listed apart, and their times may be whole seconds. Within one second, a
        # marker therefore counts as soon as there is a key to delete. Only a version has a size.
        exists = False
        versions.sort(key=_moment)
        for (unix_ms, _), simultaneous in groupby(versions, _moment):
            are_versions = ["Size" in version for version in simultaneous]
            writes, markers = are_versions.count(True), are_versions.count(False)
            while writes or (exists and markers):
                if exists and markers:
                    self.changes.append(Change("deleted", unix_ms))
                    exists, markers = False, markers - 1
                else:
                    self.changes.append(Change("overwritten" if exists else "written", unix_ms))
                    exists, writes = True, writes - 1

    def __str__(self) -> str:
        if self.error:
            return f"the versions of {KEY} are unknown ({self.error})"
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
