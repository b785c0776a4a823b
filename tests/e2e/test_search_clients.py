"""Clients, Redis OM for Node.js and an imitation of Dapr search through a follower, while the leader is killed."""

import json
import struct
from contextlib import closing
from pathlib import Path

import pytest
import redis
from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest, Desc
from redis.commands.search.field import GeoField, NumericField, TagField, TextField, VectorField
from redis.commands.search.index_definition import IndexDefinition
from redis.commands.search.query import GeoFilter, NumericFilter, Query

from tests.kit import tools
from tests.kit.clusters.lost_leader import empty_follower, run_around_a_failover, steps_around_a_failover

PROGRAMS = Path(__file__).parent / "search_clients"

both_protocols = pytest.mark.parametrize("protocol", [2, 3])


def vector(*numbers):
    return struct.pack(f"<{len(numbers)}f", *numbers)


BOOKS = {
    "book:1": {"title": "The Time Machine", "genre": "fiction", "year": 1895, "vector": vector(0, 0)},
    "book:2": {"title": "Machines and Mechanisms", "genre": "science", "year": 1999, "vector": vector(3, 4)},
    "book:3": {
        "title": "Running in Circles",
        "genre": "fiction",
        "year": 2011,
        "vector": vector(1, 0),
        "shop": "13,52",
    },
}
NEAREST = "*=>[KNN 2 @vector $to AS distance]"


@pytest.fixture(scope="module")
def cluster(make_shared_cluster):
    return make_shared_cluster(3)


@pytest.fixture
def follower(cluster):
    return empty_follower(cluster)


def create_books(client):
    flat = {"TYPE": "FLOAT32", "DIM": 2, "DISTANCE_METRIC": "L2"}
    fields = [TextField("title"), TagField("genre"), NumericField("year"), VectorField("vector", "FLAT", flat)]
    books = client.ft("books")
    books.create_index(fields, definition=IndexDefinition(prefix=["book:"]))
    for key, book in BOOKS.items():
        client.hset(key, mapping=book)
    books.alter_schema_add([GeoField("shop")])
    return books


@pytest.mark.parametrize(
    "options", [{}, {"protocol": 2}, {"protocol": 3, "legacy_responses": False}], ids=["default", "2", "3"]
)
def test_redis_py(cluster, follower, options):
    with follower.redis(decode_responses=True, **options) as client:
        books = create_books(client)

        def ids(query, index=books):
            return [document.id for document in index.search(query.no_content()).docs]

        assert ids(Query("machine").sort_by("year", asc=False)) == ["book:2", "book:1"]
        assert ids(Query("machine").verbatim()) == ["book:1"]
        assert ids(Query("machine time").slop(0).in_order()) == []
        assert ids(Query("machine").limit_fields("title").limit_ids("book:2")) == ["book:2"]
        assert ids(Query("*").add_filter(NumericFilter("year", 1895, 2000, minExclusive=True))) == ["book:2"]
        assert ids(Query("*").add_filter(GeoFilter("shop", 13, 52.01, 2))) == ["book:3"]
        found = books.search(Query("time | machine").with_scores().return_field("year", as_field="in").paging(0, 1))
        assert (found.total, [(one.id, one["in"]) for one in found.docs]) == (2, [("book:1", "1895")])
        assert found.docs[0].score > 0
        found = books.search(Query(NEAREST).return_fields("distance"), {"to": vector(3, 3)})
        assert [(one.id, one.distance) for one in found.docs] == [("book:2", "1"), ("book:3", "13")]

        genres = AggregateRequest("*").group_by("@genre", reducers.count().alias("books")).sort_by(Desc("@books"))
        first = books.aggregate(genres.cursor(1))
        assert first.rows == [["genre", "fiction", "books", "2"]]
        assert books.aggregate(first.cursor).rows == [["genre", "science", "books", "1"]]
        assert (books.info()["index_name"], int(books.info()["num_docs"])) == ("books", 3)
        books.aliasadd("library")
        assert books.aliaslist() == {"library"}
        assert ids(Query("circle"), client.ft("library")) == ["book:3"]

        for step in steps_around_a_failover(cluster):
            client.hset("book:1", "year", step)
            assert (ids(Query(f"@year:[{step} {step}]")), ids(Query(f"@year<{step}"))) == (["book:1"], [])
        books.dropindex(delete_documents=True)
        assert client.dbsize() == 0


