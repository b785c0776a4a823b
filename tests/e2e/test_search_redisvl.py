"""RedisVL, and langchain-redis on top of it, work through a follower, while the leader is killed.

The libraries are imported late, because that takes seconds, also in runs that only collect this file.
"""

import datetime
import warnings

import pytest

from tests.kit.clients.embeddings import DIMENSIONS, cosine_distance, embed, embed_all
from tests.kit.clusters.lost_leader import empty_follower, steps_around_a_failover
from tests.kit.eventually import wait_until

NEW_YEAR = datetime.datetime(2024, 1, 1, tzinfo=datetime.UTC)
BERLIN, POTSDAM, PARIS = "13.40,52.52", "13.06,52.40", "2.35,48.86"
PRODUCTS = {
    "boots": {"text": "red boots", "brand": "A & B", "price": 80, "shop": BERLIN, "added": NEW_YEAR.timestamp()},
    "shoes": {"text": "red running shoes", "brand": "acme", "price": 50, "shop": POTSDAM, "added": 0},
    "socks": {"text": "blue socks to run far", "brand": "acme-kids", "price": 5, "shop": PARIS, "added": 0},
    "hat": {"text": "green hat", "price": 20, "shop": PARIS, "added": 0},
}

both_storages = pytest.mark.parametrize("storage", ["hash", "json"])


@pytest.fixture(scope="module")
def cluster(make_shared_cluster):
    return make_shared_cluster(3)


@pytest.fixture
def follower(cluster):
    return empty_follower(cluster)


@pytest.fixture
def url(follower):
    return f"redis://{follower.redis_address}"


@pytest.fixture
def vectorizer():
    from redisvl.utils.vectorize import CustomVectorizer

    return CustomVectorizer(embed, embed_all)


def schema(storage, algorithm="flat", datatype="float32"):
    vector = {"dims": DIMENSIONS, "algorithm": algorithm, "datatype": datatype, "distance_metric": "cosine"}
    fields = [
        {"name": "name", "type": "tag", "attrs": {"case_sensitive": True}},
        {"name": "text", "type": "text", "attrs": {"weight": 2, "sortable": True, "unf": True}},
        {"name": "brand", "type": "tag", "attrs": {"index_missing": True, "separator": "|"}},
        {"name": "price", "type": "numeric", "attrs": {"sortable": True}},
        {"name": "added", "type": "numeric"},
        {"name": "shop", "type": "geo"},
        {"name": "vector", "type": "vector", "attrs": vector},
        {"name": "of_name", "type": "vector", "attrs": vector},
    ]
    return {"index": {"name": "products", "prefix": "product", "storage_type": storage}, "fields": fields}


def records(products, storage, datatype="float32"):
    from redisvl.redis.utils import array_to_buffer

    def stored(text):
        return array_to_buffer(embed(text), datatype) if storage == "hash" else embed(text)

    return [
        {"name": name, "vector": stored(one["text"]), "of_name": stored(name), **one} for name, one in products.items()
    ]


@pytest.fixture
def index(url, storage):
    from redisvl.index import SearchIndex

    with SearchIndex.from_dict(schema(storage), redis_url=url) as made:
        made.create()
        made.load(records(PRODUCTS, storage), id_field="name")
        yield made


def names(results):
    return [result["name"] for result in results]


def nearest(text, count, **options):
    from redisvl.query import VectorQuery

    return VectorQuery(embed(text), "vector", ["name"], num_results=count, **options)


