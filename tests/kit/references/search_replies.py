"""Replies to FT.INFO in RESP2, in the forms that the manuals of Redis and valkey-search describe."""


def _words(text):
    """`''` is the empty word."""
    return [b"" if word == "''" else word.encode() for word in text.split()]


def of_redis(name, *attributes, on="HASH", prefixes=("book:",), options="", more=()):
    """Each attribute is a text such as "title title TEXT WEIGHT 1", which begins with the identifier and the name."""
    definition = [b"key_type", on.encode(), b"prefixes", [one.encode() for one in prefixes], b"default_score", b"1"]
    return [
        *(b"index_name", name.encode(), b"index_options", []),
        *(b"index_definition", definition + _words(options)),
        *(b"attributes", [attribute(one) for one in attributes], b"num_docs", 2, *more),
    ]


def attribute(text, *more):
    identifier, name, type, *rest = _words(text)
    numbers = [int(word) if word.isdigit() and type == b"VECTOR" else word for word in rest]
    return [b"identifier", identifier, b"attribute", name, b"type", type, *numbers, *more]


def of_valkey(name):
    algorithm = [b"name", b"HNSW", b"m", 8, b"ef_construction", 100, b"ef_runtime", 10]
    vector = [b"capacity", 1024, b"dimensions", 4, b"distance_metric", b"COSINE", b"size", b"0", b"data_type"]
    attributes = [
        attribute("$.tags tags TAG SEPARATOR , CASESENSITIVE 1 size 0 SORTABLE 0 UNF 0"),
        attribute("$.text text TEXT WITH_SUFFIX_TRIE 0 NO_STEM 1 WEIGHT 1 SORTABLE 1 UNF 0"),
        attribute("$.v v VECTOR", b"index", [*vector, b"FLOAT32", b"algorithm", algorithm]),
    ]
    definition = [b"key_type", b"JSON", b"prefixes", [b""], b"default_score", b"1", b"score_field", b""]
    return [
        *(b"index_name", name.encode(), b"index_definition", definition, b"attributes", attributes),
        *(b"stop_words", [b"der"], b"language", b"german"),
    ]
