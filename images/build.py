"""Builds the node image elastickv:<version> and elastickv:latest, and an archive of it for use without a registry.

    python images/build.py [--archive DIR] [--base auto|pull|debootstrap] [--fresh-base] [--python-only] [--wheel]

`make image` runs this with the Python of .venv. The image is for the processor of the Docker engine, amd64 or arm64.
The build has four steps. All but the last use the network, and only when their inputs have changed:

1. The base is Debian 13 with Python and redis-cli (base.Dockerfile). It is based on debian:trixie-slim or, if no
   registry is available, on a minimal system that debootstrap creates from Debian's packages.
2. The wheels in requirements.lock are downloaded to build/wheels, and their hashes are checked. They are unpacked on
   this machine, because the image has neither pip nor a compiler, and because a container may not trust the
   certificates that this machine trusts. grpcurl comes from conda-forge.
3. mypyc compiles the hot modules of Elastickv in a container (compiler.Dockerfile), because extension modules only fit
   the Python for which they were compiled. --python-only leaves this out, and builds elastickv:<version>-uncompiled.
4. The image (Dockerfile) is built from the build context build/image.

An image is only built when its inputs have changed, so a second run is fast and keeps the image's ID. This works with
Docker 20.10 and later, with or without BuildKit.
"""

from __future__ import annotations

import argparse
import fcntl
import gzip
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import conda_forge
import dockerd


@dataclass(frozen=True)
class Debian:
    """A release of Debian for whose Python wheels are downloaded or compiled. This program may run with another one."""

    name: str
    python: str
    glibc_minor: int


DEBIAN = Debian("trixie", python="3.13", glibc_minor=41)
"""The system of the image."""
PREVIOUS_DEBIAN = Debian("bookworm", python="3.11", glibc_minor=36)
"""A release also has a compiled wheel for this system."""

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent
WHEELS = ROOT / "build" / "wheels"
COMPILED = ROOT / "build" / "compiled"
CONTEXT = ROOT / "build" / "image"

NAME = "elastickv"
LOCAL_NAME = f"localhost/{NAME}"
"""The name that the playbooks use. Docker never looks for it in a public registry."""
LAST_BUILT = f"{LOCAL_NAME}:checkout"
"""The image that was built last, compiled or not. inventories/local uses it."""
BASE = f"elastickv-base:{DEBIAN.name}"
COMPILER = "elastickv-compiler"
COMPILER_CACHE = "elastickv-compiler-cache"
BOOTSTRAPPED = "elastickv-debian"
INPUTS_LABEL = "org.elastickv.inputs"
"""Label with a hash of everything that the image was built from. The image is not built again while it is the same."""

PULL_SECONDS = 90

MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}
"""The processors, as Docker and as Linux call them."""


class BuildError(Exception):
    """The message says what failed and, if possible, what to do."""


def say(text: str) -> None:
    sys.stderr.write(f"image: {text}\n")
    sys.stderr.flush()


def run(*command: str, timeout: float = 1800, environment: Mapping[str, str] | None = None) -> str:
    """Run a command and return its output. If it fails, raise an error with the end of the output."""
    done = subprocess.run(
        command,
        check=False,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=timeout,
        cwd=ROOT,
        env={**os.environ, **(environment or {})},
    )
    if done.returncode:
        raise BuildError(f"{' '.join(command[:4])} … failed with exit code {done.returncode}:\n{done.stdout[-3000:]}")
    return done.stdout


def succeeds(*command: str, timeout: float = 60) -> bool:
    try:
        run(*command, timeout=timeout)
    except (BuildError, subprocess.TimeoutExpired):
        return False
    return True


def inputs_of(image: str) -> str:
    """Return the hash of the inputs of an image, or an empty text if the image does not exist."""
    try:
        return run("docker", "image", "inspect", "--format", f'{{{{index .Config.Labels "{INPUTS_LABEL}"}}}}', image)
    except BuildError:
        return ""


def digest(*parts: bytes) -> str:
    whole = hashlib.sha256()
    for part in parts:
        whole.update(len(part).to_bytes(8, "big") + part)
    return whole.hexdigest()


def digest_of_files(root: Path) -> str:
    """Return a hash of the names and contents of all files below a directory."""
    paths = sorted(path for path in root.rglob("*") if path.is_file())
    return digest(*(part for path in paths for part in (path.relative_to(root).as_posix().encode(), path.read_bytes())))


