from __future__ import annotations

import argparse
import shutil
import signal
import sys
import tempfile
from pathlib import Path

from tests import endurance
from tests.bench.page.builds import Build, compiled_build
from tests.endurance.trial import run_trial
from tests.kit.clusters.local_cluster import REPOSITORY


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=endurance.__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--start", type=int, default=0, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=15, help="of each seed")
    parser.add_argument("--build", type=Path, help="take the package elastickv from this directory")
    parser.add_argument("--busy", action="store_true", help="other programs use the machine, so nodes may be unready")
    parser.add_argument("--upgrade", action="store_true", help="begin with the last release, and upgrade under load")
    parser.add_argument(
        "--keep", type=Path, default=REPOSITORY / "build/endurance", help="for the data, and the files of failed seeds"
    )
    return parser.parse_args()


def main() -> int:
    arguments = _parse_arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the disks are unmounted
    build = Build.in_directory(arguments.build) if arguments.build else compiled_build()
    print(build.version())
    kept, failures = arguments.keep.resolve(), 0
    kept.mkdir(parents=True, exist_ok=True)
    for seed in range(arguments.start, arguments.start + arguments.seeds):
        root = Path(tempfile.mkdtemp(prefix=f"seed-{seed}-", dir=kept))
        seconds, judges_speed = 60 * arguments.minutes, not arguments.busy
        scene = run_trial(
            seed,
            seconds,
            root,
            kept,
            build.executable,
            build.environment,
            judges_speed=judges_speed,
            upgrades=arguments.upgrade,
        )
        print(scene, flush=True)
        if scene.findings:
            failures += 1
            print(f"The logs and the data are in {root}. To repeat: python -m tests.endurance --start {seed}")
        else:
            shutil.rmtree(root)
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())
