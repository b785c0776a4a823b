"""Uses LangGraph's asynchronous store, with vectors: program.py URL"""

import asyncio
import sys

from langgraph.store.redis import AsyncRedisStore

from tests.kit.clients.embeddings import DIMENSIONS, embed_all

ANNA, BOB = ("pets", "anna"), ("pets", "bob")


async def main(url):
    async with AsyncRedisStore.from_conn_string(
        url, index={"dims": DIMENSIONS, "embed": embed_all, "fields": ["text"]}
    ) as store:

        async def nearest(namespace, query, limit):
            return [item.key for item in await store.asearch(namespace, query=query, limit=limit)]

        await store.setup()
        await store.aput(ANNA, "both", {"text": "cats and dogs"})
        await store.aput(ANNA, "cats", {"text": "cats"})
        await store.aput(BOB, "of bob", {"text": "cats"})
        for step in map(int, sys.stdin):
            await store.aput(ANNA, f"note-{step}", {"text": f"note {step}"})
            assert (await store.aget(ANNA, f"note-{step}")).value == {"text": f"note {step}"}
            assert await nearest(("pets",), f"note {step}", 1) == [f"note-{step}"]
            print(step, flush=True)
        assert await nearest(ANNA, "cats", 2) == ["cats", "both"]
        assert await store.alist_namespaces() == [ANNA, BOB]
        await store.adelete(ANNA, "cats")
        assert await nearest(ANNA, "cats", 1) == ["both"]


asyncio.run(main(sys.argv[1]))