def test_redis_py_returns_the_maps_of_resp3_on_request(follower):
    with follower.redis(decode_responses=True, protocol=3) as client:
        found = create_books(client).search(Query("circles").return_fields("year"))
    assert (found["total_results"], found["warning"]) == (1, [])
    assert [(one["id"], one["extra_attributes"]) for one in found["results"]] == [("book:3", {"year": "2011"})]


def run_node(cluster, follower, program, argument):
    tools.npm_ci(PROGRAMS)
    run_around_a_failover(cluster, [tools.node(), PROGRAMS / program, f"redis://{follower.redis_address}", argument])


@both_protocols
def test_node_redis(cluster, follower, protocol):
    run_node(cluster, follower, "node_redis.mjs", str(protocol))


@pytest.mark.slow
@both_protocols
def test_a_search_box_with_node_redis(cluster, follower, protocol):
    run_node(cluster, follower, "search_box.mjs", str(protocol))


@pytest.mark.parametrize("structure", ["HASH", "JSON"])
def test_redis_om_for_node(cluster, follower, structure):
    run_node(cluster, follower, "redis_om.mjs", structure)


def glide_at(node, protocol):
    """Without STATIC, GLIDE refuses a follower."""
    import glide_sync as glide

    host, port = node.redis_address.split(":")
    configuration = glide.GlideClientConfiguration(
        [glide.NodeAddress(host, int(port))],
        protocol=glide.ProtocolVersion[f"RESP{protocol}"],
        node_discovery_mode=glide.NodeDiscoveryMode.STATIC,
        request_timeout=45_000,
        advanced_config=glide.AdvancedGlideClientConfiguration(connection_timeout=45_000),
    )
    return closing(glide.GlideClient.create(configuration))


@both_protocols
def test_glide(cluster, follower, protocol):
    """GLIDE needs the arrays of RESP2 also in RESP3, whichever node executes the search."""
    import glide_sync as glide
    from glide_sync import ft

    flat = glide.VectorFieldAttributesFlat(2, glide.DistanceMetricType.L2, glide.VectorType.FLOAT32)
    fields = [
        glide.TagField("genre"),
        glide.NumericField("year"),
        glide.VectorField("vector", glide.VectorAlgorithm.FLAT, flat),
    ]
    nearest = glide.FtSearchOptions([glide.ReturnField("distance")], params={"to": vector(3, 3)})
    years = glide.FtSearchOptions([glide.ReturnField("year")])
    count = glide.FtAggregateGroupBy(["@genre"], [glide.FtAggregateReducer("COUNT", [], "books")])
    with glide_at(follower, protocol) as client, follower.redis() as operator:
        ft.create(client, "books", fields, glide.FtCreateOptions(glide.DataType.HASH, ["book:"]))
        for key, book in BOOKS.items():
            client.hset(key, {**book, "year": str(book["year"])})
        for policy in ("allkeys-lru", "noeviction"):  # with the first one, the leader answers
            operator.config_set("maxmemory-policy", policy)
            found = ft.search(client, "books", NEAREST, nearest)
            assert found == [2, {b"book:2": {b"distance": b"1"}, b"book:3": {b"distance": b"13"}}]
            groups = ft.aggregate(client, "books", "@genre:{fiction}", glide.FtAggregateOptions(clauses=[count]))
            assert groups == [{b"genre": b"fiction", b"books": b"2"}]
            assert ([*ft.list(client)], int(ft.info(client, "books")[b"num_docs"])) == ([b"books"], 3)
        transaction = glide.Batch(is_atomic=True).hset("book:2", {"year": "2000"})
        transaction.custom_command(["FT.SEARCH", "books", "@year:[2000 2000]", "RETURN", "1", "year"])
        assert client.exec(transaction, raise_on_error=True) == [0, [1, {b"book:2": {b"year": b"2000"}}]]

        for step in steps_around_a_failover(cluster):
            client.hset("book:1", {"year": str(step)})
            assert ft.search(client, "books", "@year:[0 1000]", years) == [1, {b"book:1": {b"year": b"%d" % step}}]


