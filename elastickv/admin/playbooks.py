"""Commands that run a playbook with the inventory of this cluster, so that they work as they are pasted."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

PLAYBOOKS_FILE: Final = "playbooks.json"
"""In a data directory, the playbooks note here how they were run. It is not part of the data."""
_SPECIAL: Final = re.compile(r"^[-@~!&]|[{,*?\s]")
"""Ansible would read a name that matches this pattern as an option, a file, a pattern, a list or a template."""


@dataclass(frozen=True, slots=True)
class Playbooks:
    program: str = "ansible-playbook"
    """The program with its options, quoted for the shell."""
    hosts: Mapping[str, str] = field(default_factory=dict)
    """The name in the inventory, by node ID."""
    container: str = ""
    """The name of this node's container."""
    unfinished: str = ""
    """The command that continues a restore or a recovery that has not finished."""
    undone: Mapping[str, float] = field(default_factory=dict)
    """When undo.yml has last brought back each selection, such as "table=orders", in Unix time."""
    cluster_name: str = ""
    """The value of elastickv_cluster_name."""

    @property
    def prefix(self) -> str:
        """The beginning of the names of this cluster's systemd units."""
        return f"elastickv-{self.cluster_name}" if self.cluster_name else "elastickv"

    def tool(self, arguments: str) -> str:
        """Return the command for a subcommand of elastickv on this machine."""
        program = f"docker exec {shlex.quote(self.container)} /app" if self.container else "elastickv"
        return f"{program} {arguments}"

    def command(self, playbook: str, options: str = "", node: str = "") -> str:
        """Return the command. In `options`, {node} is the ID of the node and {host} its name in the inventory.

        IDs come from the network. There is no command for an ID that Ansible would take for more than a name.
        """
        names = {"node": node, "host": self.hosts.get(node, node)}
        if not all(map(_is_plain, names.values())):
            return ""
        words = [f"elastickv.cluster.{playbook}", *(word.format_map(names) for word in options.split())]
        return f"{self.program} {shlex.join(words)}"

    def replace(self, nodes: Sequence[str]) -> str:
        """Return the command that gives these nodes the data of the cluster; empty if there are none."""
        hosts = [self.hosts.get(node, node) for node in nodes]
        if not hosts or not all(map(_is_plain, hosts)):
            return ""
        return f"{self.program} elastickv.cluster.scale -e {shlex.quote('elastickv_replace=' + ','.join(hosts))}"


def _is_plain(name: str) -> bool:
    return name.isprintable() and not _SPECIAL.search(name)


PLAIN: Final = Playbooks()


def read_playbooks(data_dir: Path | None) -> Playbooks:
    """Return what the playbooks have noted in a data directory; PLAIN if there is nothing, or it is damaged."""
    try:
        found = json.loads((data_dir / PLAYBOOKS_FILE).read_bytes()) if data_dir else None
    except (OSError, ValueError):
        return PLAIN
    match found:
        case {"command": str(program), "hosts": dict(hosts), **more} if program and program.isprintable():
            names = {node: host for node, host in hosts.items() if isinstance(host, str) and host}
            container = str(more.get("container", ""))
            container = container if re.fullmatch(r"\w[\w.-]*", container) else ""
            unfinished = str(more.get("unfinished", ""))
            undone = given if isinstance(given := more.get("undone"), dict) else {}
            times = {selection: at for selection, at in undone.items() if isinstance(at, int | float)}
            name = str(more.get("cluster_name", ""))
            name = name if re.fullmatch(r"[\w-]+", name, re.ASCII) else ""
            return Playbooks(program, names, container, unfinished if unfinished.isprintable() else "", times, name)
    return PLAIN