def docker_build(
    dockerfile: Path, tags: Sequence[str], context: Path, inputs: str, options: Sequence[str] = (), **arguments: str
) -> None:
    command = ["docker", "build", "--quiet", "--force-rm", "--file", str(dockerfile), *options]
    command += ["--label", f"{INPUTS_LABEL}={inputs}"]
    for name, value in arguments.items():
        command += ["--build-arg", f"{name}={value}"]
    for tag in tags:
        command += ["--tag", tag]
    # Without buildx, use the classic builder, which supports these Dockerfiles, too.
    kit = {} if succeeds("docker", "buildx", "version") else {"DOCKER_BUILDKIT": "0"}
    run(*command, str(context), environment=kit)


# ---- 1: the base ----------------------------------------------------------------------------------------------------


def make_base(kind: str, *, fresh: bool) -> None:
    inputs = digest((HERE / "base.Dockerfile").read_bytes())
    if not fresh and inputs_of(BASE).strip() == inputs:
        say(f"{BASE} is up to date (--fresh-base builds it with the latest Debian packages)")
        return
    origin = debian(DEBIAN.name, kind)
    say(f"building {BASE} from {origin} with Debian's packages")
    with tempfile.TemporaryDirectory(prefix="elastickv-base-") as empty:
        # The cache would contain the packages of the previous build.
        docker_build(HERE / "base.Dockerfile", [f"{BASE}-layers"], Path(empty), inputs, ["--no-cache"], ORIGIN=origin)
    # Combine the layers. Otherwise, the image would still contain the files that the second one removes or replaces.
    _flatten(f"{BASE}-layers", BASE, inputs)
    if origin.startswith(BOOTSTRAPPED):
        succeeds("docker", "rmi", origin)  # fails while another build uses it


def debian(release: str, kind: str = "auto") -> str:
    """Return the name of an image with a minimal Debian system."""
    origin = f"debian:{release}-slim"
    if kind != "debootstrap":
        if succeeds("docker", "image", "inspect", origin):
            return origin
        say(f"pulling {origin}")
        if succeeds("docker", "pull", "--quiet", origin, timeout=PULL_SECONDS):
            return origin
        if kind == "pull":
            raise BuildError(f"{origin} cannot be pulled; --base debootstrap creates a base from Debian's packages")
        say("no registry is available")
    return _bootstrapped(release)


def _bootstrapped(release: str) -> str:
    """Create a minimal Debian system with debootstrap, which checks the signatures of the packages."""
    if os.geteuid() != 0:
        raise BuildError(f"debootstrap needs root: run this as root once, or `docker load` debian:{release}-slim first")
    missing = [tool for tool in ("debootstrap",) if shutil.which(tool) is None]
    if missing:
        dockerd.apt_install(*missing)
    say(f"creating a minimal Debian {release} with debootstrap")
    with tempfile.TemporaryDirectory(prefix="elastickv-debian-") as scratch:
        system = Path(scratch) / "system"
        run("debootstrap", "--variant=minbase", release, str(system))
        sources = system / "etc/apt/sources.list"
        mirror = sources.read_text().split()[1]
        lines = [f"deb {mirror} {release} main", f"deb {mirror} {release}-updates main"]
        if mirror.rstrip("/").endswith("/debian"):
            lines.append(f"deb {mirror.rstrip('/')}-security {release}-security main")
        sources.write_text("\n".join(lines) + "\n")
        _exclude_documentation(system)
        archive = Path(scratch) / "system.tar"
        run("tar", "-C", str(system), "--exclude=./var/cache/apt/archives/*.deb", "-cf", str(archive), ".")
        run("docker", "import", str(archive), f"{BOOTSTRAPPED}:{release}")
    return f"{BOOTSTRAPPED}:{release}"


def _exclude_documentation(system: Path) -> None:
    """Prevent dpkg from installing documentation other than licenses, as in Debian's slim images."""
    lines = [f"path-exclude /usr/share/{name}/*" for name in ("doc", "man", "info", "locale", "lintian")]
    lines.append("path-include /usr/share/doc/*/copyright")
    (system / "etc/dpkg/dpkg.cfg.d/slim").write_text("\n".join(lines) + "\n")
    (system / "etc/apt/apt.conf.d/slim").write_text('APT::Install-Recommends "0";\nAcquire::Languages "none";\n')


def _flatten(layers: str, name: str, inputs: str) -> None:
    container = run("docker", "create", layers, "/bin/true").strip().splitlines()[-1]
    try:
        with tempfile.TemporaryDirectory(prefix="elastickv-base-") as scratch:
            archive = Path(scratch) / "base.tar"
            run("docker", "export", "--output", str(archive), container)
            run("docker", "import", "--change", f"LABEL {INPUTS_LABEL}={inputs}", str(archive), name)
    finally:
        run("docker", "rm", container)
    succeeds("docker", "rmi", layers)


