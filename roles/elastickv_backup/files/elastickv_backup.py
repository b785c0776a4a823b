#!/usr/bin/python3
"""Backs up the cluster with restic, and verifies backups. systemd runs this on every machine.

    elastickv_backup.py create|verify|first|take-charge|list|fetch --delay 900 --container elastickv ...

The machines begin one after the other. The first whose node works does the task, and the others notice this. So backups
do not depend on a certain machine. `first` makes and verifies a backup if the cluster has no verified one.

A restore or a recovery creates a cluster with a new ID, and machines of the former one may return. So the repository
has numbered records of which cluster is in charge, and only that one makes and removes backups. The playbooks write
them with `take-charge`; a timer never does. It refuses a cluster that was not made from the data in the repository,
unless ELASTICKV_BACKUP_REPLACES is "any" or has the ID of the cluster in charge.

`list` prints the clusters and the backups as JSON, and writes nothing. `fetch` copies a backup to --scratch.

Nothing that makes progress is ended. The progress is written to standard error.

The settings of restic, such as RESTIC_REPOSITORY, are in the environment, and its options in
ELASTICKV_RESTIC_OPTIONS. The cluster learns whether a backup or a verification has failed, and shows it in its status.
"""

from __future__ import annotations

import argparse
import contextlib
import ctypes
import hashlib
import json
import os
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from datetime import datetime
from functools import partial
from glob import escape, glob
from typing import IO, Any, NamedTuple

HOST, TAG, VERIFIED, FILE = "elastickv", "elastickv", "verified", "elastickv.backup"
RECORD = "elastickv-in-charge"
"""The tag of a record, which is a tiny snapshot. It lacks TAG, so `restic forget` never sees it."""
SHARED_LOCK_SECONDS = 6 * 3600
"""How long a machine waits for another one that may be doing the task, unless a node is making a backup.
It could also be `restic mount`."""
STALL_SECONDS = float(os.environ.get("ELASTICKV_BACKUP_STALL_SECONDS", "420"))
"""A task fails when it makes no progress for this time. restic repeats a stuck request after five minutes."""
SHOW_SECONDS = 30
LOOK_SECONDS = 1.0
CLONE_NEWUTS = 0x04000000


class Failed(Exception):
    """The message says what failed."""


class Charge(NamedTuple):
    """A period in which one cluster is in charge. Its record and its backups have the same two tags."""

    number: int
    """0 before the first record. Periods are ordered by this, because the clocks of two clusters may differ."""
    cluster_id: str

    @property
    def tags(self) -> str:
        return f"charge={self.number},cluster={self.cluster_id}"


def related(one: str, other: str) -> bool:
    """Whether two clusters have the same origin: a restore or a recovery keeps the second half of the ID."""
    return (one[16:] or one) == (other[16:] or other)


def environment() -> dict[str, str]:
    """Return the settings as they are now. The password may have changed since systemd started this program."""
    if not (path := os.environ.get("ELASTICKV_BACKUP_SETTINGS")):
        return dict(os.environ)
    with open(path, encoding="utf-8", newline="") as file:
        return {**os.environ, **dict(word.split("=", 1) for word in shlex.split(file.read(), comments=True))}


def logged(stderr: bytes) -> str:
    """Pass on what restic has said, without the secrets that URLs may contain. Return the cause of its failure."""
    text = re.sub(r"(?<=://)\S*(?=@)|(?<=\?)\S+=\S+", "***", stderr.decode(errors="replace"))
    sys.stderr.write(text)
    lines = [line for line in text.splitlines() if line.strip()]
    causes = [line for line in lines if line.startswith("Fatal")] or lines
    return f": {causes[0]}" if causes else ""


def size_text(size_bytes: float) -> str:
    return f"{size_bytes / 1e9:,.2f} GB" if size_bytes >= 1e9 else f"{size_bytes / 1e6:.1f} MB"


