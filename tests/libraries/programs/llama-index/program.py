"""Uses LlamaIndex with its vector store for Redis: program.py URL"""

import sys

from llama_index.core import Document, VectorStoreIndex
from llama_index.core.embeddings import BaseEmbedding
from llama_index.core.node_parser import TokenTextSplitter
from llama_index.core.vector_stores import MetadataFilter, MetadataFilters
from llama_index.vector_stores.redis import RedisVectorStore
from redisvl.schema import IndexSchema

from tests.kit.clients.embeddings import DIMENSIONS, cosine_distance, embed

SCHEMA = {
    "index": {"name": "shop", "prefix": "product"},
    "fields": [
        {"name": "id", "type": "tag"},
        {"name": "doc_id", "type": "tag"},
        {"name": "text", "type": "text"},
        {"name": "brand", "type": "tag"},
        {"name": "price", "type": "numeric"},
        {"name": "vector", "type": "vector", "attrs": {"dims": DIMENSIONS, "algorithm": "flat"}},
    ],
}


class Words(BaseEmbedding):
    def _get_text_embedding(self, text):
        return embed(text)

    def _get_query_embedding(self, query):
        return embed(query)

    async def _aget_query_embedding(self, query):
        return embed(query)


def open_index():
    store = RedisVectorStore(IndexSchema.from_dict(SCHEMA), redis_url=sys.argv[1])
    splitter = TokenTextSplitter(tokenizer=str.split)  # the default one may download its data
    return VectorStoreIndex.from_vector_store(store, Words(), transformations=[splitter])


def insert(name, text, **metadata):
    index.insert(Document(id_=name, text=text, metadata=metadata, excluded_embed_metadata_keys=list(metadata)))


def retrieve(query, count, *filters, condition="and"):
    conditions = [MetadataFilter(key=key, operator=operator, value=value) for key, operator, value in filters]
    chosen = MetadataFilters(filters=conditions, condition=condition) if filters else None
    return index.as_retriever(similarity_top_k=count, filters=chosen).retrieve(query)


def names(*arguments, **options):
    return [found.node.ref_doc_id for found in retrieve(*arguments, **options)]


index = open_index()
insert("boots-1", "red boots", brand="A & B", price=80)
insert("shoes-1", "red running shoes", brand="acme", price=50)
insert("socks-1", "blue socks", brand="acme", price=5)
for step in map(int, sys.stdin):
    insert(f"note-{step}", f"note {step}", brand="none", price=0)
    assert names(f"note {step}", 1) == [f"note-{step}"]
    print(step, flush=True)

index = open_index()
assert names("red shoes", 2) == ["shoes-1", "boots-1"]
assert abs(retrieve("red shoes", 2)[1].score - (1 - cosine_distance("red shoes", "red boots"))) < 1e-5
assert names("red shoes", 5, ("brand", "==", "acme")) == ["shoes-1", "socks-1"]
assert names("red shoes", 5, ("brand", "in", ["acme", "A & B"]), ("price", ">", 50)) == ["boots-1"]
assert names("red shoes", 5, ("brand", "==", "A & B"), ("price", "==", 5), condition="or") == ["boots-1", "socks-1"]
index.delete_ref_doc("shoes-1")
assert names("red shoes", 1) == ["boots-1"]
index.vector_store.delete_index()
assert not index.vector_store.index_exists()
