"""Finds out what a bucket can do, and whether its settings suit an archive (`elastickv archive --check`)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

from elastickv.tools.object_storage.encryption import KEY, EncryptedObjects
from elastickv.tools.object_storage.key_history import KeyHistory
from elastickv.tools.object_storage.object_lock import (
    COMPLIANCE,
    Retention,
    Trial,
    cause_of,
    trial_name,
    try_versions,
    weakly_locked,
)
from elastickv.tools.object_storage.s3 import Conflict, Objects, Refused, Unsupported

NONCURRENT_DAYS: Final = 7
"""How many days the suggested lifecycle rule keeps deleted and overwritten objects."""
_COLD_CLASSES: Final = ("GLACIER", "DEEP_ARCHIVE")
_WITHOUT_CONDITIONS: Final = {"backblazeb2.com": "Backblaze B2", "storage.googleapis.com": "Google Cloud Storage"}
_MANUAL: Final = "docs/object-storage.md"

Rule = Mapping[str, Any]
"""A lifecycle rule, as botocore returns it."""


@dataclass(slots=True)
class Findings:
    """What a bucket can do. None means that the access keys may not ask, or that the server does not say."""

    quoted_etags: bool
    """Whether If-Match takes an ETag with its quotes. Ceph and DigitalOcean Spaces only accept it without them."""
    versioning: bool
    object_lock: bool | None
    keys_delete_versions: bool | None
    missing_lifecycle_rule: Rule | None = None
    warnings: list[str] = field(default_factory=list)
    retention_mode: str | None = None
    retention_days: int | None = None
    unprotected_objects: int | None = None
    """How many objects that a recovery needs are not locked for at least half of the retention period."""

    def lines(self) -> list[str]:
        answer = {True: "yes", False: "no", None: "unknown"}
        facts = [
            f"conditional writes: yes{'' if self.quoted_etags else ', with ETags without quotes'}",
            f"versioning: {answer[self.versioning]}",
            f"Object Lock: {answer[self.object_lock]}",
        ]
        if self.retention_mode:
            facts.append(f"default retention: {self.retention_mode}, {self.retention_days} d")
        if self.unprotected_objects is not None:
            facts.append(f"needed objects without a lasting lock: {self.unprotected_objects}")
        if self.versioning:
            facts.append(f"these access keys can delete old versions: {answer[self.keys_delete_versions]}")
        return [*facts, *(f"warning: {text}" for text in self.warnings)]


def try_conditions(objects: Objects) -> None:
    """Find the form of conditional writes that works. Raises PermissionError if there is none.

    Some providers ignore conditions, and then two archivers would overwrite each other's objects."""
    name = trial_name()
    first = objects.put(name, b"first")
    try:
        works = _replaces(objects, name, first) and _refuses(objects, name, "") and _refuses(objects, name, first)
    except Unsupported:
        works = False
    finally:
        objects.delete(name)
    if not works:
        known = [provider for host, provider in _WITHOUT_CONDITIONS.items() if host in objects.endpoint]
        raise PermissionError(
            f"{objects.text} cannot hold an archive: {known[0] if known else 'its server'} does not support "
            f"conditional writes (If-None-Match and If-Match). {' and '.join(_WITHOUT_CONDITIONS.values())} can hold "
            f"the nightly backups, but the archive needs another provider or a shared directory ({_MANUAL})"
        )


def _replaces(objects: Objects, name: str, etag: str) -> bool:
    for objects.quoted_etags in (True, False):
        with suppress(Conflict):  # also if only the answer was lost
            objects.put(name, b"second", etag)
        if objects.get(name)[0] == b"second":
            return True
    return False


def _refuses(objects: Objects, name: str, replaces: str) -> bool:
    try:
        objects.put(name, b"third", replaces)
    except Conflict:
        return True
    return False


def examine(bucket: EncryptedObjects) -> Findings:
    """Check the bucket's versioning, Object Lock and lifecycle rules.

    Call this after `try_conditions`. Raises PermissionError if a lifecycle rule would destroy the archive.
    """
    objects = bucket.objects
    lock = _setting(objects, "GetObjectLockConfiguration", "ObjectLockConfigurationNotFoundError")
    locked, retention = None, None
    if not isinstance(lock, Refused):
        locked = lock.get("ObjectLockConfiguration", {}).get("ObjectLockEnabled") == "Enabled"
        retention = Retention.of(lock)
    trial = try_versions(objects, retention)
    found = Findings(
        objects.quoted_etags, trial.has_version, locked, trial.deletes_version if trial.has_version else None
    )
    if retention is not None:
        _examine_locks(bucket, retention, trial, found)
    elif trial.deletes_unlocked and not trial.deletes_version:
        found.keys_delete_versions = None
        cause = cause_of(lock) if isinstance(lock, Refused) else "its settings have no default retention period"
        found.warnings.append(f"the bucket locks new objects, but its retention is unknown; {cause}")
    lifecycle = _setting(objects, "GetBucketLifecycleConfiguration", "NoSuchLifecycleConfiguration")
    all_rules = () if isinstance(lifecycle, Refused) else lifecycle.get("Rules", ())
    rules = [rule for rule in all_rules if _concerns(rule, objects.prefix)]
    for rule in rules:
        if {"Days", "Date"} & {name for name, value in rule.get("Expiration", {}).items() if value}:
            raise PermissionError(
                f"{objects.text} cannot hold an archive: {_named(rule)} deletes current objects, and nothing can be "
                "restored when the key is gone. Limit the rule to another prefix; the archiver deletes its old objects"
            )
    history = KeyHistory(objects)
    if deletion := history.deletion():
        found.warnings.append(deletion)
    found.warnings += _about_cold_storage(rules)
    if isinstance(lifecycle, Refused):
        found.warnings.append(
            f"the lifecycle rules cannot be read ({cause_of(lifecycle, 's3:GetLifecycleConfiguration')}); no rule may "
            "delete current objects or move them to Glacier"
        )
    if not trial.has_version:
        found.warnings.append(
            f"the bucket has no versioning, so whoever has the keys of a node can destroy the archive ({_MANUAL})"
        )
        return found
    if history.error:
        found.warnings.append(f"{history}, so these access keys could not read a deleted archive")
    if trial.deletes_version:
        found.warnings.append(
            "these access keys can delete old versions, so whoever has them can destroy the archive; deny "
            f"s3:DeleteObjectVersion, or use Object Lock with a default retention in the mode COMPLIANCE ({_MANUAL})"
        )
    found.warnings += _about_short_retention(rules)
    if missing := _missing_actions(rules):
        found.missing_lifecycle_rule = {
            "ID": "elastickv",
            "Status": "Enabled",
            "Filter": {"Prefix": objects.prefix},
            **missing,
        }
        found.warnings.append(
            f'the bucket needs a lifecycle rule for the prefix "{objects.prefix}" with '
            f"{' and '.join(map(_action_text, missing.items()))}, or deleted objects are kept and billed for ever "
            f"({_MANUAL})"
        )
    return found


