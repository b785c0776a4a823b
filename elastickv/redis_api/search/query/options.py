"""The options that FT.SEARCH and FT.AGGREGATE have in common. They say which documents match, and their scores."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.schema.arguments import Arguments, not_supported, shown
from elastickv.redis_api.search.schema.syntax import language_named

MAX_RESULTS: Final = 1_000_000
"""For the offset and the count of LIMIT together, and for KNN."""
MAX_PARAMETERS: Final = 4096
SCORE: Final = b"__score"
"""The name of the score in the rows of FT.AGGREGATE and FT.HYBRID."""
SCORERS: Final = (
    b"BM25STD",
    b"BM25",
    b"BM25STD.NORM",
    b"BM25STD.TANH",
    b"TFIDF",
    b"TFIDF.DOCNORM",
    b"DISMAX",
    b"DOCSCORE",
)
_REFUSED: Final = (b"WITHPAYLOADS", b"PAYLOAD", b"EXPLAINSCORE")
STEM_EXPANDER: Final = b"SBSTEM"
SYNONYM_EXPANDER: Final = b"SYNONYM"
PHONETIC_EXPANDER: Final = b"PHONETIC"
_EXPANDERS: Final = (STEM_EXPANDER, SYNONYM_EXPANDER, PHONETIC_EXPANDER)


@dataclass(slots=True)
class QueryDefaults:
    """The cluster's settings search-default-dialect and search-timeout."""

    dialect: int = 1
    timeout_ms: int = 0

    def options(self) -> QueryOptions:
        return QueryOptions(self.dialect, timeout_ms=self.timeout_ms)


@dataclass(slots=True)
class QueryOptions:
    dialect: int = 1
    parameters: dict[bytes, bytes] = field(default_factory=dict)
    verbatim: bool = False
    keeps_stop_words: bool = False
    language: bytes = b""
    """Empty for the language of the index."""
    in_fields: list[bytes] | None = None
    in_keys: list[bytes] | None = None
    ranges: list[list[bytes]] = field(default_factory=list)
    """FILTER and GEOFILTER of FT.SEARCH: the name of a field, and what a query would have in square brackets."""
    slop: int | None = None
    in_order: bool = False
    scorer: bytes = b"BM25STD"
    tanh_factor: int = 4
    timeout_ms: int = 0
    expanders: tuple[bytes, ...] = _EXPANDERS
    """The kinds of other words that a word of the query also finds, unless the query is `verbatim`."""
    scores_tags: bool = True

    @property
    def returns_all_values(self) -> bool:
        """Whether a JSON path is returned as an array of all its matches."""
        return self.dialect >= 3

    def read(self, option: bytes, arguments: Arguments) -> bool:
        """Read the arguments that follow the keyword `option`. Return False if it is no query option."""
        if option in _REFUSED:
            raise not_supported(option)
        if option == b"DIALECT":
            self.dialect = arguments.integer(option, 1, 4)
        elif option == b"PARAMS":
            self._read_parameters(arguments.counted(option, 2 * MAX_PARAMETERS))
        elif option == b"TIMEOUT":
            self.timeout_ms = arguments.integer(option)
        elif option == b"INKEYS":
            self.in_keys = arguments.counted(option)
        elif option == b"SCORER":
            self.scorer = arguments.choice(option, SCORERS)
        elif option == b"BM25STD_TANH_FACTOR":
            self.tanh_factor = arguments.integer(option, 1, 10_000)
        else:
            return self._read_for_words(option, arguments)
        return True

    def _read_for_words(self, option: bytes, arguments: Arguments) -> bool:
        if option == b"VERBATIM":
            self.verbatim = True
        elif option == b"EXPANDER":
            expander = arguments.choice(option, (*_EXPANDERS, b"DEFAULT"))
            self.expanders = (expander,) if expander in _EXPANDERS else _EXPANDERS
        elif option == b"NOSTOPWORDS":
            self.keeps_stop_words = True
        elif option == b"LANGUAGE":
            self.language = language_named(arguments.value(option))
        elif option == b"INFIELDS":
            self.in_fields = arguments.counted(option, 1024) or None
        elif option == b"SLOP":
            slop = arguments.integer(option, -1)
            self.slop = None if slop < 0 else slop
        elif option == b"INORDER":
            self.in_order = True
        else:
            return False
        return True

    def _read_parameters(self, words: list[bytes]) -> None:
        if len(words) % 2:
            raise RedisError(b"ERR PARAMS needs pairs of a name and a value; its number counts both")
        for name, value in zip(words[::2], words[1::2], strict=True):
            if name in self.parameters:
                raise RedisError(b"ERR Duplicate parameter %b" % shown(name))
            self.parameters[name] = value
