"""Counts the instructions of ordinary searches and indexed writes in two checkouts.

python -m tests.bench.releases.searches BEFORE AFTER
"""

import argparse
from functools import partial
from pathlib import Path
from statistics import median

from tests.bench.releases.builds import in_directories
from tests.bench.releases.rounds import running
from tests.kit.eventually import wait_until
from tests.kit.ports import fresh_network

REQUESTS = 20
ROUNDS = 3
"""All writes together fill no block, so no round pays for sealing."""
CASES = {
    "HSET": lambda n: ("HSET", f"h:{n}", "text", f"w{n % 3} w{n % 7} shoes", "tag", n % 5, "n", n),
    "JSON.SET": lambda n: ("JSON.SET", f"j:{n}", "$", f'{{"text": "w{n % 3} shoes", "tag": "t", "n": {n}}}'),
    "two words": lambda n: ("FT.SEARCH", "hashes", f"w{n % 3} shoe"),
    "a tag and a range": lambda n: ("FT.SEARCH", "hashes", f"@tag:{{{n % 5}}} @n:[0 50]", "SORTBY", "n"),
    "GROUPBY": lambda n: ("FT.AGGREGATE", "json", "w1", "GROUPBY", 1, "@tag", "REDUCE", "SUM", 1, "@n"),
}
INDEXES = (
    "hashes PREFIX 1 h: SCHEMA text TEXT tag TAG n NUMERIC",
    "json ON JSON PREFIX 1 j: SCHEMA $.text AS text TEXT $.tag AS tag TAG $.n AS n NUMERIC",
)


def send(client, case, round):
    for number in range(round * REQUESTS, (round + 1) * REQUESTS):
        client.execute_command(*case(number))


def instructions(build):
    counts = {}
    with (
        running(build, f"{fresh_network()}11", "--watchdogTimeout=0", counts_instructions=True) as subject,
        subject.node.redis(protocol=2, socket_timeout=600) as client,
    ):
        client.config_set("json-and-search", "yes")
        for index in INDEXES:
            client.execute_command("FT.CREATE", *index.split())
        client.execute_command("FT.SEARCH", "hashes", "*")  # loads numpy, for longer than the watchdog would wait
        for name, case in CASES.items():
            if name == "two words":
                wait_until(lambda: not client.info("search")["search_unsealed_rows"], "the rows are sealed")
            send(client, case, 0)
            rounds = [subject.cost(partial(send, client, case, round)) for round in range(1, 1 + ROUNDS)]
            counts[name] = median(rounds) / REQUESTS
    return counts


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("directories", type=Path, nargs=2)
    before, after = map(instructions, in_directories(*parser.parse_args().directories))
    for name, count in after.items():
        print(f"{name}: {count:,.0f} instructions, and {before[name]:,.0f} before: {count / before[name]:.3f} times")


if __name__ == "__main__":
    main()
