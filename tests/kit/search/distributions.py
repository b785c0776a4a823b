"""Vectors that are not centred on the origin, or not spread evenly."""

import numpy as np


def _normal(rng, count):
    return rng.normal(size=(count, 128))


def _unequal_norms(rng, count):
    return _normal(rng, count) * rng.lognormal(size=(count, 1))


DISTRIBUTIONS = {
    "centred": ("L2", _normal),
    "places in one city": ("L2", lambda rng, count: rng.normal((52.52, 13.4), 0.05, (count, 2))),
    "colours": ("L2", lambda rng, count: rng.uniform(0, 255, (count, 3))),
    "no negative numbers": ("L2", lambda rng, count: abs(_normal(rng, count))),
    "moved by ten deviations": ("L2", lambda rng, count: _normal(rng, count) + 10),
    "moved by ten deviations, cosine": ("COSINE", lambda rng, count: _normal(rng, count) + 10),
    "ten tight clusters": (
        "L2",
        lambda rng, count: _normal(rng, 10)[rng.integers(10, size=count)] + _normal(rng, count) / 10,
    ),
    "a drifting centre": ("L2", lambda rng, count: _normal(rng, count) + np.linspace(0, 10, count)[:, None]),
    "one large number": ("COSINE", lambda rng, count: _normal(rng, count) + 1 + 100 * np.eye(128)[0]),
    "unequal norms": ("L2", _unequal_norms),
    "unequal norms, inner product": ("IP", _unequal_norms),
}


def draw(name, documents, queries):
    """Return the metric, the vectors of the documents in the order of their writes, and vectors to search for."""
    metric, make = DISTRIBUTIONS[name]
    rng = np.random.default_rng(1)
    vectors = make(rng, documents + queries).astype(np.float32)
    chosen = rng.choice(len(vectors), queries, replace=False)
    return metric, np.delete(vectors, chosen, axis=0), vectors[chosen]


def nearest_keys(metric, vectors, query, count=10):
    vectors, query = vectors.astype(float), query.astype(float)
    if metric == "L2":
        distances = ((vectors - query) ** 2).sum(axis=1)
    else:
        distances = -(vectors @ query) / (np.linalg.norm(vectors, axis=1) if metric == "COSINE" else 1)
    return set(distances.argsort()[:count].tolist())
