"""GEOSHAPE."""

import asyncio
import threading
from random import Random

import numpy as np
import pytest
import shapely

from elastickv.kv.views.view import Reader
from elastickv.redis_api.search.analysis import shapes
from elastickv.redis_api.search.rows.content import open_content
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clients.searching import SearchClient
from tests.kit.clients.socket_client import connected
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually


def related(client, relation, wkt):
    return client.keys(f"@g:[{relation} $shape]", "PARAMS", 2, "shape", wkt)


def random_shape(rng):
    while True:
        points = [(rng.randrange(7), rng.randrange(7)) for _ in range(rng.choice([1, 3, 8]))]
        if (hull := shapely.MultiPoint(points).convex_hull).geom_type != "LineString":
            return hull


async def test_the_boxes_of_the_index_change_no_answer(sealing):
    rng = Random(1)
    sealing.do("FT.CREATE index SCHEMA g GEOSHAPE FLAT tag TAG", "HSET without tag x")
    stored = {f"k{number}": random_shape(rng) for number in range(20)}
    for key, shape in stored.items():
        sealing.run("HSET", key, "g", shape.wkt)
    await sealing.upkeep()
    for other in [shapely.box(-1, -1, 9, 9), *list(stored.values())[:6], *(random_shape(rng) for _ in range(6))]:
        for relation in ("within", "contains", "intersects", "disjoint"):
            expected = [key for key, shape in stored.items() if getattr(shape, relation)(other)]
            assert related(sealing, relation, other.wkt).split() == expected


@pytest.mark.parametrize("middle", [0, 180, -170])
def test_edges_on_the_sphere_are_great_circles(middle):
    """A point is within a triangle if its vector is a positive combination of the vectors of the corners."""
    rng, client = Random(middle), SearchClient.alone()

    def vector(point):
        longitude, latitude = np.radians(point)
        return np.cos(latitude) * np.cos(longitude), np.cos(latitude) * np.sin(longitude), np.sin(latitude)

    points = [((middle + rng.uniform(-60, 60) + 180) % 360 - 180, rng.uniform(-30, 80)) for _ in range(130)]
    client.do("FT.CREATE index SCHEMA g GEOSHAPE")
    for number, (x, y) in enumerate(points[:100]):
        client.run("HSET", number, "g", f"point ({x} {y})\n")
    for start in range(100, 130, 3):
        corners = points[start : start + 3]
        factors = np.linalg.solve(np.transpose([*map(vector, corners)]), np.transpose([*map(vector, points[:100])]))
        inside = (factors > 0).all(axis=0).nonzero()[0]
        assert related(client, "WITHIN", shapely.Polygon(corners).wkt) == " ".join(map(str, inside))


@pytest.mark.parametrize("direction", [-np.inf, np.inf])
async def test_no_answer_depends_on_the_cpu_that_has_computed_the_boxes(sealing, monkeypatch, direction):
    """The last bit of np.arctan differs between CPUs."""
    rng, arctan = Random(1), np.arctan
    corners = [(round(rng.uniform(-170, 170), 2), round(rng.uniform(-70, 70), 2)) for _ in range(8)]
    rectangles = [shapely.box(x, y, x + 1, y + 1).wkt for x, y in corners]
    sealing.do("FT.CREATE index SCHEMA g GEOSHAPE")
    with monkeypatch.context() as other_cpu:
        other_cpu.setattr(np, "arctan", lambda values: np.nextafter(arctan(values), direction))
        for number, wkt in enumerate(rectangles):
            sealing.run("HSET", number, "g", wkt)
    await sealing.upkeep()
    for number, wkt in enumerate(rectangles):
        assert {related(sealing, relation, wkt) for relation in ("WITHIN", "CONTAINS", "INTERSECTS")} == {str(number)}


def test_the_margin_of_the_boxes_changes_no_answer_for_tiny_shapes():
    client, inner, outer = SearchClient.alone(), shapely.box(2e-8, 2e-8, 3e-8, 3e-8), shapely.box(0, 0, 9e-8, 9e-8)
    client.do("FT.CREATE index SCHEMA g GEOSHAPE", f"HSET inner g '{inner.wkt}'", "HSET beside g 'POINT(1e-7 0)'")
    assert [related(client, relation, outer.wkt) for relation in ("WITHIN", "CONTAINS", "DISJOINT")] == [
        "inner",
        "",
        "beside",
    ]


def circle(middle, radius):
    """A polygon with the most points, and all the digits that Shapely writes."""
    angles = np.linspace(0, 2 * np.pi, shapes.MAX_POINTS - 1, endpoint=False)
    polygon = shapely.Polygon(middle + radius * np.transpose([np.cos(angles), np.sin(angles)]))
    return shapely.to_wkt(polygon, rounding_precision=16, trim=False)