@both_storages
def test_filters(index):
    from redisvl.query import CountQuery, FilterQuery
    from redisvl.query.filter import Geo, GeoRadius, Num, Tag, Text, Timestamp

    for condition, by_price in [
        (Tag("brand") == "a & b", ["boots"]),
        (Tag("brand") == ["acme", "acme-kids"], ["socks", "shoes"]),
        (Tag("brand") != "acme", ["socks", "hat", "boots"]),
        (Tag("brand") % "acme*", ["socks", "shoes"]),
        (Tag("brand").is_missing(), ["hat"]),
        (Tag("name") == "Hat", []),
        (Num("price") == 50, ["shoes"]),
        (Num("price") != 50, ["socks", "hat", "boots"]),
        (Num("price") > 50, ["boots"]),
        (Num("price") <= 20, ["socks", "hat"]),
        (Num("price").between(5, 80, inclusive="right"), ["hat", "shoes", "boots"]),
        (Text("text") == "running shoes", ["shoes"]),
        (Text("text") != "red", ["socks", "hat"]),
        (Text("text") % "runs", ["socks", "shoes"]),
        (Text("text") % "bo*|*cks", ["socks", "boots"]),
        (Text("text") % "%gren%", ["hat"]),
        (Geo("shop") == GeoRadius(13.4, 52.5, 40, "km"), ["shoes", "boots"]),
        (Geo("shop") != GeoRadius(13.4, 52.5, 10, "km"), ["socks", "hat", "shoes"]),
        (Timestamp("added") == NEW_YEAR.date(), ["boots"]),
        (Timestamp("added") < NEW_YEAR, ["socks", "hat", "shoes"]),
        (((Text("text") % "red") & (Num("price") < 60)) | Tag("brand").is_missing(), ["hat", "shoes"]),
    ]:
        assert names(index.query(FilterQuery(condition, ["name"], sort_by="price"))) == by_price, str(condition)
        assert index.query(CountQuery(condition)) == len(by_price), str(condition)
        assert set(names(index.query(nearest("red", 10, filter_expression=condition)))) == set(by_price), str(condition)


@both_storages
def test_queries(index):
    from redisvl.query import FilterQuery, TextQuery, VectorRangeQuery
    from redisvl.query.filter import Num

    found = index.query(nearest("red shoes", 2))
    assert names(found) == ["shoes", "boots"]
    assert float(found[1]["vector_distance"]) == pytest.approx(cosine_distance("red shoes", "red boots"), abs=1e-5)
    assert names(index.query(nearest("red boots", 2, sort_by="price"))) == ["shoes", "boots"]
    near = VectorRangeQuery(embed("red shoes"), "vector", ["name"], distance_threshold=0.7)
    assert names(index.query(near)) == ["shoes", "boots"]
    near.set_filter(Num("price") > 60)
    assert names(index.query(near)) == ["boots"]

    words = {"text_field_name": "text", "return_fields": ["name"], "stopwords": None}
    assert names(index.query(TextQuery("red running", **words))) == ["shoes", "socks", "boots"]
    assert names(index.query(TextQuery("red socks", text_weights={"red": 9}, **words))) == ["boots", "shoes", "socks"]
    pages = index.paginate(FilterQuery(return_fields=["name"], sort_by=("text", "DESC")), page_size=3)
    assert list(map(names, pages)) == [["shoes", "boots", "hat"], ["socks"]]
    assert list(map(names, index.batch_query([nearest("hat", 1), nearest("socks", 1)]))) == [["hat"], ["socks"]]


@both_storages
def test_aggregations(index):
    from redis.commands.search import reducers
    from redisvl.query import AggregateHybridQuery, AggregationQuery, CountQuery, MultiVectorQuery, Vector
    from redisvl.query.filter import Num, Text

    for alpha, first in ((0.1, "hat"), (0.99, "socks")):
        options = {"alpha": alpha, "return_fields": ["name"], "stopwords": None}
        found = index.query(AggregateHybridQuery("hat", "text", embed("blue socks"), "vector", **options))
        assert (len(found), found[0]["name"]) == (4, first)
    vectors = [
        Vector(vector=embed("red"), field_name="vector", weight=0.3),
        Vector(vector=embed("shoes"), field_name="of_name"),
    ]
    assert names(index.query(MultiVectorQuery(vectors, ["name"], num_results=2))) == ["shoes", "boots"]
    total = AggregationQuery("@price:[10 +inf]").group_by([], reducers.sum("price").alias("total"))
    assert index.aggregate(total).rows == [[b"total", b"150"]]

    index.update_by_filter(Text("text") % "red", {"price": 1}, batch_size=1)  # reads with a cursor
    assert index.query(CountQuery(Num("price") == 1)) == 2


