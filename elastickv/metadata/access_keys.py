"""The access keys of the DynamoDB API that are stored in the cluster.

All keys are in one record. RaftAdmin changes it (`grpc_api.admin`), and every node checks requests with its own copy
(`dynamodb_api.server`). The record contains the secrets themselves, because a signature cannot be checked with a hash.

Once the record exists, requests must be signed, also after the last key was deleted. Otherwise deleting a key could
open the API to everybody.

Decision: docs/decisions/0091-access-keys.md#access-keys
"""

from __future__ import annotations

import re
import secrets
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import IntEnum
from fnmatch import translate
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final

import orjson

from elastickv.errors import Fault, KvError
from elastickv.kv.keyspace import META

if TYPE_CHECKING:
    from elastickv.kv.views.view import View

RECORD: Final = META + b"dynamo-access-keys"

MAX_KEYS: Final = 1000
MAX_TABLES: Final = 100
"""The largest number of patterns that one key can have."""
ALL: Final = "*"

_valid_id: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.@+-]{0,127}").fullmatch
_valid_secret: Final = re.compile(r"[!-~]{1,128}").fullmatch
_valid_pattern: Final = re.compile(r"[A-Za-z0-9_.*-]{1,255}").fullmatch
_SECRET_BYTES: Final = 30
"""A secret that is created here has 40 characters, like those of AWS."""


class Permission(IntEnum):
    """What a key may do with its tables. Each permission includes those before it."""

    READ = 1
    WRITE = 2
    ADMIN = 3

    def __str__(self) -> str:
        return self.name.lower()


@dataclass(frozen=True, slots=True)
class AccessKey:
    id: str
    secret: str = field(repr=False)
    permission: Permission = Permission.READ
    tables: tuple[str, ...] = (ALL,)
    """The names of tables, or patterns with *."""
    enabled: bool = True

    def permits(self, permission: Permission, table: str) -> bool:
        """Whether the key has a permission for a table. For "*", the key needs the permission for all tables."""
        return self.permission >= permission and _matcher(self.tables)(table) is not None


@lru_cache(maxsize=MAX_KEYS)
def _matcher(patterns: tuple[str, ...]) -> Callable[[str], object]:
    # An ARN is not a name: the pattern a* must not match the ARN of every table.
    return re.compile(f"(?!arn:)(?:{'|'.join(map(translate, patterns))})").match


Keys = Mapping[str, AccessKey]


def decode(record: bytes | None) -> Keys:
    """Return the access keys in the record by their IDs; an empty mapping if there is no record."""
    return {key_id: _from_json(key_id, fields) for key_id, fields in _load(record).items()}


def _load(record: bytes | None) -> dict[str, dict[str, Any]]:
    keys: dict[str, dict[str, Any]] = orjson.loads(record)["keys"] if record is not None else {}
    return keys


def _dump(keys: Mapping[str, Mapping[str, Any]]) -> bytes:
    return orjson.dumps({"keys": keys})


def _from_json(key_id: str, fields: Mapping[str, Any]) -> AccessKey:
    permission = Permission.__members__.get(fields["permission"].upper())
    # A key with a permission from a later release cannot be used here.
    enabled = fields["enabled"] and permission is not None
    return AccessKey(key_id, fields["secret"], permission or Permission.READ, tuple(fields["tables"]), enabled)


def _to_json(key: AccessKey) -> dict[str, Any]:
    return {
        "secret": key.secret,
        "permission": str(key.permission),
        "tables": key.tables,
        "enabled": key.enabled,
    }


@dataclass(frozen=True, slots=True)
class Change:
    before: AccessKey | None
    after: AccessKey
    first: bool
    """Whether no key has ever been stored before. If so, nodes without --dynamoCredentialsFile have accepted all
    requests until now."""


def read(view: View) -> Keys:
    return decode(view.get(RECORD))


def change(
    view: View,
    key_id: str,
    *,
    secret: str = "",
    permission: str = "",
    tables: Sequence[str] = (),
    enabled: bool | None = None,
    dry_run: bool = False,
) -> Change:
    """Create a key or change it. What is not given stays as it is. A new key can read all tables by default, and gets a
    random secret. Raises KvError(BAD_REQUEST)."""
    record = view.get(RECORD)
    stored = _load(record)
    before = _from_json(key_id, stored[key_id]) if key_id in stored else None
    if before is None:
        if not _valid_id(key_id):
            raise _invalid(
                f"the access key ID {key_id!r}: it has 1 to 128 letters, digits and . _ @ + -, and begins with a "
                "letter, a digit or _"
            )
        if len(stored) >= MAX_KEYS:
            raise _invalid(f"a new access key: there are {MAX_KEYS}, which is the limit")
        view.check_space()
    if secret and not _valid_secret(secret):
        raise _invalid("the secret: it has 1 to 128 characters of ASCII, without spaces")
    if permission and permission not in map(str, Permission):
        raise _invalid(f"the permission {permission!r}: it is {', '.join(map(str, Permission))}")
    if len(tables) > MAX_TABLES:
        raise _invalid(f"{len(tables)} tables for one access key: use at most {MAX_TABLES}, or patterns with *")
    for table in tables:
        if not _valid_pattern(table):
            raise _invalid(f"the table {table!r}: it is the name of a table, or a pattern such as shop-*")

    after = before or AccessKey(key_id, secrets.token_urlsafe(_SECRET_BYTES))
    after = replace(
        after,
        secret=secret or after.secret,
        permission=Permission[permission.upper()] if permission else after.permission,
        tables=(ALL,) if ALL in tables else tuple(sorted(set(tables))) or after.tables,
        enabled=after.enabled if enabled is None else enabled,
    )
    if after != before and not dry_run:
        stored[key_id] = _to_json(after)
        view.put(RECORD, _dump(stored))
    return Change(before, after, record is None)


def delete(view: View, key_id: str, *, dry_run: bool = False) -> AccessKey | None:
    """Delete a key and return it. Returns None if there is none."""
    stored = _load(view.get(RECORD))
    found = stored.pop(key_id, None)
    if found is not None and not dry_run:
        view.put(RECORD, _dump(stored))
    return _from_json(key_id, found) if found is not None else None


def _invalid(what: str) -> KvError:
    return KvError(Fault.BAD_REQUEST, f"invalid {what}")
