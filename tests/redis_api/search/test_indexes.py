"""Creating, changing and dropping indexes, and the ways in which a key enters and leaves one."""

import pytest

from elastickv.redis_api.values import field_expiry
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.resp import decode
from tests.kit.clients.searching import SearchClient

CREATE = "FT.CREATE index PREFIX 1 d: SCHEMA tag TAG n NUMERIC"


@pytest.fixture(params=["rows", "segments"])
async def client(node, request):
    if request.param == "segments":
        THRESHOLDS.block_rows = 1
    client = SearchClient(node)
    client.do(CREATE, "HSET d:1 tag red n 1", "HSET d:2 tag red n 2", "HSET other tag red n 3")
    await client.upkeep()
    assert client.info("segments") == (request.param == "segments")
    return client


@pytest.mark.parametrize(
    ("commands", "red"),
    [
        (["HSET d:1 tag blue"], "d:2"),
        (["HSET d:1 unindexed 1"], "d:1 d:2"),
        (["HINCRBY d:1 n 5"], "d:2 d:1"),
        (["HDEL d:1 tag"], "d:2"),
        (["HGETDEL d:1 FIELDS 2 tag n"], "d:2"),
        (["HSET d:1 n many"], "d:2"),
        (["HSET d:1 n many", "HSET d:1 n 7"], "d:2 d:1"),
        (["DEL d:1"], "d:2"),
        (["UNLINK d:1 d:2"], ""),
        (["SET d:1 text"], "d:2"),
        (["MSET d:1 a d:2 b"], ""),
        (["SADD set a", "SUNIONSTORE d:1 set"], "d:2"),
        (["RENAME d:1 elsewhere"], "d:2"),
        (["RENAME other d:3"], "d:1 d:2 d:3"),
        (["RENAME d:1 d:2"], "d:2"),
        (["COPY other d:3"], "d:1 d:2 d:3"),
        (["MOVE d:1 1"], "d:2"),
        (["SELECT 1", "HSET d:3 tag red", "MOVE d:3 0", "SELECT 0"], "d:1 d:2 d:3"),
        (["PEXPIREAT d:1 1"], "d:2"),
        (["HPEXPIREAT d:1 1 FIELDS 1 tag"], "d:2"),
        (["HSET d:1:elastickv-undo:00 tag red"], "d:1 d:2"),
        ([f"HSET d:{'x' * 500} tag red"], f"d:1 d:2 d:{'x' * 500}"),
        ([f"HSET d:3 tag red large {'x' * 10_000}", "HSET d:3 n 4"], "d:1 d:2 d:3"),
    ],
    ids=lambda value: str(value)[:40],
)
async def test_a_change_of_a_key_changes_the_index(client, commands, red):
    client.do(*commands)
    assert client.keys("@tag:{red}") == red
    await client.upkeep()
    assert client.keys("@tag:{red}") == red


async def test_a_restored_key_is_indexed(client):
    client.run("RESTORE", "d:3", 0, client.run("DUMP", "other"))
    assert client.keys("@n:[3 3]") == "d:3"


async def test_a_write_without_an_indexed_change_adds_no_row(client):
    before = client.info("max_doc_id")
    client.do("HSET d:1 tag red unindexed 1", "SET d:9 text", "DEL d:9")
    assert client.info("max_doc_id") == before


async def test_an_expired_key_is_hidden_and_then_removed(client):
    client.do("PEXPIRE d:1 100", "PEXPIRE d:2 100", "PERSIST d:2")
    await client.upkeep()
    client.store.clock.advance(0.1)
    client.sleep(100)
    assert (client.keys(), client.keys("-@tag:{blue}"), client.info("num_docs")) == ("d:2", "d:2", 2)
    assert client.store.run(lambda _: client.databases.expire_due(10)) == 1
    assert (client.keys(), client.info("num_docs")) == ("d:2", 1)


async def test_a_hash_is_found_without_its_expired_field(client):
    client.do("HPEXPIRE d:1 100 FIELDS 1 tag", "HPEXPIRE d:2 100 FIELDS 2 tag n")
    await client.upkeep()
    client.store.clock.advance(0.1)
    client.sleep(100)
    for _ in ("before the removal", "after it"):
        assert client.keys("@tag:{red}") == ""
        assert client.run("FT.SEARCH", "index", "-@tag:{red}") == [1, b"d:1", [b"n", b"1"]]
        client.store.run(lambda _: field_expiry.expire_due(client.databases, 10, 10))
    assert client.info("num_docs") == 1


