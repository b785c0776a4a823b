"""Keeps the objects of an archive under Object Lock for as long as a recovery needs them.

A bucket's default retention of 30 days locks `key.age` for the first 30 days after its upload, but the key is needed
for ever. So the archiver extends the lock of each object of the archive when a quarter of the period has passed.
Objects that the archiver has deleted are not extended, and the lifecycle rule removes them when their locks end.
"""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import Any, Final, NamedTuple

from elastickv.tools.object_storage.bucket_timeline import CLUSTERS, BucketTimeline, Head, timeline_numbers
from elastickv.tools.object_storage.encryption import KEY, EncryptedObjects
from elastickv.tools.object_storage.s3 import CONNECTIONS, ListedObject, Objects, Refused

COMPLIANCE: Final = "COMPLIANCE"
_DAY_SECONDS: Final = 86_400
_RENEWED_SHARE: Final = 0.75
"""A lock is extended when less than this share of the period is left."""
_PROMISED_SHARE: Final = 0.5
"""So much of the period is always left, because a round of renewals runs at least eight times in a period."""
_NO_RETENTION: Final = ("NoSuchObjectLockConfiguration", "ObjectLockConfigurationNotFoundError")
PERMISSIONS: Final = "s3:GetBucketObjectLockConfiguration, s3:GetObjectRetention and s3:PutObjectRetention"


@dataclass(frozen=True, slots=True)
class Retention:
    """The default retention of a bucket."""

    mode: str
    days: int

    @classmethod
    def of(cls, answer: Mapping[str, Any]) -> Retention | None:
        """Read the answer to GetObjectLockConfiguration."""
        rule = answer.get("ObjectLockConfiguration", {}).get("Rule", {}).get("DefaultRetention", {})
        days = rule.get("Days") or 365 * rule.get("Years", 0)
        return cls(rule["Mode"], days) if days else None

    def time_after(self, share: float) -> float:
        """Return the Unix time after this share of the period, counted from now."""
        return time.time() + share * self.days * _DAY_SECONDS


class Lock(NamedTuple):
    mode: str
    until: float
    mode_refusal: Refused | None = None
    """Why the mode could not be changed to COMPLIANCE."""

    def lasts(self, retention: Retention, share: float) -> bool:
        return self.mode in (retention.mode, COMPLIANCE) and self.until >= retention.time_after(share)


_UNLOCKED: Final = Lock("", 0.0)


class Trial(NamedTuple):
    """What the access keys could do with an object that they had just written."""

    has_version: bool
    deletes_version: bool = False
    deletes_unlocked: bool = False
    """Whether only the lock has kept the version, and no policy."""
    renewal_refusal: Refused | None = None


def cause_of(refusal: Refused, permissions: str = PERMISSIONS) -> str:
    """Say why a request was refused that needs these permissions."""
    return f"the access keys need {permissions}" if refusal.lacks_permission else f'the server says "{refusal.reason}"'


def trial_name() -> str:
    return f"trial-{secrets.token_hex(8)}"


def try_versions(objects: Objects, retention: Retention | None) -> Trial:
    name, refusal = trial_name(), None
    version = objects.write(name, b"version").get("VersionId", "null")
    if version == "null":
        objects.delete(name)
        return Trial(has_version=False)
    if retention is not None:
        try:
            _extend(objects, name, _read_lock(objects, name), retention)
        except Refused as error:
            refusal = error
    bypass = {"BypassGovernanceRetention": True} if retention is not None and retention.mode != COMPLIANCE else {}
    _try_to_delete(objects, name, version, **bypass)
    if not _exists(objects, name, version):
        return Trial(True, True, True, refusal)
    # No lock applies to a delete marker. The object is back if the marker could be deleted.
    if marker := objects.request("DeleteObject", name).get("VersionId"):
        _try_to_delete(objects, name, marker)
    if is_back := _exists(objects, name):
        objects.delete(name)
    return Trial(True, False, is_back, refusal)


def _try_to_delete(objects: Objects, name: str, version: str, **options: Any) -> None:
    try:
        objects.request("DeleteObject", name, VersionId=version, **options)
    except Refused:
        with suppress(Refused):  # SeaweedFS 4.18 does not apply a policy for versions to this operation
            doomed = [{"Key": objects.prefix + name, "VersionId": version}]
            objects.request("DeleteObjects", Delete={"Objects": doomed}, **options)


def _exists(objects: Objects, name: str, version: str = "") -> bool:
    try:
        objects.get(name, version)
    except FileNotFoundError:
        return False
    return True


def needed_objects(bucket: EncryptedObjects) -> Iterator[ListedObject]:
    """Yield the objects of all clusters, without listing the delete markers of merged entries."""
    objects = bucket.objects
    yield from objects.below(KEY)
    for cluster_id in objects.folders(CLUSTERS):
        yield from objects.below(f"{CLUSTERS}{cluster_id}/head")
        for number in timeline_numbers(bucket, cluster_id):
            timeline = BucketTimeline(bucket, cluster_id, number, Head)
            yield from objects.below(f"{timeline.folder}backups/")
            yield from objects.below(f"{timeline.folder}parts/")
            for entries in timeline.entries()[0]:
                yield entries.listed
                if entries.pointer:
                    yield ListedObject(entries.pointer, 0, entries.listed.modified)