class Meter:
    """Shows how much of a backup has come from the repository."""

    def __init__(self, step: str, backup_id: str) -> None:
        self._step, self._backup_id = step, backup_id
        self._shown_at, self._shown_bytes, self._total_bytes = time.monotonic(), 0, 0

    def show(self, done_bytes: int) -> None:
        now = time.monotonic()
        if now < self._shown_at + SHOW_SECONDS or done_bytes == self._shown_bytes:
            return
        rate = (done_bytes - self._shown_bytes) / (now - self._shown_at)
        self._shown_at, self._shown_bytes = now, done_bytes
        if not self._total_bytes:  # short tasks save this call
            with contextlib.suppress(Failed):
                listed = restic("ls", "--no-lock", "--json", self._backup_id).splitlines()
                self._total_bytes = sum(json.loads(line).get("size", 0) for line in listed)
        total = max(self._total_bytes, done_bytes)
        seconds = (total - done_bytes) / rate
        left = f"{seconds // 60:.0f} minutes" if seconds >= 120 else f"{seconds:.0f} s"
        sys.stderr.write(
            f"{self._step}: {size_text(done_bytes)} of {size_text(total)}, {size_text(rate)}/s, {left} left\n"
        )


def start_restic(words: Sequence[str], **streams: Any) -> subprocess.Popen[bytes]:
    settings = environment()
    options = shlex.split(settings.get("ELASTICKV_RESTIC_OPTIONS", ""))
    return subprocess.Popen(["restic", *options, *words], env=settings, **streams)


def family(process: subprocess.Popen[bytes]) -> list[int]:
    """Return the IDs of a running process and its descendants. `restic` may be a script that starts the real one."""
    children: dict[int, list[int]] = {}
    for path in glob("/proc/[0-9]*/stat"):
        with contextlib.suppress(OSError, IndexError), open(path, "rb") as file:
            children.setdefault(int(file.read().rpartition(b")")[2].split()[1]), []).append(int(path.split("/")[2]))
    found = [process.pid] if process.returncode is None else []
    for pid in found:
        found += children.pop(pid, ())
    return found


def kill(process: subprocess.Popen[bytes]) -> None:
    """The descendants end, too. Otherwise restic would take the end of its input for that of a complete backup."""
    for pid in family(process) if process.returncode is None else ():
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    process.wait()


def transferred(process: subprocess.Popen[bytes], *counters: str) -> list[int]:
    """Return how many bytes each process of a family has read (rchar) or written (wchar), also with sockets."""
    sizes = [0]
    for pid in family(process):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/io", encoding="ascii") as file:
            sizes.append(sum(int(value) for name, value in (line.split(": ") for line in file) if name in counters))
    return sizes


def traffic(process: subprocess.Popen[bytes]) -> int:
    """Return a number that changes while restic works. It hardly does when restic only refreshes its lock."""
    return sum(transferred(process, "rchar", "wchar")) >> 16


def wait_until(is_done: Callable[[], object], progress: Callable[[], object]) -> None:
    """Raise TimeoutError when `progress` has returned the same for STALL_SECONDS. `is_done` waits for LOOK_SECONDS."""
    seen, since = None, time.monotonic()
    while not is_done():
        if (now := progress()) != seen:
            seen, since = now, time.monotonic()
        elif time.monotonic() > since + STALL_SECONDS:
            raise TimeoutError(f"no progress for {STALL_SECONDS:.0f} s")


def has_ended(process: subprocess.Popen[bytes]) -> bool:
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(LOOK_SECONDS)
    return process.returncode is not None