async def test_a_step_of_expiry_ends_before_its_rows_exceed_a_log_entry(client):
    for number in range(3, 40):
        client.do(f"HSET d:{number} tag {'x' * 1000} n 1", f"HPEXPIRE d:{number} 100 FIELDS 1 n")
    client.store.view.most_bytes = 16_384
    client.store.clock.advance(0.1)
    while client.store.run(lambda _: field_expiry.expire_due(client.databases, 100, 1000)):
        pass
    assert (client.keys("@n:[1 1]"), client.info("num_docs")) == ("d:1", 39)


async def test_an_evicted_key_leaves_the_index(client):
    db = client.databases.numbered[0]
    assert client.store.run(lambda _: db.evict(db.physical(b"d:1"), volatile=False))
    assert client.keys() == "d:2"


async def test_a_script_finds_what_it_has_written(client):
    script = (
        "redis.call('HSET', 'd:3', 'tag', 'new') return redis.call('FT.SEARCH', 'index', '@tag:{new}', 'NOCONTENT')"
    )
    assert client.eval(script) == [1, b"d:3"]


async def test_a_refused_transaction_leaves_no_row_and_no_index(client):
    client.store.view.most_bytes = 4096
    client.do("MULTI", "HSET d:1 tag blue", "FT.DROPINDEX index", "FT.CREATE second SCHEMA t TEXT")
    client.do(f"SET a {'x' * 3000}", f"SET b {'x' * 3000}")
    assert "--raftMaxEntryBytes" in client.refusal("EXEC")
    client.do("HSET d:3 tag red")
    assert (client.do("FT._LIST"), client.keys("@tag:{red}")) == ([b"index"], "d:1 d:2 d:3")


async def test_each_database_has_its_own_indexes_which_follow_swapdb(client):
    client.do("SELECT 5", "FT.CREATE index SCHEMA tag TAG", "HSET d:9 tag red", "SWAPDB 0 5", "HSET d:3 tag red")
    assert client.keys() == "d:1 d:2 d:3"
    client.do("SELECT 0", "HSET any tag red")
    assert client.keys() == "d:9 any"


@pytest.mark.parametrize("drop", ["FLUSHDB", "FLUSHALL", "FT.DROPINDEX index", "FT.DROPINDEX index ''"])
async def test_a_dropped_index_leaves_no_record(client, drop):
    client.do(drop, "HSET d:3 tag red")
    while client.store.run(lambda _: client.databases.purge(100)):
        pass
    assert (client.do("FT._LIST"), client.stored_elements()) == ([], 0)
    assert client.do("EXISTS d:1") == ("DROP" in drop)


async def test_flushdb_drops_the_index_of_an_empty_database(client):
    assert client.do("SELECT 1", CREATE, "FLUSHDB", "FT._LIST") == []


async def test_dd_deletes_the_indexed_documents_also_for_other_indexes(client):
    client.do("HSET d:unfit n many", "FT.CREATE second SCHEMA tag TAG", "FT.DROPINDEX index DD")
    assert sorted(client.do("KEYS *")) == [b"d:unfit", b"other"]
    assert sorted(client.keys(index="second").split()) == ["d:unfit", "other"]


async def test_a_key_enters_each_index_that_covers_it_once_among_many(client):
    for number in range(30):
        client.do(f"FT.CREATE of{number} PREFIX 3 t{number}: t{number}:x t{number} SCHEMA tag TAG")
    client.do("HSET t21:x tag red", "HSET t tag red", "HSET u tag red")
    assert {number: keys for number in range(30) if (keys := client.keys(index=f"of{number}"))} == {
        2: "t21:x",
        21: "t21:x",
    }
    assert client.info("max_doc_id", "of21") == 1


async def test_the_empty_key_enters_only_an_index_without_a_prefix(client):
    client.do("HSET '' tag red", "FT.CREATE all SCHEMA tag TAG", "HSET '' tag blue")
    assert (client.keys(), client.do("FT.SEARCH all @tag:{blue} NOCONTENT")) == ("d:1 d:2", [1, b""])


