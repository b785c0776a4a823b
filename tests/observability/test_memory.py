"""Memory figures respect the limit of a container, with both versions of cgroups."""

from pathlib import Path

import pytest

from elastickv.observability.memory import Memory, memory, total_memory

MB = 1 << 20
FILES = {
    1: ("memory", "memory.limit_in_bytes", "memory.usage_in_bytes", "total_", "9223372036854771712"),
    2: ("", "memory.max", "memory.current", "", "max"),
}


def machine(root: Path, version: int, own: str, limits: dict[str, int | None]) -> None:
    """Create the files of a machine with 300 MB available. Each cgroup uses 100 MB, 30 MB of them to cache files."""
    controller, limit, usage, prefix, unlimited = FILES[version]
    (root / "proc/self").mkdir(parents=True)
    (root / "proc/meminfo").write_text(f"MemAvailable: {300 << 10} kB\nHugePages_Total: 0\n")
    (root / "proc/self/cgroup").write_text(f"3:cpu,cpuacct:/other\n0:{controller}:{own}\n")
    for name, megabytes in limits.items():
        group = root / "sys/fs/cgroup" / controller / name
        group.mkdir(parents=True, exist_ok=True)
        (group / limit).write_text(f"{megabytes * MB if megabytes else unlimited}\n")
        (group / usage).write_text(f"{100 * MB}\n")
        (group / "memory.stat").write_text(f"{prefix}active_file {10 * MB}\n{prefix}inactive_file {20 * MB}\n")


@pytest.mark.parametrize("version", FILES)
@pytest.mark.parametrize(
    ("own", "limits"),
    [
        ("/", {"": 128}),
        ("/docker/abc", {"": 128}),
        ("/a.slice/b.service", {"a.slice": 256, "a.slice/b.service": 128}),
        ("/a.slice/b.service", {"a.slice": 128, "a.slice/b.service": None}),
    ],
    ids=["own namespace", "own mount", "service", "slice"],
)
def test_the_lowest_limit_counts(tmp_path: Path, version: int, own: str, limits: dict[str, int | None]) -> None:
    machine(tmp_path, version, own, limits)
    assert memory(tmp_path) == Memory(128 * MB, 58 * MB, limited=True)
    assert total_memory(tmp_path) == 128 * MB


@pytest.mark.parametrize("version", FILES)
def test_without_a_limit_the_machine_counts(tmp_path: Path, version: int) -> None:
    physical = total_memory(tmp_path)
    machine(tmp_path, version, "/", {"": None})
    assert memory(tmp_path) == Memory(physical, 300 * MB, limited=False)


def test_a_container_cannot_use_more_than_the_machine_has_left(tmp_path: Path) -> None:
    machine(tmp_path, 2, "/", {"": 400})
    assert memory(tmp_path) == Memory(400 * MB, 300 * MB, limited=True)
