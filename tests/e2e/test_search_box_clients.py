"""The methods of redis-py understand the replies of Bloom filters, suggestions and the further search commands.

search_clients/search_box.mjs has these checks for node-redis, and tests/libraries has them for Jedis.
"""

import struct

import pytest
import redis
from redis.commands.search import hybrid_query as hybrid
from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest
from redis.commands.search.field import GeoShapeField, TagField, TextField, VectorField
from redis.commands.search.index_definition import IndexDefinition
from redis.commands.search.query import Query
from redis.commands.search.suggestion import Suggestion

PRODUCTS = [("red running shoes", "Sport"), ("couch by Philip", "home"), ("hidden shoes", "draft")]


@pytest.fixture(scope="module")
def node(make_shared_cluster):
    return make_shared_cluster(1).nodes[0]


@pytest.fixture(params=[2, 3], ids=["RESP2", "RESP3"])
def options(request):
    """Without legacy responses, redis-py parses both protocols into the same objects."""
    return {"protocol": request.param, "legacy_responses": False}


@pytest.fixture
def client(node, options):
    with node.redis(decode_responses=True, **options) as made:
        made.flushall()
        yield made


@pytest.fixture
def index(client):
    fields = [
        TextField("name", phonetic_matcher="dm:en"),
        TagField("kind"),
        GeoShapeField("place", GeoShapeField.FLAT),
        VectorField("vector", "FLAT", {"TYPE": "FLOAT32", "DIM": 1, "DISTANCE_METRIC": "L2"}),
    ]
    made = client.ft("products")
    made.create_index(fields, definition=IndexDefinition(["product:"], filter="@kind != 'draft'", score_field="rank"))
    for number, (name, kind) in enumerate(PRODUCTS):
        values = {"name": name, "kind": kind, "rank": 0.5, "place": f"POINT({number} 0)", "vector": vector(number)}
        client.hset(f"product:{number}", mapping=values)
    return made


def vector(number):
    return struct.pack("<f", number)


def names(index, query, **parameters):
    return [one.name for one in index.search(query.return_fields("name"), parameters).docs]


def test_the_options_of_indexes_and_queries(index):
    assert sorted(index.tagvals("kind")) == ["home", "sport"]
    assert [one.score for one in index.search(Query("shoes").scorer("DOCSCORE").with_scores()).docs] == [0.5]
    assert names(index, Query("run").highlight(["name"], ["[", "]"])) == ["red [running] shoes"]
    assert names(index, Query("run").summarize(["name"], sep="…")) == ["red running shoes…"]
    assert names(index, Query("filip")) == ["couch by Philip"]
    assert names(index, Query("@place:[DISJOINT $shape]").dialect(3), shape="POINT(0 0)") == ["couch by Philip"]


def test_settings(client, options):
    timeout = str(options["protocol"] * 100_000)
    with pytest.deprecated_call():
        assert client.ft().config_set("TIMEOUT", timeout)
    with pytest.deprecated_call():
        assert client.ft().config_get("TIMEOUT") == {"TIMEOUT": timeout}
    assert client.config_get("search-timeout") == {"search-timeout": timeout}


def test_synonyms_and_spelling(index):
    index.synupdate("seats", False, "sofa", "couch")
    assert index.syndump() == {"sofa": ["seats"], "couch": ["seats"]}
    assert names(index, Query("sofa")) == ["couch by Philip"]
    assert (index.dict_add("words", "shoot", "other"), index.dict_del("words", "other")) == (2, 1)
    assert list(index.dict_dump("words")) == ["shoot"]
    corrections = index.spellcheck("shoos", distance=1, include="words")["shoos"]
    assert [(one["suggestion"], float(one["score"])) for one in corrections] == [("shoes", 0.5), ("shoot", 0)]


def test_explanations_and_profiles(index):
    assert index.explain("@kind:{home}").split() == ["TAG:@kind", "{", "home", "}"]
    found, profile = index.profile(Query("shoes").no_content())
    assert [one.id for one in found.docs] == ["product:0"]
    assert "Iterators profile" in str(profile.info)
    counted, profile = index.profile(AggregateRequest("*").group_by([], reducers.count().alias("n")), limited=True)
    assert counted.rows == [["n", "2"]]
    assert "Result processors profile" in str(profile.info)


@pytest.mark.filterwarnings("ignore:.*experimental")
def test_hybrid_queries(index):
    query = hybrid.HybridQuery(hybrid.HybridSearchQuery("shoes", "DOCSCORE"), hybrid.HybridVsimQuery("@vector", "$to"))
    linear = hybrid.CombineResultsMethod(hybrid.CombinationMethods.LINEAR, ALPHA=0.25, BETA=0.75)
    for method, scores in ((None, [1 / 61 + 1 / 62, 1 / 61]), (linear, [0.5, 0.75])):
        found = index.hybrid_search(query, method, params_substitution={"to": vector(1)})
        assert (found.total_results, found.warnings) == (2, [])
        by_key = sorted(found.results, key=lambda one: one["__key"])
        assert [float(one["__score"]) for one in by_key] == pytest.approx(scores)


def test_suggestions(client):
    search = client.ft()
    assert search.sugadd("cities", Suggestion("Berlin", 4, "DE"), Suggestion("Bergen", 6)) == 2
    search.sugadd("cities", Suggestion("Berlin", 6), increment=True)
    found = search.sugget("cities", "ber", with_scores=True, with_payloads=True)
    assert [(one.string, one.score, one.payload) for one in found] == [("Berlin", 5, "DE"), ("Bergen", 3, None)]
    assert [one.string for one in search.sugget("cities", "bur", fuzzy=True, num=1)] == ["Berlin"]
    assert (search.sugdel("cities", "Berlin"), search.suglen("cities"), search.sugget("cities", "berl")) == (1, 1, [])


def test_bloom_filters(client):
    bloom = client.bf()
    assert bloom.reserve("seen", 0.001, 1000, expansion=4)
    assert (bloom.add("seen", "a"), bloom.madd("seen", "a", "b"), bloom.card("seen")) == (True, [False, True], 2)
    assert (bloom.exists("seen", "a"), bloom.exists("seen", "c")) == (True, False)
    info = bloom.info("seen")
    assert (info.capacity, info.filterNum, info.insertedNum, info.expansionRate) == (1000, 1, 2, 4)

    assert bloom.insert("small", ["a"], capacity=1, error=0.001, noScale=True) == [True]
    assert bloom.info("small").expansionRate is None
    with pytest.raises(redis.ResponseError, match="filter is full"):
        bloom.add("small", "b")

    position, chunk = bloom.scandump("seen", 0)
    while position:
        bloom.loadchunk("copy", position, chunk)
        position, chunk = bloom.scandump("seen", position)
    assert bloom.mexists("copy", "a", "b", "c") == [True, True, False]