class LikeDapr:
    """An imitation of Dapr's state store for Redis: the same commands and queries, but not its code."""

    _SAVE = """
        local version = redis.pcall('JSON.GET', KEYS[1], '.version') or ARGV[1]
        local guarded = type(redis.pcall('JSON.GET', KEYS[1], '.first-write')) == 'string'
        if version ~= ARGV[1] and (guarded or ARGV[1] ~= '0') then return redis.error_reply('another version') end
        redis.call('JSON.SET', KEYS[1], '$', ARGV[2])
        redis.call('JSON.SET', KEYS[1], '.first-write', 0)
        return redis.call('JSON.SET', KEYS[1], '.version', version + 1)
    """
    _CREATE = (
        "FT.CREATE people ON JSON SCHEMA $.data.person.org AS var0 TEXT SORTABLE "
        "$.data.person.id AS var1 NUMERIC SORTABLE $.data.state AS var2 TEXT SORTABLE"
    )

    def __init__(self, client):
        """Each start replaces the index."""
        self._client = client
        try:
            client.execute_command(*self._CREATE.split())
        except redis.ResponseError as error:
            if str(error) != "Index already exists":
                raise
            client.execute_command("FT.DROPINDEX", "people")
            client.execute_command(*self._CREATE.split())

    def save(self, key, data, version=0):
        self._client.eval(self._SAVE, 1, f"app||{key}", version, json.dumps({"data": data}))

    def query(self, query, *options):
        """Return the key, the data and the version of each match."""
        reply = self._client.execute_command("FT.SEARCH", "people", query, *options, "RETURN", 2, "$.data", "$.version")
        if isinstance(reply, dict):
            found = {one["id"]: one["extra_attributes"] for one in reply["results"]}
        else:
            assert all(fields[::2] == ["$.data", "$.version"] for fields in reply[2::2])
            found = {
                key: {"$.data": one[1], "$.version": one[3]} for key, one in zip(reply[1::2], reply[2::2], strict=True)
            }
        return [(key.removeprefix("app||"), json.loads(one["$.data"]), one["$.version"]) for key, one in found.items()]


def person(number, org, state):
    return {"person": {"org": org, "id": number}, "state": state}


@both_protocols
def test_an_imitation_of_dapr(cluster, follower, protocol):
    people = {
        "a": person(1036, "Dev Ops", "WA"),
        "b": person(1028, "Hardware", "CA"),
        "c": person(1071, "Finance", "NY"),
    }
    with follower.redis(decode_responses=True, protocol=protocol) as client:
        client.set_response_callback("FT.SEARCH", lambda reply, **_: reply)
        store = LikeDapr(client)
        for key, data in people.items():
            store.save(key, data)
        store = LikeDapr(client)
        for query, keys in {
            "*": "cab",
            "@var0:(Dev Ops)": "a",
            "@var2:(CA|WA)": "ab",
            "@var1:[(1028.000000 +inf]": "ca",
            "((@var1:[1028.000000 1028.000000])|(@var1:[1071.000000 1071.000000]))": "cb",
            "((@var1:[-inf (1071.000000]) -(@var2:(WA)))": "b",
            "((@var0:(Finance))|((@var0:(Dev Ops)) (@var2:(CA|WA))))": "ca",
        }.items():
            assert store.query(query, "SORTBY", "var1", "DESC") == [(key, people[key], "1") for key in keys], query
        assert store.query("*", "SORTBY", "var2", "LIMIT", 2, 2) == [("a", people["a"], "1")]

        for step in steps_around_a_failover(cluster):
            store.save("d", person(step, "Sales", "TX"), version=step)
            assert store.query("@var1:[-inf 1000.000000]") == [("d", person(step, "Sales", "TX"), str(step + 1))]
        with pytest.raises(redis.ResponseError, match="another version"):
            store.save("d", person(0, "Legal", "TX"), version=step)
        assert store.query("@var0:(Legal)") == []
