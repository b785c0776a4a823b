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
    """In both parts, `{name}` is a value that the notice supplies. `{host}` is the node's name in the inventory."""

    remedy: str
    command: str = ""


@dataclass(frozen=True, slots=True)
class Entry:
    messages: str
    """As the page quotes them: `…` stands for any text, and n1 and n2 for nodes."""
    meaning: str
    ways: tuple[Way, ...] = ()
    """The remedy, and then its alternatives."""
    cases: Mapping[str, tuple[Way, ...]] = field(default_factory=dict)
    """The ways that take their place, by the circumstances in which they do."""
    more: str = ""
    """Only on the page: details, and where to read on."""


_RECOVERY: Final = "this compares the remaining nodes, the archive and the backups, and proposes the newest."
_RECOVER: Final = f"{PLAYBOOK}recover"
_SCALE: Final = f"{PLAYBOOK}scale"
_SITE: Final = f"{PLAYBOOK}site"
_REPLACING: Final = "members.md#replace-a-lost-disk-or-machine"
_MOVING: Final = "members.md#move-a-node-to-another-address"
_LINKS: Final = "runbooks.md#elastickvlinkfault"
_READ_THE_LOG: Final = Way(
    "Read the log of the member, and check its disk and the network between it and the leader. It catches up by "
    "itself when the cause is gone."
)

SILENT_STRANGER: Final = (
    Way("It is not a member. If it has the data of a former cluster, do not start it, and keep clients from it."),
    Way("When its machine can be reached, this adds it. The data of a former cluster are moved aside.", REPLACE),
)
STILL_HEARD: Final = (
    Way("Other nodes still hear it. Check the network, the firewall and TLS between this machine and it."),
)
VOTERS_APART: Final = Way(
    "A majority of the voters must reach each other. The other messages say what prevents this.",
)
KEEP_BY_STOPPING: Final = Way("To keep cluster {cluster}, stop {others}.")
KEEP_BY_REPLACING: Final = Way("To keep cluster {cluster}, take {others} back. Their data are moved aside.", REPLACE)
KEEP_BY_STARTING: Final = Way("To keep cluster {cluster}, stop {others}, and start its missing nodes.")
SWAP_BACK: Final = Way(
    "If that was a mistake, send `{request}` again. What was written since then changes places, too."
)
ONLY_IN_BACKUPS: Final = Way(
    "If that was a mistake, only an earlier backup has the data, without the writes that followed it, because "
    "no archive can restore anything. [docs/undo.md](undo.md) says how to take them from a backup."
)

LINK_REMEDIES: Final = {
    Cause.REFUSED: "Check that no firewall rejects connections to the port of --address, and that the address leads "
    "to this node.",
    Cause.NO_ANSWER: "Check the routes, and that the firewalls admit the port of --address in both directions.",
    Cause.DNS: "Check the name and the name servers on the machine that cannot resolve it. The name of a container "
    "may exist only while it runs.",
    Cause.CERTIFICATE: "Check the certificates, --tlsCaFile, --tls and the clocks of both nodes. A node reads its "
    "files again after SIGHUP.",
    Cause.LARGE_PACKETS: "Lower the MTU of both machines to that of the path between them, or let ICMP pass.",
}
"""For LINK_FAULT, and for the problems that such a fault explains."""