def restic(*words: str, text: str = "", meter: Meter | None = None) -> str:
    with tempfile.TemporaryFile() as given, tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as said:
        os.pwrite(given.fileno(), text.encode(), 0)
        process = start_restic(words, stdin=given, stdout=output, stderr=said)

        def progress() -> int:
            if meter:
                meter.show(max(transferred(process, "wchar")))
            return traffic(process)

        try:
            wait_until(partial(has_ended, process), progress)
        except TimeoutError as stall:
            cause = logged(content(said)) or "; check that the storage answers"
            raise Failed(f"restic {words[0]} has made {stall}{cause}") from None
        finally:
            kill(process)
        cause = logged(content(said))
        if process.returncode:
            raise Failed(f"restic {words[0]} failed with exit code {process.returncode}{cause}")
        return content(output).decode()


def content(file: IO[bytes], offset: int = 0) -> bytes:
    """Read a file without moving the position at which another process writes."""
    return os.pread(file.fileno(), os.fstat(file.fileno()).st_size - offset, offset)


def charge_of(snapshot: dict[str, Any]) -> Charge:
    values = dict(tag.split("=", 1) for tag in snapshot["tags"] if "=" in tag)
    return Charge(int(values.get("charge", 0)), values.get("cluster", ""))


class Contents:
    """The records and the backups that the repository has now, oldest first."""

    def __init__(self) -> None:
        # This must also work while another machine has locked the repository to remove old backups, or has died then.
        listed = restic("snapshots", "--no-lock", "--host", HOST, "--tag", TAG, "--tag", RECORD, "--json")
        snapshots = json.loads(listed or "[]") or []
        self.records = sorted((snapshot for snapshot in snapshots if RECORD in snapshot["tags"]), key=charge_of)
        self.charges = [charge_of(record) for record in self.records]
        self.backups = [snapshot for snapshot in snapshots if TAG in snapshot["tags"]]
        self.backups.sort(key=lambda backup: (charge_of(backup).number, made_at(backup)))

    def counts(self, backup: dict[str, Any]) -> bool:
        """Report whether its cluster was in charge when it began. Earlier releases do not look at the records."""
        if charge_of(backup).number:
            return charge_of(backup) in self.charges
        return not self.records or made_at(backup) < made_at(self.records[0])

    def charge(self, cluster_id: str) -> Charge:
        """Return the present period, if this cluster may write."""
        present = self.charges[-1] if self.charges else Charge(0, cluster_id)
        if present.cluster_id != cluster_id:
            raise Failed(
                f"this machine belongs to the cluster {cluster_id}, but the cluster {present.cluster_id} is in charge "
                "of the repository, as after a restore or a recovery. Keep clients away from this machine, or run "
                "backup.yml if its cluster is the right one"
            )
        return present

    def own(self, cluster_id: str) -> list[dict[str, Any]]:
        """Return the backups that this cluster has made since it took charge."""
        charge = self.charge(cluster_id)
        return [backup for backup in self.backups if charge_of(backup) == charge]


