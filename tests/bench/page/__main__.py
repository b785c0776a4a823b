from __future__ import annotations

import argparse
import sys
from pathlib import Path

from tests.bench import page
from tests.bench.compiled_nodes import digest_of, source_files
from tests.bench.page import apis, failover, large_data, other_benchmarks, other_servers, raw_kv, search, sizes
from tests.bench.page.builds import OUTPUT, Build, compiled_build
from tests.bench.page.parts import Run, measure_parts, saved_tables
from tests.bench.page.writing import PAGES, describe_machine, write_pages
from tests.kit.clusters.local_cluster import REPOSITORY

PARTS = {
    "servers": other_servers.rates,
    "apis": apis.rates,
    "grpc": raw_kv.costs,
    "options": apis.options,
    "distance": other_servers.round_trips,
    "failover": failover.pauses,
    "memory": sizes.memory,
    "disk": sizes.disk,
    "large-data": large_data.operations,
    "search": search.searches,
}
OLD_NAMES = {
    "bench_backups": "large-data",
    "bench_endpoint": "options",
    "bench_json": "apis",
    "bench_large_data": "large-data",
    "bench_memory": "memory",
}


def main() -> int:
    parser = argparse.ArgumentParser(
        description=page.__doc__,
        epilog=f"parts: {', '.join(PARTS)}",
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("words", nargs="*", metavar="WORD")
    parser.add_argument("--short", action="store_true", help="little data and one round, also on a busy machine")
    parser.add_argument("--build", type=Path, help="the parts take the package elastickv from this directory")
    arguments = parser.parse_args()
    if arguments.build and not (arguments.build / "elastickv" / "__main__.py").exists():
        parser.error(f"{arguments.build} does not contain the package elastickv")
    chosen, commands = {}, []
    for word in (OLD_NAMES.get(word, word) for word in arguments.words):
        if word in PARTS:
            chosen[word] = PARTS[word]
        elif matches := other_benchmarks.commands_with(word):
            commands += matches
        else:
            parser.error(f"{word} is neither a part ({', '.join(PARTS)}) nor in a command of {other_benchmarks.PAGE}")
    if commands and not other_benchmarks.run(commands):
        return 1
    if commands and not chosen:
        return 0

    build = Build.in_directory(arguments.build) if arguments.build else compiled_build()
    name = digest_of([*source_files(build.directory), *build.directory.glob("*.so")])[:12]
    run = Run(build, OUTPUT / (name + "-short" * arguments.short), arguments.short)
    version = build.version()
    print(version, flush=True)
    if not measure_parts(run, chosen or PARTS, again=bool(chosen)):
        return 1
    target, machine = run.results if run.short else REPOSITORY, describe_machine(version)
    if missing := [name for name in PARTS if not run.file_of(name).exists()]:
        print(f"These parts keep their earlier figures: {', '.join(missing)}")
        measured = saved_tables(run, [name for name in PARTS if name not in missing])
        write_pages({name: f"{text}\n\n{machine}" for name, text in measured.items()}, target, keep_others=True)
    else:
        write_pages(saved_tables(run, PARTS) | {"machine": machine}, target)
    print("The figures are in", " and ".join(str(target / name) for name in PAGES))
    return 0


if __name__ == "__main__":
    sys.exit(main())
