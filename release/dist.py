"""Writes the files of a release to dist/, which docs/install.md describes.

    python release/dist.py

`make release` runs this with the Python of .venv. The files are made in build/release, and dist/ is only changed when
all of them are there. The modules are compiled twice: for the image, whose wheel is also released, and for the Python
of the Debian release before.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "images"))

# ruff would sort these imports differently depending on whether the directory build/ exists.
# isort: off
import build  # noqa: E402  images/build.py
import conda_forge  # noqa: E402  images/conda_forge.py
import dockerd  # noqa: E402  images/dockerd.py
import version  # noqa: E402
# isort: on

STAGING = ROOT / "build" / "release"
DIST = ROOT / "dist"


def say(text: str) -> None:
    sys.stderr.write(f"release: {text}\n")


def image() -> str:
    """Write the archive of the compiled image, and return the name of the image."""
    tags = build.names(python_only=False)
    build.make_base("auto", fresh=False)
    build.fetch_wheels()
    build.make_image([*tags, build.LAST_BUILT], python_only=False)
    build.save(STAGING, tags)
    return tags[0]


def manylinux_wheel(system: build.Debian) -> None:
    """auditwheel gives the wheel the tags of all systems whose C library is new enough for it."""
    # If the image was up to date, build/compiled may be missing, or contain a wheel of other sources.
    with build.sources() as source:
        wheel = build.compiled_wheel(source, system)
    path = f"{conda_forge.program('patchelf').parent}{os.pathsep}{os.environ['PATH']}"
    command = [sys.executable, "-m", "auditwheel", "repair", "--wheel-dir", str(STAGING), str(wheel)]
    build.run(*command, environment={"PATH": path})


def compiled_wheels() -> None:
    for system in (build.DEBIAN, build.PREVIOUS_DEBIAN):
        manylinux_wheel(system)


def sdist_and_pure_wheel() -> None:
    """The wheel is built from the sdist, which shows that the sdist is complete."""
    program = "import os, sys, setuptools.build_meta as m; os.chdir(sys.argv[1]); m.build_sdist(sys.argv[2])"
    with build.sources() as source:
        build.run(sys.executable, "-c", program, str(source), str(STAGING), environment={"USE_MYPYC": "0"})
    build.pure_wheel(STAGING / f"{build.NAME}-{build.version()}.tar.gz", STAGING)


def collection() -> None:
    """Only the files that git tracks are packed: a checkout may also contain inventories with secrets and keys."""
    with tempfile.TemporaryDirectory(prefix="elastickv-collection-") as scratch:
        for name in build.run("git", "ls-files", "-z").split("\0"):
            if (ROOT / name).is_file():
                (Path(scratch) / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy2(ROOT / name, Path(scratch) / name)
        build.run(
            sys.executable, "-m", "ansible", "galaxy", "collection", "build", "--output-path", str(STAGING), scratch
        )


def bill_of_materials(name: str) -> None:
    target = STAGING / f"{build.NAME}-{build.version()}-{build.architecture()}.cdx.json"
    with tempfile.TemporaryDirectory(prefix="elastickv-sbom-") as scratch:
        build.run("docker", "save", "--output", f"{scratch}/image.tar", name)
        build.run(
            *(str(conda_forge.program("syft")), "scan", f"docker-archive:{scratch}/image.tar"),
            *("--source-name", build.NAME, "--source-version", build.version(), "--output", f"cyclonedx-json={target}"),
            environment={"SYFT_CHECK_FOR_APP_UPDATE": "false", "SYFT_FILE_METADATA_SELECTION": "none"},
        )
    # syft does not recognise grpcurl, because conda-forge's build has no list of its Go modules that Go could read.
    prefix = conda_forge.install(conda_forge.PACKAGES["grpcurl"], build.MACHINES[build.architecture()])
    record = json.loads(next(prefix.glob("conda-meta/grpcurl-*.json")).read_bytes())
    document = json.loads(target.read_bytes())
    document["components"].append(
        {
            "type": "application",
            "name": record["name"],
            "version": record["version"],
            "licenses": [{"expression": record["license"]}],
            "purl": "pkg:conda/{name}@{version}?build={build}&channel=conda-forge&subdir={subdir}".format_map(record),
        }
    )
    target.write_text(json.dumps(document), encoding="utf-8")


def checksums() -> None:
    lines = []
    for path in sorted(STAGING.glob(f"{build.NAME}-*")):
        with path.open("rb") as file:
            lines.append(f"{hashlib.file_digest(file, 'sha256').hexdigest()}  {path.name}\n")
    (STAGING / "SHA256SUMS").write_text("".join(lines))


def main() -> int:
    argparse.ArgumentParser(prog="dist.py", description=(__doc__ or "").partition("\n")[0]).parse_args()
    if files := version.differing():
        say(f"{', '.join(files)}: another version; run: python release/version.py {build.version()}")
        return 1
    try:
        dockerd.ensure()
        with build.only_build():
            shutil.rmtree(STAGING, ignore_errors=True)
            STAGING.mkdir()
            say("building the collection, the sdist and the pure wheel")
            collection()
            sdist_and_pure_wheel()
            name = image()
            say("building the compiled wheels, and listing what the image contains")
            compiled_wheels()
            bill_of_materials(name)
            checksums()
            DIST.mkdir(exist_ok=True)
            for path in sorted(STAGING.iterdir()):
                say(f"dist/{path.name}: {path.stat().st_size / 1e6:.1f} MB")
                shutil.move(path, DIST / path.name)
    except (build.BuildError, conda_forge.NotInstalled, dockerd.NoDocker, subprocess.TimeoutExpired, OSError) as error:
        say(str(error))
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