# ---- 2 and 3: what goes into the image ------------------------------------------------------------------------------


@cache
def architecture() -> str:
    """Return the processor of the Docker engine, which may run on another machine than this program."""
    found = run("docker", "version", "--format", "{{.Server.Arch}}").split()[-1]
    if found not in MACHINES:
        raise BuildError(f"Docker runs on {found}, but the image can only be built for {' and '.join(MACHINES)}")
    return found


def platforms(system: Debian = DEBIAN) -> list[str]:
    """Return all wheel platforms that the system supports on the processor of the image, the newest first."""
    machine = MACHINES[architecture()]
    tags = [f"manylinux_2_{minor}_{machine}" for minor in range(system.glibc_minor, 16, -1)]
    return [*tags, f"manylinux2014_{machine}", f"manylinux_2_5_{machine}", f"manylinux1_{machine}", f"linux_{machine}"]


def debian_python(system: Debian = DEBIAN) -> list[str]:
    """Return the options that make pip choose wheels for the Python of the system."""
    choice = [word for each in platforms(system) for word in ("--platform", each)]
    return [*choice, "--python-version", system.python, "--implementation", "cp", "--only-binary", ":all:"]


def pip(*arguments: str) -> None:
    run(sys.executable, "-m", "pip", "--disable-pip-version-check", "--no-input", *arguments)


def fetch_wheels() -> None:
    lock = HERE / "requirements.lock"
    complete_file = WHEELS / ".complete"
    inputs = digest(lock.read_bytes(), "\n".join(debian_python()).encode())
    if complete_file.exists() and complete_file.read_text() == inputs:
        say("build/wheels is complete")
        return
    say("downloading the wheels to build/wheels")
    shutil.rmtree(WHEELS, ignore_errors=True)
    WHEELS.mkdir(parents=True)
    pip(
        *("download", "--quiet", "--no-deps", "--require-hashes", "--dest", str(WHEELS)),
        *debian_python(),
        *("--requirement", str(lock)),
    )
    complete_file.write_text(inputs)


def make_compiler(system: Debian) -> str:
    """Build the image that compiles for the Python of the system, and return its name."""
    name, lock, dockerfile = f"{COMPILER}:{system.name}", HERE / "compiler.lock", HERE / "compiler.Dockerfile"
    # The modules of the node image are compiled on its base, so they get the headers of exactly its Python.
    base = run("docker", "image", "inspect", "--format", "{{.Id}}", BASE).strip() if system == DEBIAN else system.name
    inputs = digest(base.encode(), lock.read_bytes(), dockerfile.read_bytes())
    if inputs_of(name).strip() != inputs:
        origin = BASE if system == DEBIAN else debian(system.name)
        say(f"building {name} with Debian's packages")
        with tempfile.TemporaryDirectory(prefix="elastickv-compiler-") as tools:
            pip("install", "--quiet", "--no-deps", "--target", tools, *debian_python(system), "-r", str(lock))
            docker_build(dockerfile, [name], Path(tools), inputs, BASE=origin)
    return name


def rewrite_setting() -> str:
    """Return MYPYC_REWRITE for setup.py. It is an input of the build, so an ordinary build reuses no rewritten one."""
    return f"MYPYC_REWRITE={int(os.environ.get('MYPYC_REWRITE') == '1')}"


def compiled_wheel(source: Path, system: Debian = DEBIAN) -> Path:
    """Compile the project in the directory `source`, and return its wheel, which is in build/compiled/<its Python>."""
    compiler, directory = make_compiler(system), COMPILED / system.python
    complete_file = directory / ".complete"
    inputs = digest(inputs_of(compiler).encode(), digest_of_files(source).encode(), rewrite_setting().encode())
    if complete_file.exists() and complete_file.read_text() == inputs:
        say(f"{directory.relative_to(ROOT)} is up to date")
        return next(directory.glob("*.whl"))
    say(f"compiling for Python {system.python} (the first time up to ten minutes, divided by the number of cores)")
    shutil.rmtree(directory, ignore_errors=True)
    COMPILED.mkdir(parents=True, exist_ok=True)
    options = ["--network", "none", "--volume", f"{COMPILER_CACHE}:/cache", "--env", rewrite_setting()]
    container = run("docker", "create", *options, compiler).strip().splitlines()[-1]
    try:
        run("docker", "cp", f"{source}/.", f"{container}:/source")
        run("docker", "start", "--attach", container, timeout=3600)
        run("docker", "cp", f"{container}:/compiled", str(directory))
    finally:
        run("docker", "rm", "--force", container)
    complete_file.write_text(inputs)
    return next(directory.glob("*.whl"))