def _examine_locks(bucket: EncryptedObjects, retention: Retention, trial: Trial, found: Findings) -> None:
    """Add the findings about Object Lock to `found`.

    The trial object has a new lock, so only the archive's own objects tell whether the archive is protected.
    """
    found.retention_mode, found.retention_days = retention.mode, retention.days
    if retention.mode != COMPLIANCE:
        found.warnings.append(
            f"keys with s3:BypassGovernanceRetention, such as an administrator's, can override the mode "
            f"{retention.mode}; use the mode COMPLIANCE ({_MANUAL})"
        )
    if retention.days < 2 * NONCURRENT_DAYS:
        found.warnings.append(
            f"a deleted archive stays locked for only half of the retention period; choose {2 * NONCURRENT_DAYS} days "
            "or more"
        )
    if refusal := trial.renewal_refusal:
        found.warnings.append(
            f"the archiver cannot extend locks ({refusal.code}), so {KEY} loses its protection after one "
            f"retention period; {cause_of(refusal)}"
        )
    try:
        names = weakly_locked(bucket, retention)
    except Refused as error:
        found.warnings.append(f"the locks of the archive's objects cannot be read ({error.code})")
        if trial.deletes_unlocked and not trial.deletes_version:
            found.keys_delete_versions = None
        return
    found.unprotected_objects = len(names)
    if names:
        found.keys_delete_versions = trial.deletes_unlocked
        found.warnings.append(
            f"the lock of {names[0]}{f' and of {len(names) - 1} more objects' if names[1:] else ''} is missing or ends "
            "soon; a running archiver extends such locks within three hours, and at its start"
        )


def _setting(objects: Objects, operation: str, absent: str) -> Mapping[str, Any] | Refused:
    """Return a setting of the bucket, or why it is unknown. `absent` is the error for one that is not set."""
    try:
        return objects.request(operation)
    except Refused as error:
        return {} if error.code == absent else error


def _prefix_of(rule: Rule) -> str:
    conditions = rule.get("Filter", {})
    return str(conditions.get("And", conditions).get("Prefix", rule.get("Prefix", "")))


def _concerns(rule: Rule, prefix: str) -> bool:
    """Whether the rule applies to objects of the archive, which have no tags."""
    conditions = rule.get("Filter", {})
    if rule.get("Status") != "Enabled" or conditions.get("Tag") or conditions.get("And", {}).get("Tags"):
        return False
    start = _prefix_of(rule)
    return any(name.startswith(start) or start.startswith(name) for name in (f"{prefix}key.age", f"{prefix}clusters/"))


def _named(rule: Rule) -> str:
    return f"the lifecycle rule {rule['ID']!r}" if rule.get("ID") else "a lifecycle rule"


def _about_cold_storage(rules: Sequence[Rule]) -> Iterator[str]:
    for rule in rules:
        transitions = (*rule.get("Transitions", ()), *rule.get("NoncurrentVersionTransitions", ()))
        if cold := [
            transition["StorageClass"] for transition in transitions if transition.get("StorageClass") in _COLD_CLASSES
        ]:
            yield (
                f"{_named(rule)} moves objects to {cold[0]}, where a restore cannot read them; "
                "STANDARD_IA and GLACIER_IR can be read at once"
            )


def _about_short_retention(rules: Sequence[Rule]) -> Iterator[str]:
    for rule in rules:
        days = rule.get("NoncurrentVersionExpiration", {}).get("NoncurrentDays")
        if days is not None and days < NONCURRENT_DAYS:
            yield (
                f"{_named(rule)} removes old versions after {days} {'day' if days == 1 else 'days'}, so a deleted "
                f"archive can only be brought back for so long; set NoncurrentDays to {NONCURRENT_DAYS} or more"
            )


def _missing_actions(rules: Sequence[Rule]) -> dict[str, Mapping[str, Any]]:
    missing: dict[str, Mapping[str, Any]] = {}
    if not any("NoncurrentVersionExpiration" in rule for rule in rules):
        missing["NoncurrentVersionExpiration"] = {"NoncurrentDays": NONCURRENT_DAYS}
    if not any(rule.get("Expiration", {}).get("ExpiredObjectDeleteMarker") for rule in rules):
        missing["Expiration"] = {"ExpiredObjectDeleteMarker": True}
    return missing


def _action_text(action: tuple[str, Mapping[str, Any]]) -> str:
    name, values = action
    return f"{name} ({values['NoncurrentDays']} days)" if "NoncurrentDays" in values else next(iter(values))