@pytest.mark.parametrize(
    ("storage", "algorithm", "datatype"), [("hash", "hnsw", "bfloat16"), ("json", "flat", "float64")]
)
def test_an_index_is_used_during_a_failover_and_opened_at_another_node(
    cluster, follower, url, storage, algorithm, datatype
):
    from redisvl.index import SearchIndex
    from redisvl.query import CountQuery

    with SearchIndex.from_dict(schema(storage, algorithm, datatype), redis_url=url) as index:
        assert not index.exists()
        index.create()
        for step in steps_around_a_failover(cluster):
            notes = {f"{step}-{each}": {"text": f"step{step} note{each}"} for each in range(101)}
            index.load(records(notes, storage, datatype), id_field="name")
            assert index.drop_documents(f"{step}-0") == 1
            assert names(index.query(nearest(f"step{step} note0", 1, dtype=datatype))) != [f"{step}-0"]
            assert names(index.query(nearest(f"step0 note{step + 1}", 1, dtype=datatype))) == [f"0-{step + 1}"]
            assert index.query(CountQuery("*")) == 100 * (step + 1)
        wait_until(lambda: index.info()["segments"], "the first notes are sealed")

    other = next(node for node in cluster.running if node is not follower)
    with SearchIndex.from_existing("products", redis_url=f"redis://{other.redis_address}") as opened:
        assert opened.schema.index == index.schema.index
        assert {name: field.attrs for name, field in opened.schema.fields.items()} == {
            name: field.attrs for name, field in index.schema.fields.items()
        }
        assert (opened.listall(), opened.info()["num_docs"]) == (["products"], 100 * (step + 1))
        assert names(opened.query(nearest("step1 note7", 1, dtype=datatype))) == ["1-7"]
        opened.delete(drop=True)
        assert (opened.exists(), opened.client.dbsize()) == (False, 0)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*experimental")
@both_storages
def test_hybrid_queries_during_a_failover(cluster, index, storage):
    from redisvl.query import HybridQuery
    from redisvl.query.filter import Num

    def hybrid(text, meaning, **options):
        query = HybridQuery(text, "text", embed(meaning), "vector", return_fields=["name"], stopwords=None, **options)
        return index.query(query)

    scores = {"yield_text_score_as": "words", "yield_vsim_score_as": "near", "yield_combined_score_as": "both"}
    for alpha, first in ((0.9, "hat"), (0.01, "socks")):
        found = hybrid("hat", "blue socks", combination_method="LINEAR", linear_alpha=alpha, **scores)
        assert (len(found), found[0]["name"]) == (4, first)
        words, near, both = (float(found[names(found).index("hat")][name]) for name in scores.values())
        assert near == pytest.approx(1 - cosine_distance("blue socks", "green hat") / 2, abs=1e-5)
        assert both == pytest.approx(alpha * words + (1 - alpha) * near)
    assert names(
        hybrid("red", "red shoes", vector_search_method="KNN", num_results=2, filter_expression=Num("price") > 60)
    ) == ["boots"]
    assert names(hybrid("hat", "green hat", vector_search_method="RANGE", range_radius=0.1))[0] == "hat"

    for step in steps_around_a_failover(cluster):
        index.load(records({f"note{step}": {"text": f"w{step} x{step}"}}, storage), id_field="name")
        for each in (0, step):
            best = hybrid(f"w{each}", f"w{each} x{each}", combination_method="RRF", **scores)[0]
            assert (best["name"], float(best["both"])) == (f"note{each}", pytest.approx(2 / 61))


async def test_the_asynchronous_index(url):
    from redisvl.index import AsyncSearchIndex

    async with AsyncSearchIndex.from_dict(schema("hash"), redis_url=url) as index:
        await index.load(records(PRODUCTS, "hash"), id_field="name")
        await index.create()
        assert names(await index.query(nearest("red shoes", 2))) == ["shoes", "boots"]
        assert await index.clear() == 4
        assert await index.query(nearest("red shoes", 2)) == []


