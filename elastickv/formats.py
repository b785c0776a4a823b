"""The format versions: one number for everything that nodes write.

This includes the log, the state and the snapshots on disk, the messages between nodes, and the stored keys and values
of all APIs. The configuration of a cluster contains the version that all its nodes write, `View.format_version`.

A release runs in a cluster with its own version and the previous one. The version only rises by a log entry: when an
operator finalizes an upgrade, or when a leader finds data that are older than both (`Membership.raise_format`).
docs/recipes.md explains how to add a version.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, NamedTuple

from elastickv import __version__


class Format(NamedTuple):
    release: str
    """The first release that can use this version."""
    change: str


FORMATS: Final = {
    1: Format("0.1.0", "The Raft log in segment files, a cluster secret, backups and archives."),
    2: Format(
        "0.2.0",
        "Heartbeats name the last entry that a follower has acknowledged, and peers refuse copies of members. "
        "Followers tell the leader the address of a Redis client. Snapshots may lie inside of state/. Archives have "
        "timelines. Data directories that were migrated from format 0. Followers forward requests over one stream, and "
        "log entries have the replies to them. Transactions of TransactionalKV. Released entries, the order of "
        "deliveries, idempotent IDs and the size of all entries in streams. "
        "Large strings in chunks. "
        "Followers that delete their state for a snapshot, and ask for it. "
        "Users with rules for databases and for new commands. Deadlines of hash fields. "
        "An index of DynamoDB items by their time to live.",
    ),
    3: Format(
        "0.3.0",
        "Links between nodes have pings, and channels for all traffic besides Raft. "
        "DynamoDB streams have tags, and the number of their last trimmed record. "
        "Forwarded Redis requests have the client's limit for replies, and its NO-EVICT. "
        "New nodes promise one node that it may create the cluster. "
        "Archives in object storage, and a lock for each cluster in an archive. "
        "Corrections of the cluster time, also in the headers of backups. "
        "Checksums in the state, regular comparisons of the data, and requests to repair a damaged state.",
    ),
    4: Format(
        "0.4.0",
        "Nodes ask each other about their Redis clients. "
        "New DynamoDB streams have sequence numbers without leading zeros. "
        "JSON documents, search indexes, and the setting json-and-search, which the first entry of a cluster turns on. "
        "The command XRESTORE. Failures in the relay have a code. "
        "Archives in object storage have a folder of merged entries, and archivers report their machine and problems. "
        "The ID of a restored cluster ends like that of the cluster whose data it has.",
    ),
    5: Format(
        "0.5.0",
        "Bloom filters and dictionaries of suggestions, whose records have a subtype. "
        "Search indexes have the deadlines of large documents beside their rows. "
        "Their segments have a version, with case-folded terms, weighted lengths, and vectors relative to centres. "
        "Indexes may be temporary, and have a filter, scores and languages of documents, Chinese, phonetic codes, "
        "shapes and synonyms. Spelling dictionaries, and the default dialect and timeout of queries. "
        "Forwarded Redis requests say whether their client uses a library of Valkey.",
    ),
    6: Format(
        "0.6.0",
        "The members compare their data range by range. "
        "A DynamoDB table is stored in one form. "
        "Packets of the relay have a deadline, after which the leader asks which writes are still wanted. "
        "Search indexes have the spellings of synonyms, and shapes of more than 128 KB. "
        "They have all deadlines beside their rows, and the setting search-erase-delay. "
        "Snapshots are sent in one pass, and their receivers check them. "
        "RawKV has calls for batches, and the records of its deleted keys are apart from the others.",
    ),
    7: Format(
        "0.7.0",
        "The reply to a forwarded write of a caching client waits for its invalidations. "
        "Large ranges of sorted sets, lists and pending entries are removed in the background. "
        "Streams have tallies of their entries. "
        "The state lists the deleted ranges whose records are still in its file. "
        "Its records may be compressed, with dictionaries that are in the same file. "
        "It has the positions of DynamoDB indexes and restored tables that are being filled. "
        "The backups and log entries in an archive may be compressed. "
        "The expiry of Redis keys can be suspended for an import. "
        "Followers tell the leader how far their disks are behind, and whether they are full.",
    ),
    8: Format(
        "0.8.0",
        "Votes have the cluster time of the voter, and replies to heartbeats the sender's monotonic clock. "
        "Search indexes list the documents that exceed their limits. "
        "Transactions of TransactionalKV list their refused mutations. "
        "The number of DynamoDB tables. Nodes tell each other whether they are encrypted. "
        "Expiry can be suspended in a cluster that has keys, and only the import sees expired keys then. "
        "Redis users have generations, also in forwarded requests. "
        "Nodes announce their files with access keys and tokens, and forwarded gRPC calls name their token.",
    ),
}
"""What each version means. The format before them has no number in its files: see `converters.format_0`."""


class Since:
    """The version that each feature needs. docs/upgrades.md says what happens until `elastickv finalize`.

    No request sees a version below `SUPPORTED.oldest`, so a name goes with its checks when `oldest` reaches it."""

    HIDDEN_EXPIRED_KEYS: Final = 8
    """During a suspension, a node of an earlier release would show expired keys to the applications of the cluster."""
    OVERSIZED_DOCUMENTS: Final = 8
    """An earlier release cannot read the manifest of a search index that lists documents beyond its limits."""
    REFUSED_PREWRITES: Final = 8
    """A leader of an earlier release cannot be told that a PreWrite has failed with an error status."""
    DYNAMODB_TABLE_LIMIT: Final = 8
    """A leader of an earlier release would not update the number of tables."""
    DYNAMODB_EQUAL_REQUESTS: Final = 8
    """For ClientRequestToken, a leader of an earlier release would tell apart the spellings of numbers and tables."""
    USERS_IN_STREAMS: Final = 8
    """A node of an earlier release does not know the command U of `redis_api.messages.streams`."""
    REVOCATIONS: Final = 8
    """A leader of an earlier release knows neither announcements (`metadata.revocations`) nor the token of a call."""
    ERASING_REWRITE: Final = 8
    """A node of an earlier release would report success, but keep deleted values in its log and its dictionaries."""
    USER_GENERATIONS: Final = 8
    """An earlier release would take the line with the generations (`redis_api.acl.users`) for a user."""


class FileSince:
    """The version from which a file has something. These names stay, because files of all versions must open, and a
    node writes its own in their old format until it has applied the entry that raises the version."""

    SNAPSHOT_WITHOUT_ROOM: Final = 2
    """An earlier release would take a state that was deleted for a snapshot for a whole one."""
    CHECKSUMS: Final = 3
    TIME_CORRECTIONS: Final = 3
    QUIET_ARCHIVES: Final = 4
    """Archivers tell the cluster, and not the bucket, that they work, and merged entries have a folder."""
    ONE_PASS_SNAPSHOTS: Final = 6
    """The file of a snapshot has no checksum, because the receiver checks its records."""
    DELETED_RANGES: Final = 7
    """An earlier release cannot read a mark with `storage.deleted_ranges`."""
    COMPRESSION: Final = 7
    """An earlier release would take a compressed record (`storage.compression`) for damage."""
    COMPRESSED_ARCHIVES: Final = 7
    """An earlier release would take compressed entries (`tools.archives.compression`) for the end of their file."""


def needs_finalize(what: str, version: int) -> str:
    """Return the message for a request that the cluster's format does not allow yet."""
    return f"{what} needs format version {version}: upgrade all nodes, and run `elastickv finalize`"


@dataclass(frozen=True, slots=True)
class FormatRange:
    """The versions that a release can write, and so use in a cluster. It can open the data of all older ones, too."""

    oldest: int
    newest: int

    def __contains__(self, version: int) -> bool:
        return self.oldest <= version <= self.newest

    def __str__(self) -> str:
        return str(self.newest) if self.oldest == self.newest else f"{self.oldest} to {self.newest}"


SUPPORTED: Final = FormatRange(oldest=max(FORMATS) - 1, newest=max(FORMATS))
"""The versions of this release. `oldest` is that of the release before, so that both can be in one cluster."""


def newer(what: str, version: int, release: object, known: int = SUPPORTED.newest) -> str:
    """Return the message for data of a newer format than this release knows. `release` has written them, if known."""
    return (
        f"{what} is newer than this program: it has the format version {version}, and release {__version__} knows "
        f"versions up to {known}; use {f'release {release} or a later one' if release else 'a later release'}"
    )