def weakly_locked(bucket: EncryptedObjects, retention: Retention) -> list[str]:
    """Return the names of the needed objects whose locks are missing, weaker than the default, or end too soon."""

    def is_weak(name: str) -> bool:
        with suppress(FileNotFoundError):  # the archiver has deleted the object meanwhile
            return not _read_lock(bucket.objects, name).lasts(retention, _PROMISED_SHARE)
        return False

    names = [listed.name for listed in needed_objects(bucket)]
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        return [name for name, weak in zip(names, pool.map(is_weak, names), strict=True) if weak]


def _read_lock(objects: Objects, name: str) -> Lock:
    try:
        found = objects.request("GetObjectRetention", name).get("Retention", {})
    except Refused as error:
        if error.code in _NO_RETENTION:
            return _UNLOCKED
        if error.code == "MethodNotAllowed":  # the newest version is a delete marker
            raise FileNotFoundError(name) from None
        raise
    return Lock(found["Mode"], found["RetainUntilDate"].timestamp()) if "RetainUntilDate" in found else _UNLOCKED


def _extend(objects: Objects, name: str, lock: Lock, retention: Retention) -> Lock:
    """Extend the lock of an object to a whole retention period, and return the new lock.

    Servers refuse to shorten a running lock. Only keys that may override GOVERNANCE can make it COMPLIANCE.
    """
    until = int(max(lock.until, retention.time_after(1))) + 1

    def put(mode: str, **options: bool) -> Lock:
        wanted = {"Mode": mode, "RetainUntilDate": datetime.fromtimestamp(until, UTC)}
        objects.request("PutObjectRetention", name, Retention=wanted, **options)
        return Lock(mode, until)

    refusal = None
    if lock.mode not in ("", COMPLIANCE, retention.mode):
        try:
            return put(COMPLIANCE, BypassGovernanceRetention=True)
        except Refused as error:
            refusal = error
    return put(lock.mode if lock.until > time.time() else retention.mode)._replace(mode_refusal=refusal)


class Renewals:
    def __init__(self) -> None:
        self._locks: dict[ListedObject, Lock] = {}
        """The locks after the last round, so that a round asks only for those of new objects."""

    def renew(self, bucket: EncryptedObjects) -> str:
        """Extend the locks that are due. Return why Object Lock does not protect the archive, if the bucket has it."""
        objects = bucket.objects
        try:
            setting = objects.request("GetObjectLockConfiguration")
        except Refused as error:
            # A lock that these keys cannot see shows in a version that they cannot delete.
            if error.lacks_permission and (trial := try_versions(objects, None)).deletes_unlocked:
                return "" if trial.deletes_version else f"the access keys need {PERMISSIONS}"
            return ""
        retention = Retention.of(setting)
        if retention is None:
            is_enabled = setting.get("ObjectLockConfiguration", {}).get("ObjectLockEnabled") == "Enabled"
            is_exposed = is_enabled and try_versions(objects, None).deletes_version
            return "the bucket has no default retention; set one with the mode COMPLIANCE" if is_exposed else ""
        needed = list(needed_objects(bucket))
        with ThreadPoolExecutor(CONNECTIONS // 4) as pool:
            outcomes = dict(zip(needed, pool.map(partial(self._renewed, objects, retention), needed), strict=True))
        self._locks = {listed: lock for listed, lock in outcomes.items() if isinstance(lock, Lock)}
        for listed, outcome in outcomes.items():
            if isinstance(outcome, Refused):
                return f"the lock of {listed.name} cannot be extended ({outcome.code}); {cause_of(outcome)}"
        for lock in self._locks.values():
            if lock.mode_refusal is not None and lock.mode != retention.mode:
                cause = cause_of(lock.mode_refusal, "s3:BypassGovernanceRetention once")
                return f"older objects have the mode GOVERNANCE; {cause}"
        if retention.mode != COMPLIANCE and try_versions(objects, retention).deletes_version:
            return f"the access keys can override the mode {retention.mode}; use the mode COMPLIANCE"
        return ""

    def _renewed(self, objects: Objects, retention: Retention, listed: ListedObject) -> Lock | Refused:
        """Extend an object's lock if it is due. A refusal is returned, so that the other objects are still renewed."""
        lock = self._locks.get(listed, _UNLOCKED)
        try:
            if not lock.lasts(retention, _RENEWED_SHARE):
                lock = _read_lock(objects, listed.name)
            return lock if lock.lasts(retention, _RENEWED_SHARE) else _extend(objects, listed.name, lock, retention)
        except FileNotFoundError:
            return _UNLOCKED
        except Refused as error:
            return _UNLOCKED if error.code == "MethodNotAllowed" else error