@pytest.mark.parametrize(("system", "middle", "radius"), [("SPHERICAL", -50, 1), ("FLAT", -5e14, 1e14)])
def test_a_shape_with_few_enough_points_is_indexed_however_many_digits_they_have(system, middle, radius):
    client, wkt, THRESHOLDS.shape_points = SearchClient.alone(), circle(middle, radius), 10**9
    client.do(f"FT.CREATE index SCHEMA g GEOSHAPE {system}")
    client.run("HSET", "k", "g", wkt)
    assert len(wkt) > 128 << 10
    assert related(client, "CONTAINS", f"POINT({middle} {middle})") == related(client, "WITHIN", wkt) == "k"


def test_a_polygon_with_a_hole_may_cross_the_180th_meridian():
    client = SearchClient.alone()
    client.do("FT.CREATE index ON JSON SCHEMA $.g AS g GEOSHAPE")
    ring = "POLYGON((170 -9, -170 -9, -170 9, 170 9, 170 -9), (-175 -1, -175 1, -173 1, -173 -1, -175 -1))"
    client.run("JSON.SET", "k", "$", f'{{"g": "{ring}"}}')
    assert [related(client, "CONTAINS", f"POINT({x} 0)") for x in (175, -178, -174, 0)] == ["k", "k", "", ""]
    assert related(client, "WITHIN", ring) == "k"


@pytest.mark.parametrize(
    ("wkt", "reason"),
    [
        ("LINESTRING(0 0, 1 1)", "expected POINT"),
        ("POINT(1 2 3)", "expected POINT"),
        ("POINT(1 91)", "GEOSHAPE FLAT"),
        ("POINT(1e999 1)", "beyond"),
        ("POLYGON((0 0, 1 1, 1 0, 0 1))", "closed"),
        ("POLYGON((0 0, 1 1, 1 0, 0 1, 0 0))", "Self-intersection"),
    ],
)
def test_an_invalid_shape_is_refused_in_a_query_and_reported_for_a_document(wkt, reason):
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA g GEOSHAPE SPHERICAL", f"HSET k g '{wkt}'")
    assert reason in client.info("Index Errors")[b"last indexing error"].decode()
    assert reason in client.refusal(f"FT.SEARCH index '@g:[WITHIN $s]' PARAMS 2 s '{wkt}'")


@pytest.mark.parametrize(
    ("system", "wkt", "reason"),
    [
        ("SPHERICAL", "POLYGON((0 80, 120 80, -120 80, 0 80))", "pole"),
        ("FLAT", "POINT(1e16 0)", "beyond 1e+15"),
        pytest.param("FLAT", "POLYGON((" + "0 0," * 4096 + "0 0))", "4096 points", id="many points"),
        pytest.param("SPHERICAL", "POLYGON((" + "0 0,99 9," * 9 + "0 0))", "1440 degrees", id="long outline"),
    ],
)
async def test_a_shape_beyond_a_limit_is_refused_in_a_query_and_in_a_document(node, system, wkt, reason):
    client = SearchClient(node)
    client.do(f"FT.CREATE index SCHEMA g GEOSHAPE {system}")
    assert reason in await client.refusal_of_job("HSET", "k", "g", wkt)
    assert client.do("EXISTS k") == 0
    assert reason in client.refusal(f"FT.SEARCH index '@g:[WITHIN $s]' PARAMS 2 s '{wkt}'")


def test_a_job_can_pause_between_the_shapes_of_a_document():
    client, pauses = SearchClient.alone(), []
    client.do("FT.CREATE index SCHEMA g GEOSHAPE", "HSET k g 'POLYGON((0 0, 170 0, 170 60, 0 60, 0 0))'")
    db, definition = client.databases.numbered[0], client.state.indexes.all[0].definition
    content = open_content(db, definition, db.physical(b"k"))
    db.view.read_as(Reader(lambda: pauses.append(True)))
    assert content.part(definition.by_name[b"g"])
    assert pauses


def test_the_coordinate_system_may_follow_the_keyword_that_node_redis_sends():
    client = SearchClient.alone()
    assert "COORD_SYSTEM must be one of" in client.refusal("FT.CREATE index SCHEMA g GEOSHAPE COORD_SYSTEM ROUND")
    client.do("FT.CREATE index SCHEMA flat GEOSHAPE COORD_SYSTEM FLAT round GEOSHAPE coord_system TAG")
    client.do("HSET a round 'POINT(500 0)'", "HSET b flat 'POINT(500 0)' coord_system x")
    assert client.info("Index Errors")[b"last indexing error key"] == b"a"


