"""The LMDB environment with a full map, a full disk, and after a panic of LMDB."""

from __future__ import annotations

import subprocess
import threading
from collections.abc import Callable
from pathlib import Path

import lmdb
import pytest

from elastickv.errors import Fault, KvError
from elastickv.storage.codec import Corruption
from elastickv.storage.state.environment import LmdbEnvironment, WriteTransaction
from tests.kit.small_disk import SmallDisk


def put(environment: LmdbEnvironment, key: bytes, value: bytes = b"v") -> None:
    environment.transact(lambda transaction: transaction.put(key, value))


def get(environment: LmdbEnvironment, key: bytes) -> bytes | None:
    transaction = environment.begin()
    try:
        return transaction.get(key)
    finally:
        transaction.abort()


def test_the_map_is_large_and_the_file_small(tmp_path: Path) -> None:
    environment = LmdbEnvironment(tmp_path)
    assert environment.map_bytes() == 1 << 40
    put(environment, b"k")
    assert environment.size_bytes() < 100_000
    environment.close()


def test_a_full_map_grows_up_to_its_limit(tmp_path: Path) -> None:
    environment = LmdbEnvironment(tmp_path, first_map_bytes=1 << 17, map_limit_bytes=1 << 20)
    old = environment.begin()
    runs = 0

    def body(transaction: WriteTransaction) -> int:
        nonlocal runs
        runs += 1
        for number in range(100):
            transaction.put(b"%d" % number, b"x" * 4000)
        return runs

    assert environment.transact(body) == runs > 1
    assert 1 << 17 < environment.map_bytes() <= 1 << 20
    assert environment.generation > 0
    with pytest.raises(lmdb.Error):
        old.get(b"1")
    with pytest.raises(KvError, match="limit") as caught:
        put(environment, b"large", b"x" * (1 << 20))
    assert caught.value.fault is Fault.DISK_FULL
    assert get(environment, b"large") is None
    assert get(environment, b"99") == b"x" * 4000
    put(environment, b"small")
    environment.close()


def test_an_error_in_the_body_changes_nothing(tmp_path: Path) -> None:
    environment = LmdbEnvironment(tmp_path)

    def body(transaction: WriteTransaction) -> None:
        transaction.put(b"k", b"v")
        raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        environment.transact(body)
    assert get(environment, b"k") is None
    put(environment, b"k")
    environment.close()


def test_a_full_disk_and_its_end(small_disk: SmallDisk) -> None:
    environment = LmdbEnvironment(small_disk.path / "env")
    for number in range(10):
        put(environment, b"%d" % number, b"x" * 1000)
    small_disk.fill(leave_bytes=64 << 10)
    accepted = 10

    def put_until_refused() -> None:
        nonlocal accepted
        while True:
            put(environment, b"%d" % accepted, b"y" * 10_000)
            accepted += 1

    with pytest.raises(KvError) as caught:
        put_until_refused()
    assert caught.value.fault is Fault.DISK_FULL
    assert "No space left" in caught.value.message or "Input/output" in caught.value.message
    for _ in range(3):
        with pytest.raises(KvError):
            put(environment, b"large", b"z" * 500_000)
    # All acknowledged writes can be read.
    assert get(environment, b"large") is None
    assert all(get(environment, b"%d" % number) for number in range(accepted))
    small_disk.empty()
    put(environment, b"large", b"z" * 500_000)
    environment.close()
    again = LmdbEnvironment(small_disk.path / "env")
    assert get(again, b"large") == b"z" * 500_000
    assert all(get(again, b"%d" % number) for number in range(accepted))
    again.close()


def test_opening_on_a_full_disk(small_disk: SmallDisk) -> None:
    small_disk.fill()
    with pytest.raises(KvError) as caught:
        LmdbEnvironment(small_disk.path / "env", databases=(b"a",))
    assert caught.value.fault is Fault.DISK_FULL
    small_disk.empty()
    environment = LmdbEnvironment(small_disk.path / "env", databases=(b"a",))
    environment.close()
    small_disk.fill()  # an existing environment can be opened on a full disk
    environment = LmdbEnvironment(small_disk.path / "env", databases=(b"a",))
    assert get(environment, b"k") is None
    environment.close()


