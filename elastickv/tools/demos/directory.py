"""The directory of a demo, which is locked with flock while the command or one of its nodes runs.

demo.json    the number of nodes, their ports, and whether the sample data were written
env          variables for a shell: the addresses, and what `elastickv` and the AWS CLI need
socket       where the running demo receives the requests of `elastickv demo restart`
n1/          the data directory of a node
n1.log       its log
n1.pid       its process ID, while it runs
"""

from __future__ import annotations

import fcntl
import json
import os
import shlex
import shutil
import sysconfig
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

from elastickv.config import UsageError
from elastickv.files import writing
from elastickv.tools.demos.ports import Member
from elastickv.tools.frame import Failure

_STATE_FILE: Final = "demo.json"


@dataclass(frozen=True, slots=True)
class State:
    """What a demo needs in order to run again."""

    nodes: int
    base_port: int
    has_samples: bool = False


def open_directory(given: Path | None, resources: ExitStack) -> Path:
    """Create and lock the given directory, or a temporary one. Closing `resources` unlocks or removes it."""
    if given is None:
        directory = Path(tempfile.mkdtemp(prefix="elastickv-demo-"))
        resources.callback(shutil.rmtree, directory)
    else:
        directory = given.absolute()
        if directory.exists() and not directory.is_dir():
            raise UsageError(f'--dir: "{directory}" is not a directory')
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    lock = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    resources.callback(os.close, lock)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise Failure(f'another demo runs in "{directory}"; stop that demo, or choose another directory') from None
    return directory


def read_state(directory: Path) -> State | None:
    """Read demo.json; return None for an empty directory. Raises UsageError if the directory is not a demo's."""
    file = directory / _STATE_FILE
    if not file.exists():
        names = sorted(path.name for path in directory.iterdir() if not path.match(f"{_STATE_FILE}.*.draft"))
        if foreign := [name for name in names if name != "lost+found"]:
            raise UsageError(
                f'--dir: "{directory}" contains files that are not from a demo, such as "{foreign[0]}"; '
                "choose a new or empty directory"
            )
        return None
    match _json_in(file):
        case {"nodes": int(nodes), "base_port": int(port), "has_samples": bool(has_samples)} if (
            nodes in (3, 5) and 0 < port < 65_500
        ):
            return State(nodes, port, has_samples)
    raise UsageError(f'--dir: "{file}" is damaged, or is not from a demo; choose a new or empty directory')


def _json_in(file: Path) -> object:
    try:
        return json.loads(file.read_bytes())
    except ValueError:
        return None


def write_state(directory: Path, state: State) -> None:
    with writing(directory / _STATE_FILE, 0o644) as file:
        file.write(json.dumps(asdict(state)).encode() + b"\n")


def write_variables(directory: Path, members: Sequence[Member]) -> Path:
    """Write the file that a user reads into a shell, and return its path."""
    lines = [
        f"export ELASTICKV_ADDRESS={','.join(member.grpc_address for member in members)}",
        f"export ELASTICKV_RAFT_DATA_DIR={shlex.quote(str(directory / members[0].id))}",
        "export AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any AWS_DEFAULT_REGION=us-east-1",
        f"DEMO={shlex.quote(str(directory))}",
        *(f"PORT{member.number}={member.redis_port} DYNAMODB{member.number}={member.dynamo_url}" for member in members),
    ]
    programs = sysconfig.get_path("scripts")
    if Path(programs, "elastickv").exists():  # another terminal has not activated the virtual environment
        lines.append(f"command -v elastickv >/dev/null || PATH=$PATH:{shlex.quote(programs)}")
    file = directory / "env"
    file.write_bytes(os.fsencode("\n".join(lines) + "\n"))
    return file
