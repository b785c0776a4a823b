#!/usr/bin/python3 -IS
"""Shows what the endpoint on this machine knows about each node. It must run as root.

The exit code is 1 if HAProxy does not answer, or if no node accepts its connections. Then keepalived gives up the
virtual IP address. The file is /etc/SERVICE/status, and the socket is in /run/SERVICE, unless an argument names it.
"""

from __future__ import annotations

import csv
import os
import socket
import sys


def servers(path: str) -> list[dict[str, str]]:
    with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as answer:
        connection.settimeout(4)
        connection.connect(path)
        connection.sendall(b"show stat -1 4 -1\n")
        return list(csv.DictReader(answer))


def main() -> int:
    service = os.path.basename(os.path.dirname(os.path.abspath(__file__)))
    try:
        rows = servers(sys.argv[1] if sys.argv[1:] else f"/run/{service}/haproxy.sock")
    except OSError as error:
        sys.stderr.write(f"HAProxy cannot be asked: {error}; see systemctl status {service}\n")
        return 1
    leaders = [row["svname"] for row in rows if row["# pxname"] == "leader" and row["status"].startswith("UP")]
    nodes = [row for row in rows if row["# pxname"] == "ready"]
    for node in nodes:
        name, status = node["svname"], node["status"].split()[0]
        connections = sum(int(row["scur"]) for row in rows if row["svname"] == name)
        if status == "DOWN":
            state = f"silent: {node['check_desc']}"
        else:
            role, ready = "leader" if name in leaders else "follower", "ready" if status == "UP" else "not ready"
            state = f"{role}, {ready}, {connections} connections"
        sys.stdout.write(f"{name}  {node['addr'].rpartition(':')[0] or '-'}  {state}\n")
    return int(all(row["status"].startswith("DOWN") for row in rows if row["# pxname"] == "machine"))


if __name__ == "__main__":
    sys.exit(main())