@contextmanager
def sources() -> Iterator[Path]:
    """Provide a copy of the files from which packages are built, because setuptools leaves files beside them."""
    with tempfile.TemporaryDirectory(prefix="elastickv-source-") as scratch:
        source = Path(scratch) / "source"
        shutil.copytree(ROOT / "elastickv", source / "elastickv", ignore=shutil.ignore_patterns("__pycache__", "*.so"))
        for name in ("pyproject.toml", "setup.py", "README.md", "LICENSE"):
            shutil.copy2(ROOT / name, source / name)
        yield source


def pure_wheel(source: Path, directory: Path) -> Path:
    """Write a wheel without compiled modules to the directory, from a directory with the project or from an sdist."""
    options = ["--quiet", "--no-deps", "--no-index", "--no-build-isolation", "--wheel-dir", str(directory)]
    run(sys.executable, "-m", "pip", "wheel", *options, str(source), environment={"USE_MYPYC": "0"})
    return directory / f"{NAME}-{version()}-py3-none-any.whl"


def fill_context(*, python_only: bool) -> None:
    """Copy everything that the Dockerfile needs to build/image."""
    if CONTEXT.exists():
        shutil.rmtree(CONTEXT)
    packages, store, programs = CONTEXT / "packages", CONTEXT / "store", CONTEXT / "bin"
    programs.mkdir(parents=True)
    unpack = ["install", "--quiet", "--no-deps", "--no-index", "--no-compile"]
    pip(*unpack, "--target", str(packages), *debian_python(), *map(str, sorted(WHEELS.glob("*.whl"))))
    with sources() as source:
        wheel = pure_wheel(source, source.parent) if python_only else compiled_wheel(source)
        pip(*unpack, "--target", str(store), *debian_python(), str(wheel))
    _trim(packages)
    _trim(store)
    try:
        shutil.copy2(conda_forge.program("grpcurl", MACHINES[architecture()]), programs / "grpcurl")
    except conda_forge.NotInstalled as error:
        raise BuildError(str(error)) from None
    (programs / "grpcurl").chmod(0o755)
    shutil.copy2(HERE / "app", CONTEXT / "app")
    shutil.copy2(HERE / "health.py", CONTEXT / "health.py")


def _trim(packages: Path) -> None:
    """Remove the files that a node does not need: type stubs, C sources, tests, scripts and metadata of pip."""
    shutil.rmtree(packages / "bin", ignore_errors=True)
    for pattern in ("*.pyi", "*.pyx", "*.pxd", "*.pxi", "*.c", "*.h", "py.typed"):
        for path in packages.rglob(pattern):
            path.unlink()
    for path in [*packages.rglob("tests"), *packages.rglob("__pycache__"), *packages.glob("*.dist-info/sboms")]:
        if path.is_dir():
            shutil.rmtree(path)
    for path in packages.glob("zstandard/*cffi*"):  # CPython uses the other backend
        path.unlink()
    # botocore describes all services of AWS. An archive needs S3, and those that give it access keys.
    for path in packages.glob("botocore/data/*"):
        if path.is_dir() and path.name not in ("s3", "signin", "sso", "sso-oidc", "sts"):
            shutil.rmtree(path)
    # These files contain the build directory or depend on it, so the image would differ from build to build.
    for name in ("direct_url.json", "INSTALLER", "REQUESTED", "RECORD"):
        for path in packages.glob(f"*.dist-info/{name}"):
            path.unlink()


# ---- 4: the image, and the archive ----------------------------------------------------------------------------------


def version() -> str:
    text = (ROOT / "elastickv" / "__init__.py").read_text()
    return text.partition('__version__ = "')[2].partition('"')[0]


def commit() -> tuple[str, str]:
    """Return the commit and its time for the labels. The time of the build would make every image different."""
    try:
        revision, created = run("git", "log", "-1", "--format=%H %cI").split()
    except (BuildError, OSError, ValueError):
        return "unknown", "unknown"
    return revision, created


