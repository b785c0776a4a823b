"""GEOSHAPE."""

from random import Random

import numpy as np
import pytest
import shapely

from elastickv.redis_api.search.rows.content import open_content
from tests.kit.clients.searching import SearchClient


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
    shapes = {f"k{number}": random_shape(rng) for number in range(20)}
    for key, shape in shapes.items():
        sealing.run("HSET", key, "g", shape.wkt)
    await sealing.upkeep()
    for other in [shapely.box(-1, -1, 9, 9), *list(shapes.values())[:6], *(random_shape(rng) for _ in range(6))]:
        for relation in ("within", "contains", "intersects", "disjoint"):
            expected = [key for key, shape in shapes.items() if getattr(shape, relation)(other)]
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
        ("POLYGON((0 80, 120 80, -120 80, 0 80))", "pole"),
        pytest.param("POLYGON((" + "0 0," * 4096 + "0 0))", "4096 points", id="many points"),
        pytest.param("POLYGON((" + "0 0,99 9," * 9 + "0 0))", "1440 degrees", id="long outline"),
    ],
)
def test_an_invalid_shape_is_refused_in_a_query_and_reported_for_a_document(wkt, reason):
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA g GEOSHAPE SPHERICAL", f"HSET k g '{wkt}'")
    assert reason in client.info("Index Errors")[b"last indexing error"].decode()
    assert reason in client.refusal(f"FT.SEARCH index '@g:[WITHIN $s]' PARAMS 2 s '{wkt}'")


def test_a_job_can_pause_between_the_shapes_of_a_document():
    client, pauses = SearchClient.alone(), []
    client.do("FT.CREATE index SCHEMA g GEOSHAPE", "HSET k g 'POLYGON((0 0, 170 0, 170 60, 0 60, 0 0))'")
    db, definition = client.databases.numbered[0], client.state.indexes.all[0].definition
    content = open_content(db, definition, db.physical(b"k"))
    db.view.pause_with(lambda: pauses.append(True))
    assert content.part(definition.by_name[b"g"])
    assert pauses


def test_the_coordinate_system_may_follow_the_keyword_that_node_redis_sends():
    client = SearchClient.alone()
    assert "COORD_SYSTEM must be one of" in client.refusal("FT.CREATE index SCHEMA g GEOSHAPE COORD_SYSTEM ROUND")
    client.do("FT.CREATE index SCHEMA flat GEOSHAPE COORD_SYSTEM FLAT round GEOSHAPE coord_system TAG")
    client.do("HSET a round 'POINT(500 0)'", "HSET b flat 'POINT(500 0)' coord_system x")
    assert client.info("Index Errors")[b"last indexing error key"] == b"a"
