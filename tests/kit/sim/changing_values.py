"""Writes values whose kind keeps changing, so that dictionaries come and go, and has nodes rewrite their files."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from random import Random

from elastickv.errors import KvError
from tests.kit.sim.violation import expect
from tests.kit.similar_documents import document

THRESHOLDS = {"sampled_bytes": 8 << 10, "training_pause_bytes": 256, "least_compressed_bytes": 100, "dictionaries": 4}
_PREFIX = b"Dd\xff\xff\xff\xff"
"""That of a DynamoDB table which no client has."""
_KEYS, _KEYS_IN_ENTRY, _ROUNDS = 24, 2, 8


def _key(number):
    return _PREFIX + b"%02d" % number


class ChangingValues:
    def __init__(self, cluster):
        self._cluster, self._rng = cluster, Random(f"changing values/{cluster.seed}")
        self._possible = {_key(number): [None] for number in range(_KEYS)}

    async def work(self):
        for turn in range(_ROUNDS):
            for first in range(0, _KEYS, _KEYS_IN_ENTRY):
                numbers = range(first, first + _KEYS_IN_ENTRY)
                await self._write({_key(number): document(turn * _KEYS + number, turn // 2) for number in numbers})
            await asyncio.sleep(0.1)
            if (node := self._cluster.running_node()).up and self._rng.random() < 0.3:
                node.loop.create_task(self._rewrite(node))

    async def _rewrite(self, node):
        with suppress(KvError):
            await node.control.defragment(rewrite=True)

    async def _write(self, puts):
        async def write(leader):
            with suppress(KvError):
                await leader.store.execute(lambda view: [view.put(*pair) for pair in puts.items()])
                for key, value in puts.items():
                    self._possible[key] = self._possible[key][self._possible[key].index(value) :]

        for key, value in puts.items():
            self._possible[key].append(value)
        if (leader := self._cluster.leader()) is not None:
            leader.loop.create_task(write(leader))
        await asyncio.sleep(0.02)

    def check(self):
        for node in self._cluster.nodes.values():
            for key, possible in self._possible.items():
                value = node.store.view.peek(lambda view, key=key: view.get(key))
                expect(value in possible, f"{node.id} has {value!r:.80} for {key}")
