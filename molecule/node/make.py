"""Builds the images that the scenarios need: the one of the machines, and the node image with an archive.

The archive also has the images `next` and `broken`, to which the scenario day2 upgrades a cluster.

    python molecule/node/make.py [--archive]

shared/create.yml runs this and reads the names of the images as JSON from standard output. An image is only built when
its inputs have changed, so only the first scenario takes longer. The tag of the node image differs from the one of
`make image`, so that a scenario never replaces the image of a running cluster.
"""

from __future__ import annotations

import argparse
import fcntl
import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.insert(0, str(ROOT / "images"))

# ruff would sort these imports differently depending on whether the directory build/ exists.
# isort: off
import build  # noqa: E402  images/build.py
import dockerd  # noqa: E402  images/dockerd.py
# isort: on

MACHINE = "molecule-node:bookworm"
NODE = "molecule-elastickv:built"
RELEASES = {"next": "molecule-elastickv:next", "broken": "molecule-elastickv:broken"}
"""Stages of releases.Dockerfile."""
ARCHIVE = ROOT / "build" / "molecule" / "image"
LOCK = ROOT / "build" / "molecule" / "lock"


def machine() -> None:
    base = build.run("docker", "image", "inspect", "--format", "{{.Id}}", build.BASE).strip()
    files = [HERE / "Dockerfile", HERE / "init.sh", HERE / "python" / "sitecustomize.py"]
    inputs = build.digest(base.encode(), *(file.read_bytes() for file in files))
    if build.inputs_of(MACHINE).strip() == inputs:
        build.say(f"{MACHINE} is up to date")
        return
    build.say(f"building {MACHINE} with Debian's packages")
    with tempfile.TemporaryDirectory(prefix="elastickv-machine-") as context:
        for file in files:
            shutil.copy2(file, context)
        build.docker_build(HERE / "Dockerfile", [MACHINE], Path(context), inputs, BASE=build.BASE)


def releases() -> None:
    base = build.run("docker", "image", "inspect", "--format", "{{.Id}}", NODE).strip()
    dockerfile = HERE / "releases.Dockerfile"
    inputs = build.digest(base.encode(), dockerfile.read_bytes())
    for stage, tag in RELEASES.items():
        if build.inputs_of(tag).strip() != inputs:
            build.say(f"building {tag}")
            with tempfile.TemporaryDirectory(prefix="elastickv-release-") as empty:
                build.docker_build(dockerfile, [tag], Path(empty), inputs, ["--target", stage], BASE=NODE)


def archive() -> Path:
    """Returns the archive of the node images, and writes it if one of them has changed."""
    tags = [NODE, *RELEASES.values()]
    identity = build.run("docker", "image", "inspect", "--format", "{{.Id}}", *tags).strip()
    id_file = ARCHIVE / "ID"
    if id_file.exists() and id_file.read_text() == identity:
        return next(ARCHIVE.glob("*.tar.gz"))
    shutil.rmtree(ARCHIVE, ignore_errors=True)
    path = build.save(ARCHIVE, tags)
    id_file.write_text(identity)
    return path


def main() -> int:
    parser = argparse.ArgumentParser(prog="make.py", description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--archive", action="store_true", help="also write build/molecule/image")
    arguments = parser.parse_args()
    LOCK.parent.mkdir(parents=True, exist_ok=True)
    lock = LOCK.open("w")  # held until the process ends, because scenarios may start at the same time
    fcntl.flock(lock, fcntl.LOCK_EX)
    try:
        dockerd.ensure()
        for program, package in (("ssh", "openssh-client"), ("openssl", "openssl")):
            if shutil.which(program) is None:
                dockerd.apt_install(package)
        build.make_base("auto", fresh=False)
        machine()
        build.fetch_wheels()
        build.make_image([NODE], python_only=True)
        releases()
        made = {"machine": MACHINE, "node": NODE, "archive": str(archive()) if arguments.archive else ""}
    except (build.BuildError, dockerd.NoDocker, subprocess.TimeoutExpired) as error:
        build.say(str(error))
        return 1
    sys.stdout.write(json.dumps(made) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