async def test_an_added_field_covers_the_existing_documents(client):
    client.do("HSET d:1 title 'Red shoes'", "FT.ALTER index SCHEMA ADD title TEXT INDEXMISSING")
    assert (client.keys("shoe"), client.keys("ismissing(@title)")) == ("d:1", "d:2")
    assert "Duplicate field" in client.refusal("FT.ALTER index SCHEMA ADD n TAG")
    assert "name of an option" in client.refusal("FT.ALTER index SCHEMA ADD sortable TAG")
    assert "the option 'WEIGHT' does not fit" in client.refusal("FT.ALTER index SCHEMA ADD WEIGHT 2 other TAG")
    client.do("HSET d:2 weight 70", "FT.ALTER index SCHEMA ADD weight NUMERIC hidden TAG NOINDEX", "HSET d:2 hidden x")
    assert (client.keys("@weight:[70 70]"), client.keys("@hidden:{x}")) == ("d:2", "")


async def test_an_alias_moves_between_indexes(client):
    client.do("FT.CREATE second PREFIX 1 other SCHEMA tag TAG", "FT.ALIASADD live index")
    assert (client.keys(index="live"), client.do("FT.ALIASLIST index")) == ("d:1 d:2", [b"live"])
    assert client.refusal("FT.ALIASADD live second") == "Alias already exists"
    assert "is the name of an index" in client.refusal("FT.ALIASUPDATE index second")
    client.do("FT.ALIASUPDATE live second")
    assert (client.keys(index="live"), client.info("index_name", "live")) == ("other", b"second")
    assert client.refusal("FT.ALIASDEL second") == "Alias does not exist"
    client.do("FT.DROPINDEX second")
    assert client.refusal("FT.ALIASDEL live") == "Alias does not exist"


async def test_libraries_find_the_errors_that_they_look_for(client):
    assert client.refusal(CREATE) == "Index already exists"
    assert client.refusal("FT.DROPINDEX none") == "Unknown index name"
    assert client.refusal("FT.INFO none") == "Unknown index name"
    assert client.refusal("FT.SEARCH none *") == client.refusal("FT.AGGREGATE none *") == "none: no such index"


async def test_the_libraries_of_valkey_find_its_error_for_a_missing_index(client):
    client.do("CLIENT SETINFO LIB-NAME valkey-py")
    assert "not found" in client.refusal("FT.INFO none")


async def test_a_failure_names_its_key_and_its_reason(client):
    client.do("HSET d:1 n 1,5")
    assert client.info("Index Errors") == {
        b"indexing failures": 1,
        b"last indexing error": b"the NUMERIC field 'n' needs a number, not '1,5'",
        b"last indexing error key": b"d:1",
    }


