"""The encoding of every message that existing clients use.

The expected bytes are written by hand (tag = field number << 3 | wire type; 0 is varint, 2 is length-delimited). They
show when somebody changes the number or type of a field in a .proto file.
"""

from typing import Any

import pytest
from google.protobuf.message import Message

from elastickv.pb import distribution_pb2 as dist
from elastickv.pb import raftadmin_pb2 as admin
from elastickv.pb import rawkv_pb2 as raw
from elastickv.pb import transactionalkv_pb2 as txn

SERVER = admin.GetConfigurationResponse.Server
TARGET = admin.RaftAdminTransferLeadershipRequest.TransferTarget

ID_ADDRESS_INDEX: dict[str, Any] = {"id": "n4", "address": "h:1", "previous_index": 300}
ID_ADDRESS_INDEX_HEX = "0a026e34 1203683a31 18ac02"

GOLDEN: list[tuple[Message, str]] = [
    # RaftAdmin, first generation
    (admin.Future(operation_token="ab"), "0a026162"),
    (admin.AwaitResponse(error="no", index=5), "0a026e6f 1005"),
    (admin.ForgetResponse(), ""),
    (admin.AddNonvoterRequest(**ID_ADDRESS_INDEX), ID_ADDRESS_INDEX_HEX),
    (admin.AddVoterRequest(**ID_ADDRESS_INDEX), ID_ADDRESS_INDEX_HEX),
    (admin.AppliedIndexRequest(), ""),
    (admin.AppliedIndexResponse(index=300), "08ac02"),
    (admin.ApplyLogRequest(data=b"d", extensions=b"e"), "0a0164 120165"),
    (admin.BarrierRequest(), ""),
    (admin.DemoteVoterRequest(id="n4", previous_index=300), "0a026e34 10ac02"),
    (admin.GetConfigurationRequest(), ""),
    (
        admin.GetConfigurationResponse(
            servers=[
                SERVER(suffrage=SERVER.VOTER, id="a", address="b"),
                SERVER(suffrage=SERVER.NONVOTER, id="c"),
                SERVER(suffrage=SERVER.STAGING),
            ]
        ),
        "0a06 120161 1a0162  0a05 0801 120163  0a02 0802",
    ),
    (admin.LastContactRequest(), ""),
    (admin.LastContactResponse(unix_nano=-1), "08ffffffffffffffffff01"),
    (admin.LastIndexRequest(), ""),
    (admin.LastIndexResponse(index=1), "0801"),
    (admin.LeaderRequest(), ""),
    (admin.LeaderResponse(address="h:1"), "0a03683a31"),
    (admin.LeadershipTransferRequest(), ""),
    (admin.LeadershipTransferToServerRequest(id="a", address="b"), "0a0161 120162"),
    (admin.RemoveServerRequest(id="n4", previous_index=300), "0a026e34 10ac02"),
    (admin.ShutdownRequest(), ""),
    (admin.SnapshotRequest(), ""),
    (admin.StateRequest(), ""),
    (admin.StateResponse(state=admin.StateResponse.FOLLOWER), ""),
    (admin.StateResponse(state=admin.StateResponse.CANDIDATE), "0801"),
    (admin.StateResponse(state=admin.StateResponse.LEADER), "0802"),
    (admin.StateResponse(state=admin.StateResponse.SHUTDOWN), "0803"),
    (admin.StatsRequest(), ""),
    (admin.StatsResponse(stats={"k": "v"}), "0a06 0a016b 120176"),
    (admin.VerifyLeaderRequest(), ""),
    # RaftAdmin, second generation
    (admin.RaftAdminStatusRequest(), ""),
    (
        admin.RaftAdminStatusResponse(
            state=admin.RAFT_ADMIN_STATE_LEADER,
            leader_id="a",
            leader_address="b",
            term=4,
            commit_index=5,
            applied_index=6,
            last_log_index=7,
            last_snapshot_index=8,
            fsm_pending=9,
            num_peers=10,
            last_contact_nanos=11,
            configuration_index=12,
            pending_conf_change=True,
        ),
        "0803 120161 1a0162 2004 2805 3006 3807 4008 4809 500a 580b 600c 6801",
    ),
    (admin.RaftAdminStatusResponse(state=admin.RAFT_ADMIN_STATE_UNKNOWN), ""),
    (admin.RaftAdminStatusResponse(state=admin.RAFT_ADMIN_STATE_FOLLOWER), "0801"),
    (admin.RaftAdminStatusResponse(state=admin.RAFT_ADMIN_STATE_CANDIDATE), "0802"),
    (admin.RaftAdminStatusResponse(state=admin.RAFT_ADMIN_STATE_SHUTDOWN), "0804"),
    (admin.RaftAdminConfigurationRequest(), ""),
    (
        admin.RaftAdminConfigurationResponse(servers=[admin.RaftAdminMember(id="a", address="b", suffrage="voter")]),
        "0a0d 0a0161 120162 1a05766f746572",
    ),
    (admin.RaftAdminAddLearnerRequest(**ID_ADDRESS_INDEX), ID_ADDRESS_INDEX_HEX),
    (
        admin.RaftAdminPromoteLearnerRequest(
            id="n4", previous_index=1, min_applied_index=2, skip_min_applied_check=True
        ),
        "0a026e34 1001 1802 2001",
    ),
    (admin.RaftAdminConfigurationChangeResponse(index=300), "08ac02"),
    (
        admin.RaftAdminTransferLeadershipRequest(
            target_id="a",
            target_address="b",
            gated=True,
            max_lag=4,
            target_candidates=[TARGET(target_id="c", target_address="d")],
        ),
        "0a0161 120162 1801 2004 2a06 0a0163 120164",
    ),
    (admin.RaftAdminTransferLeadershipResponse(), ""),
    # RaftAdmin, methods of our own
    (admin.FinalizeUpgradeRequest(), ""),
    (admin.CorrectTimeRequest(dry_run=True), "0801"),
    (admin.CorrectTimeResponse(previous_unix_ms=300, unix_ms=2), "08ac02 1002"),
    (admin.DefragmentRequest(dry_run=True, min_percent=10), "0801 100a"),
    (admin.DefragmentResponse(bytes_before=300, bytes_after=2), "08ac02 1002"),
    (admin.FinalizeUpgradeResponse(format_version=2, index=300), "0802 10ac02"),
    (admin.DigestRequest(index=300), "08ac02"),
    (admin.DigestResponse(index=300, digest="ab", keys=5), "08ac02 12026162 1805"),
    (admin.BackupRequest(), ""),
    (admin.BackupResponse(data=b"ab"), "0a026162"),
    (admin.EntriesRequest(after=300), "08ac02"),
    (admin.EntriesResponse(data=b"ab", unix_ms=5), "0a026162 1005"),
    (admin.RecordBackupRequest(unix_ms=5), "0805"),
    (admin.RecordBackupResponse(), ""),
    (admin.RecordBackupResultRequest(task="a", failure="b"), "0a0161 120162"),
    (
        admin.RecordArchiveRequest(id="a", cluster_id="c", unix_ms=5, needs_from=6, forget=True),
        "0a0161120163180520062801",
    ),
    (admin.RecordArchiveResponse(), ""),
    (admin.AccessKey(id="a", permission="read", tables=["t"], enabled=True), "0a0161 120472656164 1a0174 2001"),
    (
        admin.SetAccessKeyRequest(id="a", secret="s", permission="read", tables=["t"], enabled=False, dry_run=True),
        "0a0161 120173 1a0472656164 220174 2800 3001",
    ),
    (admin.DeleteAccessKeyRequest(id="a", dry_run=True), "0a0161 1001"),
    (
        admin.AccessKeyChange(changed=True, before={"id": "a"}, after={"id": "b"}, created_secret="s", first=True),
        "0801 12030a0161 1a030a0162 220173 2801",
    ),
    (admin.ListAccessKeysRequest(), ""),
    (admin.ListAccessKeysResponse(keys=[admin.AccessKey(id="a")]), "0a030a0161"),
    # RawKV
    (raw.RawPutRequest(key=b"k", value=b"v"), "0a016b 120176"),
    (raw.RawPutResponse(commit_index=1, success=True), "0801 1001"),
    (raw.RawGetRequest(key=b"k", ts=3, group_id=4), "0a016b 1803 2004"),
    (raw.RawGetResponse(read_at_index=1, value=b"v", exists=True), "0801 120176 1801"),
    (raw.RawDeleteRequest(key=b"k"), "0a016b"),
    (raw.RawDeleteResponse(commit_index=1, success=True), "0801 1001"),
    (raw.RawLatestCommitTSRequest(key=b"k"), "0a016b"),
    (raw.RawLatestCommitTSResponse(ts=1, exists=True), "0801 1001"),
    (
        raw.RawScanAtRequest(start_key=b"a", end_key=b"b", limit=3, ts=4, reverse=True, group_id=6, keys_only=True),
        "0a0161 120162 1803 2004 2801 3006 3801",
    ),
    (raw.RawScanAtRequest(limit=-1), "18ffffffffffffffffff01"),
    (raw.RawScanAtResponse(kv=[raw.RawKVPair(key=b"k", value=b"v")]), "0a06 0a016b 120176"),
    (raw.RawBatchGetRequest(keys=[b"a", b"b"], ts=2), "0a0161 0a0162 1002"),
    (raw.RawBatchGetResponse(values=[{}, {"exists": True}], read_at_index=2), "0a00 0a021001 1002"),
    (raw.RawBatchValue(value=b"v", exists=True), "0a0176 1001"),
    (raw.RawMutation(key=b"k", value=b"v", delete=True), "0a016b 120176 1801"),
    (raw.RawBatchWriteRequest(mutations=[{"key": b"k"}]), "0a03 0a016b"),
    (raw.RawBatchWriteResponse(commit_index=1, success=True), "0801 1001"),
    # TransactionalKV
    (txn.PutRequest(key=b"k", value=b"v"), "0a016b 120176"),
    (txn.PutResponse(commit_index=1, success=True), "0801 1001"),
    (txn.GetRequest(key=b"k", ts=3), "0a016b 800103"),
    (txn.GetResponse(read_at_index=1, value=b"v", exists=True), "0801 120176 800101"),
    (txn.DeleteRequest(key=b"k"), "0a016b"),
    (txn.DeleteResponse(commit_index=1, success=True), "0801 1001"),
    (txn.ScanRequest(start_key=b"a", end_key=b"b", limit=3, ts=4), "0a0161 120162 1803 800104"),
    (txn.ScanResponse(kv=[{"key": b"k"}]), "0a03 12016b"),
    (txn.Kv(error={"message": "m"}, key=b"k", value=b"v", delete=True), "0a030a016d 12016b 1a0176 800101"),
    (txn.KeyError(message="m", retryable=True, reason="LOCKED", key=b"k"), "0a016d 1001 800102 8a01016b"),
    (txn.PreWriteRequest(mutations=[{"key": b"k"}], start_ts=3, lock_ttl=4), "1203 12016b 1803 2004"),
    (txn.PreCommitResponse(errors=[{"retryable": True}]), "0a02 1001"),
    (txn.CommitRequest(start_ts=1, keys=[b"a", b"b"]), "0801 120161 120162"),
    (txn.CommitResponse(commit_index=1, success=True, errors=[{}], commit_ts=4), "0801 1001 1a00 800104"),
    (txn.RollbackRequest(start_ts=1), "0801"),
    (txn.RollbackResponse(success=True), "0801"),
    # Distribution
    (dist.GetTimestampRequest(), ""),
    (dist.GetTimestampResponse(timestamp=1), "0801"),
    (dist.GetRouteRequest(key=b"k"), "0a016b"),
    (dist.GetRouteResponse(start=b"a", end=b"b", raft_group_id=3), "0a0161 120162 1803"),
    (dist.ListRoutesRequest(), ""),
    (
        dist.ListRoutesResponse(
            catalog_version=1,
            routes=[
                dist.RouteDescriptor(
                    route_id=1,
                    start=b"a",
                    end=b"b",
                    raft_group_id=4,
                    state=dist.ROUTE_STATE_ACTIVE,
                    parent_route_id=6,
                )
            ],
        ),
        "0801 120e 0801 120161 1a0162 2004 2801 3006",
    ),
    (dist.RouteDescriptor(state=dist.ROUTE_STATE_WRITE_FENCED), "2802"),
    (dist.RouteDescriptor(state=dist.ROUTE_STATE_MIGRATING_SOURCE), "2803"),
    (dist.RouteDescriptor(state=dist.ROUTE_STATE_MIGRATING_TARGET), "2804"),
    (dist.RouteDescriptor(state=dist.ROUTE_STATE_UNSPECIFIED), ""),
]


