"""The methods of RaftAdmin that manage the access keys of the DynamoDB API."""

from __future__ import annotations

from typing import Final

from elastickv.grpc_api.calls import Callers, Methods, Rpc
from elastickv.grpc_api.forwarding import Method
from elastickv.grpc_api.leader_calls import LeaderCalls
from elastickv.kv.views.view import View
from elastickv.metadata import access_keys
from elastickv.pb import raftadmin_pb2 as pb

_SET: Final = Method("/RaftAdmin/SetAccessKey", pb.AccessKeyChange, write=True)
_DELETE: Final = Method("/RaftAdmin/DeleteAccessKey", pb.AccessKeyChange, write=True)
_LIST: Final = Method("/RaftAdmin/ListAccessKeys", pb.ListAccessKeysResponse, write=False)


def methods(calls: LeaderCalls) -> Methods:
    return {
        "SetAccessKey": Rpc(calls.add(_SET, _set), Callers.ADMINS),
        "DeleteAccessKey": Rpc(calls.add(_DELETE, _delete), Callers.ADMINS),
        "ListAccessKeys": Rpc(calls.add(_LIST, _list), Callers.ADMINS, audited=False),
    }


def _set(view: View, request: pb.SetAccessKeyRequest) -> pb.AccessKeyChange:
    done = access_keys.change(
        view,
        key_id=request.id,
        secret=request.secret,
        permission=request.permission,
        tables=request.tables,
        enabled=request.enabled if request.HasField("enabled") else None,
        dry_run=request.dry_run,
    )
    created = done.before is None and not (request.secret or request.dry_run)
    return pb.AccessKeyChange(
        changed=done.before != done.after,
        before=_shown(done.before) if done.before is not None else None,
        after=_shown(done.after),
        created_secret=done.after.secret if created else "",
        first=done.first,
    )


def _delete(view: View, request: pb.DeleteAccessKeyRequest) -> pb.AccessKeyChange:
    done = access_keys.delete(view, key_id=request.id, dry_run=request.dry_run)
    return pb.AccessKeyChange(changed=done is not None, before=_shown(done) if done is not None else None)


def _list(view: View, request: pb.ListAccessKeysRequest) -> pb.ListAccessKeysResponse:
    keys = access_keys.read(view)
    return pb.ListAccessKeysResponse(keys=[_shown(keys[key_id]) for key_id in sorted(keys)])


def _shown(key: access_keys.AccessKey) -> pb.AccessKey:
    return pb.AccessKey(id=key.id, permission=str(key.permission), tables=key.tables, enabled=key.enabled)
