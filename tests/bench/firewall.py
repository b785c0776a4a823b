"""Cuts nodes of a local cluster off, with firewall rules in a new network namespace. This needs root and iptables."""

from __future__ import annotations

import ctypes
import os
import subprocess

from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.tools import program

CLONE_NEWNET = 0x40000000
FIRST_GROUP = 60_000


class Firewall:
    def __init__(self, cluster: LocalCluster) -> None:
        """Move this thread into a network namespace with nothing but loopback. Start nodes and clients afterwards.

        All connections on loopback come from 127.0.0.1. So each node runs with its own group ID, by which its
        connections are marked.
        """
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
            raise OSError(f"partitions need a network namespace, and so root: {os.strerror(ctypes.get_errno())}")
        subprocess.run([program("ip"), "link", "set", "lo", "up"], check=True)
        self._marks = {node: 1 << number for number, node in enumerate(cluster.nodes)}
        for node, mark in self._marks.items():
            node.launcher = ["setpriv", f"--regid={FIRST_GROUP + mark}", "--clear-groups"]
            self._iptables(f"-A OUTPUT -m owner --gid-owner {FIRST_GROUP + mark} -j CONNMARK --or-mark {mark}")

    def cut_off(self, node: Node) -> None:
        """Drop all packets from and to the node."""
        self._iptables(f"-A INPUT -m connmark --mark {self._marks[node]}/{self._marks[node]} -j DROP")
        self._iptables(f"-A INPUT -d {node.ip} -j DROP")

    def heal(self) -> None:
        self._iptables("-F INPUT")

    def _iptables(self, words: str) -> None:
        subprocess.run([program("iptables"), *words.split()], check=True)