def test_info_has_the_attributes_in_both_protocols():
    client = SearchClient.alone()
    vector = "$.v AS v VECTOR HNSW 8 TYPE FLOAT16 DIM 3 DISTANCE_METRIC IP M 4"
    client.do(f"FT.CREATE index ON JSON STOPWORDS 0 SCHEMA $.t AS t TEXT NOSTEM SORTABLE {vector}")
    reply = decode(client.encoded([b"FT.INFO", b"index"]))
    info = dict(zip(reply[::2], reply[1::2], strict=True))
    assert info[b"index_definition"] == [b"key_type", b"JSON", b"prefixes", [b""], b"default_score", b"1"]
    assert info[b"attributes"][0] == b"identifier $.t attribute t type TEXT WEIGHT 1 SORTABLE UNF NOSTEM".split()
    assert info[b"attributes"][1][6:16] == [
        *b"algorithm HNSW data_type FLOAT16 dim".split(),
        3,
        b"distance_metric",
        b"IP",
        b"M",
        4,
    ]
    assert (info[b"stopwords_list"], info[b"indexing"], info[b"percent_indexed"]) == ([], 0, b"1")
    assert client.info("attributes")[0][b"flags"] == [b"SORTABLE", b"UNF", b"NOSTEM"]


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        ("ON HASH title TEXT", "Unknown argument 'title' before SCHEMA"),
        ("ON SET SCHEMA t TEXT", "ON must be one of HASH, JSON"),
        ("PREFIX d: SCHEMA t TEXT", "PREFIX must be followed by the number of its arguments"),
        ("SCHEMA t TEXT year", "the field 'year' lacks its type"),
        ("SCHEMA t TEXT PREFIX 1 d:", "the option 'PREFIX' does not fit here"),
        ("SCHEMA v VECTOR FLAT 3 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2", "counts all their words"),
        ("PREFIX 9 d: SCHEMA t TEXT", "PREFIX announces 9 arguments"),
        ("SCHEMA t STRING", "the type of the field 't' must be one of"),
        ("SCHEMA t TEXT t TAG", "Duplicate field"),
        ("SCHEMA t TAG SEPARATOR ab", "one ASCII character"),
        ("ON JSON SCHEMA $.[ AS t TAG", "path"),
        ("SCHEMA v VECTOR FLAT 4 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2", "counts all their words"),
        ("SCHEMA v VECTOR FLAT 8 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2 M 4", "Unknown argument 'M' for a FLAT"),
        ("SCHEMA v VECTOR SVS-VAMANA 0", "SVS-VAMANA is not supported"),
        ("SCHEMA g GEOSHAPE SORTABLE", "the option 'SORTABLE' does not fit here"),
        ("SCHEMA t TEXT PHONETIC dm:de", "PHONETIC must be one of"),
        ("FILTER @n> SCHEMA t TEXT", "expected a value"),
        pytest.param(f"FILTER {'1' * 4097} SCHEMA t TEXT", "4096 bytes at most", id="long filter"),
        ("TEMPORARY 0 SCHEMA t TEXT", "TEMPORARY needs a whole number of at least 1"),
        ("PAYLOAD_FIELD p SCHEMA t TEXT", "PAYLOAD_FIELD in FT.CREATE is not supported"),
        ("LANGUAGE klingon SCHEMA t TEXT", "the language 'klingon' is not supported"),
    ],
)
def test_a_wrong_definition_is_refused_with_its_reason(arguments, reason):
    client = SearchClient.alone()
    assert reason in client.refusal(f"FT.CREATE index {arguments}")
    assert client.do("FT._LIST") == []


@pytest.mark.parametrize("part_bytes", [16, 4000])
@pytest.mark.parametrize(
    ("field", "document", "query"),
    [
        ("$.a TAG", '{"a":"x,y"}', "{x\\,y}"),
        ("$.a TAG SEPARATOR ;", '{"a":["u;x","y"]}', "{x}"),
        ("$.a TAG", '{"a":true}', "{true}"),
        ("$.a[*] TAG", '{"a":["x",null,false]}', "{false}"),
        ("$.a.* TAG", '{"a":{"b":"x","c":"y"}}', "{y}"),
        ("$..b NUMERIC", '{"a":[{"b":1},{"b":[2,3.5]}]}', "[3.5 3.5]"),
        ("$.a[1].b TEXT", '{"a":[{"b":"no"},{"b":"a rather long text that is stored in parts"}]}', "stored"),
        ("$.a GEO", '{"a":["0,0","13.4,52.5"]}', "[13.4 52.5 1 m]"),
        ("$.a TAG", '{"a":5}', None),
        ("$.a TEXT", '{"a":{"b":"x"}}', None),
        ("$.a NUMERIC", '{"a":"5"}', None),
        ("$.a NUMERIC", '{"a":true}', None),
        ("$.a GEO", '{"a":"52.5,113.4"}', None),
        ("$.a VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2", '{"a":[1,300]}', None),
        ("$.a VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2", '{"a":[1,2,3]}', None),
    ],
)
def test_the_values_of_json_documents(part_bytes, field, document, query):
    THRESHOLDS.document_part_bytes = part_bytes
    client, (path, _, type) = SearchClient.alone(), field.partition(" ")
    client.do(f"FT.CREATE index ON JSON SCHEMA '{path}' AS f {type}", f"JSON.SET d $ '{document}'", "HSET hash a x")
    assert client.keys("*" if query is None else f"@f:{query}") == ("" if query is None else "d")
    assert client.info("hash_indexing_failures") == (query is None)


async def test_clients_can_read_ft_info_by_position(client):
    names = [name.decode() for name in client.run("FT.INFO", "index")[::2]]
    assert names[:8] == [
        *("index_name", "index_options", "index_definition", "attributes"),
        *("num_docs", "max_doc_id", "num_terms", "num_records"),
    ]
    assert names.index("cursor_stats") >= 23, "node-redis 4 reads up to the element 47"
    assert names.index("segments") > names.index("Index Errors")
