"""Archives in a bucket that are written without a cluster."""

import signal
from contextlib import ExitStack, closing, contextmanager
from itertools import count

import xxhash

from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.replication.effects import encode
from elastickv.kv.views.layers import Layer
from elastickv.raft.types import Entry
from elastickv.storage.backup_file import End, Header, encode_end, encode_header, encode_pairs
from elastickv.storage.log.archive_format import encode_entries
from elastickv.tools.archive_locations import open_store
from elastickv.tools.archives.archive import Status
from elastickv.tools.archives.compression import compressing
from elastickv.tools.archiving.follower import Follower, Schedule
from elastickv.tools.object_storage import bucket_writer
from elastickv.tools.recovery import restoring
from tests.kit.object_storage import BUCKET, Proxy, cheap_key, use_password

PASSWORD = "the pässword"
CLUSTER = "c" * 32
PREFIXES = (f"test-{number}" for number in count())


class Place:
    """An empty archive behind a proxy. Its writers do nothing in the background."""

    def __init__(self, server, stack, bucket):
        self.server, self.stack, self.prefix = server, stack, next(PREFIXES)
        self.proxy = stack.enter_context(closing(Proxy(server)))
        self.location = f"s3:http://127.0.0.1:{self.proxy.port}/{bucket}/{self.prefix}"

    def store(self):
        return self.stack.enter_context(closing(open_store(self.location)))

    def names(self, part):
        return [name for name in self.server.names(f"{self.prefix}/") if part in name]

    def begun(self, cluster_id=CLUSTER, value=b"value"):
        """Return the writer of a timeline that has a backup at index 10."""
        writer = self.store().lock(cluster_id)
        writer.discard_timeline()
        add_backup(writer, 10, value)
        return writer

    def restored(self, location="", **options):
        """Return the value in the backup, and the entries after it."""

        def read(source):
            ((_, value),) = source.reader.pairs()
            return value, [entry for part in source.later for entry in part]

        return restoring.with_source(location or self.location, None, read, **options)


@contextmanager
def empty_archive(server, monkeypatch, bucket=BUCKET):
    use_password(monkeypatch, PASSWORD)
    monkeypatch.setattr(signal, "signal", lambda *_: None)
    monkeypatch.setattr(bucket_writer.BucketWriter, "start", lambda _: None)
    monkeypatch.setattr(bucket_writer, "_RENEW_SECONDS", 3600)
    monkeypatch.setattr("botocore.retries.standard.ExponentialBackoff.delay_amount", lambda *_: 0)
    with ExitStack() as stack:
        made = Place(server, stack, bucket)
        server.client.put_object(Bucket=bucket, Key=f"{made.prefix}/key.age", Body=cheap_key(PASSWORD))
        yield made


def backup_of(header, pairs):
    data = encode_pairs(pairs)
    return encode_header(header) + data + encode_end(header, End(len(pairs), xxhash.xxh3_128_hexdigest(data)))


def add_backup(writer, index, value, format_version=1):
    header = Header(format_version, "0.1.0", writer.timeline.cluster_id, index, 1, index * 1000)
    if writer.timeline.status() == Status():  # an archiver notes one before it begins a backup
        writer.note(Status(index, index))
    draft = writer.draft()
    with draft.writing() as file, compressing(file) as target:
        target.write(backup_of(header, [(b"key", value)]))
    draft.add(index)


def follow(writer, last, *entries):
    """Let an archiver continue after the last entry of the timeline, and save each new one by itself."""
    follower = Follower(writer, Schedule(10**6, 10**6))
    follower.receive(encode_entries(follower.connect(), 1, [last]))
    for new in entries:
        follower.receive(encode_entries(new.index - 1, 1, [new]))
        follower._save()
    follower.disconnect()


def entry(index, text=b"secret of a user"):
    changes = Layer()
    changes.puts[b"k"] = text
    return Entry(1, index, encode(changes, earliest(index * 1000)))


def append(writer, *indexes):
    for index in indexes:
        writer.append(index - 1, encode_entries(index - 1, 1, [entry(index)]))
