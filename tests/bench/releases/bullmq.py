"""Counts the instructions that a job of BullMQ costs one node, beside the pinned release.

    python -m tests.bench.releases.bullmq [--compiled]

The timing of the real library decides how many requests share a batch, so this count has no baseline.
"""

import argparse
from functools import partial
from statistics import median

from tests.bench.applications import bullmq
from tests.bench.releases.builds import PINNED_FORMAT, builds_of
from tests.bench.releases.rounds import running
from tests.kit.ports import fresh_network

JOBS = 60
ROUNDS = 3


def instructions_per_job(build):
    with running(build, f"{fresh_network()}11", counts_instructions=True) as subject:
        work = partial(bullmq.run, (subject.node.ip, 6379), JOBS)
        work()  # loads the scripts
        return median(subject.cost(work) for _ in range(ROUNDS)) / JOBS


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--compiled", action="store_true")
    release, tree = map(instructions_per_job, builds_of([PINNED_FORMAT], compiled=parser.parse_args().compiled))
    print(f"{tree:,.0f} instructions for each job, and {release:,.0f} in the release: {tree / release:.3f} times")


if __name__ == "__main__":
    main()
