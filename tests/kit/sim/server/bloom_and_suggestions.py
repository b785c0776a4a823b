"""Bloom filters and suggestions. As for `documents`, a model executes their commands, and keeps its values in hashes of
the real server."""

from __future__ import annotations

import json

from elastickv.redis_api.codecs.errors import WRONG_TYPE
from elastickv.redis_api.codecs.replies import encode
from tests.conformance.words import Words
from tests.kit.bloom_and_suggestions import draw_for_dictionary, execute_on_dictionary, execute_on_filter
from tests.kit.clients.resp import decode, words
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.sim.server.documents import FOR_ALL_KEYS, DocumentCommands

SEEDS = range(2_000_000, 3_000_000)
FILTERS = ("bloom1", "bloom2")
DICTIONARIES = ("suggestions1", "suggestions2")
ITEMS = "abcdefghijklmnop"
FINAL_READS = {
    key.encode(): (*reads, "PEXPIRETIME KEY")
    for keys, reads in (
        (FILTERS, ("BF.CARD KEY", f"BF.MEXISTS KEY {' '.join(ITEMS)}")),
        (DICTIONARIES, ("FT.SUGLEN KEY", "FT.SUGGET KEY a FUZZY WITHSCORES WITHPAYLOADS MAX 1000")),
    )
    for key in keys
}
_FOR_ALL_KEYS = [text for text in FOR_ALL_KEYS if not text.startswith(("TYPE", "COPY json"))]


def is_of_model(argv: Words) -> bool:
    return argv[0].startswith((b"BF.", b"FT.SUG"))


class BloomAndSuggestionCommands(DocumentCommands):
    def preparation(self) -> list[Words]:
        additions = [words("FT.SUGADD", DICTIONARIES[0], text, 1) for text in ("a", "aa", "ab", "b", "ba", "Ab", "bb")]
        return [*super().preparation(), words("BF.RESERVE", FILTERS[0], "1e-9", 2), *additions]

    def draw(self, *, may_be_malformed: bool) -> Words:
        rng = self._rng
        keys = rng.choice([FILTERS, DICTIONARIES])
        if rng.random() < 0.15:
            return rng.choice(_FOR_ALL_KEYS).format(*rng.sample(keys, 2)).encode().split()
        name, *arguments = self._for_filter() if keys is FILTERS else draw_for_dictionary(rng, "aAb", 3)
        return words(name, rng.choice(keys), *arguments)

    def _for_filter(self) -> list[str]:
        rng = self._rng
        items, capacity = rng.choices(ITEMS, k=rng.randint(1, 3)), rng.choice(["1", "3", "1000"])
        return rng.choice(
            [
                ["BF.RESERVE", "1e-9", capacity, *rng.choice([[], ["NONSCALING"], ["EXPANSION", "1"]])],
                ["BF.INSERT", "ERROR", "1e-9", "CAPACITY", capacity, "ITEMS", *items],
                ["BF.ADD", items[0]],
                ["BF.MADD", *items],
                ["BF.EXISTS", items[0]],
                ["BF.MEXISTS", *items],
                ["BF.CARD"],
            ]
        )


def execute_in_model(client: BlockingClient, argv: Words, protocol: int) -> bytes:
    name, key, *arguments = (word.decode() for word in argv)
    stored = client.one("HGET", key, "text")
    has_other_type = stored.startswith(b"-")
    if has_other_type and not name.endswith("EXISTS"):
        return encode(WRONG_TYPE)
    before = b"{}" if has_other_type else decode(stored) or b"{}"
    value = json.loads(before)
    reply = (execute_on_filter if key in FILTERS else execute_on_dictionary)(value, name, arguments)
    if value != json.loads(before) or name == "FT.SUGADD":
        client.one(*(("HSET", key, "text", json.dumps(value)) if value else ("DEL", key)))
    return encode(reply, protocol)