def make_image(tags: Sequence[str], *, python_only: bool) -> None:
    base = run("docker", "image", "inspect", "--format", "{{.Id}}", BASE).strip()
    recipe = [file.read_bytes() for file in sorted(HERE.iterdir()) if file.is_file() and file.suffix != ".md"]
    kind = "uncompiled" if python_only else rewrite_setting()
    with sources() as source:
        inputs = digest(base.encode(), digest_of_files(source).encode(), kind.encode(), *recipe)
    if inputs_of(tags[0]).strip() == inputs:
        say(f"{tags[0]} is up to date")
    else:
        say(f"building {tags[0]}")
        fill_context(python_only=python_only)
        revision, created = commit()
        docker_build(
            HERE / "Dockerfile", tags, CONTEXT, inputs, BASE=BASE, VERSION=version(), REVISION=revision, CREATED=created
        )
    for tag in tags[1:]:
        run("docker", "tag", tags[0], tag)
    remove_former_images()


def remove_former_images() -> None:
    """Remove the images that have lost their tags. Docker keeps those that a container still uses. A new image stays,
    because the build of another checkout may be about to tag it."""
    run("docker", "image", "prune", "--force", "--filter", f"label={INPUTS_LABEL}", "--filter", "until=10m")


def names(*, python_only: bool) -> list[str]:
    """Return the names of the image. One that is not compiled never takes a name from the compiled one."""
    label, latest = version() + ("-uncompiled" if python_only else ""), f"{NAME}:latest"
    found = [f"{NAME}:{label}", f"{LOCAL_NAME}:{label}"]
    taken = python_only and inputs_of(latest) == inputs_of(f"{NAME}:{version()}") != ""
    return found if taken else [*found, latest]


def save(directory: Path, tags: Sequence[str], label: str = "", level: int = 6) -> Path:
    """Write a compressed archive with `docker save`, and SHA256SUMS. `docker load -i FILE` loads the archive."""
    directory.mkdir(parents=True, exist_ok=True)
    name = f"{NAME}-{label or version()}-{architecture()}.tar.gz"
    target = directory / name
    say(f"writing {target}")
    whole = hashlib.sha256()
    partial = target.with_suffix(".partial")
    saved = subprocess.Popen(["docker", "save", *tags], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
    assert saved.stdout is not None
    # Without a timestamp, the same image always results in the same file.
    with partial.open("wb") as raw, gzip.GzipFile("", "wb", level, raw, mtime=0) as out:
        shutil.copyfileobj(saved.stdout, out, 1 << 20)
    if saved.wait():
        raise BuildError("docker save failed")
    with partial.open("rb") as file:
        while part := file.read(1 << 20):
            whole.update(part)
    partial.replace(target)
    (directory / "SHA256SUMS").write_text(f"{whole.hexdigest()}  {name}\n")
    return target


@contextmanager
def only_build() -> Iterator[None]:
    """Wait until no other process builds an image in the same directory."""
    CONTEXT.parent.mkdir(exist_ok=True)
    with open(CONTEXT.parent / "image.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def main() -> int:
    parser = argparse.ArgumentParser(prog="build.py", description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--archive", type=Path, metavar="DIR", help="also write the image and SHA256SUMS there")
    parser.add_argument("--base", choices=["auto", "pull", "debootstrap"], default="auto", help="how to get Debian")
    parser.add_argument("--fresh-base", action="store_true", help="build the base with the latest Debian packages")
    parser.add_argument("--python-only", action="store_true", help="do not compile the hot modules, to save time")
    parser.add_argument("--wheel", action="store_true", help="also leave the compiled wheel in build/compiled")
    arguments = parser.parse_args()
    began = time.monotonic()
    try:
        dockerd.ensure()
        with only_build():
            make_base(arguments.base, fresh=arguments.fresh_base)
            fetch_wheels()
            tags = names(python_only=arguments.python_only)
            make_image([*tags, LAST_BUILT], python_only=arguments.python_only)
            if arguments.wheel:  # another checkout may have built the image
                with sources() as source:
                    compiled_wheel(source)
        identity, size = run("docker", "image", "inspect", "--format", "{{.Id}} {{.Size}}", tags[0]).split()
        say(f"{', '.join(tags)}: {identity[:19]}, {int(size) / 1e6:.0f} MB, after {time.monotonic() - began:.0f} s")
        if arguments.archive:
            path = save(arguments.archive, tags, tags[0].partition(":")[2])
            size_mb = path.stat().st_size / 1e6
            say(f"{path.name}: {size_mb:.0f} MB; load it with: sha256sum -c SHA256SUMS && docker load -i {path.name}")
    except (BuildError, dockerd.NoDocker) as error:
        say(str(error))
        return 1
    except subprocess.TimeoutExpired as error:
        say(f"{' '.join(map(str, error.cmd[:4]))} … did not finish within {error.timeout:.0f} s")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
