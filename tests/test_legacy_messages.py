"""The sentences of release 0.3.0 (commit a9d0b4e0) get their codes. 0.1.0 and 0.2.0 have a part of the same ones.

These are recordings: they stay as they are when a present text changes.
"""

import pytest

from elastickv.legacy_messages import codes_of, error_code

PROBLEMS = {
    "": "",
    "amnesiac: node n2 no longer has log entries that it had acknowledged": "amnesiac",
    "moved: node n2 runs at b:2, but the cluster knows it at b:1. If it is a copy, stop it.": "moved",
    "diverged: the leader n1 lacks entries that this node has committed, up to index 9": "diverged",
    "removed: node n2 was removed from the cluster": "removed",
    "wrong_cluster: n2 is already connected as a member of cluster 7": "wrong_cluster",
    "wrong_version: node n2 runs release 0.1.0, which knows the format version 1": "wrong_version",
    "damaged: the checksum of a record does not match": "damaged",
    "disk broken: the disk refused a write: Input/output error": "disk_broken",
    "disk full: 0 MiB free in /data": "disk_full",
    "the disk refused a write: No space left on device": "disk_full",
    "the free space of the data directory cannot be determined: Input/output error": "space_unknown",
    "disk stalled: a write to /data has not ended within 5 s": "disk_stalled",
    "this node has deleted its old state to make room for a snapshot, which it does not have yet": "awaits_snapshot",
    "shutting down": "stopping",
    "the log cannot be written: the disk refused a write": "fatal",
    "the state cannot be written: the disk refused a write": "fatal",
    "installing a snapshot failed": "fatal",
    "the cluster cannot be created: Input/output error": "fatal",
    "this node must stop because of an unexpected error: Input/output error": "fatal",
    "waiting for a majority of the 3 initial members; not answering: n2, n3": "awaits_majority",
    "waiting for n1, which has begun to create the cluster": "awaits_founder",
    "waiting for the consent of n2 to create the cluster": "awaits_consent",
    "b:1 answers as node n3, not as n2": "wrong_initial_member",
    "node n2 already belongs to cluster 7: this node's data directory is new": "cluster_exists",
    "node n2 runs release 0.1.0, which knows the format version 1": "no_common_format",
}
NOT_READY = {
    "disk full: 0 MiB free in /data": "disk_full",
    "this node is stopping": "stopping",
    "this node has shut down": "stopping",
    "this node does not belong to a cluster yet; add it to one, or start it with --raftBootstrap": "no_cluster",
    "this node is not a member of its cluster; it was removed, or never added": "not_member",
    "no leader is known; a majority of the voters must be up and reachable": "no_majority",
    "this node is the leader, but hears no majority of the voters": "no_majority",
    'this node has not received a message from the leader "n1" yet': "no_link_to_leader",
    'the last message from the leader "n1" was received 3.1 s ago': "no_link_to_leader",
    'this node has no working link with the leader "n1"': "no_link_to_leader",
    'this node cannot forward requests to the leader "n1"': "no_link_to_leader",
    "messages that are published here do not reach n3": "followers_apart",
    "this node is the leader, but does not execute requests yet": "applying_log",
    "100001 committed entries are not applied yet": "applying_log",
    "Redis messages of n2 do not reach n1: no channel is open": "messages_blocked",
    "the leader n1 has not confirmed the subscriptions of n2 yet": "messages_blocked",
    "n2 cannot reach n3: no answer": "link_fault",
}
CANNOT_CATCH_UP = {
    "the leader n1 has no space for a snapshot, because its state grows during a transfer: 0": "leader_lacks_space",
    "the leader n1 cannot create a snapshot: Input/output error": "snapshot_not_created",
    "it has no space for the snapshot: 6 MiB are needed": "member_lacks_space",
    "the transfer of the snapshot failed": "snapshot_not_delivered",
    "it needs a snapshot again after 3 transfers": "snapshot_not_delivered",
    "it has acknowledged no entry for 12 s": "not_acknowledging",
    "it has not answered the leader for 12 s": "not_answering",
}
WARNINGS = {
    "clock: the clock of this machine is 90.0 s ahead of the cluster time and is ignored": "wrong_clock",
    "passwords and data are sent without encryption, because --tls is not set; see docs/tls.md": "no_tls",
    "clients need credentials for Redis, but whoever reaches the port can use gRPC": "open_api",
    "the cluster secret can be calculated from the cluster ID, because the data were migrated": "public_secret",
    "node n2 runs at b:2, but the cluster knows it at b:1. If it is a copy, stop it.": "member_elsewhere",
    "Redis messages do not reach the leader n1, whose older release needs its Redis listener": "old_leader_unreachable",
    "--leaderZones is set, but --zone is not, so this node counts as outside of these zones": "doubtful_setting",
}
ERRORS = {
    "node n2 is not the leader; the leader is n1 at a:1": "not_leader",
    "node is not the leader; no leader is known": "not_leader",
    "the leadership is being transferred": "not_leader",
    "the change was lost because the leader changed": "not_leader",
    "this node no longer has the state at index 9: repeat the request with a newer index": "index_too_old",
    "AddVoter is refused to strangers: call it from a member's machine": "secret_needed",
    "the request or its reply was dropped, because clients have used up the memory of a node": "dropped",
    "the reply exceeds client-output-buffer-limit": "over_output_limit",
    "a configuration change is pending": "failed",
}


@pytest.mark.parametrize(("text", "code"), PROBLEMS.items())
def test_the_problem_of_a_node(text, code):
    assert codes_of({"problem": text})["problem_code"] == code


def test_the_other_parts_of_a_report():
    faults = [
        {"source": "n2", "target": target, "cause": "no_answer", "detail": "no answer"} for target in ("n1", "n3")
    ]
    report = {
        "not_ready": list(NOT_READY),
        "warnings": list(WARNINGS),
        "cannot_catch_up": {text: text for text in CANNOT_CATCH_UP},
        "link_faults": faults,
    }
    assert codes_of(report) == {
        "problem_code": "",
        "not_ready_codes": list(NOT_READY.values()),
        "warning_codes": list(WARNINGS.values()),
        "cannot_catch_up_codes": CANNOT_CATCH_UP,
        "not_ready_faults": faults[1:],
    }


@pytest.mark.parametrize(("text", "code"), ERRORS.items())
def test_the_text_of_an_error_only_counts_without_a_code(text, code):
    assert (error_code("", text), error_code("failed", text)) == (code, "failed")
    assert error_code("of_a_later_release", text) == "unknown"