def test_a_file_size_limit_is_a_full_disk(tmp_path: Path, python: Callable[..., subprocess.Popen[str]]) -> None:
    program = """
import resource, sys
from pathlib import Path
from elastickv.errors import KvError
from elastickv.storage.state.environment import LmdbEnvironment
environment = LmdbEnvironment(Path(sys.argv[1]))
resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, resource.RLIM_INFINITY))
accepted = 0
try:
    while True:
        environment.transact(lambda txn: txn.put(b"%d" % accepted, b"x" * 100_000))
        accepted += 1
except KvError as error:
    print(error.fault.name)
assert accepted >= 5
assert all(environment.begin().get(b"%d" % number) for number in range(accepted))
resource.setrlimit(resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
environment.transact(lambda txn: txn.put(b"last", b"x" * 100_000))
print("recovered")
"""
    with python(program, tmp_path) as process:
        assert process.communicate()[0].splitlines() == ["DISK_FULL", "recovered"]


def test_limited_address_space(tmp_path: Path, python: Callable[..., subprocess.Popen[str]]) -> None:
    program = """
import resource, sys
from pathlib import Path
from elastickv.errors import KvError
from elastickv.storage.state.environment import LmdbEnvironment
used = int(Path("/proc/self/statm").read_text().split()[0]) * resource.getpagesize()
resource.setrlimit(resource.RLIMIT_AS, (used + (100 << 20), used + (100 << 20)))
environment = LmdbEnvironment(Path(sys.argv[1]), first_map_bytes=(int(sys.argv[2]) << 20) or None)
print(environment.map_bytes() < 1 << 30)
accepted = 0
try:
    while True:
        environment.transact(lambda txn: txn.put(b"%d" % accepted, b"x" * (1 << 20)))
        accepted += 1
except KvError as error:
    print(error.fault.name, error.message.split(" (")[0].split("/")[0])
print(accepted > 20)
print(all(environment.begin().get(b"%d" % number) for number in range(accepted)))
environment.transact(lambda txn: txn.put(b"0", b"small"))
"""
    for first_map_mib in (0, 4):
        with python(program, tmp_path / str(first_map_mib), first_map_mib) as process:
            lines = [line for line in process.communicate()[0].splitlines() if "address space is limited" not in line]
        assert lines[0] == "True", lines
        assert lines[1] == "DISK_FULL not enough address space to grow ", lines
        assert lines[2:] == ["True", "True"], lines


class Panicking:
    """An environment after a panic: no transaction can begin, as after a failed write of the meta page."""

    def __init__(self, real: lmdb.Environment) -> None:
        self._real = real
        self.info = real.info
        self.close = real.close

    def begin(self, **_: object) -> lmdb.Transaction[bytes]:
        raise lmdb.PanicError("mdb_txn_begin", -30795)


def test_the_environment_is_reopened_after_a_panic(tmp_path: Path) -> None:
    environment = LmdbEnvironment(tmp_path, databases=(b"a",))
    put(environment, b"k")
    environment._environment = Panicking(environment._environment)
    with pytest.raises(KvError) as caught:
        put(environment, b"l")
    assert caught.value.fault is Fault.DISK_FULL
    assert get(environment, b"k") == b"v"
    put(environment, b"l")
    environment._environment = Panicking(environment._environment)
    assert get(environment, b"l") == b"v"  # a read may be the first transaction after a panic
    environment.close()


def test_using_a_closed_environment_raises(tmp_path: Path) -> None:
    environment = LmdbEnvironment(tmp_path)
    environment.close()
    environment.close()
    for use in (environment.begin, environment.map_bytes):
        with pytest.raises(KvError) as caught:
            use()
        assert caught.value.fault is Fault.SHUTTING_DOWN


def test_a_file_that_is_not_a_database(tmp_path: Path) -> None:
    (tmp_path / "data.mdb").write_bytes(b"not a database" * 1000)
    with pytest.raises(Corruption, match="damaged"):
        LmdbEnvironment(tmp_path)


def test_readers_do_not_notice_growth(tmp_path: Path) -> None:
    """One thread repeatedly doubles the size of the map, while another one reads."""
    environment = LmdbEnvironment(tmp_path, first_map_bytes=1 << 16)
    put(environment, b"constant", b"c" * 100)
    stop = threading.Event()
    wrong: list[object] = []

    def read() -> None:
        while not stop.is_set():
            try:
                value = get(environment, b"constant")
            except lmdb.Error:
                continue  # the map grew between begin and get, which the engine handles
            except BaseException as error:
                wrong.append(error)
                return
            if value != b"c" * 100:
                wrong.append(value)

    reader = threading.Thread(target=read)
    reader.start()
    for number in range(200):
        put(environment, b"%d" % number, b"x" * 20_000)
    stop.set()
    reader.join()
    assert wrong == []
    assert environment.generation >= 5
    environment.close()
