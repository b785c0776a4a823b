"""Installs programs from conda-forge that Debian 12 or 13 does not have, or only in other versions.

    python images/conda_forge.py DIRECTORY PROGRAM...

This installs the programs in DIRECTORY/conda-forge, and links them into DIRECTORY/bin. It uses micromamba if that is on
the PATH, and otherwise the Python package py-rattler. Both check the packages against the hashes of the channel.
"""

from __future__ import annotations

import argparse
import asyncio
import platform
import re
import shutil
import subprocess
import sys
from pathlib import Path

CHANNEL = "conda-forge"
PACKAGES = {
    "actionlint": "actionlint=1.7",
    "go": "go-nocgo=1.26",  # only the benchmarks and `make libraries` install it
    "grpcurl": "grpcurl=1.9.3",  # the version of the guide
    "kvrocks": "kvrocks=2.14",  # only the benchmarks install it
    "minio": "minio-server=2025.01.20.14.49.07",  # only for x86-64
    "node": "nodejs=24",
    "npm": "nodejs=24",
    "patchelf": "patchelf=0.17",
    "python-3.13": "python=3.13",  # for the compiled modules of the image in `make test-rest`
    "python-3.14": "python=3.14",  # for `make coverage`
    "redis-cli-8.8": "redis-server=8.8",
    "redis-server-7.0": "redis-server=7.0",
    "redis-server-7.4": "redis-server=7.4",
    "redis-server-8.8": "redis-server=8.8",
    "syft": "syft=1",
    "valkey-benchmark": "valkey-server=9.1",
    "valkey-cli": "valkey-server=9.1",
    "valkey-server": "valkey-server=9.1",
    "weed": "seaweedfs=4.18",
}
"""The package that contains each program. A version at the end of a name is not part of the name in the package."""
SUBDIRECTORIES = {"x86_64": "linux-64", "aarch64": "linux-aarch64"}
PREFIXES = Path(__file__).resolve().parent.parent / "build" / CHANNEL


class NotInstalled(Exception):
    """The message says which package could not be installed, and why."""


def install(package: str, machine: str = platform.machine(), prefixes: Path = PREFIXES) -> Path:
    """Install a package, or several with spaces between them, for Linux on this kind of processor, unless this was done
    before. Return its directory."""
    if machine not in SUBDIRECTORIES:
        raise NotInstalled(f"{package} can only be installed for {' and '.join(SUBDIRECTORIES)}, not for {machine}")
    subdirectory = SUBDIRECTORIES[machine]
    prefix = prefixes.absolute() / subdirectory / re.sub("[= ]", "-", package)
    complete_file = prefix / ".complete"
    if not complete_file.exists():
        sys.stderr.write(f"{CHANNEL}: installing {package} for {subdirectory}\n")
        shutil.rmtree(prefix, ignore_errors=True)
        try:
            if shutil.which("micromamba"):
                _with_micromamba(package, subdirectory, prefix)
            else:
                asyncio.run(_with_rattler(package, subdirectory, prefix))
        except Exception as error:  # the errors of py-rattler have no common base class
            raise NotInstalled(f"{package} for {subdirectory} cannot be installed from {CHANNEL}: {error}") from error
        complete_file.touch()
    return prefix


def program(name: str, machine: str = platform.machine(), prefixes: Path = PREFIXES) -> Path:
    """Return the path of a program in PACKAGES, and install it if necessary."""
    path = install(PACKAGES[name], machine, prefixes) / "bin" / re.sub(r"-[\d.]+$", "", name)
    if not path.exists():
        raise NotInstalled(f"{path} is missing; remove {path.parents[1]} to install it again")
    return path


def _with_micromamba(package: str, subdirectory: str, prefix: Path) -> None:
    command = ["micromamba", "create", "--yes", "--prefix", str(prefix), "--platform", subdirectory]
    command += ["--override-channels", "--channel", CHANNEL, *package.split()]
    done = subprocess.run(command, check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode:
        raise NotInstalled((done.stderr or done.stdout).strip()[-2000:])


async def _with_rattler(package: str, subdirectory: str, prefix: Path) -> None:
    import rattler

    target = rattler.Subdir(subdirectory)
    system = rattler.VirtualPackage.detect()
    records = await rattler.solve(
        [CHANNEL], package.split(), platforms=[target, rattler.Subdir("noarch")], virtual_packages=system
    )
    await rattler.install(records, prefix, platform=target, show_progress=False)


def main() -> int:
    parser = argparse.ArgumentParser(prog="conda_forge.py", description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("directory", type=Path, help="for example a virtual environment")
    parser.add_argument("programs", nargs="+", choices=sorted(PACKAGES))
    arguments = parser.parse_args()
    try:
        for name in arguments.programs:
            path, link = program(name, prefixes=arguments.directory / CHANNEL), arguments.directory / "bin" / name
            link.parent.mkdir(exist_ok=True)
            link.unlink(missing_ok=True)
            link.symlink_to(path)
    except NotInstalled as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