_CLUSTER: Final = {
    Code.NO_LEADER: Entry(
        "`there is no leader`",
        "No majority of the voters reaches each other, so requests fail.",
        (
            Way(
                "A majority of the voters must run and reach each other. Start the missing nodes, unless the cluster "
                "has been [recovered on other machines](disasters.md#when-lost-machines-return) meanwhile.",
                START,
            ),
            Way(f"If most machines are [lost for ever](disasters.md#recover-a-lost-quorum), {_RECOVERY}", _RECOVER),
        ),
        {"If all nodes run, and links have faults": (VOTERS_APART,)},
        "If a majority runs, [read why they do not vote](troubleshooting.md#when-a-node-does-not-vote).",
    ),
    Code.LEADER_SILENT: Entry(
        "`the leader n1 does not answer`",
        "The followers know a leader that this command cannot reach.",
        (Way("The other nodes elect a new leader within seconds."),),
        more="If the message stays, check the network to the leader.",
    ),
    Code.NODE_SILENT: Entry(
        "`n2 at … does not answer: …`",
        "The node is down or hangs, or the firewall or TLS keeps this command out (`--tlsCaFile`). The message may "
        "name [a fault of a link](#faults-of-links) as the cause.",
        (
            Way("Start the node.", f"{START} --limit {{host}}"),
            Way(
                f"If it has lost its data, or a new machine has its name in the inventory, [replace it]({_REPLACING}).",
                REPLACE,
            ),
            Way(
                "If its machine is lost for ever, delete it from the inventory and remove it. This also adds a host "
                "with a new name that has taken its place there.",
                f"{_SCALE} -e elastickv_remove={{node}}",
            ),
        ),
        {"If it runs": STILL_HEARD, "If the cluster does not know it": SILENT_STRANGER},
    ),
    Code.NOT_READY: Entry(
        "`n2 is not ready: …`",
        "Clients cannot do everything at this node, for [these reasons](#why-a-node-is-not-ready).",
        (Way("Clients should use the other nodes. If this lasts, read the log of the node."),),
    ),
    Code.OTHER_LEADER: Entry(
        "`n2 follows …, not n1`",
        "The node has not heard from the present leader.",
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
    Code.UNEXPECTED_NODE: Entry(
        "`… is n1, not n2`",
        "Another node answers at the address of n2.",
        (Way("Correct its `--raftId` or `--address`."),),
    ),
    Code.TWO_CLUSTERS: Entry(
        "`more than one cluster: …`",
        "Nodes of different clusters answer, usually because lost machines have returned after a restore or a "
        "recovery. If both clusters have a leader, both accept writes.",
        (Way("After a restore or a recovery, keep the cluster that it has made, and keep clients from the other."),),
        {
            "For a cluster with a leader": (KEEP_BY_REPLACING,),
            "For one without": (KEEP_BY_STARTING,),
            "If the other nodes have the IDs of its members": (KEEP_BY_STOPPING,),
        },
    ),
    Code.OTHER_CLUSTER_CALLS: Entry(
        "`nodes of another cluster, …, try to connect: …`",
        "A warning: such machines call the addresses that they know. It ends ten seconds after their last attempt. "
        "Nodes that a firewall or TLS keeps out are not noticed, nor are more than 16.",
        (
            Way(
                "If they were lost before a restore or a recovery, they may accept writes that this cluster does not "
                "get. Stop them, and keep clients from them."
            ),
            Way("To take them back, list them in the inventory and run this. Their data are moved aside.", REPLACE),
        ),
        more="Those that have the name of a present member can only be stopped.",
    ),
}

_FLAGS: Final = {
    Code.CATCHING_UP: Entry(
        "`n2 has applied … of … entries`", "With `--wait`: the node is still catching up.", (Way("Wait longer."),)
    ),
    Code.LEADER_UNSTABLE: Entry(
        "`the leader or the term changed within the last … s`",
        "With `--wait`.",
        (Way("Wait longer."),),
        more="If it goes on, see [the runbook](runbooks.md#elastickvleaderchangesoften).",
    ),
    Code.NOT_MEMBER: Entry(
        "`n2 is not a member`",
        "With `--nodes`. Such a node is not ready either.",
        (Way("[Add it](members.md) with scale.yml or `elastickv member add`."),),
    ),
    Code.UNEXPECTED_MEMBER: Entry(
        "`n2 is a member, but not expected`",
        "With `--nodes`.",
        (Way("Add it to the inventory, or remove it from the cluster."),),
    ),
    Code.NOT_VOTER: Entry(
        "`n2 does not vote: it is a …`",
        "With `--nodes`: the node is a learner.",
        (Way("Promote it with `elastickv member promote`, or name it in `--learners`."),),
    ),
    Code.NOT_LEARNER: Entry(
        "`n2 is a voter, not a learner`", "With `--learners`.", (Way("Demote it with `elastickv member demote`."),)
    ),
    Code.UNEXPECTED_ADDRESS: Entry(
        "`n2 is a member with the address …, not …`",
        "With `--nodes`.",
        (Way(f"Correct the inventory, or [move the node]({_MOVING})."),),
    ),
    Code.NOT_COMPARED: Entry(
        "`the data cannot be compared, because there is no leader`, `the data of n2 cannot be compared: …`",
        "With `--digest`.",
        (Way("Remove the cause that the message names, and repeat the command."),),
    ),
    Code.DATA_DIFFER: Entry(
        "`the nodes have different data at index …`",
        "With `--digest`.",
        (
            Way(
                "Copy the data directory of the node that differs. Replace the node, or let the next "
                "[regular comparison](monitoring.md#comparisons-and-repairs) repair it."
            ),
        ),
        more="If its disk is not the cause, please report it.",
    ),
}

_NOT_READY: Final = {
    Code.NO_MAJORITY: Entry(
        "`no leader is known`, `this node is the leader, but hears no majority of the voters`",
        "The node has no contact with a majority.",
        (Way("Start the missing nodes, or repair the links."),),
    ),
    Code.NO_LINK_TO_LEADER: Entry(
        "`this node has no working link with the leader …`, `this node cannot forward requests to the leader …`, "
        "`the last message from the leader …`",
        "The node knows a leader, but cannot work with it.",
        (Way("Repair the link. If the leader has failed, wait for the election."),),
    ),
    Code.FOLLOWERS_APART: Entry(
        "`messages that are published here do not reach …`",
        "Of two followers without a link, only one reports this, so that clients can use the other.",
        (Way("Repair the link between the two followers."),),
    ),
    Code.APPLYING_LOG: Entry(
        "`this node is the leader, but does not execute requests yet`, `… committed entries are not applied yet`",
        "The node has just started, or become the leader.",
        (Way("Wait until it has applied its log."),),
    ),
    Code.MESSAGES_BLOCKED: Entry(
        "`Redis messages of n1 do not reach n2: …`, `the leader n1 has not confirmed the subscriptions of n2 yet`",
        "Subscribers could miss messages.",
        (Way("Wait a moment, or repair the link."),),
    ),
}

_NODE: Final = {
    Code.AMNESIAC: Entry(
        "`amnesiac: …`",
        "The node has lost its data, or its log or state, or has got an old copy of them. It does not vote, because it "
        "has forgotten its earlier votes.",
        (Way(f"[Replace the node]({_REPLACING}): it receives all data again.", REPLACE),),
        more="The only voter of a cluster cannot be replaced; its message says how to go on with the remaining data.",
    ),
    Code.MOVED: Entry(
        "`moved: …`",
        "The node runs at another address than the cluster knows: it is a copy of a member, or has moved.",
        (Way(f"[docs/members.md]({_MOVING}) describes these cases under 'Move a node to another address'."),),
    ),
    Code.DIVERGED: Entry(
        "`diverged: …`",
        "The leader lacks entries that this node has committed, because an old copy of another member's disk has "
        "helped to elect it. The node refuses requests.",
        (
            Way(
                "Copy its data directory, because it may have writes that the other nodes have lost. Then "
                f"[replace the node]({_REPLACING}), or [recover the cluster](disasters.md#recover-a-lost-quorum) from "
                "it."
            ),
        ),
        more="To replace it, empty its data directory first.",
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
        "The node's release does not know the [format version](upgrades.md) of the cluster, or the other way round.",
        (Way("Start the node with the release that the message names.", _SITE),),
    ),
    Code.DAMAGED: Entry(
        "`damaged: …`",
        "The node has found [damage in its state](guarantees.md#damaged-data). It lets the leader answer its clients "
        "and votes, but does not help to commit writes. A subcommand that finds damaged data fails with this code.",
        (
            Way(
                "The node repairs itself if a sound majority runs, and its disk has room for a second copy of the "
                "data. Stop no other node meanwhile."
            ),
            Way(f"If no sound majority is left, {_RECOVERY}", _RECOVER),
            Way(
                "If this is the last copy and there is no backup, stop the node, and keep its sound records with "
                "`elastickv recover --discardDamaged`."
            ),
        ),
        more="See [the runbook](runbooks.md#elastickvstatedamaged).",
    ),
    Code.DISK_BROKEN: Entry(
        "`disk broken: …`",
        "Writes fail with an I/O error, or the file system is read-only.",
        (
            Way(
                "[Check the disk](runbooks.md#elastickvdiskbroken) and the kernel's log. Repair the file system, and "
                "restart the node."
            ),
            Way("If it needs a new disk, replace the node afterwards.", REPLACE),
        ),
    ),
    Code.DISK_FULL: Entry(
        "`disk full: …`, `the disk refused …`",
        "The node has too little disk space. Clients can still use it "
        "([effects](troubleshooting.md#what-happens-after-a-failure)).",
        (Way("Delete data, or enlarge the disk. The node accepts data again without a restart."),),
    ),
    Code.SPACE_UNKNOWN: Entry(
        "`the free space of the data directory cannot be determined: …`",
        "The node acts as if its disk were full.",
        (Way("Check that the directory exists and is mounted."),),
    ),
    Code.DISK_STALLED: Entry(
        "`disk stalled: …`",
        "A write to the log has taken longer than `--requestTimeout` and a second for each 4 MB, or one to the state "
        "six times `--requestTimeout`.",
        (Way("Check the disk and the kernel's log. The node recovers by itself when the write ends."),),
    ),
    Code.AWAITS_SNAPSHOT: Entry(
        "`this node has deleted its old state to make room for a snapshot, which it does not have yet`",
        "The node [had no other space](disks.md#snapshots). It forwards all requests and votes, but does not help to "
        "commit writes.",
        (Way("Wait for the snapshot, and stop no other node meanwhile."),),
        more="The leader reports if it [cannot catch up](#a-member-cannot-catch-up).",
    ),
    Code.STOPPING: Entry("`shutting down`, `this node is stopping`", "The node is stopping.", more="Nothing."),
    Code.FATAL: Entry(
        "`the log cannot be written: …`, `the state cannot be written: …`, `installing a snapshot failed`, "
        "`the cluster cannot be created: …`, `this node must stop because of an unexpected error: …`",
        "The node cannot continue, and ends with exit code 1.",
        (Way("Read its log, check its disk, and start it again."),),
        more="If the disk is not the cause, please report it.",
    ),
}

_FOUNDING: Final = {
    Code.AWAITS_MAJORITY: Entry(
        "`waiting for a majority of the … initial members; not answering: …`",
        "The other nodes do not run, or the addresses or the firewall are wrong.",
        (Way("Start the other nodes of the new cluster.", START),),
    ),
    Code.AWAITS_FOUNDER: Entry(
        "`waiting for n1, which has begun to create the cluster`",
        "Only one node may create the cluster.",
        (
            Way("Start that node again, with `--raftBootstrap`."),
            Way(
                "If it is gone for good, and no node belongs to a cluster, stop all nodes, empty their data "
                "directories and start them."
            ),
        ),
    ),
    Code.AWAITS_CONSENT: Entry(
        "`waiting for the consent of n2 to create the cluster`",
        "n2 answers, but has not agreed.",
        (Way("Check that the named node can write to its disk, and accepts the certificate of this one."),),
    ),
    Code.WRONG_INITIAL_MEMBER: Entry(
        "`… answers as node n1, not as n2`",
        "Another node runs at the address of an initial member.",
        (Way("Correct `--raftBootstrapMembers`, or the `--raftId` of that node."),),
    ),
    Code.CLUSTER_EXISTS: Entry(
        "`node n2 already belongs to cluster …`",
        "This node creates no second cluster.",
        (
            Way(
                "In a new cluster, this ends when a member connects. Otherwise this node has lost its disk: "
                f"[replace it]({_REPLACING})."
            ),
        ),
    ),
    Code.NO_COMMON_FORMAT: Entry(
        "`node n2 runs release …, which knows the format version …`",
        "The releases have no format version in common.",
        (Way("Start all nodes with the same release."),),
    ),
}

_CANNOT_CATCH_UP: Final = {
    Code.LEADER_LACKS_SPACE: Entry(
        "`the leader n1 has no space for a snapshot`",
        "A [transfer](disks.md#snapshots) has used up the free space. The leader checks it every second, and writes "
        "nothing for that.",
        (
            Way(
                "The state of the leader grows by what is written during the transfer. Enlarge its disk, or transfer "
                "the leadership to a node with more space. The member then catches up by itself."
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
        "The message says why the member has not [deleted its old state](disks.md#snapshots), for example because the "
        "upgrade is not finalised. The leader tries again after up to 8 s.",
        (
            Way(
                "The disk of the member is too small for the data, or it may not delete its old state yet. Enlarge its "
                "disk, or do what the message says. It then catches up by itself."
            ),
        ),
    ),
    Code.SNAPSHOT_NOT_DELIVERED: Entry(
        "`the transfer of the snapshot was interrupted`, `the transfer of the snapshot failed`, "
        "`the connection for the snapshot was refused`, "
        "`it has refused the snapshot`, `it needs a snapshot again after … transfers`",
        "The leader tries again after up to 8 s. Its log and its disk may have the cause, too.",
        (_READ_THE_LOG,),
    ),
    Code.NOT_ACKNOWLEDGING: Entry(
        "`it has acknowledged no entry for … s`",
        "Its disk is full or hangs. This is reported after 10 s.",
        (_READ_THE_LOG,),
    ),
    Code.NOT_ANSWERING: Entry(
        "`it has not answered the leader for … s`",
        "Its messages do not reach the leader. This is reported after 10 s, and also for a member that takes more than "
        "70 s to install a snapshot.",
        (_READ_THE_LOG,),
    ),
}

_REFUSALS: Final = {
    Code.UNPROVEN: Entry(
        "",
        "The node does not know the cluster secret, or its certificate is not that of this node.",
        (
            Way(
                "[Give all nodes the same secret](upgrades.md#migrate-from-format-0), or correct "
                "[the certificate](tls.md#certificates)."
            ),
        ),
    ),
    Code.WRONG_NODE: Entry(
        "",
        "Another node than the expected one answers at an address, or two nodes have the same ID.",
        (Way("Correct `--raftId` or the address."),),
    ),
    Code.LOST_LOG: Entry(
        "",
        "The node no longer has entries that it had acknowledged.",
        (Way("If its own log confirms this, it reports `amnesiac` next. If not, look for a running copy of it."),),
    ),
    Code.NEW_DISK: Entry(
        "", "A learner has a new data directory.", more="Nothing. The leader records it, and then accepts the learner."
    ),
}

_WARNINGS: Final = {
    Code.WRONG_CLOCK: Entry(
        "`clock: the clock of this machine is …`",
        "It differs by more than `--maxClockOffset` from the cluster time, and is ignored.",
        (Way("Synchronize it (NTP).", "timedatectl set-ntp true"),),
    ),
    Code.WRONG_CLUSTER_TIME: Entry(
        "`the cluster time is … ahead of the clocks of …`, or `behind`",
        "The clocks of a majority agree with each other, and not with the cluster time.",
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
        "There are [credentials or remote clients](security.md), but no [TLS](tls.md).",
        (
            Way(
                "Set `elastickv_tls: true` in the inventory, and run this command. When all clients use TLS, run it "
                "again without -e.",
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
        "The node cannot read an old record of its log. Followers that need the record get a snapshot, and the node "
        "[removes it](guarantees.md#damaged-data) after a flush.",
        (Way("Check the disk and the kernel's log. If this lasts, the disk may be too full for the flush."),),
    ),
    Code.COMPARISON_OVERDUE: Entry(
        "`the regular comparison of the data is overdue`",
        "The members have not all agreed for twice `--storageCompareInterval`.",
        (Way("Every member must run and complete it. Their logs say why they do not."),),
        more="See [the runbook](runbooks.md#elastickvcomparisonoverdue).",
    ),
    Code.DATA_DISPUTED: Entry(
        "`the data of the members differ, and no majority agrees: …`",
        "The regular comparison has found different digests.",
        (
            Way(
                "If a voter is missing in this list, start it or wait for its result. Otherwise no node can tell which "
                "copy is right: [docs/runbooks.md](runbooks.md#elastickvdatadiffer) has the steps under "
                "ElastickvDataDiffer."
            ),
        ),
    ),
    Code.MANY_REPAIRS: Entry(
        "`n2 has needed … repairs in 30 days`",
        "Shown from the third repair on.",
        (
            Way(
                "Give its machine [a new disk](runbooks.md#elastickvrepairedoften), and test its memory. Then replace "
                "the node.",
                REPLACE,
            ),
        ),
    ),
    Code.LITTLE_SPACE: Entry(
        "`n2 has … GB of free disk space, … % of the disk`",
        "Less than a tenth is free.",
        (Way("Delete data, or enlarge the disk."),),
    ),
    Code.LAGGING: Entry(
        "`n2 has not applied the last … entries of the log yet`, `… and is … behind`",
        "It lags by more than 10,000 entries, or 30 seconds.",
        (Way("It catches up by itself, unless its disk or network is too slow."),),
    ),
    Code.CERTIFICATE_EXPIRES: Entry(
        "`the certificate of n2 expires in …`, `the certificate of n2 has expired`",
        "Less than 90 days are left, or less than a sixth of a short lifetime.",
        (Way("", f"{PLAYBOOK}certificates"),),
        more="Or [renew it](tls.md#renew-certificates) by hand.",
    ),
    Code.AUTHORITY_EXPIRES: Entry(
        '`the certificate of the authority "…" in the chain of n2 …`',
        "The same for a root or intermediate certificate that expires before that of the node.",
        (Way("Renew or replace the authority, as [docs/tls.md](tls.md#renew-certificates) describes."),),
    ),
    Code.LINK_FAULT: Entry(
        "`n1 cannot reach n2: …`",
        "Both nodes run. If both are ready, they use the connections that n2 has opened.",
        more=f"It depends on [the cause](#faults-of-links). See [the runbook]({_LINKS}).",
    ),
    Code.UPGRADE_READY: Entry(
        "`the upgrade to … can be finalised with …`",
        "All nodes know a newer format version.",
        (Way("", f"{TOOL}finalize"),),
        more="Afterwards, nodes [cannot go back](upgrades.md) to the release before.",
    ),
    Code.UPGRADE_BLOCKED: Entry(
        "`the upgrade to … cannot be finalised yet: …`",
        "Only some nodes are known to have a newer format version.",
        more="Finish the [upgrade](upgrades.md), as the message says.",
    ),
    Code.OLD_LEADER_UNREACHABLE: Entry(
        "`Redis messages do not reach the leader n1, whose older release needs its Redis listener at …`",
        "During an upgrade, subscribers miss messages.",
        more="Open that port, or finish the [upgrade](upgrades.md).",
    ),
    Code.ARCHIVE_BEHIND: Entry(
        "`the archive cannot restore the last …`, "
        "`the archive cannot restore anything before its first backup is complete`, `… has last reported … ago`",
        "The archive is more than two minutes behind. The text ends with the machine of the archiver, and its error.",
        (
            Way(
                "The log of the archiver on that machine has the details.", "docker logs --tail 20 {container}-archive"
            ),
            Way("If the cluster is no longer meant to have an archive, say so.", f"{TOOL}archive --forget"),
        ),
        more="See [the runbook](runbooks.md#elastickvarchiveisbehind).",
    ),
    Code.BACKUP_FAILED: Entry(
        "`the last attempt to … a backup failed …`",
        "The task is to create one, or to verify one. The warning stays until the same task succeeds.",
        (
            Way(
                "Read the log on the machine that has tried it, and remove the cause.",
                "journalctl -u elastickv-backup-{task} --since -2d",
            ),
            Way("Then try it again there, or wait for its timer.", "systemctl start elastickv-backup-{task}"),
        ),
        more="See [the runbook](runbooks.md#elastickvbackupfailed).",
    ),
    Code.BACKUP_OLD: Entry(
        "`the newest verified backup is … old`, `no backup was verified yet`",
        "It is older than two days, or there is none after 10,000 log entries.",
        (Way("", f"{PLAYBOOK}backup"),),
        more="Set up [backups](backups.md).",
    ),
    Code.OPEN_API: Entry(
        "`clients need credentials for …, but whoever reaches the port can use …`",
        "One API has [credentials](credentials.md), and another one has none and is not on loopback. There is no "
        "warning if all clients need a certificate.",
        (
            Way(
                "Set what is missing in the inventory, even for an API that nobody uses: `elastickv_redis_password`, "
                "`elastickv_dynamo_credentials` and `elastickv_grpc_tokens`. Give it to the clients, and run this "
                "command.",
                _SITE,
            ),
        ),
    ),
    Code.PUBLIC_SECRET: Entry(
        "`the cluster secret can be calculated from the cluster ID, …`",
        "The data were [migrated from format 0](upgrades.md#migrate-from-format-0) without a secret.",
        (
            Way(
                "Stop all nodes, write the same random text to the file cluster-secret in each data directory, and "
                "start them.",
                "openssl rand -hex 32",
            ),
        ),
    ),
    Code.DOUBTFUL_SETTING: Entry(
        "`the other members cannot reach the Redis listener at …`, "
        "`--raftBootstrapMembers is used only together with --raftBootstrap`, "
        "`--leaderZones is set, but --zone is not`, `--electionTimeout counts as 300ms`, "
        "`the environment variable … is not a setting`, `… contains no settings`",
        "A setting has no effect, or another one than it seems. For example, `--redisAddress` is on loopback, but "
        "`--address` is not.",
        more="Correct or remove it.",
    ),
}

_DOCTOR: Final = {
    Code.RESTORE_UNFINISHED: Entry(
        "`a restore or a recovery has not finished`",
        "`restore.yml` or `recover.yml` still runs, or was interrupted. Warnings about voters, zones, backups and the "
        "archive are left out meanwhile.",
        (
            Way(
                "Until it has, new writes may have only one copy and no archive. If the playbook no longer runs, run "
                "the same command again."
            ),
        ),
    ),
    Code.RECENT_DELETION: Entry(
        "`… was executed … ago, at …, by …`",
        "FLUSHALL, FLUSHDB, SWAPDB or DeleteTable. The newest five are shown for a day, or until `undo.yml` has run. "
        "A node that has restarted knows only the last one.",
        (
            Way(
                "If that was a mistake, this [brings the data back](undo.md) from the archive, while clients go on.",
                f"{PLAYBOOK}undo -e elastickv_undo_to={{time}} -e {{selection}}",
            ),
        ),
        {"After SWAPDB": (SWAP_BACK,), "Without an archive": (ONLY_IN_BACKUPS,)},
    ),
    Code.MANY_DELETIONS: Entry(
        "`more than … requests such as FLUSHALL were executed within a day`",
        "There were more than are shown.",
        (Way("The newest ones follow. The logs of the nodes have all of them."),),
    ),
    Code.TOO_FEW_VOTERS: Entry(
        "`the cluster does not tolerate the loss of any node`",
        "It has one or two voters.",
        (Way("Add machines to the inventory, until there are three or five.", _SCALE),),
    ),
    Code.EVEN_VOTERS: Entry(
        "`… nodes tolerate the loss of no more nodes than …`",
        "The number of voters is even.",
        (Way("Add another machine to the inventory, or remove a node.", _SCALE),),
    ),
    Code.SAME_MACHINE: Entry(
        "`… nodes run on the same machine: …`",
        "Voters have the same host in their addresses.",
        (Way("They fail together."),),
        more="Move them apart.",
    ),
    Code.ZONE_UNKNOWN: Entry(
        "`the zone of … is not known`",
        "Such a voter counts as lost with each zone.",
        (Way("Start every node with --zone."),),
    ),
    Code.ZONE_TOO_LARGE: Entry(
        "`the cluster does not survive the loss of zone …`",
        "There is no warning if all voters are in one zone.",
        (Way("Spread the voters over three zones, with less than half of them in each."),),
    ),
    Code.LEADER_ZONES_DIFFER: Entry(
        "`the nodes have different --leaderZones: …`",
        "The nodes prefer different leaders.",
        (Way("Give all nodes the same list. The leadership only returns between nodes that agree."),),
    ),
    Code.LEADER_ZONE_EMPTY: Entry(
        "`--leaderZones names the zone …, in which there is no member`",
        "Upper and lower case differ.",
        (Way("Correct the name. The zones of the members are: {zones}."),),
    ),
    Code.MIXED_RELEASES: Entry(
        "`the nodes run different releases: …`",
        "An upgrade has not reached all nodes.",
        (Way("Finish the [upgrade](upgrades.md).", _SITE),),
    ),
    Code.SLOW_DISK: Entry(
        "`the disk of n2 is slow: …`",
        "More than 1 % of its syncs take over 100 ms.",
        (Way("Every write waits for the disks of a majority. Use local SSDs, and no other programs on this disk."),),
    ),
    Code.SLOW_NETWORK: Entry(
        "`n2 answered 1 % of the heartbeats after more than … ms`",
        "Shown for voters, above 100 ms.",
        (Way("Its network is slow, or its machine is busy with something else."),),
    ),
    Code.LITTLE_MEMORY: Entry(
        "`the … of n2 has only … MB of free memory`",
        "Less than a tenth is free.",
        (Way("Find out what uses it, or add memory. Otherwise Linux may end the node."),),
        more="`elastickv_node_memory` is the limit of a container.",
    ),
    Code.BUSY: Entry(
        "`n2 uses … % of a processor core, and cannot use much more`",
        "Shown above 80 %.",
        (
            Way(
                "Distribute the clients over all nodes, because each of them "
                "[answers reads](clients.md#what-a-follower-answers-itself)."
            ),
        ),
    ),
}

_ERRORS: Final = {
    Code.NOT_LEADER: Entry(
        "", "The leader has changed, or is about to. The step has had no effect.", (Way("Repeat the command."),)
    ),
    Code.UNREACHABLE: Entry(
        "", "No connection to the node could be opened.", (Way("Check that it runs, its address, and the TLS flags."),)
    ),
    Code.TIMED_OUT: Entry(
        "", "The node has not answered in time. A change may have taken effect.", (Way("Repeat the command."),)
    ),
    Code.SECRET_NEEDED: Entry(
        "",
        "The caller has not shown that it [may do this](security.md).",
        (Way("Give `--raftDataDir` with the data directory of a present member."),),
    ),
    Code.INDEX_TOO_OLD: Entry(
        "", "The node no longer has the state at this index of the log.", (Way("Ask for a newer index."),)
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
    Code.FAILED: Entry("", "Any other error. A later release may give it a code of its own.", more="Read its text."),
    Code.UNKNOWN: Entry("", "The message of a node has a code that this release does not know.", more="Read its text."),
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