def own_cluster(settings: argparse.Namespace) -> str:
    """Return the ID of the cluster of this machine's node. Its status could also show nodes of another cluster."""
    command = ["docker", "exec", settings.container, "cat", "/var/lib/elastickv/identity.json"]
    found = subprocess.run(command, check=False, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
    cluster_id = "" if found.returncode else json.loads(found.stdout).get("cluster_id")
    if not cluster_id:
        raise Failed(f"the node in the container {settings.container} does not run, or has not joined a cluster")
    return str(cluster_id)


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


def makes_backup(settings: argparse.Namespace) -> bool:
    """Report whether a backup of any node makes progress."""
    command = ["docker", "exec", settings.container, "/app", "status", "--json"]
    found = subprocess.run(command, check=False, stdin=subprocess.DEVNULL, capture_output=True)
    work = [work for node in json.loads(found.stdout or "{}").get("nodes", ()) for work in node.get("long_work") or ()]
    return any(each["kind"] == "backup" and each["idle_seconds"] < STALL_SECONDS for each in work)


def take_unique_host_name(address: str) -> bool:
    """Give this process and its children a host name that no other machine has. Return False without the privilege.

    restic calls a lock stale if it has its own host name, and it sees no process with the lock's ID. Clones share their
    host name and machine ID, and copies of a running machine even the boot ID, but not the address of their node."""
    with open("/proc/sys/kernel/random/boot_id", encoding="ascii") as file:
        identity = f"{file.read()} {os.readlink('/proc/self/ns/pid')} {address}"
    if ctypes.CDLL(None).unshare(CLONE_NEWUTS):
        return False
    socket.sethostname(f"{hashlib.sha256(identity.encode()).hexdigest()[:12]}-{socket.gethostname()}"[:64])
    return True


def remove_stale_locks(settings: argparse.Namespace) -> None:
    """Remove the locks of this machine's ended processes, and those that nobody has renewed for 30 minutes.

    A lock also seems that old to a machine whose clock is ahead, so none is removed while a node makes a backup."""
    if not settings.has_unique_name:
        sys.stderr.write("elastickv-backup: stale locks stay, because only root can give restic a unique host name\n")
    elif not makes_backup(settings):
        restic("unlock", "--quiet")


def wait_for_others(settings: argparse.Namespace, *, also_shared: bool) -> None:
    """Wait while another process has locked the repository. restic lists a backup only when it is complete.

    Only restic may call a lock stale, which takes 30 minutes if its machine has died. A process whose lock is removed
    earlier goes on, and a prune then deletes what it has uploaded."""
    began, waited = time.monotonic(), False
    while True:
        shared = also_shared and (time.monotonic() - began < SHARED_LOCK_SECONDS or makes_backup(settings))
        if any(lock["exclusive"] or shared for lock in locks()):
            waited = True
            time.sleep(settings.poll_seconds)
            remove_stale_locks(settings)
        elif waited:
            waited = False
            time.sleep(settings.delay / 30)  # the machines that have waited continue in their order
        else:
            return


def made_at(snapshot: dict[str, Any]) -> float:
    # Python 3.9 understands neither nanoseconds nor "Z".
    text, digits, zone = snapshot["time"].replace("Z", "+00:00"), "", ""
    if "." in text:
        text, rest = text.split(".")
        zone = rest.lstrip("0123456789")
        digits = rest.removesuffix(zone)
    return datetime.fromisoformat(text + zone).timestamp() + float(f"0.{digits}0")


class Side:
    """One of the two commands of a pipe: restic, or the program elastickv in a container."""

    def __init__(self, command: list[str], said: IO[bytes], **streams: Any) -> None:
        self._command, self._said, self._is_restic = command, said, command[0] == "restic"
        self._passed_on, self._last_line, self._advances = 0, "", 0
        streams |= {"bufsize": 0, "stderr": said}
        self.process = start_restic(command[1:], **streams) if self._is_restic else subprocess.Popen(command, **streams)

    def pass_on(self) -> None:
        """Show the lines that elastickv has written meanwhile."""
        lines = b"" if self._is_restic else content(self._said, self._passed_on)
        for line in lines[: lines.rfind(b"\n") + 1].splitlines(keepends=True):
            self._passed_on += len(line)
            self._last_line = line.decode(errors="replace").strip()
            sys.stderr.write(f"{self._last_line}\n")
            if re.search(r": [\d.,]+ [kMGT]?B\b", self._last_line) and "no progress" not in self._last_line:
                self._advances += 1

    def _progress(self) -> object:
        """A node sends nothing while it sorts a large backup, so only the lines of elastickv show its progress."""
        self.pass_on()
        return traffic(self.process) if self._is_restic else self._advances

    def wait_until(self, is_done: Callable[[], object]) -> None:
        try:
            wait_until(is_done, self._progress)
        except TimeoutError as stall:
            suspect = "the storage answers" if self._is_restic else "the node and the disk of this machine work"
            raise Failed(f"{self._name} has made {stall}; check that {suspect}") from None

    def finish(self) -> None:
        self.wait_until(partial(has_ended, self.process))
        if self.process.returncode:
            raise Failed(f"{self._name} failed with exit code {self.process.returncode}{self.end()}")

    def end(self) -> str:
        """End the command, and return the cause of its failure."""
        kill(self.process)
        self.pass_on()
        if not self._is_restic:
            return self._last_line and f": {self._last_line}"
        rest = content(self._said, self._passed_on)
        self._passed_on += len(rest)
        return logged(rest)

    @property
    def _name(self) -> str:
        return f"{' '.join(self._command[:4])} …"


def pipe(source: list[str], target: list[str], meter: Meter | None = None) -> None:
    """Send the output of one command to another. If the first one fails, the other must not believe that it has all."""
    with contextlib.ExitStack() as stack:
        writer = Side(target, stack.enter_context(tempfile.TemporaryFile()), stdin=subprocess.PIPE)
        assert writer.process.stdin is not None
        stack.callback(writer.process.stdin.close)
        stack.callback(writer.end)
        reader = Side(
            source, stack.enter_context(tempfile.TemporaryFile()), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE
        )
        assert reader.process.stdout is not None
        stack.callback(reader.process.stdout.close)
        stack.callback(reader.end)
        # If the target has ended early, its exit code says why.
        with contextlib.suppress(BrokenPipeError):
            _copy(reader, reader.process.stdout.fileno(), writer, writer.process.stdin.fileno(), meter)
            reader.finish()
        writer.process.stdin.close()
        writer.finish()


def _copy(reader: Side, source: int, writer: Side, target: int, meter: Meter | None) -> None:
    os.set_blocking(target, False)
    copied, looked_at = 0, time.monotonic()
    while True:
        reader.wait_until(lambda: select.select([source], [], [], LOOK_SECONDS)[0])
        if not (part := memoryview(os.read(source, 1 << 20))):
            return
        copied += len(part)
        while part:
            writer.wait_until(lambda: select.select([], [target], [], LOOK_SECONDS)[1])
            part = part[os.write(target, part) :]
        if time.monotonic() > looked_at + LOOK_SECONDS:
            looked_at = time.monotonic()
            reader.pass_on()
            writer.pass_on()
            if meter:
                meter.show(copied)


def reported(task: Callable[[argparse.Namespace], str], settings: argparse.Namespace) -> str:
    """Do the task, and tell the cluster how it has ended."""
    outcome = f"--failed={settings.machine}: an unexpected error"
    sys.stderr.write(f"elastickv-backup: the task {task.__name__} begins\n")
    try:
        if locks():
            remove_stale_locks(settings)
        text = task(settings)
        outcome = "--succeeded"
    except (Failed, OSError) as error:
        outcome = f"--failed={settings.machine}: {error}"
        raise
    finally:
        # This fails without a leader. The alert for old backups remains.
        command = ["docker", "exec", settings.container, "/app", "backup", outcome, f"--task={task.__name__}"]
        with contextlib.suppress(subprocess.TimeoutExpired):
            subprocess.run(command, check=False, stdin=subprocess.DEVNULL, capture_output=True, timeout=60)
    return text


def create(settings: argparse.Namespace) -> str:
    wait_for_others(settings, also_shared=settings.delay > 0)
    cluster_id, before = own_cluster(settings), Contents()
    charge, own = before.charge(cluster_id), before.own(cluster_id)
    if own and made_at(own[-1]) >= settings.began - settings.delay / 2:
        return f"another machine has made the backup {name_of(own[-1])}"
    started = time.time()
    pipe(
        ["docker", "exec", settings.container, "/app", "backup", "-"],
        ["restic", "backup", "--quiet", "--host", HOST, "--tag", f"{TAG},{charge.tags}",
         "--stdin", "--stdin-filename", FILE],
    )  # fmt: skip
    after = Contents().own(cluster_id)
    # The newest one may be that of a machine whose clock is ahead.
    new = [backup for backup in after if backup not in own]
    if not new:
        raise Failed("restic has succeeded, but the repository has no new backup")
    made = f"made the backup {name_of(min(new, key=lambda backup: abs(made_at(backup) - started)))}"
    forget = ("forget", "--quiet", "--host", HOST, "--prune", *settings.keep)
    # Without a rule, restic keeps all backups, but --keep-tag alone would remove all others.
    has_rule = any(re.match("--keep-|-[lHdwmy]", option) for option in settings.keep)
    try:
        # The backups of other clusters take no place of an own one, and stay until an own one is verified.
        # Those of a cluster whose data this one does not have stay for ever.
        restic(*forget, "--tag", f"{TAG},{charge.tags}")
        if has_rule and len(own) < len(before.backups) and any(VERIFIED in backup["tags"] for backup in after):
            others = {charge_of(backup).cluster_id for backup in before.backups} - {""}
            unrelated = [f"--keep-tag=cluster={other}" for other in sorted(others) if not related(other, cluster_id)]
            restic(*forget, "--tag", TAG, "--keep-tag", charge.tags, *unrelated)
    except Failed as error:  # for example, because another process uses the repository
        return f"{made}; old backups were not removed: {error}"
    return made


def remove_leftovers(scratch: str) -> None:
    """A verification leaves a copy of all data if its machine loses power."""
    for path in glob(f"{escape(scratch)}/elastickv-verify-*"):
        if max(map(os.path.getmtime, glob(f"{escape(path)}/**", recursive=True) or [path])) < time.time() - 20 * 3600:
            shutil.rmtree(path, ignore_errors=True)


def verify(settings: argparse.Namespace) -> str:
    cluster_id = own_cluster(settings)
    own = Contents().own(cluster_id)
    if not own or VERIFIED not in own[-1]["tags"]:
        wait_for_others(settings, also_shared=True)
        contents = Contents()
        own = contents.own(cluster_id)
        if contents.backups and not own:  # the cluster has taken charge after the time for backups
            return f"{reported(create, settings)}; {verify(settings)}"
    if not own:
        raise Failed("there is no backup")
    last = own[-1]
    if VERIFIED in last["tags"]:
        return f"the backup {name_of(last)} is verified already"
    inspect = ["docker", "inspect", "--format", "{{.Image}}", settings.container]
    found = subprocess.run(inspect, check=False, stdout=subprocess.PIPE, text=True)
    if found.returncode:
        raise Failed(f"there is no container {settings.container}")
    remove_leftovers(settings.scratch)
    pipe(
        ["restic", "dump", last["id"], FILE],
        ["docker", "run", "--rm", "--interactive", "--pull", "never", "--network", "host",
         "--volume", f"{settings.scratch}:/scratch", *settings.tls,
         "--volumes-from", f"{settings.container}:ro",  # for the secret of the cluster, to record the result
         found.stdout.strip(), "verify", "-", "--scratch", "/scratch", "--address", settings.address],
        Meter("verify, fetching", last["id"]),
    )  # fmt: skip
    wait_for_others(settings, also_shared=True)
    restic("tag", "--quiet", "--add", VERIFIED, last["id"])
    # restic has replaced the snapshot by one with the tag, and another ID.
    tagged = next(
        (backup for backup in Contents().backups if backup["time"] == last["time"] and VERIFIED in backup["tags"]), None
    )
    if tagged is None:
        raise Failed(f"the backup {name_of(last)} can be used, but restic has not tagged it")
    return f"verified the backup {name_of(last)}; its ID is now {name_of(tagged)}"


def fetch(settings: argparse.Namespace) -> str:
    words = ("restore", settings.backup, "--no-lock", "--target", settings.scratch)
    restic(*words, meter=Meter("restore, fetching", settings.backup))
    return f"fetched the backup {settings.backup}"


def first(settings: argparse.Namespace) -> str:
    if any(VERIFIED in backup["tags"] for backup in Contents().own(own_cluster(settings))):
        return "there is a verified backup"
    return f"{reported(create, settings)}; {reported(verify, settings)}"


def may_take_charge(cluster_id: str, earlier: list[str]) -> bool:
    """`earlier` are the clusters that have taken charge, the present one last."""
    if {"any", earlier[-1]} & set(os.environ.get("ELASTICKV_BACKUP_REPLACES", "").split(",")):
        return True
    # A new cluster may have been recovered from one that had lost the repository to an empty cluster.
    return any(related(cluster_id, other) for other in (earlier[-1:] if cluster_id in earlier else earlier))


def take_charge(settings: argparse.Namespace) -> str:
    cluster_id = own_cluster(settings)
    charges = Contents().charges
    last = max(charges, default=Charge(0, ""))
    if last.cluster_id == cluster_id:
        return f"the cluster {cluster_id} is in charge already"
    if charges and not may_take_charge(cluster_id, [charge.cluster_id for charge in charges]):
        raise Failed(
            f"the cluster {last.cluster_id} is in charge of the repository, and the cluster {cluster_id} is not known "
            "to be made from its data. If both run, give this one its own elastickv_backup_repository. If the other "
            "one is gone, or has taken the repository by mistake, add -e elastickv_backup_take_over=true"
        )
    wait_for_others(settings, also_shared=False)
    tags = f"{RECORD},{Charge(last.number + 1, cluster_id).tags}"
    restic("backup", "--quiet", "--host", HOST, "--tag", tags, "--stdin", "--stdin-filename", RECORD, text=cluster_id)
    return f"the cluster {cluster_id} has taken charge"


def listing() -> dict[str, Any]:
    contents = Contents()
    backups = [
        {
            "id": backup["id"],
            "original": backup.get("original", ""),
            "cluster_id": charge_of(backup).cluster_id,
            "unix_ms": int(made_at(backup) * 1000),
            "verified": VERIFIED in backup["tags"],
            "counts": contents.counts(backup),
        }
        for backup in contents.backups
    ]
    latest = next((backup for backup in reversed(backups) if backup["counts"]), None)
    return {"clusters": [charge.cluster_id for charge in contents.charges], "backups": backups, "latest": latest}


TASKS: dict[str, Callable[[argparse.Namespace], str]] = {
    "create": partial(reported, create),
    "verify": partial(reported, verify),
    "first": first,
    "take-charge": take_charge,
    "fetch": fetch,
}


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("task", choices=[*TASKS, "list"])
    parser.add_argument("--delay", type=float, default=0, help="seconds to wait before the task")
    parser.add_argument("--container", default="elastickv", help="container of the node")
    parser.add_argument("--address", default="localhost:50051", help="address of the node")
    parser.add_argument("--scratch", default="/var/tmp/elastickv-verify", help="directory for the restored data")
    parser.add_argument("--backup", default="latest", help="ID of the backup to fetch")
    parser.add_argument("--tls", type=str.split, default=[], help="options of `docker run` to connect with TLS")
    parser.add_argument("--keep", action="append", default=[], help="option of `restic forget`, such as --keep-daily=7")
    parser.add_argument("--poll-seconds", type=float, default=20, help="how often to look whether a lock is gone")
    settings = parser.parse_args()
    settings.began, settings.machine = time.time(), socket.gethostname()
    time.sleep(settings.delay)
    try:
        settings.has_unique_name = take_unique_host_name(settings.address)
        if settings.task == "list":
            sys.stdout.write(json.dumps(listing()) + "\n")
            return 0
        text = TASKS[settings.task](settings)
    except (Failed, OSError) as error:
        sys.stderr.write(f"elastickv-backup: {error}\n")
        return 1
    sys.stdout.write(f"elastickv-backup: {text}\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
