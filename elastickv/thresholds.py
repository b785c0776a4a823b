"""Every size, count and duration that selects another path through the code, without changing any result.

Nodes always use the defaults. The simulation draws each value from its seed, between `least` and the default, so that
a value of 20 bytes takes the path of one of 20 MB. Therefore read `THRESHOLDS` where the value is needed, and do not
copy it into a constant.
"""

from dataclasses import dataclass, field
from typing import Any, Final


def _threshold(default: int, *, least: int) -> Any:
    return field(default=default, metadata={"least": least})


@dataclass
class Thresholds:
    # executing requests

    slice_ns: int = _threshold(4_000_000, least=0)
    """How long a job, or the commands of one client, may run before the other work of the node continues."""
    units_between_pauses: int = _threshold(64, least=1)
    """After this many reads and writes, a request checks whether its slice is over."""
    turn_ns: int = _threshold(16_000_000, least=0)
    """How long all clients together may take before the event loop runs its timers and reads from the other nodes."""
    background_step_ns: int = _threshold(8_000_000, least=0)
    """How long a step of background work may take. Each step waits for a commit, so it gets more than a slice."""
    gather_ns: int = _threshold(250_000, least=0)
    """How long replies may wait for those to other clients, so that they are sent together."""
    many_elements: int = _threshold(4096, least=0)
    """A command that takes more units, or more than a slice, starts again as a job. A record or element is a unit."""
    bytes_per_unit: int = _threshold(1024, least=1)
    """The number of bytes that count as one unit."""
    many_arguments: int = _threshold(1024, least=1)
    """A command with more words is a job. Each of them may change several records."""
    reading_jobs: int = _threshold(2, least=1)
    """How many jobs of an API have a snapshot at the same time."""
    first_place_ns: int = _threshold(20_000_000, least=0)
    """A read that has taken longer gives its snapshot up for a new read, if all places are taken."""
    half_closed_ns: int = _threshold(1_000_000_000, least=10_000_000)
    """A read is cancelled this long after its client has closed its side of the connection. Clients can notice this."""
    lagging_ns: int = _threshold(1_000_000_000, least=0)
    """When background work has been busy for this long, writers may only add less than it removes (`scheduler`)."""
    debt_records: int = _threshold(1000, least=0)
    """Writers wait while a lagging chore must remove more records than this to make up for their writes."""
    debt_wait_ns: int = _threshold(100_000_000, least=0)
    """After a short write, they wait at most this long for that."""
    longest_wait_ns: int = _threshold(1_000_000_000, least=10_000_000)
    """No single wait of writers for a chore takes longer."""
    flush_yield_ns: int = _threshold(500_000_000, least=0)
    """A flush waits at most this long before a commit, while all writers wait for one long write."""
    room_retry_ns: int = _threshold(1_000_000_000, least=10_000_000)
    """Work that waits for room asks again after this time. While space is short, work that frees it does, too."""
    least_history_ns: int = _threshold(5_000_000_000, least=0)
    """When space becomes short, RawKV keeps this much history. It keeps none when writes are about to be refused."""
    bulk_writes: int = _threshold(24, least=1)
    precedence_ns: int = _threshold(40_000_000, least=0)
    """A search that depends on a batch of at least `bulk_writes` writes delays further writes for at most this long."""
    job_poll_ns: int = _threshold(20_000_000, least=2_000_000)
    """How often a job that cannot begin yet, such as a search in an index that is being filled, looks again."""
    piece_items: int = _threshold(512, least=1)
    piece_bytes: int = _threshold(128 << 10, least=1)
    """A large reply is encoded, written and freed in pieces of about `piece_items` items or `piece_bytes` bytes."""
    turn_commands: int = _threshold(1000, least=1)
    """Commands of the backlog that the hot loop is given at a time."""
    turn_reply_bytes: int = _threshold(1 << 20, least=0)
    """The hot loop stops after replies of this size, because the client may not read them."""
    single_command_bytes: int = _threshold(512, least=0)
    """Input up to this size is first parsed as one command."""
    backlog_commands: int = _threshold(1024, least=0)
    backlog_bytes: int = _threshold(1 << 20, least=0)
    outbox_turns: int = _threshold(64, least=0)
    """With more in the backlog or in the outbox, the input of a client waits."""
    large_input_bytes: int = _threshold(64 << 10, least=1)
    """After this many bytes of an incomplete command, other clients get a turn."""
    unsent_writes: int = _threshold(16, least=0)
    unsent_bytes: int = _threshold(64 << 10, least=0)
    """More writes to one client, and larger ones, do not wait for the end of the turn."""
    socket_buffer_bytes: int = _threshold(256 << 10, least=1)
    """A client's next commands wait while more output than this is unread."""
    handed_bytes: int = _threshold(65_536, least=0)
    """A longer element is not handed to a blocked client without a log entry."""
    forwarded_commands: int = _threshold(2048, least=1)
    forwarded_bytes: int = _threshold(1 << 20, least=1)
    """Further commands of a follower's client stay in its backlog."""
    forwarded_reply_bytes: int = _threshold(1 << 20, least=0)
    """After replies of this size, the leader executes no further command of a forwarded request, because the client may
    not read them."""
    logged_read_bytes: int = _threshold(64 << 10, least=0)
    """A larger reply to a forwarded read ends its request, so that it need not become part of the log."""
    spare_sessions: int = _threshold(256, least=0)
    """Sessions that the leader keeps for forwarded requests."""
    gather_writes: int = _threshold(256, least=0)
    """After an entry with this many writes, the next batch does not wait for clients (`Executor.committed`)."""
    spacing_ns: int = _threshold(2_000_000, least=100_000)
    """The minimum time between entries, or ReadIndex requests, that are in flight together. If a round trip takes less
    than twice this time, each waits for the answer to the previous one (`kv.replication.entry_spacing`)."""
    untracked_keys: int = _threshold(1000, least=1)
    """This many keys are invalidated in one turn after `tracking-table-max-keys` was lowered."""
    tracked_at_once: int = _threshold(1 << 16, least=3)
    """After a read with more words, the client is told to drop all keys, because remembering them would take long."""
    lua_piece_values: int = _threshold(1000, least=1)
    """At most this many values are passed to Lua at once. Its stack holds 8000."""
    watched_singly: int = _threshold(1 << 14, least=1)
    """A client that watches or waits for more keys has them in one `KeySet`. Clients can notice this: such a client
    does not keep its place among those that wait for the same key."""
    few_key_patterns: int = _threshold(32, least=0)
    """Up to this many patterns of a user are compared with a key one by one."""
    step_rules: int = _threshold(1024, least=1)
    """A follower parses this many rules of changed users in one turn of the event loop."""
    budget_steps: int = _threshold(16, least=1)
    """While clients nearly use up their budget of memory, they are counted again after this fraction of it."""
    idle_command_bytes: int = _threshold(64 << 10, least=0)
    """After more input, an idle client keeps only the name of its last command."""
    read_cache_bytes: int = _threshold(32 << 20, least=0)
    """The most memory for flushed records that were read. A node with a smaller memtable takes only as much as that."""

    # records that are not in the page cache

    page_loaders: int = _threshold(32, least=1)
    """The most reads that wait for the disk at a time."""
    slow_read_ns: int = _threshold(10_000_000, least=0)
    """A read that takes longer has waited in the disk's queue, so fewer reads are started at a time."""
    small_fetch_keys: int = _threshold(16, least=0)
    """A request that needs more keys from the disk queues behind other such requests."""
    fetched_ahead_keys: int = _threshold(4096, least=1)
    """When a request needs one key from the disk, up to this many of its further keys are fetched with it."""
    fetched_ahead_commands: int = _threshold(128, least=0)
    """So are the keys of this many later commands of its pipeline."""
    fetched_scan_records: int = _threshold(128, least=1)
    """The most records of a scan that are fetched together. A scan begins with `first_window` records."""
    disk_waits: int = _threshold(16, least=1)
    """After this many waits for the disk in vain, work becomes a job or reads on the event loop (`kv.disk_waits`)."""
    cold_ns: int = _threshold(10_000_000_000, least=0)
    """For this long after a read has needed the disk, the state does not count as cached."""

    # storing and replicating data: strings and collections of Redis

    string_bytes: int = _threshold(65_536, least=1)
    """A longer string is stored in chunks."""
    edited_string_bytes: int = _threshold(8192, least=1)
    """A longer string is stored in chunks when a part of it is changed."""
    page_bytes: int = _threshold(480, least=2)
    """The size of a string's pages. Eight of them with their keys fill a page of LMDB. Each string stores its page
    size."""
    block_pages: int = _threshold(136, least=5)
    """The number of pages in a string's block, which fills 16 pages of LMDB. Each string stores its block size."""
    few_pages: int = _threshold(16, least=1)
    """Up to this many pages are read one by one, and more with a scan."""
    few_blocks: int = _threshold(17, least=1)
    """Up to this many blocks are deleted immediately, which costs less than finding them in the background."""
    part_bytes: int = _threshold(128 << 10, least=8)
    """A string without chunks is read in parts of this size, and RDB is written in them."""
    inline_bytes: int = _threshold(8192, least=0)
    """A collection is split when its record would be larger. This is also the size of a list's chunks."""
    inline_sorted_set_bytes: int = _threshold(1024, least=0)
    """A further limit for sorted sets, so that a change writes less."""
    few_hash_words: int = _threshold(16, least=0)
    """Up to this many fields and values are changed in the record of a hash; for more, all are packed again."""
    chunk_elements: int = _threshold(128, least=2)
    """The elements in a chunk of a list. The stored format allows no more than the default."""
    page_chunks: int = _threshold(256, least=2)
    """The chunks in a page of a list's directory. The stored format allows no more than the default."""
    inserted_members: int = _threshold(1000, least=0)
    """An insertion moves all later entries. So an inline sorted set with more members is sorted when it is saved."""
    waiting_members: int = _threshold(1000, least=1)
    """This many changes of a sorted set are applied to its tree together."""
    waiting_deadlines: int = _threshold(256, least=1)
    """This many changes of a hash's field deadlines are applied to their tree together."""
    leaf_entries: int = _threshold(128, least=4)
    """The entries in a leaf of a tree. The stored format allows 255."""
    leaf_bytes: int = _threshold(8192, least=1)
    """The total size of a leaf's entries. A leaf with very few entries may be larger."""
    lower_children: int = _threshold(32, least=3)
    """The children of a node directly above leaves. The stored format allows 255."""
    upper_children: int = _threshold(128, least=4)
    """The children of a higher node."""
    node_slots: int = _threshold(64, least=2)
    """The slots in which a node stores changes before it is written again. The stored format allows 255."""
    slot_bytes: int = _threshold(16_384, least=64)
    """The total size of the slots of an inner node. All of them are read with the node."""
    toggled_entries: int = _threshold(500, least=1)
    """If a batch changes more entries below a node, they are written to the leaves at once."""
    deleted_singly: int = _threshold(1000, least=0)
    """Up to this many records of a collection are deleted one by one, and more as a range or by the purge."""
    trimmed_singly: int = _threshold(4096, least=0)
    """Like `deleted_singly`, for trimming, which is more frequent."""
    removed_bounds: int = _threshold(8192, least=2)
    """A sorted set remembers so many bounds of ranges that await the purge. Further commands delete each record."""
    uncounted_units: int = _threshold(16_384, least=1)
    """A trim reads this many units of entries that go, or four times as many that stay, before it has them counted."""
    few_pending: int = _threshold(128, least=1)
    """A trim or scan reads this many pending entries before it skips any. A node of Redis has fewer by default."""
    draw_cost: int = _threshold(16, least=1)
    """Drawing a random member costs about as much as reading this many successive ones."""
    expiring_draw_cost: int = _threshold(32, least=1)
    """Like `draw_cost`, for a hash with field deadlines."""
    drawn_at_once: int = _threshold(1024, least=1)
    """This many random elements are drawn without a pause."""
    whole_reservoir: int = _threshold(1 << 14, least=32)
    """SPOP keeps all members of a set in memory if it has no more than this."""
    drained_reservoir: int = _threshold(1 << 16, least=0)
    """Like `whole_reservoir`, for a set that once had far more members."""
    sorted_at_once: int = _threshold(16_384, least=2)
    """This many elements are sorted without a pause."""
    combined_at_once: int = _threshold(128, least=1)
    """ZUNION and similar commands read this many entries without a pause."""
    dumped_members: int = _threshold(1024, least=0)
    """DUMP expects that a collection with up to this many elements is small enough for the compact forms."""
    few_sketch_elements: int = _threshold(64, least=0)
    """PFADD with fewer elements uses the cached sketch."""
    few_sketch_bytes: int = _threshold(64, least=0)
    """Sparse sketches with fewer bytes are merged register by register."""
    hashed_together: int = _threshold(512, least=1)
    """PFADD hashes up to this many elements together."""
    fewest_hashed_together: int = _threshold(8, least=1)
    """Fewer elements of the same length are hashed one by one."""
    document_part_bytes: int = _threshold(4000, least=16)
    """A JSON document of more than twice this size is stored in parts of about this size, which fill a page of LMDB."""
    document_children: int = _threshold(128, least=3)
    """The children of a node in the tree of a large JSON array."""
    document_bucket_members: int = _threshold(96, least=1)
    """The average number of members in a bucket of a large JSON object."""
    document_decoded_parts: int = _threshold(32, least=1)
    """This many parts of a document stay decoded during a command."""
    document_packed_locations: int = _threshold(1024, least=1)
    """This many matches of a JSON path, or their results, are encoded together."""
    suggestion_entries: int = _threshold(32, least=3)
    """The entries in a node of a dictionary of suggestions."""
    frontier_pairs: int = _threshold(12, least=1)
    """The pairs of a length and a score that bound the ranks below such a node. Fewer pairs give a looser bound."""
    guessed_characters: int = _threshold(3, least=0)
    """A fuzzy FT.SUGGET tries this many characters, instead of reading a subtree to learn which of them occur."""
    cleared_records: int = _threshold(1000, least=2)
    """One step of housekeeping removes this many expired keys, or records of deleted ones."""
    cleared_hashes: int = _threshold(200, least=1)
    """One step of housekeeping removes the expired fields of this many hashes."""
    cleared_bytes: int = _threshold(2 << 20, least=1)
    """A step that removes deleted data ends when it has read this much, because each value is copied."""

    # search

    block_rows: int = _threshold(256, least=1)
    block_row_bytes: int = _threshold(512 << 10, least=1)
    """A block is closed, and then sealed, when it has this many rows or bytes."""
    open_block_ns: int = _threshold(10_000_000_000, least=1_000_000)
    """A block is also closed this long after its first row. With over 100 indexes, the time grows with them."""
    deleted_data_ns: int = _threshold(60_000_000_000, least=10_000_000)
    """With the default search-erase-delay, a segment with deleted documents is written again at this age, and this much
    later for each MiB of its size."""
    large_row_bytes: int = _threshold(4096, least=1)
    """For a row of this size, even the first EXPIRE does not read the document. In format 5, only such a row has the
    deadline of its key beside it."""
    remembered_deadlines: int = _threshold(128, least=1)
    """If so many documents have expired and are not removed yet, searches remember them in runs of this size."""
    recent_rows: int = _threshold(32, least=1)
    """A query inverts fewer than this many rows again after each write."""
    scanned_terms: int = _threshold(32, least=0)
    """New rows are scanned for this many terms. Then the rows are inverted, which makes further queries cheaper."""
    scanned_words: int = _threshold(256, least=0)
    """New rows are also inverted if more of their words begin like the term."""
    unsealed_blocks: int = _threshold(24, least=1)
    """While an index has more closed blocks, writes wait."""
    unmerged_segments: int = _threshold(48, least=1)
    """While this many segments were sealed since the running merge began, sealing waits."""
    merged_segments: int = _threshold(8, least=2)
    """This many segments are merged into one, and this many blocks are sealed together at most."""
    idle_index_ns: int = _threshold(1_000_000_000, least=1_000_000)
    """When nothing of an index has been sealed for this long, fewer segments are merged, too."""
    upkeep_retry_ns: int = _threshold(200_000_000, least=10_000_000)
    """Filling, sealing or merging is tried again this long after it was refused or interrupted."""
    upkeep_fault_retry_ns: int = _threshold(10_000_000_000, least=100_000_000)
    """Like `upkeep_retry_ns`, after a failure that has been logged."""
    segment_documents: int = _threshold(1 << 16, least=8)
    """No merge makes a larger segment. The stored format allows no more than the default."""
    segment_bytes: int = _threshold(64 << 20, least=16 << 10)
    merged_page_bytes: int = _threshold(4 << 20, least=1024)
    """The largest pages of the merged segments together. The postings of one term are merged without a pause."""
    segment_chunk_bytes: int = _threshold(16_320, least=64)
    """The size of a segment's records, which fill four pages of LMDB. Each segment stores its chunk size."""
    page_terms: int = _threshold(1024, least=1)
    page_postings: int = _threshold(16_384, least=1)
    """The size of a page of a dictionary."""
    text_piece_bytes: int = _threshold(64 << 10, least=1)
    """This much of a text is split into words without a pause."""
    copied_keys: int = _threshold(1024, least=1)
    """This many keys are copied into a new segment at a time."""
    listed_matches: int = _threshold(256, least=1)
    """The keys and scores of this many matches are read at a time."""
    bisected_match_share: int = _threshold(32, least=1)
    """If a segment has this many times more documents than one side of an intersection, it uses a binary search."""
    bisected_score_share: int = _threshold(8, least=1)
    """Scoring uses a binary search if a word is in this many times more documents than are scored."""
    compared_sign_words: int = _threshold(1 << 15, least=1)
    """This many words of 64 signs are compared with those of a query vector at a time."""
    vector_piece_numbers: int = _threshold(128 << 10, least=1)
    """This many numbers of vectors are converted to floats at a time."""
    code_page_bytes: int = _threshold(2 << 20, least=1)
    """The codes of vectors are cached in pages of this size."""
    centre_rows: int = _threshold(32, least=1)
    """Blocks with few rows share the centre of their vectors, which is renewed after this many rows."""
    cluster_vectors: int = _threshold(8, least=1)
    """This many vectors of a block that are close together get a centre of their own."""
    signed_vectors: int = _threshold(1024, least=1)
    """A segment with this many vectors of an HNSW field has their signs."""
    candidates_per_result: int = _threshold(20, least=1)
    """An approximate KNN looks at this many documents more closely. Clients can notice this, as they can with any index
    of type HNSW."""
    filled_documents: int = _threshold(64, least=1)
    """This many existing documents are added to a new index in one step."""
    filling_step_ns: int = _threshold(2_000_000, least=0)
    """While clients write, a step adds no further document after this time, because they wait for it."""
    filling_hurry_ns: int = _threshold(2_500_000_000, least=0)
    """The filling of a new index takes no rests for this long, which is how long a search waits for it by default."""
    filling_rest_factor: int = _threshold(3, least=0)
    """While clients write, the next step begins after this multiple of the time that the last one has worked,
    including its rehearsals."""
    removed_rows: int = _threshold(64, least=1)
    """Expiry adds about this many rows together."""
    shape_points: int = _threshold(1024, least=0)
    """Shapes with more points are checked and compared in a thread. A corner on the sphere counts as eight points."""
    few_prefixes: int = _threshold(8, least=1)
    """If the indexes of a database have more prefixes, each write is first compared with their beginnings."""
    search_jobs: int = _threshold(4, least=1)
    """How many searches have a snapshot at the same time. They do not count as `reading_jobs`."""

    # DynamoDB and gRPC

    large_item_bytes: int = _threshold(16 << 10, least=0)
    """A smaller item needs no checkpoints of its own."""
    many_values: int = _threshold(32, least=0)
    """A list or map with fewer elements needs no checkpoints of its own."""
    checkpoint_values: int = _threshold(256, least=1)
    """This many elements of a list or map are handled between two checkpoints."""
    checkpoint_bytes: int = _threshold(1 << 16, least=0)
    """Query and Scan read this much between two checkpoints."""
    copied_bytes: int = _threshold(1 << 20, least=16)
    """This much of a request or response is copied in one step."""
    long_answer_bytes: int = _threshold(2 << 20, least=0)
    """A BatchGetItem with a larger response is a job."""
    long_record_bytes: int = _threshold(256 << 10, least=0)
    """A GetRecords request with a larger record is a job."""
    large_body_bytes: int = _threshold(1 << 18, least=0)
    """A larger request is parsed in steps, and a follower forwards a larger write without parsing it."""
    json_piece_bytes: int = _threshold(64 << 10, least=1)
    """This much JSON is parsed in one step."""
    json_members: int = _threshold(100, least=1)
    """An object or array with up to this many members is encoded member by member."""
    much_syntax_bytes: int = _threshold(150_000, least=0)
    """If the JSON is this much larger than its item, it has many values, and takes milliseconds to decode."""
    kept_entries: int = _threshold(8, least=1)
    """When long keys are sorted, this many entries of a digest are kept. If there are more, they are read again."""
    housekeeping_records: int = _threshold(1000, least=10)
    """The records in one step of DynamoDB's housekeeping."""
    filled_items: int = _threshold(500, least=1)
    """The items in one step that fills an index or restores a table."""
    housekeeping_read_bytes: int = _threshold(1 << 20, least=1)
    """A step that does not decode records ends when it has read this much."""
    housekeeping_decoded_bytes: int = _threshold(1 << 17, least=1)
    """A step that decodes records ends when it has read this much."""
    expired_bytes: int = _threshold(1 << 19, least=1)
    """A step that deletes expired items ends after this many bytes. Streams and backups write the items again."""
    inline_raw_bytes: int = _threshold(1024, least=0)
    """A larger value of RawKV is written as a version at once. Each record says where its value is."""
    raw_changes_per_tombstone: int = _threshold(16, least=1)
    """A scan of RawKV at a timestamp reads this many later changes for each tombstone, until one of the two ends."""
    changed_raw_keys: int = _threshold(2048, least=0)
    """It remembers at most this many changed keys of its range. With more, it reads the tombstones."""

    # caches

    decoded_cache_bytes: int = _threshold(16 << 20, least=0)
    """The records of Redis that are kept as Python objects."""
    tree_cache_bytes: int = _threshold(128 << 20, least=0)
    """The loaded leaves of all trees."""
    cached_trees: int = _threshold(4096, least=1)
    reservoirs: int = _threshold(256, least=1)
    """The sets of which SPOP keeps members in memory."""
    reservoir_members: int = _threshold(1 << 18, least=0)
    """The members in all reservoirs. Each needs about 100 bytes."""
    cached_pattern_bytes: int = _threshold(1024, least=0)
    """Longer patterns are not cached, so that the cache stays small."""
    search_cache_bytes: int = _threshold(512 << 20, least=0)
    """The decoded parts of all search indexes."""
    cached_definitions: int = _threshold(1024, least=1)
    cached_tables: int = _threshold(4096, least=1)
    cached_item_keys: int = _threshold(8192, least=1)
    cached_expressions: int = _threshold(2048, least=2)

    # layers, the log and the engine

    first_window: int = _threshold(16, least=1)
    """A scan first merges this many keys of each layer, and then twice as many each time."""
    largest_window: int = _threshold(512, least=2)
    window_bytes: int = _threshold(1 << 20, least=1)
    """A window also ends with this many bytes from the engine, because each value is copied."""
    keys_per_jump: int = _threshold(16, least=1)
    """A jump over a gap costs as much as walking over this many deleted keys."""
    layer_gaps: int = _threshold(4096, least=2)
    """A layer remembers this many ranges without a value."""
    layer_inserts: int = _threshold(8, least=1)
    """Up to this many new keys are inserted into the sorted keys of a layer one by one."""
    layer_merge_share: int = _threshold(16, least=1)
    """New keys are merged into those of a layer if it has more than this many times as many. Else all are sorted."""
    step_writes: int = _threshold(4096, least=1)
    """This many writes are sorted or encoded in one step."""
    step_bytes: int = _threshold(1 << 20, least=16)
    """This much of a batch is encoded in one step."""
    taken_field_bytes: int = _threshold(1024, least=1)
    """In an entry above `step_bytes`, one field per this many bytes is decoded without Protobuf, which saves a copy."""
    buffer_step_keys: int = _threshold(1024, least=1)
    """This many keys move to the write buffer in one step."""
    commit_bytes: int = _threshold(4 << 20, least=64)
    """This much of the write buffer is committed at once. A block of this size has large values, which share no
    pages."""
    engine_sorted_puts: int = _threshold(2048, least=1)
    """The engine sorts this many puts at a time. Sorting holds the interpreter lock, and so blocks the event loop."""
    large_neighbour_bytes: int = _threshold(16 << 10, least=0)
    """Beside missing keys, the checksum of a record of this size is tested only once in a transaction."""
    large_neighbours: int = _threshold(4096, least=1)
    """How many large neighbours a transaction remembers."""
    known_gap_bytes: int = _threshold(4 << 20, least=0)
    """The memory for pairs of neighbours whose checksums were right, so that further misses there test nothing."""
    least_compressed_bytes: int = _threshold(100, least=16)
    """A shorter value is not compressed."""
    sampled_bytes: int = _threshold(512 << 10, least=256)
    """A dictionary is trained on this much of the written values."""
    training_pause_bytes: int = _threshold(64 << 20, least=256)
    """After at most this much of further values, their family looks for a better dictionary."""
    dictionaries: int = _threshold(128, least=1)
    """While a file has so many dictionaries, it gets no new one."""
    proven_missing_keys: int = _threshold(32_768, least=1)
    """A transaction remembers this many keys of which the leaves alone have shown that they are missing."""
    batched_reads: int = _threshold(8, least=1)
    """One thread begins this many reads of the disk together, and waits for all of them."""
    guessed_jobs: int = _threshold(32, least=1)
    """The keys of this many jobs of a queue are fetched before a script pops them."""
    least_commit_keys: int = _threshold(64, least=1)
    """The commits of a slow disk get fewer keys, but not fewer than these."""
    erased_records: int = _threshold(16384, least=1)
    erasing_ns: int = _threshold(50_000_000, least=0)
    """One commit removes this many records of deleted ranges, or as many as it can in this time."""
    deleted_ranges: int = _threshold(1024, least=0)
    """While the records of more deleted ranges are in the file, a flush removes records before it writes others."""
    checksum_step_records: int = _threshold(2048, least=1)
    """This many older records, of at most `commit_bytes`, get their checksums in one commit."""
    log_mark_bytes: int = _threshold(1 << 20, least=1)
    """The size of the log is noted at this distance, to find how many entries may be kept."""
    log_place_bytes: int = _threshold(64 << 10, least=0)
    """Adjacent records of the log up to this size are found and read together."""
    full_follower_ns: int = _threshold(10_000_000_000, least=0)
    """How long a follower that deletes cannot cure waits for space at least, before it asks for a snapshot."""
    log_step_files: int = _threshold(2, least=1)
    """The log is truncated by about this many files between two appends."""
    append_entries: int = _threshold(1024, least=1)
    """A message to a follower has at most this many entries."""
    unflushed_memtables: int = _threshold(8, least=2)
    """A node holds changes of at most this many times `memtable_bytes` outside of its write buffer."""
    lag_marks: int = _threshold(512, least=2)
    """When the leader has noted more times of commits, it joins those that are close to each other."""
    log_batch_bytes: int = _threshold(16 << 20, least=1)
    """This much is written to the log at once. The first entry waits until all of it is written."""
    log_wait_bytes: int = _threshold(256 << 10, least=0)
    """The event loop never waits for a larger write to the log."""
    log_joined_bytes: int = _threshold(1 << 20, least=0)
    """A larger entry is written from where it is, because a copy would cost more than a further system call."""
    past_step_pairs: int = _threshold(512, least=1)
    """Backups and digests read this many pairs in one step."""
    past_step_bytes: int = _threshold(256 << 10, least=1)
    compared_ranges: int = _threshold(1024, least=4)
    """The members compare their states in about this many ranges, unless these would be too small or too large."""
    least_range_bytes: int = _threshold(1 << 20, least=512)
    """Each range costs a log entry, and each member reads the log since its last flush for it."""
    most_range_bytes: int = _threshold(16 << 20, least=512)
    """While a range is read, the file grows by the pages that flushes write."""
    least_reclaimed_bytes: int = _threshold(1 << 20, least=0)
    """A state with fewer free pages is not defragmented."""
    bulk_request_bytes: int = _threshold(1 << 20, least=4096)
    """Snapshots, backups and digests read this much of the database file in one request."""
    bulk_gap_bytes: int = _threshold(48 << 10, least=0)
    """They read a gap of up to this size, too, because a cloud disk delivers about as much instead of one request."""
    listed_pages: int = _threshold(1 << 15, least=1)
    """A reader in the order of the file keeps the places of this many pages in memory, and others in a scratch file."""
    sort_memory_bytes: int = _threshold(48 << 20, least=1)
    """More records than this are sorted in a scratch file."""
    sorting_process_bytes: int = _threshold(32 << 20, least=32 << 10)
    """The records of a larger state are sorted by a child process, whose start takes a fifth of a second."""
    cold_state_percent: int = _threshold(10, least=0)
    """If this much of the file is not cached, a backup or a digest reads it in the order of its pages, and sorts."""
    long_disk_wait_ns: int = _threshold(150_000_000, least=0)
    reader_rest_ns: int = _threshold(500_000_000, least=0)
    """While requests wait longer than `long_disk_wait_ns` on average, a backup or a digest rests for this time."""
    reader_growth_percent: int = _threshold(10, least=0)
    reader_growth_bytes: int = _threshold(1 << 20, least=0)
    """When the file has grown by both during a snapshot or a backup, what is left to send moves to a scratch file."""
    snapshot_sync_bytes: int = _threshold(4 << 20, least=4096)
    """The receiver of a snapshot syncs at multiples of this size, and resumes at the last one after a restart."""
    backup_part_bytes: int = _threshold(3 << 20, least=256)
    """A backup is sent in messages of this size. Each costs several turns of the event loop, and by default, clients of
    gRPC accept 4 MB."""
    backup_block_bytes: int = _threshold(1 << 20, least=1)
    """A backup is read in blocks of this size."""
    restore_commit_bytes: int = _threshold(8 << 20, least=1)
    short_scan_bytes: int = _threshold(64 << 10, least=1)
    """A longer scan of a restored state reads ahead."""
    paced_entry_bytes: int = _threshold(16 << 10, least=0)
    """A larger entry is sent to all followers at once, because batches of such entries would save little."""

    # connections

    many_words: int = _threshold(32, least=2)
    """If this many words of a command are missing, they are parsed together."""
    joined_word_bytes: int = _threshold(1 << 20, least=4)
    """When more of a word has arrived, its chunks are copied as they arrive, because joining them would take long."""
    split_input_bytes: int = _threshold(4 << 20, least=0)
    """More input is a forwarded command with a long word, which the parser's fast path would copy in vain."""
    step_command_words: int = _threshold(8192, least=2)
    """A longer command is encoded for another node in steps of this many words."""
    step_command_bytes: int = _threshold(128 << 10, least=32)
    """A larger forwarded request is parsed in steps of this size."""
    held_piece_bytes: int = _threshold(64 << 10, least=1)
    """Input that must wait is joined up to this size, so that it takes no more memory than it counts for."""
    http_piece_bytes: int = _threshold(16 << 10, least=16)
    """This much HTTP is parsed at a time. It can contain several hundred requests."""
    http_pipelined: int = _threshold(64, least=1)
    """When this many requests wait for their responses, the server stops reading from the connection."""
    relay_piece_bytes: int = _threshold(128 << 10, least=16)
    """A larger frame is sent in pieces, between which other frames pass."""
    relay_pieces: int = _threshold(4, least=1)
    """This many pieces are sent in one turn of the event loop."""
    relay_reply_bytes: int = _threshold(4 << 20, least=0)
    """While more replies of DynamoDB and gRPC wait for a follower, so do its reads of these APIs."""
    channel_piece_bytes: int = _threshold(768 << 10, least=128)
    """This much of one channel is sent before the other channels of its link have their turn."""
    step_subscriptions: int = _threshold(1000, least=1)
    """This many numbers of subscribers are sent to another node in one turn of the event loop."""
    step_deliveries: int = _threshold(250_000, least=1)
    """After this many deliveries and tried patterns, further messages of a request or a node wait for the next turn."""
    joined_packet_bytes: int = _threshold(16_380, least=0)
    """A packet of up to this size is joined with its header. With TLS, a further record would cost more than the
    copy."""
    packet_step_bytes: int = _threshold(2 << 20, least=64)
    """A larger packet is sent and put together in steps, because copying or encrypting it would block the event
    loop."""

    @property
    def block_bytes(self) -> int:
        return self.page_bytes * self.block_pages


THRESHOLDS: Final = Thresholds()
