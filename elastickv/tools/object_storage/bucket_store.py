"""An archive in a bucket: opens its key, finds its timelines, and decides when its lock has expired."""

from __future__ import annotations

import logging
import re
import secrets
import time
from collections.abc import Mapping
from dataclasses import asdict
from functools import partial
from typing import Any, Final

from elastickv.config import UsageError
from elastickv.formats import FileSince
from elastickv.tools.archives.restore_points import time_text
from elastickv.tools.archives.store import Displaced
from elastickv.tools.object_storage import bucket_check, encryption
from elastickv.tools.object_storage.bucket_timeline import (
    CLUSTERS,
    BucketTimeline,
    Head,
    read_head,
    timeline_numbers,
)
from elastickv.tools.object_storage.bucket_writer import BucketWriter
from elastickv.tools.object_storage.encryption import KEY, DamagedKey, EncryptedObjects, WrongPassword
from elastickv.tools.object_storage.key_history import KeyHistory
from elastickv.tools.object_storage.object_lock import Renewals
from elastickv.tools.object_storage.s3 import Location, Objects
from elastickv.tools.object_storage.s3_history import PastObjects

_log = logging.getLogger(__name__)

_AS_OF: Final = "`elastickv restore --asOf TIME` reads the archive as it was before"
_LOCK_SECONDS: Final = 12.0
"""The lock has expired when another process has seen the same head, and no report to the cluster, for this time."""
_PART_OF_ARCHIVE: Final = re.compile(rf"(.*?)(?:/{CLUSTERS}([0-9a-f]{{32}})(?:/(\d+))?)?/*", re.DOTALL)


class BucketStore:
    """An archive in a bucket.

    For reading, the location may also be that of a cluster, or of one timeline.
    """

    poll_seconds = 3.0

    def __init__(self, location: str, environment: Mapping[str, str], as_of_ms: int | None = None) -> None:
        """With `as_of_ms`, the archive can only be read, as it was at this time. Raises UsageError."""
        found = _PART_OF_ARCHIVE.fullmatch(location)
        assert found is not None
        root, self._only_cluster, self._only_number = found.groups("")
        self.location = location
        parsed, self._passwords = Location.parse(root), encryption.passwords_in(environment)
        self._as_of_ms = as_of_ms
        self._objects = (
            Objects(parsed, root, environment) if as_of_ms is None else PastObjects(parsed, root, environment, as_of_ms)
        )
        self._opened: EncryptedObjects | None = None
        self._renewals = Renewals()
        self._name = secrets.token_hex(16)
        self._seen = ("", 0.0)
        """The version of the head of another process, and since when it has not changed."""

    def timelines(self) -> list[BucketTimeline]:
        bucket = self._open()
        if self._as_of_ms is None:
            self._warn_of_deletion()

        def head(cluster_id: str) -> Head:
            return read_head(bucket, cluster_id)[0]

        return [
            BucketTimeline(bucket, cluster_id, number, partial(head, cluster_id))
            for cluster_id in ([self._only_cluster] if self._only_cluster else sorted(self._objects.folders(CLUSTERS)))
            for number in timeline_numbers(bucket, cluster_id)
            if self._only_number in ("", str(number))
        ]

    def prepare(self) -> str:
        if self._only_cluster:
            raise UsageError(f"{self.location} is a part of the archive {self._objects.text}; name that")
        clusters = self._objects.folders(CLUSTERS)  # before the key, because another process may create both
        bucket_check.try_conditions(self._objects)
        try:
            return self._open().fingerprint
        except FileNotFoundError:
            # Some servers also list a folder that has only deleted objects.
            if any(self._objects.below(f"{CLUSTERS}{cluster_id}/") for cluster_id in clusters):
                raise FileNotFoundError(
                    f"{self._objects.text} has lost its {KEY}; bring it back, or use another prefix"
                ) from None
        self._warn_of_deletion()
        encryption.create_key(self._objects, self._passwords[0])
        return self._open().fingerprint

    def examine(self) -> tuple[dict[str, Any], list[str]]:
        found = bucket_check.examine(self._open())
        return asdict(found), found.lines()

    def protect(self) -> str:
        return self._renewals.renew(self._open())

    def lock(self, cluster_id: str, *, in_use: bool = False) -> BucketWriter | None:
        if in_use:
            self._seen = "", 0.0
            return None
        bucket = self._open()
        head, version = read_head(bucket, cluster_id)
        if head.writer not in ("", self._name):
            if version != self._seen[0]:
                self._seen = version, time.monotonic()
            if time.monotonic() < self._seen[1] + _LOCK_SECONDS:
                return None
        if bucket.key_has_changed() and not head.statuses:  # the bucket may have been emptied and used again
            self._opened = None
            return None
        try:
            own = Head(self._name, head.statuses, max(head.format_version, FileSince.QUIET_ARCHIVES))
            writer = BucketWriter(bucket, cluster_id, own, version)
        except Displaced:
            return None
        writer.start()
        return writer

    def change_password(self) -> bool:
        bucket_check.try_conditions(self._objects)
        return encryption.change_password(self._objects, self._passwords)

    def close(self) -> None:
        self._objects.close()

    def _open(self) -> EncryptedObjects:
        if self._opened is None:
            try:
                self._opened = EncryptedObjects(self._objects, self._passwords)
            except FileNotFoundError:
                raise FileNotFoundError(self._why_no_key()) from None
            except (DamagedKey, WrongPassword) as error:
                history = KeyHistory(self._objects)
                if len(history.changes) > 1:
                    raise type(error)(f"{error}; {history}; {_AS_OF}") from None
                if isinstance(error, DamagedKey):
                    raise DamagedKey(f"{error}; if it was overwritten in a bucket with versioning, {_AS_OF}") from None
                raise
        return self._opened

    def _why_no_key(self) -> str:
        location, history = self._objects.text, KeyHistory(self._objects)
        if self._as_of_ms is not None:
            return f"{location} was not an archive at {time_text(self._as_of_ms)}: {history}"
        if history.changes:
            return f"{location} is not an archive any more: {history}; {_AS_OF}"
        return (
            f"{location} is not an archive: it has no {KEY}; if it was deleted from a bucket with versioning, {_AS_OF}"
        )

    def _warn_of_deletion(self) -> None:
        history = KeyHistory(self._objects)
        if history.error:
            _log.warning("it is not known whether an earlier archive was deleted here: %s", history.error)
        elif warning := history.deletion():
            _log.warning("%s", warning)
