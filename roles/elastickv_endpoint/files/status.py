#!/usr/bin/python3 -IS
"""Shows what the endpoint on this machine knows about each node. It must run as root.

The exit code is 1 if HAProxy does not answer, or if no node accepts its connections. Then keepalived gives up the
virtual IP address. The file is /etc/SERVICE/status, and the socket is in /run/SERVICE, unless an argument names it.

Before a reload, systemd runs `status --save`, which writes the states to a file for endpoint.lua instead.
"""

from __future__ import annotations

import csv
import os
import socket
import sys


def ask(path: str, command: bytes) -> list[str]:
    with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as answer:
        connection.settimeout(4)
        connection.connect(path)
        connection.sendall(command + b"\n")
        return list(answer)


def save(path: str) -> None:
    with open(f"{path}.state", "w", encoding="utf-8") as file:
        file.writelines(ask(path, b"show servers state"))


def main() -> int:
    service = os.path.basename(os.path.dirname(os.path.abspath(__file__)))
    path = next((word for word in sys.argv[1:] if word != "--save"), f"/run/{service}/haproxy.sock")
    try:
        if "--save" in sys.argv:
            save(path)
            return 0
        rows = list(csv.DictReader(ask(path, b"show stat -1 4 -1")))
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