def star(corners, radius=1.0):
    angles = np.linspace(0, 2 * np.pi, corners, endpoint=False)
    radii = radius * np.resize([1, 0.5], corners)
    return shapely.Polygon(np.transpose([radii * np.cos(angles), radii * np.sin(angles)]).round(6)).wkt


@pytest.mark.parametrize("west", [-180, -175, 20, 170, 175.5, 180])
@pytest.mark.parametrize("direction", [1, -1])
def test_the_bounds_of_a_row_are_those_of_the_shape_that_is_cut_at_the_180th_meridian(west, direction):
    east = (west + direction * 10 + 180) % 360 - 180
    wkt, view = f"POLYGON(({west} 1, {east} 5, {east} 40, {west} 1))".encode(), SearchClient.alone().store.view
    assert shapes.bounds_of(view, wkt, b"SPHERICAL") == shapes.parse_shape(view, wkt, b"SPHERICAL").bounds


@pytest.fixture
def checks(monkeypatch):
    """The threads that have checked a shape. A check off the event loop waits while `may_end` is clear."""

    class Checks(list):
        may_end = threading.Event()

    checks, is_valid = Checks(), shapely.is_valid

    def check(shape):
        checks.append(threading.current_thread())
        assert checks[-1] is threading.main_thread() or checks.may_end.wait(20)
        return is_valid(shape)

    monkeypatch.setattr(shapely, "is_valid", check)
    checks.may_end.set()
    yield checks
    checks.may_end.set()


@pytest.mark.parametrize(
    ("command", "reply"),
    [
        (["HSET", "new", "g", star(200)], 1),
        (["EVAL", "return redis.call('HSET', 'new', 'g', ARGV[1])", 0, star(200)], 1),
        (["FT.SEARCH", "index", "@g:[WITHIN $s]", "NOCONTENT", "PARAMS", 2, "s", star(200, 3)], [1, b"old"]),
        (["FT.SEARCH", "index", "@g:[CONTAINS $s]", "NOCONTENT", "PARAMS", 2, "s", "POINT(0 0)"], [1, b"old"]),
    ],
    ids=["a write", "a script", "a query", "a document that is compared"],
)
async def test_other_clients_go_on_while_a_large_shape_is_checked(checks, command, reply):
    async with RedisNode(request_timeout=20) as node, connected(node.port) as client, connected(node.port) as other:
        await client.call(*TURN_ON_MODULES)
        await client.call("CONFIG", "SET", "search-default-dialect", 2)
        await client.call("FT.CREATE", "index", "SCHEMA", "g", "GEOSHAPE")
        await client.call("HSET", "old", "g", star(200))
        checks.clear()
        checks.may_end.clear()
        waiting = asyncio.ensure_future(client.call(*command))
        await eventually(lambda: any(thread is not threading.main_thread() for thread in checks))
        await other.ask("EXISTS old new", ":1")
        assert not waiting.done()
        checks.may_end.set()
        assert await waiting == reply


async def test_a_search_times_out_while_its_shape_is_checked_and_an_invalid_shape_is_refused(checks):
    async with RedisNode(request_timeout=20) as node, connected(node.port) as client:
        await client.call(*TURN_ON_MODULES)
        await client.call("FT.CREATE", "index", "SCHEMA", "g", "GEOSHAPE", "FLAT")
        search = ["FT.SEARCH", "index", "@g:[WITHIN $s]", "DIALECT", 2, "PARAMS", 2, "s"]
        assert "Self-intersection" in str(await client.call(*search, star(1100).replace(", ", ", -9 0, ", 1)))
        checks.may_end.clear()
        assert "imeout" in str(await client.call(*search, star(1100), "TIMEOUT", 50))
        assert node.server.state.jobs.idle


async def test_the_expiry_of_a_field_checks_no_shape_again_and_ends_with_its_time(node, checks):
    client = SearchClient(node)
    client.do("FT.CREATE index SCHEMA g GEOSHAPE tag TAG")
    for number in range(30):
        client.do(f"HSET k{number} g '{star(8)}' tag t", f"HPEXPIRE k{number} 10 FIELDS 1 tag")
    client.do("HSET invalid g 'POLYGON((0 0, 1 1, 1 0, 0 1, 0 0))' tag t", "HPEXPIRE invalid 10 FIELDS 1 tag")
    checks.clear()
    node.store.clock.advance(1)
    node.store.clock.step_ns = THRESHOLDS.background_step_ns // 10
    steps = 0
    while await node.server.housekeeping.expire(1000):
        steps += 1
    assert steps > 3
    assert len(checks) == 1
    node.store.clock.step_ns = 0
    assert client.keys("@tag:{t}") == ""
    assert len(related(client, "CONTAINS", "POINT(0.1 0.1)").split()) == 30
