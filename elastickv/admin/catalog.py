"""What each code means, and what to do about it.

`status`, `doctor`, `top` and the console take their advice from this table, and `make docs` writes docs/problems.md
from it (`reference`). Links are for that page; a terminal shows only their text. The commands use the playbooks,
because these work from one place for all machines.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from elastickv.network.nodes import Cause
from elastickv.problems import Code

PLAYBOOK: Final = "elastickv.cluster."
TOOL: Final = "elastickv "
"""A command that begins with one of these is completed, so that it works on the machine that shows it."""
START: Final = f"{PLAYBOOK}start"
REPLACE: Final = f"{PLAYBOOK}scale -e elastickv_replace={{host}}"


class Way(NamedTuple):
    """A remedy and its command. In both, `{name}` is a value that the notice supplies. `{host}` is the node's name in
    the inventory."""

    remedy: str
    command: str = ""


@dataclass(frozen=True, slots=True)
class Entry:
    messages: str
    """The messages as docs/problems.md quotes them: `…` stands for any text, and n1 and n2 for nodes."""
    meaning: str
    ways: tuple[Way, ...] = ()
    """The remedy, and then its alternatives."""
    cases: Mapping[str, tuple[Way, ...]] = field(default_factory=dict)
    """The remedies that replace `ways` in special cases, by the description of the case."""
    more: str = ""
    """Details and links that only docs/problems.md shows."""


_RECOVERY: Final = (
    "the following playbook compares the remaining nodes, the archive and the backups, and proposes the newest data."
)
_RECOVER: Final = f"{PLAYBOOK}recover"
_SCALE: Final = f"{PLAYBOOK}scale"
_SITE: Final = f"{PLAYBOOK}site"
_REPLACING: Final = "members.md#replace-a-lost-disk-or-machine"
_MOVING: Final = "members.md#move-a-node-to-another-address"
_LINKS: Final = "runbooks.md#elastickvlinkfault"
_HIDDEN_SPACE: Final = "Further lines name [hidden space](runbooks.md#hidden-space) if there is much of it."
_READ_THE_LOG: Final = Way(
    "Read the log of the member, and check its disk and the network between the member and the leader. The member "
    "catches up by itself when the cause is gone."
)

SILENT_STRANGER: Final = (
    Way(
        "This node is not a member of the cluster. If it has the data of a former cluster, do not start it, and keep "
        "clients away from it."
    ),
    Way(
        "To add the node, run this command when its machine can be reached. Data of a former cluster is moved aside.",
        REPLACE,
    ),
)
NO_DELETES: Final = (
    Way(
        "Enlarge the disk, or remove other files from it. Deleting data cannot help now, because too few voters can "
        "write. The node recovers without a restart."
    ),
)
STILL_HEARD: Final = (
    Way(
        "The node is running, because other nodes still hear from it. Check the network, the firewall and TLS "
        "between this machine and the node."
    ),
)
AWAIT_LEARNER: Final = (Way("Wait for the learner that is catching up, and stop no node meanwhile."),)
VOTERS_APART: Final = Way(
    "A majority of the voters must reach each other. The other messages say what prevents this.",
)
KEEP_BY_STOPPING: Final = Way("To keep cluster {cluster}, stop {others}.")
KEEP_BY_REPLACING: Final = Way(
    "To keep cluster {cluster}, make {others} join it. Their present data is moved aside.", REPLACE
)
KEEP_BY_STARTING: Final = Way(
    "To keep cluster {cluster}, stop {others}, and start the missing nodes of the cluster that you keep."
)
SWAP_BACK: Final = Way(
    "If that was a mistake, send `{request}` again. Keys that were written since then are swapped, too."
)
ONLY_IN_BACKUPS: Final = Way(
    "If that was a mistake, only an earlier backup has the data, because the cluster has no usable archive. Writes "
    "after that backup are not in it. [docs/undo.md](undo.md) says how to take the data from a backup."
)

LINK_REMEDIES: Final = {
    Cause.REFUSED: "Check that no firewall rejects connections to the port of --address, and that the address leads "
    "to this node.",
    Cause.NO_ANSWER: "Check the routes, and that the firewalls admit the port of --address in both directions.",
    Cause.DNS: "Check the host name and the name servers on the machine that cannot resolve the name. The name of a "
    "container may resolve only while the container runs.",
    Cause.CERTIFICATE: "Check the certificates, --tlsCaFile, --tls and the clocks of both nodes. A node reloads its "
    "TLS files on SIGHUP.",
    Cause.LARGE_PACKETS: "Lower the MTU of both machines to the MTU of the path between them, or let ICMP pass "
    "the firewalls.",
}
"""The remedies for LINK_FAULT, and for the problems that such a fault explains."""

_CLUSTER: Final = {
    Code.NO_LEADER: Entry(
        "`there is no leader`",
        "The cluster has no quorum: too few voters can reach each other, so requests fail.",
        (
            Way(
                "A majority of the voters must run and reach each other. Start the missing nodes, unless the cluster "
                "has been [recovered on other machines](disasters.md#when-lost-machines-return) meanwhile.",
                START,
            ),
            Way(f"If most machines are [permanently lost](disasters.md#recover-a-lost-quorum), {_RECOVERY}", _RECOVER),
        ),
        {"If all nodes are running, but the network has faults": (VOTERS_APART,)},
        "If a majority is running, [find out why the nodes do not vote](#when-a-node-does-not-vote).",
    ),
    Code.LEADER_SILENT: Entry(
        "`the leader n1 does not answer`",
        "The followers know a leader, but this command cannot reach that leader.",
        (Way("If the leader has failed, the other nodes elect a new leader within seconds."),),
        more="If the message stays, check the network to the leader.",
    ),
    Code.NODE_SILENT: Entry(
        "`n2 at … does not answer: …`",
        "The node is down or hangs, or a firewall or TLS (`--tlsCaFile`) keeps this command from connecting. The "
        "message may name [a network fault](#faults-of-links) as the cause.",
        (
            Way("Start the node.", f"{START} --limit {{host}}"),
            Way(
                "If the node has lost its data, or a new machine has taken its name in the inventory, [replace the "
                f"node]({_REPLACING}).",
                REPLACE,
            ),
            Way(
                "If the machine is permanently lost, delete its host from the inventory, and remove the node with "
                "this command. If you have put a host with a new name in its place, the command also adds that host.",
                f"{_SCALE} -e elastickv_remove={{node}}",
            ),
        ),
        {"If the node is running": STILL_HEARD, "If the cluster does not know the node": SILENT_STRANGER},
    ),
    Code.NOT_READY: Entry(
        "`n2 is not ready: …`",
        "Clients cannot use all functions of this node, for one of [these reasons](#why-a-node-is-not-ready).",
        (Way("Clients should use the other nodes. If this lasts, read the log of the node."),),
    ),
    Code.OTHER_LEADER: Entry(
        "`n2 follows …, not n1`",
        "The node has not heard from the current leader.",
        (
            Way(
                "Wait a moment. If this lasts, check the network, and look for "
                "[refused connections](#refused-connections-between-nodes) in the log of the node."
            ),
        ),
    ),
    Code.NO_CLUSTER: Entry(
        "`n2 does not belong to a cluster yet`",
        "The node is new, and no member has contacted it.",
        (Way("[Add the node](members.md).", _SCALE),),
        more="The first node of a cluster needs `--raftBootstrap` instead.",
    ),
    Code.CATCHING_UP: Entry(
        "`n2 is catching up: …`, `this node is catching up: …`, `n2 has applied … of … entries`",
        "The member is receiving or checking a snapshot, or log entries that it lacks. The message has the bytes, the "
        "rate and the remaining time of the present step. It is a problem if the member is new, or if `--wait` has "
        "ended too early, and otherwise a warning.",
        (Way("Wait, because the member catches up by itself. Do not replace it, and stop no other node meanwhile."),),
        more="If the transfer stops, the leader reports that the member [cannot catch up](#a-member-cannot-catch-up).",
    ),
    Code.UNEXPECTED_NODE: Entry(
        "`… is n1, not n2`",
        "Another node answers at the address of n2.",
        (Way("Correct the `--raftId` or the `--address` of the node that answers."),),
    ),
    Code.TWO_CLUSTERS: Entry(
        "`more than one cluster: …`",
        "Nodes of different clusters answer, usually because lost machines have returned after a restore or a "
        "recovery. If both clusters have a leader, both accept writes.",
        (Way("After a restore or a recovery, keep the new cluster, and keep clients away from the former cluster."),),
        {
            "If the cluster to keep has a leader": (KEEP_BY_REPLACING,),
            "If it has no leader": (KEEP_BY_STARTING,),
            "If the other nodes have the same IDs as its members": (KEEP_BY_STOPPING,),
        },
    ),
    Code.OTHER_CLUSTER_CALLS: Entry(
        "`nodes of another cluster, …, try to connect: …`",
        "Only a warning: nodes of another cluster keep calling the addresses that they know. The warning ends ten "
        "seconds after their last attempt. It names at most 16 nodes, and none that a firewall or TLS keeps out.",
        (
            Way(
                "If these machines were lost before a restore or a recovery, they may accept writes that this "
                "cluster never gets. Stop their nodes, and keep clients away from them."
            ),
            Way(
                "To make them members of this cluster, list them in the inventory and run this command. Their "
                "present data is moved aside.",
                REPLACE,
            ),
        ),
        more="A node that has the same name as a current member cannot be added; stop that node.",
    ),
}

_FLAGS: Final = {
    Code.LEADER_UNSTABLE: Entry(
        "`the leader or the term changed within the last … s`",
        "With `--wait`: the leadership has not been stable for as long as `--stable` demands.",
        (Way("Wait longer."),),
        more="If the leader keeps changing, see [the runbook](runbooks.md#elastickvleaderchangesoften).",
    ),
    Code.NOT_MEMBER: Entry(
        "`n2 is not a member`",
        "With `--nodes`: the list has a node that is not in the cluster. Such a node is not ready either.",
        (Way("[Add the node](members.md) with scale.yml or `elastickv member add`."),),
    ),
    Code.UNEXPECTED_MEMBER: Entry(
        "`n2 is a member, but not expected`",
        "With `--nodes`: the cluster has a member that is not in the list.",
        (Way("Add the node to the inventory, or remove it from the cluster."),),
    ),
    Code.NOT_VOTER: Entry(
        "`n2 does not vote: it is a …`",
        "With `--nodes`: the node is a learner.",
        (Way("Promote the node with `elastickv member promote`, or name it in `--learners`."),),
    ),
    Code.NOT_LEARNER: Entry(
        "`n2 is a voter, not a learner`",
        "With `--learners`: a node that should be a learner has a vote.",
        (Way("Demote the node with `elastickv member demote`."),),
    ),
    Code.UNEXPECTED_ADDRESS: Entry(
        "`n2 is a member with the address …, not …`",
        "With `--nodes`: the list has another address for the node than the cluster knows.",
        (Way(f"Correct the inventory, or [move the node]({_MOVING})."),),
    ),
    Code.NOT_COMPARED: Entry(
        "`the data cannot be compared, because there is no leader`, `the data of n2 cannot be compared: …`",
        "With `--digest`: the nodes could not all calculate a digest of their data.",
        (Way("Remove the cause that the message names, and repeat the command."),),
    ),
    Code.DATA_DIFFER: Entry(
        "`the nodes have different data at index …`",
        "With `--digest`: the digests of the nodes differ.",
        (
            Way(
                "Keep a copy of the data directory of the node that differs. Then replace that node, or let the next "
                "[regular comparison](monitoring.md#comparisons-and-repairs) repair it."
            ),
        ),
        more="If the node's disk is not the cause, please report the difference as a bug.",
    ),
}

_NOT_READY: Final = {
    Code.NO_MAJORITY: Entry(
        "`no leader is known`, `this node is the leader, but hears no majority of the voters`",
        "The node has no contact with a majority of the voters.",
        (Way("Start the missing nodes, or repair the network between the nodes."),),
    ),
    Code.NO_LINK_TO_LEADER: Entry(
        "`this node has no working link with the leader …`, `this node cannot forward requests to the leader …`, "
        "`the last message from the leader …`",
        "The node knows who the leader is, but cannot communicate with the leader.",
        (Way("Repair the network between this node and the leader. If the leader has failed, wait for the election."),),
    ),
    Code.FOLLOWERS_APART: Entry(
        "`messages that are published here do not reach …`",
        "Two followers cannot reach each other, so Pub/Sub messages do not pass between them. Only one of the two "
        "reports this, so that clients can use the other follower.",
        (Way("Repair the network between the two followers."),),
    ),
    Code.APPLYING_LOG: Entry(
        "`this node is the leader, but does not execute requests yet`, `… committed entries are not applied yet`",
        "The node has just started, or has just become the leader.",
        (Way("Wait until the node has applied its log."),),
    ),
    Code.MESSAGES_BLOCKED: Entry(
        "`Redis messages of n1 do not reach n2: …`, `the leader n1 has not confirmed the subscriptions of n2 yet`",
        "Pub/Sub subscribers could miss messages.",
        (Way("Wait a moment. If this lasts, repair the network between the two nodes."),),
    ),
}

_NODE: Final = {
    Code.AMNESIAC: Entry(
        "`amnesiac: …`",
        "The node has lost all its data, its Raft log or its database file, or it runs with an old copy of them. It "
        "does not vote, because it has forgotten its earlier votes.",
        (Way(f"[Replace the node]({_REPLACING}): it receives all data again.", REPLACE),),
        more="The only voter of a cluster cannot be replaced; in that case the message says how to continue with the "
        "remaining data.",
    ),
    Code.MOVED: Entry(
        "`moved: …`",
        "The node runs at an address that differs from the address that the cluster knows. Either it is a copy of a "
        "member, such as a cloned machine, or it has moved.",
        (
            Way(
                "If the node is a copy, stop it. If it has moved, follow 'Move a node to another address' in "
                f"[docs/members.md]({_MOVING})."
            ),
        ),
    ),
    Code.DIVERGED: Entry(
        "`diverged: …`",
        "The leader lacks log entries that this node has committed, because a member with an old copy of its disk "
        "has helped to elect that leader. The node refuses requests.",
        (
            Way(
                "Keep a copy of the node's data directory, because it may have writes that the other nodes have "
                f"lost. Then [replace the node]({_REPLACING}), or [recover the "
                "cluster](disasters.md#recover-a-lost-quorum) from this node."
            ),
        ),
        more="Before you replace the node, empty its data directory.",
    ),
    Code.REMOVED: Entry(
        "`removed: …`", "The node was removed from the cluster.", (Way("Stop the node, or add it again.", _SCALE),)
    ),
    Code.WRONG_CLUSTER: Entry(
        "`wrong_cluster: …`",
        "The node's data directory belongs to another cluster.",
        (Way("Correct the addresses, or the data directory of the node."),),
    ),
    Code.WRONG_VERSION: Entry(
        "`wrong_version: …`",
        "The node's release does not support the [format version](upgrades.md) of the cluster, or the cluster's "
        "release does not support the format version of the node.",
        (Way("Start the node with the release that the message names.", _SITE),),
    ),
    Code.DAMAGED: Entry(
        "`damaged: …`",
        "The node has found [damage in its database file](guarantees.md#damaged-data). It forwards the requests of "
        "its clients to the leader and still votes, but it does not help to commit writes. A subcommand that finds "
        "damaged data also fails with this code.",
        (
            Way(
                "The node repairs itself if a majority of the voters is running with intact data, and its disk has "
                "room for a second copy of the data. Stop no other node meanwhile."
            ),
            Way(f"If no majority with intact data is left, {_RECOVERY}", _RECOVER),
            Way(
                "If this is the last copy and there is no backup, stop the node, and keep its intact records with "
                "`elastickv recover --discardDamaged`."
            ),
        ),
        more="See [the runbook](runbooks.md#elastickvstatedamaged).",
    ),
    Code.LOCKED: Entry(
        "`locked: data directory … is encrypted, and its key is not loaded`",
        "The data directory is [encrypted](encryption.md), and has not been unlocked since the machine started. The "
        "node logs this message and exits. Its data is intact, so do not replace the node.",
        (Way("Unlock and start the node.", f"{START} --limit {{host}}"),),
        more="The playbook `status.yml` shows which nodes are locked. `elastickv status` shows only that they do not "
        "answer.",
    ),
    Code.DISK_BROKEN: Entry(
        "`disk broken: …`",
        "Writes fail with an I/O error, or the file system is read-only.",
        (
            Way(
                "[Check the disk](runbooks.md#elastickvdiskbroken) and the kernel's log. Repair the file system, and "
                "restart the node."
            ),
            Way("If the machine needs a new disk, replace the node afterwards.", REPLACE),
        ),
    ),
    Code.DISK_FULL: Entry(
        "`disk full: …`, `the disk refused …`",
        "The node has too little disk space. Clients can still use the node ([what "
        "happens](#what-happens-after-a-failure)).",
        (Way("Delete data or other files on the disk, or enlarge it. The node accepts data again without a restart."),),
        {"If no majority of the voters can write, not even deletes": NO_DELETES},
        more="If the message says that free pages are too scattered, delete large values, or whole ranges of keys "
        f"([why](sizing.md#a-full-disk)). {_HIDDEN_SPACE}",
    ),
    Code.SPACE_UNKNOWN: Entry(
        "`the free space of the data directory cannot be determined: …`",
        "The node acts as if its disk were full.",
        (Way("Check that the directory exists and is mounted."),),
    ),
    Code.DISK_STALLED: Entry(
        "`disk stalled: …`",
        "A write to the Raft log has taken longer than `--requestTimeout` plus one second for each 4 MB, or a write "
        "to the database file has taken longer than six times `--requestTimeout` plus one second for each 50 keys.",
        (Way("Check the disk and the kernel's log. The node recovers by itself when the write ends."),),
    ),
    Code.AWAITS_SNAPSHOT: Entry(
        "`this node has deleted its old state to make room for a snapshot, which it does not have yet`",
        "The node [had no room](sizing.md#snapshots) for a snapshot beside its database file, so it has deleted that "
        "file. It forwards all requests and still votes, but it does not help to commit writes.",
        (Way("Wait for the snapshot, and stop no other node meanwhile."),),
        more="If the snapshot does not arrive, the leader reports that the node [cannot catch "
        "up](#a-member-cannot-catch-up).",
    ),
    Code.STOPPING: Entry("`shutting down`, `this node is stopping`", "The node is stopping.", more="Nothing."),
    Code.FATAL: Entry(
        "`the log cannot be written: …`, `the state cannot be written: …`, `installing a snapshot failed`, "
        "`the cluster cannot be created: …`, `this node must stop because of an unexpected error: …`",
        "The node cannot continue, and exits with code 1.",
        (Way("Read the node's log, check its disk, and start the node again."),),
        more="If the disk is not the cause, please report the error as a bug.",
    ),
}

_FOUNDING: Final = {
    Code.AWAITS_MAJORITY: Entry(
        "`waiting for a majority of the … initial members; not answering: …`",
        "The other nodes are not running, or their addresses or the firewall rules are wrong.",
        (Way("Start the other nodes of the new cluster.", START),),
    ),
    Code.AWAITS_FOUNDER: Entry(
        "`waiting for n1, which has begun to create the cluster`",
        "Only one node may create the cluster.",
        (
            Way("Start that node again, with `--raftBootstrap`."),
            Way(
                "If that node is permanently lost and no node belongs to a cluster yet, stop all nodes, empty their "
                "data directories, and start the nodes again."
            ),
        ),
    ),
    Code.AWAITS_CONSENT: Entry(
        "`waiting for the consent of n2 to create the cluster`",
        "n2 answers, but has not agreed that this node creates the cluster.",
        (Way("Check that the named node can write to its disk, and that it accepts the certificate of this node."),),
    ),
    Code.WRONG_INITIAL_MEMBER: Entry(
        "`… answers as node n1, not as n2`",
        "Another node runs at the address of an initial member.",
        (Way("Correct `--raftBootstrapMembers`, or the `--raftId` of that node."),),
    ),
    Code.CLUSTER_EXISTS: Entry(
        "`node n2 already belongs to cluster …`",
        "Another initial member is in a cluster already, so this node does not create a second cluster.",
        (
            Way(
                "If the cluster is new, the problem ends as soon as a member connects to this node. Otherwise this "
                f"node has lost its disk: [replace it]({_REPLACING})."
            ),
        ),
    ),
    Code.NO_COMMON_FORMAT: Entry(
        "`node n2 runs release …, which knows the format version …`",
        "The releases of the two nodes have no format version in common.",
        (Way("Start all nodes with the same release."),),
    ),
}

_CANNOT_CATCH_UP: Final = {
    Code.LEADER_LACKS_SPACE: Entry(
        "`the leader n1 has no space for a snapshot`",
        "The [transfer of a snapshot](sizing.md#snapshots) has used up the leader's free space. The leader checks "
        "its free space every second, and this check writes nothing.",
        (
            Way(
                "The leader's database file grows by what clients write during the transfer of a snapshot. Enlarge "
                "the leader's disk, or transfer the leadership to a node with more space. The member then catches up "
                "by itself."
            ),
        ),
    ),
    Code.SNAPSHOT_NOT_CREATED: Entry(
        "`the leader n1 cannot create a snapshot`, `the leader n1 cannot send the snapshot`",
        "The leader tries again after up to a minute.",
        (Way("Check the disk of the leader, or transfer the leadership to another node."),),
    ),
    Code.MEMBER_LACKS_SPACE: Entry(
        "`it has no space for the snapshot`",
        "The snapshot does not fit beside the member's database file, and the message says why the member has not "
        "[deleted that file](sizing.md#snapshots) to make room. The leader tries again after up to 8 s.",
        (
            Way(
                "The disk of the member is too small for the data, or the member may not delete its old database "
                "file yet. Remove other files from the disk, enlarge it, or do what the message says. The member then "
                "catches up by itself."
            ),
        ),
    ),
    Code.SNAPSHOT_NOT_DELIVERED: Entry(
        "`the transfer of the snapshot was interrupted`, `the transfer of the snapshot failed`, "
        "`the connection for the snapshot was refused`, "
        "`it has refused the snapshot`, `it needs a snapshot again after … transfers`",
        "The leader tries again after up to 8 s. Look for the cause in the leader's log and on the leader's disk, too.",
        (_READ_THE_LOG,),
    ),
    Code.NOT_ACKNOWLEDGING: Entry(
        "`it has acknowledged no entry for … s`, `…, because its disk is behind`",
        "The member's disk is full or hangs, or is so slow that one write to its database file takes this long. The "
        "leader reports this after 10 s.",
        (_READ_THE_LOG,),
    ),
    Code.NOT_ANSWERING: Entry(
        "`it has not answered the leader for … s`",
        "The member's messages do not reach the leader. The leader reports this after 10 s, and also when a member "
        "takes more than 70 s to install a snapshot.",
        (_READ_THE_LOG,),
    ),
}

_REFUSALS: Final = {
    Code.UNPROVEN: Entry(
        "",
        "The node does not know the cluster secret, or it presents a certificate that was not issued for this node.",
        (
            Way(
                "[Give all nodes the same secret](upgrades.md#migrate-from-format-0), or correct "
                "[the certificate](tls.md#certificates)."
            ),
        ),
    ),
    Code.WRONG_NODE: Entry(
        "",
        "An unexpected node answers at the address of a member, or two nodes have the same ID.",
        (Way("Correct `--raftId` or the address."),),
    ),
    Code.LOST_LOG: Entry(
        "",
        "The node no longer has log entries that it had acknowledged.",
        (
            Way(
                "If the node's own Raft log confirms the loss, the node reports `amnesiac` next. If it does not, "
                "look for a running copy of the node, such as a cloned machine."
            ),
        ),
    ),
    Code.NEW_DISK: Entry(
        "",
        "A learner has a new data directory.",
        more="Nothing. The leader records the new directory, and then accepts the learner.",
    ),
}

_WARNINGS: Final = {
    Code.WRONG_CLOCK: Entry(
        "`clock: the clock of this machine is …`",
        "The machine's clock differs from the cluster time by more than `--maxClockOffset`, so the cluster ignores "
        "this clock.",
        (Way("Synchronize the clock with NTP.", "timedatectl set-ntp true"),),
    ),
    Code.WRONG_CLUSTER_TIME: Entry(
        "`the cluster time is … ahead of the clocks of …`, or `behind`",
        "The clocks of a majority agree with each other, but not with the cluster time, by which keys expire.",
        (
            Way(
                "If {clocks_are} right, [correct the cluster time](runbooks.md#correct-the-cluster-time).",
                f"{TOOL}correct-time",
            ),
            Way("Otherwise synchronize {them} (NTP)."),
        ),
    ),
    Code.NO_TLS: Entry(
        "`passwords and data are sent without encryption, …`",
        "The cluster has [credentials or remote clients](security.md), but does not use [TLS](tls.md).",
        (
            Way(
                "Set `elastickv_tls: true` in the inventory, and run this command, which still admits clients "
                "without TLS. When all clients use TLS, run the command again without -e.",
                f"{_SITE} -e elastickv_tls_required=false",
            ),
        ),
    ),
    Code.MEMBER_ELSEWHERE: Entry(
        "`node n2 runs at …, but the cluster knows it at …`",
        "A copy of n2, or n2 at a new address, tries to connect.",
        (Way(f"Stop the copy, or [confirm the move]({_MOVING})."),),
    ),
    Code.LOG_DAMAGED: Entry(
        "`the log is being repaired: …`",
        "The node cannot read an old record of its Raft log. Followers that need the record get a snapshot instead, "
        "and the node [deletes the record](guarantees.md#damaged-data) after its next flush to the database file.",
        (Way("Check the disk and the kernel's log. If this lasts, the disk may be too full for the flush."),),
    ),
    Code.COMPARISON_OVERDUE: Entry(
        "`the regular comparison of the data is overdue`",
        "No comparison has shown for twice `--storageCompareInterval` that all members have the same data.",
        (
            Way(
                "Every member must be running and complete the comparison. The logs of the members say why the "
                "comparison fails."
            ),
            Way("If `status` shows a comparison that makes progress, raise `--storageCompareInterval`."),
        ),
        more="See [the runbook](runbooks.md#elastickvcomparisonoverdue).",
    ),
    Code.DATA_DISPUTED: Entry(
        "`the data of the members differ, and no majority agrees: …`",
        "The regular comparison has found different digests.",
        (
            Way(
                "If a voter is missing from this list, start that voter or wait for its result. Otherwise no node "
                "can tell which copy is right: [docs/runbooks.md](runbooks.md#elastickvdatadiffer) has the steps "
                "under ElastickvDataDiffer."
            ),
        ),
    ),
    Code.MANY_REPAIRS: Entry(
        "`n2 has needed … repairs in 30 days`",
        "The node has repaired damaged data at least three times in 30 days, so its hardware is probably failing.",
        (
            Way(
                "Give the node's machine [a new disk](runbooks.md#elastickvrepairedoften), and test the machine's "
                "memory. Then replace the node.",
                REPLACE,
            ),
        ),
    ),
    Code.LITTLE_SPACE: Entry(
        "`n2 has … GB of free disk space, … % of the disk`",
        "Less than 10 % of the disk is free.",
        (Way("Delete data, or enlarge the disk."),),
        more=_HIDDEN_SPACE,
    ),
    Code.MAXMEMORY_REACHED: Entry(
        "`the data have reached maxmemory (…), so Redis commands that add data fail`",
        "The data of all three APIs count towards `maxmemory`, and the eviction policy finds nothing to evict.",
        (Way("Delete data, raise `maxmemory`, or set a `maxmemory-policy` that evicts keys."),),
        more=_HIDDEN_SPACE,
    ),
    Code.LAGGING: Entry(
        "`n2 has not applied the last … entries of the log yet`, `… and is … behind`",
        "The node lags behind the leader by more than 10,000 log entries, or by more than 30 seconds.",
        (Way("The node catches up by itself, unless its disk or its network is too slow."),),
    ),
    Code.CERTIFICATE_EXPIRES: Entry(
        "`the certificate of n2 expires in …`, `the certificate of n2 has expired`",
        "The certificate is valid for less than 90 days or, if it is short-lived, for less than a sixth of its "
        "lifetime.",
        (Way("Renew the certificates.", f"{PLAYBOOK}certificates"),),
        more="Without playbooks, [renew the certificate](tls.md#renew-certificates) by hand.",
    ),
    Code.AUTHORITY_EXPIRES: Entry(
        '`the certificate of the CA "…" in the chain of n2 …`',
        "A root or intermediate CA certificate expires soon, and earlier than the node's own certificate.",
        (Way("Replace the CA, as [docs/tls.md](tls.md#replace-the-ca) describes."),),
    ),
    Code.LINK_FAULT: Entry(
        "`n1 cannot reach n2: …`",
        "Both nodes are running, but n1 cannot connect to n2. If both are ready, they use the connections that n2 "
        "has opened to n1.",
        more=f"The remedy depends on [the cause](#faults-of-links). See also [the runbook]({_LINKS}).",
    ),
    Code.UPGRADE_READY: Entry(
        "`the upgrade to … can be finalized with …`",
        "All nodes support a newer format version than the cluster uses.",
        (Way("", f"{TOOL}finalize"),),
        more="After this command, nodes [cannot go back](upgrades.md#go-back) to the previous release.",
    ),
    Code.UPGRADE_BLOCKED: Entry(
        "`the upgrade to … cannot be finalized yet: …`",
        "Only some nodes are known to support a newer format version.",
        more="Finish the [upgrade](upgrades.md), as the message says.",
    ),
    Code.ARCHIVE_UNPROTECTED: Entry(
        "`Object Lock does not protect the archive: …`",
        "The bucket has Object Lock, but objects that a recovery needs can be deleted, now or when their locks end.",
        (
            Way(
                "Change the bucket or the access keys as the message says ([Object Lock](object-storage.md#object-lock"
                ")). The archiver tries again every ten minutes."
            ),
        ),
    ),
    Code.ARCHIVE_BEHIND: Entry(
        "`the archive cannot restore the last …`, "
        "`the archive cannot restore anything before its first backup is complete`, `… has last reported … ago`",
        "The archive is more than two minutes behind the cluster. The message ends with the machine on which the "
        "archiver runs, and with the archiver's error.",
        (
            Way(
                "The log of the archiver on that machine has the details.", "docker logs --tail 20 {container}-archive"
            ),
            Way(
                "If the cluster should no longer have an archive, this command ends the warning.",
                f"{TOOL}archive --forget",
            ),
        ),
        more="See [the runbook](runbooks.md#elastickvarchiveisbehind).",
    ),
    Code.BACKUP_FAILED: Entry(
        "`the last attempt to … a backup failed …`",
        "Creating or verifying a backup has failed. The warning stays until the same task succeeds.",
        (
            Way(
                "Read the log on the machine that ran the task, and remove the cause.",
                "journalctl -u {prefix}-backup-{task} --since -2d",
            ),
            Way(
                "Then start the task again on that machine, or wait for its timer.",
                "systemctl start {prefix}-backup-{task}",
            ),
        ),
        more="See [the runbook](runbooks.md#elastickvbackupfailed).",
    ),
    Code.BACKUP_OLD: Entry(
        "`the newest verified backup is … old`, `no backup was verified yet`",
        "The newest verified backup is older than two days, or the cluster has written 10,000 log entries and has no "
        "verified backup.",
        (Way("", f"{PLAYBOOK}backup"),),
        more="This playbook sets up [backups](backups.md), and makes one if none was verified yet.",
    ),
    Code.OPEN_API: Entry(
        "`clients need credentials for …, but whoever reaches the port can use …`",
        "One API requires [credentials](credentials.md), but another API requires none and does not listen on "
        "loopback only. There is no warning if all clients need a TLS certificate.",
        (
            Way(
                "Set the missing credentials in the inventory, even for an API that nobody uses: "
                "`elastickv_redis_password`, `elastickv_dynamo_credentials` and `elastickv_grpc_tokens`. Give the "
                "new credentials to the clients, and run this command.",
                _SITE,
            ),
        ),
    ),
    Code.PUBLIC_SECRET: Entry(
        "`the cluster secret can be calculated from the cluster ID, …`",
        "The data was [migrated from format 0](upgrades.md#migrate-from-format-0) without a cluster secret.",
        (
            Way(
                "Stop all nodes, write the same random text to the file cluster-secret in each data directory, and "
                "start the nodes again. This command prints such a text.",
                "openssl rand -hex 32",
            ),
        ),
    ),
    Code.SEARCH_UPKEEP_FAILS: Entry(
        "`… the search index … keeps failing: …`",
        "For at least 30 seconds, the leader has been unable to fill, seal, clean or merge a search index. Searches "
        "fail until their index is filled, and get slower while it is not sealed or merged.",
        (
            Way(
                "Fix the cause that the message names. If only this machine has the cause, transfer the leadership to "
                "another node."
            ),
        ),
        more="See [the runbook](runbooks.md#elastickvsearchupkeepfails).",
    ),
    Code.SEARCH_UNAVAILABLE: Entry(
        "`this node cannot search: …`",
        "JSON and search are turned on, but this node cannot load numpy, usually because its CPU lacks x86-64-v2. It "
        "refuses searches, and as the leader also FT.CREATE. All other commands work.",
        (
            Way("Give the virtual machine a CPU type with x86-64-v2, such as `host`, and start it again."),
            Way("If you need neither JSON nor search, turn them off with `elastickv_json_and_search: false`."),
        ),
        more="See [the limits of search](search.md#limits).",
    ),
    Code.BACKLOG_GROWS: Entry(
        "`the backlog of … keeps growing: …`",
        "For two minutes, the leader has had more and more background work of one kind, such as expired keys that are "
        "not deleted yet. Answers stay right, but the data take more space, and writes get slower.",
        (
            Way("If many keys have expired or were deleted at once, wait."),
            Way("Otherwise look for errors in the leader's log, and give it more CPU time or fewer writes."),
        ),
        more="See [background work](sizing.md#background-work).",
    ),
    Code.DISK_BEHIND: Entry(
        "`disk behind: changes arrive faster than they can be written to …`, `disk behind: the disk of n2 has made no "
        "room for further writes in … s`",
        "For 10 s, the node has had more [unflushed changes](sizing.md#slow-disks) than its disk writes. A follower "
        "falls behind. If the node leads, or a majority needs it, all writes slow down. The second message is the "
        "error of writes that have waited for six times `--requestTimeout`.",
        (
            Way("During a bulk load, nothing needs to be done."),
            Way("Otherwise give the node what it lacks: IOPS, CPU time, or memory, so that it reads fewer pages."),
            Way("Restart no other node meanwhile, because writes would then need this disk."),
        ),
    ),
    Code.EXPIRY_SUSPENDED: Entry(
        "`expired Redis keys are not removed until the import from … has ended`",
        "`elastickv import` suspends the removal of expired keys while it follows a running server. Clients do not "
        "see these keys, but they take space, and their notifications wait. If the import is killed, this lasts.",
        (
            Way("While the import runs, do nothing."),
            Way("If it was killed, repeat the import, or run `elastickv import --finish`."),
        ),
        more="See [expiry times](migration.md#expiry-times).",
    ),
    Code.WORK_LACKS_ROOM: Entry(
        "`the background work … waits: … must have … MiB more free, so that clients keep their room`",
        "The leader cannot fill, rewrite or merge an index, or restore a table, without taking the space that writes "
        "need. A new index stays incomplete meanwhile, and the others keep their former state.",
        (
            Way("Delete data, enlarge the leader's disk, or raise `maxmemory`. The work then goes on by itself."),
            Way("After `rewriting` has ended, you can lower `maxmemory` again."),
        ),
        more="See [background work and space](sizing.md#background-work-and-space).",
    ),
    Code.PAGE_CACHE_UNSEEN: Entry(
        "`the node cannot see the page cache, so each read of the disk delays all clients: …`",
        "The node cannot tell which reads will wait for the disk, so it does not leave them to other threads. With "
        "data larger than memory, or after a reboot, that also delays heartbeats, and can cause elections.",
        (
            Way("If the system call `mincore` is forbidden, allow it, and restart the node."),
            Way("Otherwise use ext4 or XFS, and no sandbox with a kernel of its own, such as gVisor."),
            Way("If the warning comes and goes, give the node more memory."),
        ),
        more="The [unit for systemd](guide.md#without-containers) allows all calls that a node needs.",
    ),
    Code.SYSTEM_CALL_FORBIDDEN: Entry(
        "`the system call … is forbidden (…), so …`, `the system call … cannot be tried (…), so …`",
        "The node runs under a seccomp filter, such as systemd's `SystemCallFilter`, and does without this call. "
        "A child process tries each optional call when the node starts.",
        (Way("Allow the call, and restart the node."),),
        more="The [unit for systemd](guide.md#without-containers) allows all calls that a node needs.",
    ),
    Code.DOUBTFUL_SETTING: Entry(
        "`the other members cannot reach the Redis listener at …`, "
        "`--raftBootstrapMembers is used only together with --raftBootstrap`, "
        "`--leaderZones is set, but --zone is not`, `--electionTimeout counts as 300ms`, "
        "`--storageReserveBytes is less than …, so the disk can fill up completely`, "
        "`the environment variable … is not a setting`, `… contains no settings`",
        "A setting has no effect, or not the effect that you probably want. For example, `--redisAddress` is a "
        "loopback address, but `--address` is not.",
        more="Correct or remove the setting.",
    ),
}

_DOCTOR: Final = {
    Code.RESTORE_UNFINISHED: Entry(
        "`a restore or a recovery has not finished`",
        "`restore.yml` or `recover.yml` is still running, or was interrupted. Until it has finished, `doctor` leaves "
        "out the warnings about voters, zones, backups and the archive.",
        (
            Way(
                "Until it has finished, new writes may have only one copy and may not be archived. If the playbook "
                "is no longer running, run the same command again."
            ),
        ),
    ),
    Code.RECENT_DELETION: Entry(
        "`… was executed … ago, at …, by …`",
        "A client has sent FLUSHALL, FLUSHDB, SWAPDB or DeleteTable. The newest five such requests are shown for a "
        "day, or until `undo.yml` has undone them. A node that has restarted remembers only the last request.",
        (
            Way(
                "If that was a mistake, this command [brings the data back](undo.md) from the archive, while clients "
                "keep working.",
                f"{PLAYBOOK}undo -e elastickv_undo_to={{time}} -e {{selection}}",
            ),
        ),
        {"After SWAPDB": (SWAP_BACK,), "Without an archive": (ONLY_IN_BACKUPS,)},
    ),
    Code.MANY_DELETIONS: Entry(
        "`more than … requests such as FLUSHALL were executed within a day`",
        "There were more such requests than `doctor` lists.",
        (Way("Only the newest requests are listed below. The logs of the nodes have all of them."),),
    ),
    Code.TOO_FEW_VOTERS: Entry(
        "`the cluster does not tolerate the loss of any node`",
        "The cluster has only one or two voters.",
        (Way("Add machines to the inventory, until there are three or five voters.", _SCALE),),
        {"If a learner is catching up": AWAIT_LEARNER},
    ),
    Code.EVEN_VOTERS: Entry(
        "`… voters tolerate no more failures than … voters`",
        "The number of voters is even. For example, four voters tolerate one failure, as three voters do.",
        (Way("Add another machine to the inventory, or remove a node.", _SCALE),),
    ),
    Code.SAME_MACHINE: Entry(
        "`… nodes run on the same machine: …`",
        "Several voters have the same host in their addresses.",
        (Way("If that machine fails, these nodes fail together."),),
        more="Move the nodes to separate machines.",
    ),
    Code.ZONE_UNKNOWN: Entry(
        "`the zone of … is not known`",
        "The member was started without a zone. A voter without a zone counts as lost whenever any zone is lost.",
        (Way("Start every node with --zone."),),
    ),
    Code.ZONE_TOO_LARGE: Entry(
        "`the cluster does not survive the loss of zone …`",
        "The voters outside this zone are not a majority. There is no warning if all voters are in one zone.",
        (Way("Spread the voters over three zones, with less than half of the voters in each zone."),),
    ),
    Code.LEADER_ZONES_DIFFER: Entry(
        "`the nodes have different --leaderZones: …`",
        "The nodes disagree about the zones that should have the leader.",
        (
            Way(
                "Give all nodes the same list. The leadership returns to a preferred zone only between nodes that "
                "have the same list."
            ),
        ),
    ),
    Code.LEADER_ZONE_EMPTY: Entry(
        "`--leaderZones names the zone …, in which there is no member`",
        "The name may be misspelt. Zone names are case-sensitive.",
        (Way("Correct the name. The zones of the members are: {zones}."),),
    ),
    Code.MIXED_RELEASES: Entry(
        "`the nodes run different releases: …`",
        "An upgrade has not reached all nodes.",
        (Way("Finish the [upgrade](upgrades.md).", _SITE),),
    ),
    Code.SLOW_DISK: Entry(
        "`the disk of n2 is slow: …`",
        "More than 1 % of the node's calls of `fsync` take over 100 ms.",
        (
            Way(
                "Every write waits for the disks of a majority. Use local SSDs, and let no other program use this disk."
            ),
        ),
    ),
    Code.SLOW_NETWORK: Entry(
        "`n2 answered 1 % of the heartbeats after more than … ms`",
        "A voter answers more than 1 % of the leader's heartbeats after over 100 ms.",
        (Way("The network to this node is slow, or the node's machine is busy with something else."),),
    ),
    Code.LITTLE_MEMORY: Entry(
        "`the … of n2 has only … MB of free memory`",
        "Less than 10 % of the memory of the machine, or of the container's limit, is free.",
        (Way("Find out what uses the memory, or add memory. Otherwise the OOM killer of Linux may end the node."),),
        more="`elastickv_node_memory` sets the memory limit of the container.",
    ),
    Code.WAITS_FOR_DISK: Entry(
        "`n2 needs more memory: requests wait for the disk … % of the time; …`",
        "In each of the last ten minutes, requests or background work have waited for reads from the disk for more "
        "than a quarter of the time. The warm-up after a start does not count: the node has already read more than "
        "its page cache holds.",
        (
            Way(
                "The data that are used often do not fit into the page cache. Give every node [more "
                "memory](sizing.md#each-machine), because each may become the leader. A faster disk shortens the waits."
            ),
        ),
        more="`elastickv_node_memory` sets the memory limit of the container, which includes the page cache.",
    ),
    Code.BUSY: Entry(
        "`n2 uses … % of a processor core, and cannot use much more`",
        "The node uses more than 80 % of one CPU core.",
        (
            Way(
                "If the load is reads, distribute the clients over all nodes. If it is writes, use pipelines or [one "
                "cluster for each application](several-clusters.md)."
            ),
        ),
    ),
}

_ERRORS: Final = {
    Code.NOT_LEADER: Entry(
        "", "The leader has changed, or is about to. The step has had no effect.", (Way("Repeat the command."),)
    ),
    Code.UNREACHABLE: Entry(
        "",
        "No connection to the node could be opened.",
        (Way("Check that the node is running, and check its address and the TLS flags."),),
    ),
    Code.TIMED_OUT: Entry(
        "", "The node has not answered in time. A change may have taken effect.", (Way("Repeat the command."),)
    ),
    Code.SECRET_NEEDED: Entry(
        "",
        "The caller has not proved that it [has the right](security.md) to make this call.",
        (Way("Pass `--raftDataDir` with the data directory of a current member, which contains the cluster secret."),),
    ),
    Code.INDEX_TOO_OLD: Entry(
        "", "The node no longer has its data as it was at this index of the log.", (Way("Ask for a newer index."),)
    ),
    Code.DROPPED: Entry(
        "",
        "A forwarded request or its reply was dropped, because clients have used up the memory of a node.",
        more="See [the memory of the process](sizing.md#memory-of-the-process).",
    ),
    Code.OVER_OUTPUT_LIMIT: Entry(
        "",
        "The reply to a forwarded request exceeds `client-output-buffer-limit`, and the client is disconnected.",
        (Way("Read less at once, or raise the limit."),),
    ),
    Code.FAILED: Entry(
        "", "Any other error. A later release may give it a code of its own.", more="Read the text of the message."
    ),
    Code.UNKNOWN: Entry(
        "", "The message of a node has a code that this release does not know.", more="Read the text of the message."
    ),
}

SECTIONS: Final = {
    "cluster": _CLUSTER,
    "flags": _FLAGS,
    "not_ready": _NOT_READY,
    "node": _NODE,
    "founding": _FOUNDING,
    "cannot_catch_up": _CANNOT_CATCH_UP,
    "refusals": _REFUSALS,
    "warnings": _WARNINGS,
    "doctor": _DOCTOR,
    "errors": _ERRORS,
}
"""The tables of the page, by the names that mark their places."""
CATALOG: Final = {code: entry for section in SECTIONS.values() for code, entry in section.items()}
