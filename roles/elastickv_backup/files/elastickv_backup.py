#!/usr/bin/python3
"""Backs up the cluster with restic, and verifies backups. systemd runs this on every machine.

    elastickv_backup.py create|verify|first --delay 900 --container elastickv --address 10.0.0.12:50051 ...

The machines begin one after the other. The first whose node works does the task, and the others notice this. So backups
do not depend on a certain machine. `first` makes and verifies a backup if the repository has no verified one.

The settings of restic, such as RESTIC_REPOSITORY, are in the environment.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import subprocess
import sys
import time
from datetime import datetime
from typing import Any

HOST, TAG, VERIFIED, FILE = "elastickv", "elastickv", "verified", "elastickv.backup"
SHARED_LOCK_SECONDS = 6 * 3600
"""How long a machine waits for another one that may be doing the task. It could also be `restic mount`."""


class Failed(Exception):
    """The message says what failed."""


def restic(*words: str) -> str:
    done = subprocess.run(["restic", *words], check=False, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
    if done.returncode:
        raise Failed(f"restic {words[0]} failed with exit code {done.returncode}")
    return done.stdout


def newest() -> dict[str, Any]:
    """Return the newest backup in the repository; empty when there is none."""
    return max(backups(), key=made_at, default={})


def backups() -> list[dict[str, Any]]:
    # This must also work while another machine has locked the repository to remove old backups, or has died then.
    return json.loads(restic("snapshots", "--no-lock", "--host", HOST, "--tag", TAG, "--json") or "[]") or []


def name_of(snapshot: dict[str, Any]) -> str:
    return str(snapshot["id"][:8])


def locks() -> list[dict[str, Any]]:
    found = []
    for name in restic("list", "locks", "--no-lock", "--quiet").split():
        with contextlib.suppress(Failed):  # restic replaces a lock when it refreshes it
            found.append(json.loads(restic("cat", "lock", name, "--no-lock", "--quiet")))
            continue
        found.append({"exclusive": False})
    return found


def wait_for_others(settings: argparse.Namespace, *, also_shared: bool) -> None:
    """Wait while another process has locked the repository. restic lists a backup only when it is complete.

    Only restic may call a lock stale, which takes 30 minutes if its machine has died. A process whose lock is removed
    earlier goes on, and a prune then deletes what it has uploaded."""
    began, waited = time.monotonic(), False
    while True:
        shared = also_shared and time.monotonic() - began < SHARED_LOCK_SECONDS
        if any(lock["exclusive"] or shared for lock in locks()):
            waited = True
            time.sleep(settings.poll_seconds)
            restic("unlock", "--quiet")
        elif waited:
            waited = False
            time.sleep(settings.delay / 30)  # the machines that have waited continue in their order
        else:
            return


def made_at(snapshot: dict[str, Any]) -> float:
    # Python 3.9 understands neither nanoseconds nor "Z".
    text, zone = snapshot["time"].replace("Z", "+00:00"), ""
    if "." in text:
        text, rest = text.split(".")
        zone = rest.lstrip("0123456789")
    return datetime.fromisoformat(text + zone).timestamp()


def pipe(source: list[str], target: list[str]) -> None:
    """Send the output of one command to another. If the first one fails, the other must not believe that it has all."""
    writer = subprocess.Popen(target, stdin=subprocess.PIPE, bufsize=0)
    reader = subprocess.Popen(source, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
    assert writer.stdin is not None
    assert reader.stdout is not None
    try:
        while part := memoryview(reader.stdout.read(1 << 20)):
            while part:
                part = part[writer.stdin.write(part) :]
    except BrokenPipeError:  # the target has ended early, and its exit code says why
        reader.kill()
    else:
        if reader.wait():
            writer.kill()
            writer.wait()
            raise Failed(f"{' '.join(source[:4])} … failed with exit code {reader.returncode}")
    finally:
        reader.stdout.close()
        writer.stdin.close()
    reader.wait()
    if writer.wait():
        raise Failed(f"{' '.join(target[:4])} … failed with exit code {writer.returncode}")


def create(settings: argparse.Namespace, began: float) -> str:
    wait_for_others(settings, also_shared=settings.delay > 0)
    last = newest()
    if last and made_at(last) >= began - settings.delay / 2:
        return f"another machine has made the backup {name_of(last)}"
    known, started = {one["id"] for one in backups()}, time.time()
    pipe(
        ["docker", "exec", settings.container, "/app", "backup", "-"],
        ["restic", "backup", "--quiet", "--host", HOST, "--tag", TAG, "--stdin", "--stdin-filename", FILE],
    )
    # The newest one may be that of a machine whose clock is ahead.
    new = [one for one in backups() if one["id"] not in known]
    if not new:
        raise Failed("restic has succeeded, but the repository has no new backup")
    made = f"made the backup {name_of(min(new, key=lambda one: abs(made_at(one) - started)))}"
    try:
        restic("forget", "--quiet", "--host", HOST, "--tag", TAG, "--prune", *settings.keep)
    except Failed as error:  # for example, because another process uses the repository
        return f"{made}; old backups were not removed: {error}"
    return made


def verify(settings: argparse.Namespace) -> str:
    last = newest()
    if VERIFIED not in last.get("tags", ()):
        wait_for_others(settings, also_shared=True)
        last = newest()
    if not last:
        raise Failed("there is no backup")
    if VERIFIED in last["tags"]:
        return f"the backup {name_of(last)} is verified already"
    inspect = ["docker", "inspect", "--format", "{{.Image}}", settings.container]
    found = subprocess.run(inspect, check=False, stdout=subprocess.PIPE, text=True)
    if found.returncode:
        raise Failed(f"there is no container {settings.container}")
    pipe(
        ["restic", "dump", last["id"], FILE],
        ["docker", "run", "--rm", "--interactive", "--pull", "never", "--network", "host",
         "--volume", f"{settings.scratch}:/scratch", *settings.tls,
         "--volumes-from", f"{settings.container}:ro",  # for the secret of the cluster, to record the result
         found.stdout.strip(), "verify", "-", "--scratch", "/scratch", "--address", settings.address],
    )  # fmt: skip
    wait_for_others(settings, also_shared=True)
    restic("tag", "--quiet", "--add", VERIFIED, last["id"])
    # restic has replaced the snapshot by one with the tag, and another ID.
    tagged = next((one for one in backups() if one["time"] == last["time"] and VERIFIED in one["tags"]), None)
    if tagged is None:
        raise Failed(f"the backup {name_of(last)} can be used, but restic has not tagged it")
    return f"verified the backup {name_of(last)}; its ID is now {name_of(tagged)}"


def first(settings: argparse.Namespace, began: float) -> str:
    if any(VERIFIED in one["tags"] for one in backups()):
        return "there is a verified backup"
    return f"{create(settings, began)}; {verify(settings)}"


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("task", choices=["create", "verify", "first"])
    parser.add_argument("--delay", type=float, default=0, help="seconds to wait before the task")
    parser.add_argument("--container", default="elastickv", help="container of the node")
    parser.add_argument("--address", default="localhost:50051", help="address of the node")
    parser.add_argument("--scratch", default="/var/tmp/elastickv-verify", help="directory for the restored data")
    parser.add_argument("--tls", type=str.split, default=[], help="options of `docker run` to connect with TLS")
    parser.add_argument("--keep", action="append", default=[], help="option of `restic forget`, such as --keep-daily=7")
    parser.add_argument("--poll-seconds", type=float, default=20, help="how often to look whether a lock is gone")
    settings = parser.parse_args()
    began = time.time()
    time.sleep(settings.delay)
    try:
        restic("unlock", "--quiet")  # removes only the locks of processes that have ended
        make = first if settings.task == "first" else create
        text = verify(settings) if settings.task == "verify" else make(settings, began)
    except Failed as error:
        sys.stderr.write(f"elastickv-backup: {error}\n")
        return 1
    sys.stdout.write(f"elastickv-backup: {text}\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
