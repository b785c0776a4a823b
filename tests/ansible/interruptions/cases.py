"""The commands that are interrupted. Each function gives its command something to do, and tells the site what to expect
afterwards. It returns the options of the playbook."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from typing import NamedTuple

from tests.ansible.interruptions.site import HOSTS, Site, docker


def deploy(site: Site) -> list[str]:
    site.reset()
    site.members = list(site.hosts)
    return []


def setting(site: Site) -> list[str]:
    site.log_level = "warning" if site.log_level == "info" else "info"
    return rotate(site) + rename(site)


def remove(site: Site) -> list[str]:
    return ["-e", f"elastickv_remove={site.members.pop()}"]


def add(site: Site) -> list[str]:
    new = site.hosts[-1]
    if new in site.members:
        site.program(site.members[0], "member", "remove", new)
    site.destroy(new)
    site.members = list(site.hosts)
    return []


def swap(site: Site) -> list[str]:
    """A dead machine is replaced by one with another name."""
    (new,) = set(HOSTS) - set(site.hosts)
    dead = site.hosts.pop(0)
    site.destroy(dead)
    site.hosts.append(new)
    site.members = list(site.hosts)
    return ["-e", f"elastickv_remove={dead}"]


def new_machine(site: Site) -> list[str]:
    site.destroy(site.hosts[0])
    return ["-e", f"elastickv_replace={site.hosts[0]}"]


def empty_disk(site: Site) -> list[str]:
    """The node runs again, and only it knows that it has lost its data."""
    host = site.hosts[1]
    docker("stop", site.container(host))
    for path in site.data_path(host).iterdir():
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    docker("start", site.container(host))
    return ["-e", f"elastickv_replace={host}"]


def other_cluster(site: Site) -> list[str]:
    """A machine that is no member has the data and the marker of another cluster."""
    host, cluster_id = site.hosts[-1], site.cluster_id()
    docker("stop", site.container(host))
    site.program(site.members[0], "member", "remove", host)
    for file in (site.data_path(host) / "identity.json", site.config_path(host) / "cluster.json"):
        file.write_text(file.read_text().replace(cluster_id, cluster_id[::-1]))
    return ["-e", f"elastickv_replace={host}"]


def rename(site: Site) -> list[str]:
    site.names = [f"{site.unique('name')}.example"]
    return []


def lost_authority(site: Site) -> list[str]:
    shutil.rmtree(site.authority)
    return ["-e", "elastickv_certificates_replace_authority=true"]


def rotate(site: Site) -> list[str]:
    site.former_secrets.append(site.secret)
    site.secret = site.unique("secret")
    return []


def restore(site: Site) -> list[str]:
    file, saved = site.root / "elastickv.backup", dict(site.data)
    file.write_bytes(site.program(site.members[0], "backup", "-"))
    site.write()
    site.data = saved
    return ["-e", f"elastickv_restore_file={file}", "-e", f"elastickv_restore_cluster_id={site.cluster_id()}"]


def recover(site: Site) -> list[str]:
    cluster_id = site.cluster_id()
    # Equal digests show that the survivor has the last writes.
    site.program(site.members[0], "status", "--digest", "--wait=30s", "--stable=0s")
    site.destroy(site.hosts[0], site.hosts[2])
    return ["-e", f"elastickv_restore_cluster_id={cluster_id}"]


class Case(NamedTuple):
    playbook: str
    prepare: Callable[[Site], list[str]]
    changes: int
    """How many of its tasks change something. If these are too many, the program says so and chooses again."""


CASES = {
    case.prepare.__name__: case
    for case in (
        Case("site", deploy, 13),
        Case("certificates", rename, 3),
        Case("rotate", rotate, 2),
        Case("scale", remove, 3),
        Case("scale", add, 9),
        Case("site", setting, 8),
        Case("scale", empty_disk, 5),
        Case("restore", restore, 12),
        Case("scale", swap, 11),
        Case("certificates", lost_authority, 7),
        Case("scale", new_machine, 10),
        Case("scale", other_cluster, 6),
        Case("recover", recover, 16),
    )
}
"""In this order, each case finds the cluster that it needs."""
