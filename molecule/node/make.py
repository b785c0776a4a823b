"""Builds the images that the scenarios need: those of the machines, and the node image with an archive.

    python molecule/node/make.py [--upgrades] [bookworm-full] [trixie-bare] ...
    python molecule/node/make.py --commit COMMIT

A machine is named by its release of Debian and its stage in the Dockerfile.
The archive is in build/molecule/image. With --upgrades, the one in build/molecule/upgrades also has the images
`released` and `broken`. --commit builds only the node image and molecule-elastickv:COMMIT. Both need the history of
the repository. An image is only built when its inputs have changed. The tag of the node image differs from the one of
`make image`, so that a scenario never replaces the image of a running cluster.
"""

from __future__ import annotations

import argparse
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from elastickv.formats import SUPPORTED

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.insert(0, str(ROOT / "images"))

# ruff would sort these imports differently depending on whether the directory build/ exists.
# isort: off
import build  # noqa: E402  images/build.py
import dockerd  # noqa: E402  images/dockerd.py
# isort: on

MACHINES = [f"{debian}-{kind}" for debian in ("bookworm", "trixie") for kind in ("bare", "docker", "full")]
NODE = "molecule-elastickv:built"
BUILD = ROOT / "build" / "molecule"


def previous_release() -> str:
    """Return the commit of the last release that has an older format, from which `day2` and `clusters` upgrade."""
    commits = dict(map(str.split, (ROOT / "tests/formats/data/commits.txt").read_text(encoding="utf-8").splitlines()))
    return commits[str(SUPPORTED.newest - 1)]


def machine(name: str) -> None:
    tag = f"molecule-node:{name}"
    debian, _, kind = name.partition("-")
    files = [HERE / "Dockerfile", HERE / "init.sh", HERE / "install.sh", HERE / "python" / "sitecustomize.py"]
    inputs = build.digest(*(file.read_bytes() for file in files))
    if build.inputs_of(tag).strip() == inputs:
        build.say(f"{tag} is up to date")
        return
    base = build.BASE if build.BASE.endswith(debian) else f"{build.BOOTSTRAPPED}:{debian}"
    if not build.succeeds("docker", "image", "inspect", base):
        base = build.debian(debian)
    build.say(f"building {tag} with Debian's packages")
    with tempfile.TemporaryDirectory(prefix="elastickv-machine-") as context:
        for file in files:
            shutil.copy2(file, context)
        build.docker_build(HERE / "Dockerfile", [tag], Path(context), inputs, ["--target", kind], BASE=base)


def release(name: str, commit: str = "") -> str:
    """Build the image of a commit, or without one the broken image, and return its tag."""
    tag, stage = f"molecule-elastickv:{name}", "released" if commit else "broken"
    base = build.run("docker", "image", "inspect", "--format", "{{.Id}}", NODE).strip()
    dockerfile = HERE / "releases.Dockerfile"
    inputs = build.digest(base.encode(), dockerfile.read_bytes(), commit.encode())
    if build.inputs_of(tag).strip() != inputs:
        build.say(f"building {tag}")
        with tempfile.TemporaryDirectory(prefix="elastickv-release-") as context:
            if commit:
                source = f"{context}/source.tar"
                build.run("git", "archive", "--output", source, commit, "elastickv", "images")
                build.run("tar", "-C", context, "-xf", source)
            build.docker_build(dockerfile, [tag], Path(context), inputs, ["--target", stage], BASE=NODE)
    return tag


def archive(directory: Path, tags: list[str]) -> None:
    """Writes the archive of the node images if one of them has changed."""
    identity = build.run("docker", "image", "inspect", "--format", "{{.Id}}", *tags).strip()
    id_file = directory / "ID"
    if not id_file.exists() or id_file.read_text() != identity:
        shutil.rmtree(directory, ignore_errors=True)
        build.save(directory, tags, level=1)  # faster, and the size does not matter here
        id_file.write_text(identity)


def main() -> int:
    parser = argparse.ArgumentParser(prog="make.py", description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("machines", nargs="*", help=f"the images of the machines: {', '.join(MACHINES)}")
    parser.add_argument("--upgrades", action="store_true", help="also build the images for the scenario day2")
    parser.add_argument("--commit", help="only build the node image, and the image of this commit")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.machines if name not in MACHINES]:
        parser.error(f"there is no machine {unknown[0]}; choose from {', '.join(MACHINES)}")
    try:
        with build.only_build():  # scenarios may start at the same time
            dockerd.ensure()
            for program, package in (("ssh", "openssh-client"), ("openssl", "openssl")):
                if shutil.which(program) is None:
                    dockerd.apt_install(package)
            build.make_base("auto", fresh=False)
            build.fetch_wheels()
            build.make_image([NODE], python_only=True)
            if arguments.commit:
                release(arguments.commit, arguments.commit)
                return 0
            for name in arguments.machines:
                machine(name)
            archive(BUILD / "image", [NODE])
            if arguments.upgrades:
                archive(BUILD / "upgrades", [NODE, release("broken"), release("released", previous_release())])
    except (build.BuildError, dockerd.NoDocker, subprocess.TimeoutExpired) as error:
        build.say(str(error))
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