@pytest.mark.parametrize(("message", "golden"), GOLDEN, ids=[type(message).__name__ for message, _ in GOLDEN])
def test_encoding(message: Message, golden: str) -> None:
    assert message.SerializeToString(deterministic=True) == bytes.fromhex(golden)


@pytest.mark.parametrize("module", [admin, raw, txn, dist])
def test_every_message_is_tested(module: Any) -> None:
    covered = {type(message).DESCRIPTOR.full_name for message, _ in GOLDEN}
    nested = {"GetConfigurationResponse.Server", "RaftAdminTransferLeadershipRequest.TransferTarget", "RawKVPair"}
    nested |= {"RaftAdminMember"}
    assert set(module.DESCRIPTOR.message_types_by_name) <= covered | nested
    assert module.DESCRIPTOR.package == ""


METHODS = {
    admin: (
        "RaftAdmin",
        "AddNonvoter AddVoter AppliedIndex ApplyLog Barrier DemoteVoter GetConfiguration LastContact LastIndex Leader "
        "LeadershipTransfer LeadershipTransferToServer RemoveServer Shutdown Snapshot State Stats VerifyLeader Await "
        "Forget Status Configuration AddLearner PromoteLearner TransferLeadership FinalizeUpgrade CorrectTime "
        "Defragment Digest "
        "Backup Entries RecordBackup RecordBackupResult RecordArchive SetAccessKey DeleteAccessKey ListAccessKeys",
    ),
    raw: ("RawKV", "RawPut RawGet RawDelete RawLatestCommitTS RawScanAt RawBatchGet RawBatchWrite"),
    txn: ("TransactionalKV", "Put Get Delete Scan PreWrite Commit Rollback"),
    dist: ("Distribution", "GetTimestamp GetRoute ListRoutes"),
}


@pytest.mark.parametrize("module", METHODS)
def test_services_have_the_methods_that_clients_call(module: Any) -> None:
    service, methods = METHODS[module]
    assert list(module.DESCRIPTOR.services_by_name) == [service]
    assert list(module.DESCRIPTOR.services_by_name[service].methods_by_name) == methods.split()


FUTURES = (
    "AddNonvoter AddVoter ApplyLog Barrier DemoteVoter LeadershipTransfer LeadershipTransferToServer RemoveServer "
    "Shutdown Snapshot VerifyLeader"
)


@pytest.mark.parametrize("method", FUTURES.split())
def test_first_generation_operations_return_a_future(method: str) -> None:
    descriptor = admin.DESCRIPTOR.services_by_name["RaftAdmin"].methods_by_name[method]
    assert descriptor.input_type.name == f"{method}Request"
    assert descriptor.output_type.name == "Future"
