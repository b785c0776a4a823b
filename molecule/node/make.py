"""Builds the images that the scenarios need: the one of the machines, and the node image with an archive.

With --upgrades, the archive also has the images `released` and `broken`. This needs the history of the repository.

    python molecule/node/make.py [--archive] [--upgrades]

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
RELEASED_COMMIT = "9c6147a4"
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


def release(stage: str) -> str:
    """Build a stage of releases.Dockerfile, and return its tag."""
    tag = f"molecule-elastickv:{stage}"
    base = build.run("docker", "image", "inspect", "--format", "{{.Id}}", NODE).strip()
    dockerfile = HERE / "releases.Dockerfile"
    inputs = build.digest(base.encode(), dockerfile.read_bytes(), RELEASED_COMMIT.encode())
    if build.inputs_of(tag).strip() != inputs:
        build.say(f"building {tag}")
        with tempfile.TemporaryDirectory(prefix="elastickv-release-") as context:
            if stage == "released":
                source = f"{context}/source.tar"
                build.run("git", "archive", "--output", source, RELEASED_COMMIT, "elastickv", "images")
                build.run("tar", "-C", context, "-xf", source)
            build.docker_build(dockerfile, [tag], Path(context), inputs, ["--target", stage], BASE=NODE)
    return tag


def archive(tags: list[str]) -> Path:
    """Returns the archive of the node images, and writes it if one of them has changed."""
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
    parser.add_argument("--upgrades", action="store_true", help="also build the images for the scenario day2")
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
        tags = [NODE, *map(release, ("broken", "released") if arguments.upgrades else ())]
        made = {"machine": MACHINE, "node": NODE, "archive": str(archive(tags)) if arguments.archive else ""}
    except (build.BuildError, dockerd.NoDocker, subprocess.TimeoutExpired) as error:
        build.say(str(error))
        return 1
    sys.stdout.write(json.dumps(made) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
