"""`elastickv access-key`: manages the access keys of the DynamoDB API."""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from elastickv.config import BOOLEAN, UsageError, duration, flag, secret_files
from elastickv.config.kinds import OPTIONAL_PATH, choice, list_of, optional
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import SecretSettings

if TYPE_CHECKING:
    from elastickv.pb import raftadmin_pb2 as pb


@dataclass(frozen=True, slots=True)
class ListSettings(SecretSettings):
    """Flags of `elastickv access-key list`"""

    timeout: float = flag("timeout", duration(least=1), "15s", "how long the request may take")


@dataclass(frozen=True, slots=True)
class DeleteSettings(ListSettings):
    """Flags of `elastickv access-key delete`"""

    dry_run: bool = flag("dryRun", BOOLEAN, "false", "change nothing, and only show what would change")


@dataclass(frozen=True, slots=True)
class SetSettings(DeleteSettings):
    """Flags of `elastickv access-key set`"""

    permission: str | None = flag(
        "permission",
        optional(choice("read", "write", "admin")),
        "",
        "what clients may do: read items, or also write them, or also create, change and delete tables. A new key may "
        "only read",
    )
    tables: tuple[str, ...] = flag(
        "tables", list_of("name", str), "", "names of tables, or patterns such as shop-*. A new key may use all tables"
    )
    enabled: bool | None = flag(
        "enabled", optional(BOOLEAN), "", "with --enabled=false, the key is refused until it is enabled again"
    )
    secret_file: Path | None = flag(
        "secretFile",
        OPTIONAL_PATH,
        "",
        "file with the secret access key, such as /dev/stdin. Without this flag, a new key gets a random secret, "
        "which is shown only once",
    )


USAGE = """\
Usage: elastickv access-key list [flags]          show the access keys that are stored in the cluster
       elastickv access-key set ID [flags]        create an access key, or change it
       elastickv access-key delete ID [flags]     delete an access key, which is refused from then on

A change takes effect on all nodes at once. `set` changes only the properties whose flags you give. The keys in
--dynamoCredentialsFile are neither shown nor changed.

"""


def _list(call: Call[ListSettings]) -> None:
    from elastickv.pb import raftadmin_pb2 as pb

    found = _ask(call, pb.ListAccessKeysRequest(), pb.ListAccessKeysResponse)
    keys = [_describe(key) for key in found.keys]
    call.result(keys, "\n".join(f"{key['id']}  {_text(key)}" for key in keys) or "there are no access keys")


def _change(call: Call[DeleteSettings]) -> None:
    from elastickv.pb import raftadmin_pb2 as pb

    settings, key_id = call.settings, call.operands[0]
    request: pb.SetAccessKeyRequest | pb.DeleteAccessKeyRequest
    if isinstance(settings, SetSettings):
        request = pb.SetAccessKeyRequest(
            id=key_id,
            secret=_read_secret(settings.secret_file),
            permission=settings.permission or "",
            tables=settings.tables,
            enabled=settings.enabled,
            dry_run=settings.dry_run,
        )
    else:
        request = pb.DeleteAccessKeyRequest(id=key_id, dry_run=settings.dry_run)
    done = _ask(call, request, pb.AccessKeyChange)
    before, after = (_describe(key) if key.id else None for key in (done.before, done.after))
    is_now = ("would be" if settings.dry_run else "is now") if done.changed else "is"
    lines = [f"{key_id} {is_now} {_text(after)}"]
    if done.created_secret:
        lines.append(f"Its secret access key, which is not shown again: {done.created_secret}")
    if done.first:
        lines.append(
            "This is the first access key in the cluster: from then on, nodes refuse DynamoDB requests that are not "
            "signed with a valid key"
        )
    facts = {"changed": done.changed, "before": before, "after": after, "secret": done.created_secret}
    call.result(facts, "\n".join(lines))


def _read_secret(file: Path | None) -> str:
    if file is None:
        return ""
    try:
        (secret, *more), _ = secret_files.passwords(file, may_begin_empty=True)
    except ValueError as error:
        hint = " (with docker exec, use the option -i)" if str(file) == "/dev/stdin" else ""
        raise UsageError(f'invalid value "{file}" for --secretFile: {error}{hint}') from None
    if more:
        raise UsageError(f'invalid value "{file}" for --secretFile: the file contains more than one secret')
    return secret


def _ask(call: Call[ListSettings], request: Any, answer: type[Any]) -> Any:
    from elastickv.admin.changes import QUERY_SECONDS, with_leader
    from elastickv.admin.client import AdminClient

    settings, cluster_secret = call.settings, call.use_credentials()
    deadline = time.monotonic() + settings.timeout
    leader = with_leader(settings.address_texts, deadline)["leader_address"]
    with AdminClient(leader, max(deadline - time.monotonic(), QUERY_SECONDS), cluster_secret) as client:
        return client.call(request, answer)


def _describe(key: pb.AccessKey) -> dict[str, Any]:
    return {"id": key.id, "permission": key.permission, "tables": list(key.tables), "enabled": key.enabled}


def _text(key: Mapping[str, Any] | None) -> str:
    if key is None:
        return "deleted"
    tables = "all tables" if key["tables"] == ["*"] else ", ".join(key["tables"])
    return f"{'enabled' if key['enabled'] else 'disabled'}, with the permission {key['permission']} for {tables}"


access_key = Tool(
    "access-key",
    USAGE,
    {
        "list": Action(ListSettings, _list),
        "set": Action(SetSettings, _change, ("ID",)),
        "delete": Action(DeleteSettings, _change, ("ID",)),
    },
)
