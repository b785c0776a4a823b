"""Brings an index up to date with one key, by adding a row to the request's own writes."""

from __future__ import annotations

from typing import Final

from xxhash import xxh3_64_intdigest

from elastickv.formats import Since
from elastickv.kv.background.steps import limits_of
from elastickv.kv.keyspace import read_u64, u64
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.content import MAX_ROW_BYTES, Content, NotIndexable, open_content, too_large
from elastickv.redis_api.search.rows.filtering import parse_filter
from elastickv.redis_api.search.rows.layout import (
    DEADLINE,
    FAILURE,
    HAS_DEADLINES,
    HEAD,
    HEAD_FORMAT,
    KEY,
    KEY_FORMAT,
    OF_FIELD,
    OVERSIZED_KEY_RECORD,
    ROW,
    SETTLED_FORMAT,
    existing,
    read_head,
    read_manifest,
)
from elastickv.redis_api.search.rows.oversized import list_oversized, refuse_unless_listed, unlist_oversized
from elastickv.redis_api.search.rows.row import LINK, encode_body, split_deadlines
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.indexing import ONLY_DEADLINE
from elastickv.redis_api.values.records import FIELD_DEADLINES, NEVER, PREFIX_LENGTH, key_of, parse
from elastickv.thresholds import THRESHOLDS

DRAFT_MARK: Final = b":elastickv-undo:"
"""`import` and `undo` write a large key under its name with this mark, and rename it when it is complete."""
_ROW_OVERHEAD: Final = 256
"""A block has so few rows that one log entry can delete them, even if a row took so many bytes there."""


def key_record(index: Index, physical: bytes) -> bytes:
    return index.prefix + KEY + physical[PREFIX_LENGTH:]


def expect_documents(view: View, index: Index, physical_keys: list[bytes]) -> None:
    """Have the records that `index_key` reads for these keys fetched together, if one of them needs the disk."""
    if view.cold.is_active:
        view.expect([*physical_keys, *[key_record(index, physical) for physical in physical_keys]])


def body_of(content: Content, key: bytes, most_bytes: int) -> bytes:
    """Return the row of a document without its LINK, or b"" if the FILTER rejects it. Raises NotIndexable."""
    definition = content.definition
    if definition.filter and not parse_filter(definition.filter).accepts(content, key):
        return b""
    parts: list[bytes | None] = [key]
    size = len(key)
    if definition.score_field is not None:
        parts.append(content.score_part(definition.score_field))
    if definition.language_field is not None:
        parts.append(content.language())
    for field in definition.by_name.values():
        part = content.part(field)
        parts.append(part)
        if part is not None:
            size += len(part)
            if size > most_bytes:
                raise too_large(most_bytes)
    expires, changes = content.deadlines()
    return encode_body(expires, changes, parts)


