"""python -m tests.branches FILE: sums up a JSON report of coverage.py for each package, for `make coverage`.

It fails if the tests miss a line or a branch of the packages that decide whether a request takes effect.
"""

import json
import sys
from collections import Counter, defaultdict
from pathlib import Path

COMPLETE = ("kv", "relay", "redis_api/client", "redis_api/cluster", "redis_api/execution")


def package_of(path):
    parts = Path(path).parent.parts[1:]
    return "/".join(parts[: 2 if parts[:1] == ("redis_api",) else 1]) or "."


def main(report):
    totals, missed = defaultdict(Counter), []
    for path, file in json.loads(Path(report).read_text())["files"].items():
        counts = {name: value for name, value in file["summary"].items() if isinstance(value, int)}
        for name in (package_of(path), "total"):
            totals[name].update(counts)
        if package_of(path) in COMPLETE:
            lines = file["missing_lines"]
            jumps = [jump for jump in file["missing_branches"] if not {*jump} & {*lines}]
            places = [*map(str, lines), *(f"{start}->{end if end > 0 else 'exit'}" for start, end in jumps)]
            missed += [f"{path}: {' '.join(places)}"] if places else []
    print(f"{'package':24}{'branches':>9}{'reached':>10}{'lines':>8}{'reached':>10}")
    for name, sums in sorted(totals.items(), key=lambda item: (item[0] == "total", item[0])):
        pairs = (sums["covered_branches"], sums["num_branches"]), (sums["covered_lines"], sums["num_statements"])
        print(f"{name:23}", *(f"{of:8} {100 * some / of if of else 100:7.1f} %" for some, of in pairs))
    if missed:
        print("No test reaches these. Add one, or delete them:", *missed, sep="\n")
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
