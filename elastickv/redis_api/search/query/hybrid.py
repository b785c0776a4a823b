"""Reads the clauses SEARCH, VSIM and COMBINE of FT.HYBRID. The steps that follow them are those of an aggregation."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.query.conditions import near_vector, set_vector_option
from elastickv.redis_api.search.query.nodes import VectorQuery
from elastickv.redis_api.search.query.options import SCORE, SCORERS, QueryOptions
from elastickv.redis_api.search.schema.arguments import Arguments, shown
from elastickv.redis_api.search.schema.definition import VECTOR, Definition
from elastickv.redis_api.search.schema.syntax import MAX_WEIGHT

MAX_WINDOW: Final = 10_000
_YIELD: Final = b"YIELD_SCORE_AS"
_MAX_CLAUSE_WORDS: Final = 16


@dataclass(slots=True)
class VectorClause:
    field_name: bytes
    vector: bytes
    """A parameter such as `$vector`, or the vector itself."""
    count: int = 10
    radius: float | None = None
    """Set by RANGE, which has no `count`."""
    filter: bytes = b"*"
    tuning: dict[bytes, bytes] = field(default_factory=dict)
    score_name: bytes = b""

    def near(self, definition: Definition, parameters: dict[bytes, bytes]) -> VectorQuery:
        vector_field, vector = definition.by_name.get(self.field_name), self.vector
        if vector_field is None or vector_field.type != VECTOR:
            raise RedisError(b"ERR VSIM needs a VECTOR field, not %b" % shown(self.field_name))
        if vector.startswith(b"$") and vector[1:] in parameters:
            vector = parameters[vector[1:]]
        elif vector.startswith(b"$") and vector[1:].replace(b"_", b"").isalnum():
            raise RedisError(b"ERR No such parameter %b in PARAMS" % shown(vector[1:]))
        near = near_vector(vector_field, vector)
        for option, value in self.tuning.items():
            set_vector_option(near, option, value)
        return near


@dataclass(slots=True)
class Hybrid:
    text: bytes
    text_score_name: bytes
    vectors: VectorClause
    is_linear: bool = False
    """Whether the method is LINEAR instead of reciprocal rank fusion."""
    window: int = 20
    """So many of the best results of each search are fused."""
    constant: float = 60.0
    alpha: float = 0.3
    beta: float = 0.7
    """The weights of the text score and of the similarity."""
    score_name: bytes = SCORE

    @property
    def score_names(self) -> list[bytes]:
        return list(filter(None, (self.text_score_name, self.vectors.score_name, self.score_name)))


def read_hybrid(arguments: Arguments, options: QueryOptions) -> Hybrid:
    if not arguments.accept(b"SEARCH"):
        raise RedisError(b"ERR FT.HYBRID needs SEARCH and a query after the name of the index")
    text, score_name = arguments.value(b"SEARCH"), b""
    while (option := arguments.keyword()) != b"VSIM":
        if option == b"SCORER":
            options.scorer = arguments.choice(option, SCORERS)
        elif option == _YIELD:
            score_name = arguments.value(option)
        else:
            raise RedisError(b"ERR FT.HYBRID needs VSIM @field $vector after the query, SCORER and YIELD_SCORE_AS")
    hybrid = Hybrid(text, score_name, _read_vector_clause(arguments))
    if arguments.accept(b"COMBINE"):
        _read_combination(hybrid, arguments)
    return hybrid


def _read_vector_clause(arguments: Arguments) -> VectorClause:
    clause = VectorClause(arguments.value(b"VSIM").removeprefix(b"@"), arguments.value(b"VSIM"))
    if arguments.peek() in (b"KNN", b"RANGE"):
        method = arguments.keyword()
        _read_method(clause, method, Arguments(arguments.counted(method, _MAX_CLAUSE_WORDS)))
    allowed = {_YIELD, b"FILTER"}  # a second FILTER is a step
    while arguments.peek() in allowed:
        allowed.remove(option := arguments.keyword())
        if option == _YIELD:
            clause.score_name = arguments.value(option)
        else:
            _read_filter(clause, arguments)
    return clause


def _read_method(clause: VectorClause, method: bytes, words: Arguments) -> None:
    while words:
        option = words.keyword()
        if (method, option) == (b"KNN", b"K"):
            clause.count = words.integer(option, 1)
        elif (method, option) == (b"RANGE", b"RADIUS"):
            clause.radius = words.real(option, 0, math.inf)
        elif option == _YIELD:
            clause.score_name = words.value(option)
        elif option in (b"EF_RUNTIME", b"SHARD_K_RATIO", b"EPSILON"):
            clause.tuning[option] = words.value(option)
        else:
            raise words.unknown(b"in " + method)
    if method == b"RANGE" and clause.radius is None:
        raise RedisError(b"ERR RANGE needs a RADIUS")


def _read_filter(clause: VectorClause, arguments: Arguments) -> None:
    """Newer clients send the number of the words first."""
    words = Arguments(arguments.counted(b"FILTER", _MAX_CLAUSE_WORDS)) if arguments.peek().isdigit() else arguments
    clause.filter = words.value(b"FILTER")
    if words.accept(b"POLICY"):
        words.choice(b"POLICY", (b"ADHOC", b"ADHOC_BF", b"BATCHES"))
    if words.accept(b"BATCH_SIZE"):
        words.integer(b"BATCH_SIZE", 1)
    if words is not arguments and words.keyword():
        raise words.unknown(b"in FILTER")


def _read_combination(hybrid: Hybrid, arguments: Arguments) -> None:
    method = arguments.choice(b"COMBINE", (b"RRF", b"LINEAR"))
    hybrid.is_linear = method == b"LINEAR"
    words = Arguments(arguments.counted(method, _MAX_CLAUSE_WORDS) if arguments.peek().isdigit() else [])
    while words:
        option = words.keyword()
        if option == b"WINDOW":
            hybrid.window = words.integer(option, 1, MAX_WINDOW)
        elif option == _YIELD:
            hybrid.score_name = words.value(option) or SCORE
        elif option == b"CONSTANT" and not hybrid.is_linear:
            hybrid.constant = words.real(option, 0, MAX_WEIGHT)
        elif option == b"ALPHA" and hybrid.is_linear:
            hybrid.alpha = words.real(option, -MAX_WEIGHT, MAX_WEIGHT)
        elif option == b"BETA" and hybrid.is_linear:
            hybrid.beta = words.real(option, -MAX_WEIGHT, MAX_WEIGHT)
        else:
            raise words.unknown(b"in COMBINE " + method)
    if arguments.accept(_YIELD):
        hybrid.score_name = arguments.value(_YIELD) or SCORE