def test_the_semantic_cache_the_router_and_the_message_history(cluster, follower, vectorizer):
    from redisvl.extensions.cache.llm import SemanticCache
    from redisvl.extensions.message_history import SemanticMessageHistory
    from redisvl.extensions.router import Route, SemanticRouter
    from redisvl.query.filter import Tag

    with follower.redis(protocol=2) as client:
        common = {"vectorizer": vectorizer, "redis_client": client}
        cache = SemanticCache("answers", 0.2, filterable_fields=[{"name": "user", "type": "tag"}], **common)
        history = SemanticMessageHistory("chat", distance_threshold=0.1, **common)
        router = SemanticRouter("topics", [Route(name="pets", references=["cats", "dogs"])], **common)

        def answers(prompt, user):
            return [hit["response"] for hit in cache.check(prompt, filter_expression=Tag("user") == user)]

        for step in steps_around_a_failover(cluster):
            assert answers(f"what is w{step} x{step} please", "anna") == []
            cache.store(f"what is w{step} x{step}", f"answer {step}", filters={"user": "anna"})
            assert answers(f"what is w{step} x{step} please", "anna") == [f"answer {step}"]
            history.add_message({"role": "user", "content": f"message {step}"})
            assert history.get_relevant(f"message {step}", as_text=True) == [f"message {step}"]
            router.add_route(Route(name=f"topic {step}", references=[f"w{step}"]))
            assert router(f"about w{step}").name == f"topic {step}"

        assert answers("what is w0 x0", "bob") == []
        assert history.get_recent(2, as_text=True) == [f"message {step - 1}", f"message {step}"]
        assert (router("my dogs").name, router("weather").name) == ("pets", None)
        cache.store("the time", "noon", filters={"user": "bob"}, ttl=1)
        wait_until(lambda: not answers("the time", "bob"), "the answer has expired")


@both_storages
def test_langchain(cluster, follower, storage):
    from langchain_core.embeddings import Embeddings
    from langchain_core.outputs import Generation
    from langchain_redis import RedisChatMessageHistory, RedisSemanticCache, RedisVectorStore
    from redisvl.query.filter import Num

    class Words(Embeddings):
        embed_query, embed_documents = staticmethod(embed), staticmethod(embed_all)

    def texts(documents):
        return [document.page_content for document in documents]

    with follower.redis(protocol=2) as client:
        prices = [{"name": "price", "type": "numeric"}]
        store = RedisVectorStore(
            Words(), index_name="shop", storage_type=storage, metadata_schema=prices, redis_client=client
        )
        cache = RedisSemanticCache(Words(), distance_threshold=0.1, redis_client=client)
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            history = RedisChatMessageHistory("anna-1", redis_client=client)
        products = PRODUCTS.values()
        store.add_texts(
            [one["text"] for one in products], [{"price": one["price"]} for one in products], keys=list(PRODUCTS)
        )
        for step in steps_around_a_failover(cluster):
            store.add_texts([f"note {step}"], [{"price": 0}])
            assert texts(store.similarity_search(f"note {step}", k=1)) == [f"note {step}"]
            assert cache.lookup(f"question {step}", "model") is None
            cache.update(f"question {step}", "model", [Generation(text=f"answer {step}")])
            assert [one.text for one in cache.lookup(f"Question {step}?", "model")] == [f"answer {step}"]
            history.add_user_message(f"message {step}")

        assert [message.content for message in history.messages] == [f"message {each}" for each in range(step + 1)]
        assert [one["content"] for one in history.search_messages("2")] == ["message 2"]
        ((document, distance),) = store.similarity_search_with_score("red shoes", k=1, filter=Num("price") > 60)
        assert (document.page_content, float(document.metadata["price"])) == ("red boots", 80)
        assert distance == pytest.approx(cosine_distance("red shoes", "red boots"), abs=1e-5)
        assert texts(store.max_marginal_relevance_search("red shoes", k=2, fetch_k=2)) == [
            "red running shoes",
            "red boots",
        ]
        assert texts(store.get_by_ids(["hat"])) == ["green hat"]
        store.delete(["shoes"])
        assert texts(store.similarity_search("red shoes", k=1)) == ["red boots"]