def max_row_bytes(view: View, sharers: int) -> int:
    """`sharers` is the number of indexes that cover the key."""
    return min(MAX_ROW_BYTES, view.most_bytes // (2 * sharers))


def body_within_limits(content: Content, key: bytes, sharers: int) -> bytes:
    return b"" if DRAFT_MARK in key else body_of(content, key, max_row_bytes(content.db.view, sharers))


def index_key(
    db: Database, index: Index, physical: bytes, sharers: int, renew: bool = False, may_refuse: bool = False
) -> bool:
    """`sharers` is the number of indexes that cover the key. With `renew`, an unchanged document gets a new row, too.
    With `may_refuse`, a document that has become oversized raises KvError, and the caller must undo its request.

    Returns whether a block was opened or closed."""
    view = db.view
    body = beside = b""
    is_excluded = index.is_dropped and not _stays_in_dropped_index(view, index, physical)
    content = None if is_excluded else open_content(db, index.definition, physical)
    if content is not None:
        key = key_of(physical, content.record.raw)
        # A step of background work only removes fields, and cannot wait for a thread.
        if limits_of(view) is not None and index.definition.has_shapes:
            content.has_valid_shapes = _is_indexed(view, index, physical)
        try:
            body = body_within_limits(content, key, sharers)
        except NotIndexable as unfit:
            if unfit.is_oversized and may_refuse:
                refuse_unless_listed(view, index, key_record(index, physical), key, unfit.reason)
            _count_failure(view, index, key, unfit.reason)
            if unfit.is_oversized and view.format_version >= Since.OVERSIZED_DOCUMENTS:
                has_work = _replace_row(db, index, physical, b"", b"", False)
                list_oversized(view, index, key_record(index, physical), unfit.reason)
                return has_work
        if body:
            body, beside = _with_deadlines_beside(body)
    return _replace_row(db, index, physical, body, beside, renew)


def _replace_row(db: Database, index: Index, physical: bytes, body: bytes, beside: bytes, renew: bool) -> bool:
    view, record_key = db.view, key_record(index, physical)
    known = view.get(record_key)
    if known == OVERSIZED_KEY_RECORD:
        unlist_oversized(view, index, record_key)
        known = None
    if known is None and not body:
        return False
    digest: int = xxh3_64_intdigest(body)
    replaced = 0
    if known is not None:
        replaced, former_digest = KEY_FORMAT.unpack_from(known)
        if former_digest == digest and not renew and not _has_expired(view, known):
            _store_key(view, index, record_key, known, known[: KEY_FORMAT.size] + beside)
            return False
    if body and view.reserve_is_low and limits_of(view) is None:  # expiry asks `Room.can_lend` beforehand
        view.check_space()  # a command that removes a member would add a whole row
    number, has_work = _append(db, index, body, digest, [replaced])
    _store_key(view, index, record_key, known, KEY_FORMAT.pack(number, digest) + beside if body else None)
    return has_work


def remove_keys(db: Database, index: Index, physical_keys: list[bytes]) -> bool:
    """The fast path for deleted keys: like `index_key` for each, but the records of the whole index change once."""
    view = db.view
    replaced_rows: list[int] = []
    removed_ms = NEVER
    for physical in physical_keys:
        record_key = key_record(index, physical)
        known = view.get(record_key)
        if known == OVERSIZED_KEY_RECORD:
            unlist_oversized(view, index, record_key)
        elif known is not None:
            replaced_rows.append(read_u64(known))
            view.delete(record_key)
            for deadline_key in deadline_keys(index, known):
                view.delete(deadline_key)
                if removed_ms > view.due_ms:  # all earlier times have the same effect
                    removed_ms = min(removed_ms, _first_deadline(known))
    if removed_ms != NEVER:
        _settle(view, index, removed_ms, NEVER, False)
    return bool(replaced_rows) and _append(db, index, b"", xxh3_64_intdigest(b""), replaced_rows)[1]


def _has_expired(view: View, known: bytes) -> bool:
    """Whether the document of a KEY record has expired, and is written again. It then gets a new row if there is room,
    because a cache that is being filled again would otherwise end the era of `Settled` all the time."""
    if len(known) == KEY_FORMAT.size or view.reserve_is_low:
        return False
    return 0 < read_u64(known, KEY_FORMAT.size) <= view.due_ms


def _stays_in_dropped_index(view: View, index: Index, physical: bytes) -> bool:
    """A document that a client writes leaves a dropped index, and so is kept. One whose field expires does not."""
    return limits_of(view) is not None and view.get(key_record(index, physical)) is not None


def _is_indexed(view: View, index: Index, physical: bytes) -> bool:
    """Whether the document has a row with all fields. During a backfill, it may lack those of FT.ALTER."""
    known = view.get(key_record(index, physical))
    return known not in (None, OVERSIZED_KEY_RECORD) and read_manifest(view, index.prefix).backfill_from is None


def _with_deadlines_beside(body: bytes) -> tuple[bytes, bytes]:
    """Return the row, and the deadlines that its KEY record gets instead.

    A large row gets a deadline of 0, too. That tells `index_edit` that EXPIRE need not read the document."""
    is_large = len(body) >= THRESHOLDS.large_row_bytes
    expires, changes, timeless = split_deadlines(body)
    if changes:
        return timeless, u64(expires) + u64(changes)
    return timeless, u64(expires) if expires or is_large else b""


def index_edit(db: Database, index: Index, physical: bytes, edited: object) -> bool:
    """Follow an edit without reading the document, if that is possible. `edited` is that of `Database.note_edit`."""
    view = db.view
    if index.is_dropped:
        reached("an edit saves a key from its dropped index")
        return False
    if edited is not ONLY_DEADLINE and index.definition.depends_on(edited):
        return False
    record_key = key_record(index, physical)
    known, raw = view.get(record_key), view.get(physical)
    if known is None or known == OVERSIZED_KEY_RECORD or raw is None or raw[0] & FIELD_DEADLINES:
        return False
    if edited is ONLY_DEADLINE:
        if len(known) == KEY_FORMAT.size:
            return False
        reached("a deadline changes beside its row")
        _store_key(view, index, record_key, known, known[: KEY_FORMAT.size] + u64(parse(physical, raw).deadline))
    else:
        reached("an edit leaves the row as it is")
    return True


def _store_key(view: View, index: Index, record_key: bytes, old: bytes | None, new: bytes | None) -> None:
    """Replace the KEY record of a document, and with it the DEADLINE records."""
    if new == old:
        return
    old_keys, new_keys = deadline_keys(index, old), deadline_keys(index, new)
    for deadline_key in old_keys:
        view.delete(deadline_key)
    if new is None:
        view.delete(record_key)
    else:
        view.put(record_key, new)
    for deadline_key in new_keys:
        view.put(deadline_key, b"")
    if old_keys or new_keys:
        keeps_row = old is not None and new is not None and old[:8] == new[:8]
        removed_ms = _first_deadline(old) if old is not None and old_keys else NEVER
        _settle(view, index, removed_ms, _first_deadline(new) if new is not None and new_keys else NEVER, keeps_row)


def _first_deadline(known: bytes) -> int:
    """Return the first deadline in a KEY record that has one."""
    expires = read_u64(known, KEY_FORMAT.size) or NEVER
    return min(expires, read_u64(known, KEY_FORMAT.size + 8)) if len(known) > KEY_FORMAT.size + 8 else expires


def _settle(view: View, index: Index, removed_ms: int, added_ms: int, keeps_row: bool) -> None:
    """Keep `Settled` true after DEADLINE records were removed and added, and advance it when one has expired."""
    key = index.prefix + HAS_DEADLINES
    record = view.get(key)
    if record is None:
        view.put(key, b"")
        return
    settled: tuple[int, int] = SETTLED_FORMAT.unpack(record) if record else (0, 0)  # `Settled` would double the time
    era, until_ms = settled
    if added_ms <= until_ms or (keeps_row and removed_ms <= until_ms):
        view.put(key, SETTLED_FORMAT.pack(era + 1, 0))
    elif until_ms < view.due_ms and removed_ms <= view.due_ms:
        view.put(key, SETTLED_FORMAT.pack(era, view.due_ms))


def deadline_keys(index: Index, known: bytes | None) -> list[bytes]:
    """Return the keys of the DEADLINE records for a KEY record."""
    if known is None or len(known) == KEY_FORMAT.size:
        return []
    prefix, number, changes_at = index.prefix + DEADLINE, known[:8], KEY_FORMAT.size + 8
    keys = [prefix + known[KEY_FORMAT.size : changes_at] + number] if read_u64(known, KEY_FORMAT.size) else []
    if len(known) > changes_at:
        keys.append(prefix + known[changes_at:] + number + OF_FIELD)
    return keys


def _append(db: Database, index: Index, body: bytes, digest: int, replaced_rows: list[int]) -> tuple[int, bool]:
    """Add a row for each of `replaced_rows`. Return the last number, and whether a block was opened or closed."""
    view, prefix = db.view, index.prefix
    head: tuple[int, int, int, int, int, int] = HEAD_FORMAT.unpack(existing(view, prefix + HEAD))
    number, open_rows, open_bytes, stamp, documents, failures = head
    has_work = False
    for replaced in replaced_rows:
        stamp = xxh3_64_intdigest(LINK.pack(digest, replaced), stamp)
        view.put(prefix + ROW + u64(number), LINK.pack(stamp, replaced) + body)
        number += 1
        open_rows += 1
        open_bytes += len(body)
        documents += (1 if body else 0) - (1 if replaced else 0)
        if (
            open_rows >= THRESHOLDS.block_rows
            or open_bytes >= THRESHOLDS.block_row_bytes
            or 0 < db.databases.indexing.max_sealed_bytes <= open_bytes
            or open_rows * _ROW_OVERHEAD >= view.most_bytes
        ):
            manifest = read_manifest(view, prefix)
            manifest.store(view, prefix, blocks=(*manifest.blocks, (open_rows, open_bytes)))
            open_rows = open_bytes = 0
        has_work = has_work or open_rows <= 1
    view.put(prefix + HEAD, HEAD_FORMAT.pack(number, open_rows, open_bytes, stamp, documents, failures))
    return number - 1, has_work


def close_open_block(view: View, index: Index) -> None:
    """Let the rows of the open block be sealed, although it is not full. It must have a row."""
    prefix = index.prefix
    head, manifest = read_head(view, prefix), read_manifest(view, prefix)
    manifest.store(view, prefix, blocks=(*manifest.blocks, (head.open_rows, head.open_bytes)))
    view.put(prefix + HEAD, HEAD_FORMAT.pack(*head._replace(open_rows=0, open_bytes=0)))


def _count_failure(view: View, index: Index, key: bytes, reason: bytes) -> None:
    reached("a document cannot be indexed")
    head = read_head(view, index.prefix)
    if not head.failures and view.format_version >= Since.OVERSIZED_DOCUMENTS:
        read_manifest(view, index.prefix).store(view, index.prefix, check_from=None)
    view.put(index.prefix + HEAD, HEAD_FORMAT.pack(*head._replace(failures=head.failures + 1)))
    view.put(index.prefix + FAILURE, reason.replace(b"\0", b" ") + b"\0" + key[:512])


def last_failure(view: View, index: Index) -> tuple[bytes, bytes] | None:
    """Return the reason and the key of the last indexing failure, if there was one."""
    record = view.get(index.prefix + FAILURE)
    if record is None:
        return None
    reason, _, key = record.partition(b"\0")
    return reason, key
