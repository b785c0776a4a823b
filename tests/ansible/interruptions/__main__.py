"""Kills playbooks at moments that a seed chooses, runs the same command again, and expects an undisturbed result.

    python -m tests.ansible.interruptions --count 30 --seed 1

The cluster has three containers on this machine, with TLS and passwords. The program needs root, and the image of
`make image`. The output of the playbooks is in build/interruptions/<network>.
"""

from __future__ import annotations

import argparse
import itertools
import random
import shutil
import sys
import time
from pathlib import Path

import redis

from tests.ansible.interruptions.cases import CASES, add, deploy
from tests.ansible.interruptions.expected import check
from tests.ansible.interruptions.site import Failure, Site, docker
from tests.ansible.plugins import PROJECT

PLAYBOOKS = sorted({case.playbook for case in CASES.values()})


def moment(chance: random.Random, changes: int) -> str:
    """Choose a moment for callback/interrupt.py, most often right after a change."""
    later = chance.choice(["-", "-", "+0", "+0", "+0", "+0", f"+{chance.randint(1, 3)}", f"+{chance.randint(4, 15)}"])
    return f"{chance.randint(1, changes)}{later}"


def interrupt(site: Site, name: str, at: str, logs: Path) -> str:
    """Interrupt one case, and return where; empty if the playbook has ended before."""
    case = CASES[name]
    if case.prepare is not deploy and not site.members:
        site.play(["site", *deploy(site)], logs.with_suffix(".before"))
    if case.prepare not in (deploy, add) and site.members != site.hosts:
        site.play(["scale", *add(site)], logs.with_suffix(".before"))
    if case.prepare is not deploy:
        site.write()
    command = [case.playbook, *case.prepare(site)]
    where = site.play(command, logs.with_suffix(".first"), at)
    try:
        if where:
            site.play(command, logs.with_suffix(".second"))
        check(site)
    except (Failure, OSError, redis.RedisError) as error:
        raise Failure(f"{where or 'not interrupted'}: {error}") from error
    return where


def run(site: Site, options: argparse.Namespace) -> int:
    """Return how many interruptions have failed."""
    names = itertools.cycle(options.cases or [name for name in CASES if CASES[name].playbook in options.playbooks])
    chance, failed = random.Random(options.seed), 0
    for number, name in zip(range(1, options.count + 1), names, strict=False):
        at, where = options.at or moment(chance, CASES[name].changes), ""
        while not where:
            began, title = time.monotonic(), f"{number:2} {CASES[name].playbook}.yml, {name} at {at}"
            try:
                where = interrupt(site, name, at, site.root / f"{number}-{name}")
                result = f"ok, {where}" if where else "the playbook has ended before"
            except (Failure, OSError, redis.RedisError) as error:
                where = result = f"FAILED, {error}\n   python -m {__package__} --cases {name} --at {at} --count 1"
                failed += 1
                site.reset()
            print(f"{title} ({time.monotonic() - began:.0f} s): {result}", flush=True)
            if not where:
                at = f"{chance.randint(1, max(1, int(at.rstrip('-').partition('+')[0]) - 1))}+0"
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--playbooks", nargs="+", choices=PLAYBOOKS, default=PLAYBOOKS)
    parser.add_argument("--cases", nargs="+", choices=CASES, help="instead of all cases of the playbooks")
    parser.add_argument("--count", type=int, default=30, help="number of interruptions")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--at", help="instead of the seed's choice, such as 3+0 (see callback/interrupt.py)")
    parser.add_argument("--network", type=int, default=46, help="N in 127.0.N.x and in all names, for several runs")
    parser.add_argument("--image", default="localhost/elastickv:checkout")
    options = parser.parse_args()
    root = PROJECT / "build" / "interruptions" / str(options.network)
    # With a name of its own, the image stays the same when another one is built meanwhile.
    image = f"localhost/elastickv:interruptions-{options.network}"
    site = Site(root, options.network, image)
    site.reset()
    shutil.rmtree(root, ignore_errors=True)
    root.mkdir(parents=True)
    docker("tag", options.image, image)
    try:
        failed = run(site, options)
    finally:
        site.reset()
        docker("rmi", image, check=False)
    print(f"{options.count - failed} of {options.count} interrupted playbooks came to the result of an undisturbed run")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
