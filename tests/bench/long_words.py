"""Finds commands whose time grows with the square of a word's length, as it does if a regular expression backtracks.

    python -m tests.bench.long_words [--bytes 8000] [COMMAND ...]

In the examples of the manual, each run of letters and digits in turn is replaced with a long repetition. A command
is printed if it takes more than a tenth of a second of CPU time, and three times as long with twice the length. Then
the exit code is 1.
"""

from __future__ import annotations

import argparse
import asyncio
import re
import sys
import time
from collections.abc import Iterator

from elastickv.redis_api.table.registry import Flag
from tests.kit.clients.examples import TURN_ON_MODULES, Example, calls, examples, keys_in, large_keys
from tests.kit.clients.socket_client import SocketClient
from tests.kit.clusters.redis_node import RedisNode

LIMIT_SECONDS = 0.1
UNITS = ("1", " ", "a", "1.", "a-", '\\"', "[", "(", "'", "%", "*")


def variants(words: list[str], size: int) -> Iterator[tuple[str, list[str]]]:
    for place, word in enumerate(words[1:12], 1):
        for found in list(re.finditer(r"\w+", word))[:6]:
            for unit in UNITS:
                before, after = word[: found.start()], "!" + word[found.end() :]
                changed = before + unit * (size // len(unit)) + after
                yield f"word {place}: {before}<{unit}...>{after[:20]}", [*words[:place], changed, *words[place + 1 :]]


async def slowest(client: SocketClient, example: Example, size: int) -> tuple[float, str]:
    *before, last = calls(example.text, 4)
    creating = [call for key in sorted(keys_in([*before, last])) for call in large_keys(4)[key]]
    for words in (["FLUSHALL"], *creating, *before):
        await client.call(*words)
    worst = (0.0, "")
    for name, words in variants(last, size):
        began = time.process_time()
        await client.call(*words, timeout=600)
        worst = max(worst, (time.process_time() - began, name))
    return worst


async def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bytes", type=int, default=8000, help="the length of a repetition")
    parser.add_argument("commands", nargs="*", type=str.lower, help="the beginnings of names; by default all commands")
    options, slow = parser.parse_args(), 0
    async with RedisNode() as node:
        client = await SocketClient.open(node.port)
        await client.call(*TURN_ON_MODULES)
        for example in examples("example"):
            flags = example.command.flags
            uses_data = flags & (Flag.WRITE | Flag.READONLY) and not flags & (Flag.BLOCKING | Flag.ADMIN)
            if uses_data and example.command.name.startswith(tuple(options.commands or [""])):
                seconds, name = await slowest(client, example, options.bytes)
                if seconds > LIMIT_SECONDS and (await slowest(client, example, 2 * options.bytes))[0] > 3 * seconds:
                    slow += 1
                    print(f"{seconds:6.2f} s  {example.text[:90]}  ({name})", flush=True)
        client.abort()
    return int(bool(slow))


if __name__ == "__main__":
    sys.exit(asyncio.run(main()))
