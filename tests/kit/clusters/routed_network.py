"""Gives each node of a local cluster a network namespace, and connects them through a router that can fail.

    cluster = LocalCluster(tmp_path, nodes=3, base=routed_base())
    with RoutedNetwork(cluster) as network, cluster:
        network.cut(source=cluster["n1"], target=cluster["n2"])
        network.heal()

The nodes keep their addresses in 127.0.0.0/8, so that no packet can leave the machine, not even that of a client which
outlives the network. Clients connect as usual, and only a power loss concerns their packets. A fault applies to the
packets from `source` to `target`, by default those of all nodes. This needs root.
"""

from __future__ import annotations

import os
import secrets
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack, closing
from functools import cached_property
from pathlib import Path

from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.clusters.namespace import Namespace, ip
from tests.kit.clusters.responders import DelayDevice, NameServer
from tests.kit.tools import program

# Without ARP, nothing tells a sender that a machine is gone. A device then sends to its own hardware address.
DEVICE = "address 02:00:00:00:00:01 arp off"
OPENS = "tcp flags & (syn | ack) == syn"


def routed_base() -> str:
    """Return the address for the first node, in a subnet that no other test on this machine uses."""
    while True:
        prefix = f"127.{210 + secrets.randbelow(40)}.{16 + secrets.randbelow(240)}"  # other tests use lower ones
        if not Path("/sys/class/net", f"ekv{prefix}").exists():
            return f"{prefix}.11"


class RoutedNetwork:
    def __init__(self, cluster: LocalCluster, *, host_names: bool = False) -> None:
        """Start the nodes afterwards. With `host_names`, they know each other as n1.test, n2.test and so on."""
        self.cluster = cluster
        self._prefix = cluster.nodes[0].ip.rpartition(".")[0]
        self._subnet = f"{self._prefix}.0/24"
        self._machines: dict[Node, Namespace] = {}
        self._machine_numbers = iter(range(100, 200))
        self._generation = 0
        self._delayed = False
        with ExitStack() as stack:
            self._router = stack.enter_context(closing(Namespace()))
            self._set_up_router()
            self.name_server = stack.enter_context(closing(self._start_name_server()))
            self.namespaces = {"net": self._router.path, "mount": self._use_name_server(stack)}
            """Those of an operator, who reaches all nodes and uses their name server."""
            self._connect_clients(stack)
            stack.callback(lambda: [machine.close() for machine in self._machines.values()])
            for node in cluster.nodes:
                self._connect(node)
            self._stack = stack.pop_all()
        if host_names:
            for node in cluster.nodes:
                node.own_flags.append(f"--address={node.id}.test:{cluster.ports.grpc}")
                cluster.members = cluster.members.replace(f"{node.ip}:", f"{node.id}.test:")
                cluster.redis_map = cluster.redis_map.replace(f"{node.ip}:", f"{node.id}.test:")

    def __enter__(self) -> RoutedNetwork:
        return self

    def __exit__(self, *exception: object) -> None:
        with self._stack:
            self.cluster.kill()

    def add_machine(self) -> tuple[Namespace, str]:
        """Return a further machine, for clients or an endpoint, and its address."""
        number = next(self._machine_numbers)
        machine, address = self._stack.enter_context(closing(Namespace())), f"{self._prefix}.{number}"
        self._plug_in(machine, f"m{number}", address)
        return machine, address

    # ---- faults -----------------------------------------------------------------------------------------------------

    def cut(self, source: Node | None = None, target: Node | None = None) -> None:
        self._add("drop", (source, target))

    def separate(self, node: Node, other: Node | None = None) -> None:
        """Cut both directions."""
        self._add("drop", (node, other), (other, node))

    def silence(self, *addresses: str) -> None:
        """Drop all packets from and to these machines, also those of clients."""
        listed = ", ".join(addresses)
        self._router.nft(*(f"add rule router faults ip {end} {{ {listed} }} drop" for end in ("saddr", "daddr")))

    def lose(self, percent: int, source: Node | None = None, target: Node | None = None) -> None:
        self._add(f"numgen random mod 100 < {percent} drop", (source, target))

    def lose_large_packets(self, source: Node | None = None, target: Node | None = None, mtu: int = 1400) -> None:
        self._add(f"ip length > {mtu} drop", (source, target))

    def admit_only(self, port: int) -> None:
        self._add(f"meta l4proto tcp ct original proto-dst != {port} drop", (None, None))

    def stop_new_connections(
        self, source: Node | None = None, target: Node | None = None, *, refuse: bool = False
    ) -> None:
        self._add(f"{OPENS} {'reject with tcp reset' if refuse else 'drop'}", (source, target))

    def forget_connections(self) -> None:
        """Drop the packets of all connections that exist now, also after `heal`. New connections work."""
        self._generation += 1
        between = self._between(None, None)
        self._router.nft(
            "flush chain router known",
            f"add rule router known {between} {OPENS} ct mark set {self._generation}",
            f"add rule router known {between} ct mark != {self._generation} drop",
        )

    def delay(self, seconds: float, far: Sequence[Node] = ()) -> None:
        """Each packet between nodes takes this long; with `far`, only those between these nodes and the others. Only
        delayed packets leave the kernel, which costs CPU time."""
        self._delay_device.delay = seconds
        for table, source in enumerate(self.cluster.nodes, 1):
            targets = [node for node in self.cluster.nodes if not far or (node in far) != (source in far)]
            self._router.ip(*(f"route replace {node.ip} dev delay table {table}" for node in targets))
        self._delayed = True

    def heal(self) -> None:
        self._router.nft("flush chain router faults")
        self.name_server.fails, self.name_server.delay = False, 0.0
        if self._delayed:
            self._router.ip(*(f"route flush table {table}" for table, _ in enumerate(self.cluster.nodes, 1)))
            self._delayed = False

    def power_off(self, node: Node) -> None:
        """No connection is closed. Unlike in a real power loss, writes that were not synced survive."""
        self._router.ip(f"link del {node.id}")
        node.kill()
        self._machines.pop(node).close()

    def boot(self, node: Node) -> None:
        """Start the node. After a power loss, its kernel knows none of the former connections."""
        if node not in self._machines:
            self._connect(node)
        node.start()

    def _add(self, rule: str, *directions: tuple[Node | None, Node | None]) -> None:
        self._router.nft(*(f"add rule router faults {self._between(*ends)} {rule}" for ends in directions))

    def _between(self, source: Node | None, target: Node | None) -> str:
        """A delayed packet passes the router twice, but comes only once from the device of a node."""
        targets = ", ".join(node.ip for node in ([target] if target else self.cluster.nodes))
        return f'iifname "{source.id if source else "n*"}" ip daddr {{ {targets} }}'

    # ---- construction -----------------------------------------------------------------------------------------------

    def _set_up_router(self) -> None:
        self._router.set("ipv4/ip_forward", 1)
        for devices in ("all", "default"):
            self._router.set(f"ipv4/conf/{devices}/rp_filter", 0)
        self._router.ip(f"address add {self._prefix}.253/32 dev lo", f"route add blackhole {self._subnet}")
        hook = "{ type filter hook forward priority 0; }"
        self._router.nft("add table router", f"add chain router known {hook}", f"add chain router faults {hook}")
        self.forget_connections()
        self._router.set("netfilter/nf_conntrack_tcp_be_liberal", 1)

    def _start_name_server(self) -> NameServer:
        root, address = self.cluster.root, f"{self._prefix}.253"
        root.mkdir(parents=True, exist_ok=True)
        (root / "resolv.conf").write_text(f"nameserver {address}\noptions timeout:30 attempts:1\n")
        (root / "nsswitch.conf").write_text("hosts: files dns\n")
        names = {f"{node.id}.test": node.ip for node in self.cluster.nodes}
        return self._router.call(lambda: NameServer(address, names))

    def _connect_clients(self, stack: ExitStack) -> None:
        address = f"{self._prefix}.254"
        device = f"ekv{self._prefix}"
        ip(f"link add {device} {DEVICE} type veth peer name clients {DEVICE} netns {self._router.path}")
        stack.callback(ip, f"link del {device}")
        Path(f"/proc/sys/net/ipv4/conf/{device}/route_localnet").write_text("1")
        ip(
            f"address add {address}/32 dev {device} scope link",
            f"link set {device} up",
            f"route add {self._subnet} dev {device} src {address} table local",
        )
        self._router.ip("link set clients up", f"route add {address} dev clients")

    def _connect(self, node: Node) -> None:
        machine = self._machines[node] = Namespace()
        self._plug_in(machine, node.id, node.ip)
        node.namespaces = self.namespaces | {"net": machine.path}

    def _plug_in(self, machine: Namespace, device: str, address: str) -> None:
        self._router.ip(
            f"link add {device} {DEVICE} type veth peer name eth0 {DEVICE} netns {machine.path}",
            f"link set {device} up",
            f"route add {address} dev {device} src {self._prefix}.253",
        )
        machine.ip(
            f"address add {address}/32 dev eth0 scope global",
            # Otherwise, up to 64 KB would pass the router as one packet.
            "link set eth0 gso_max_segs 1 up",
            f"route add {self._subnet} dev eth0 src {address} congctl cubic",
        )

    def _use_name_server(self, stack: ExitStack) -> str:
        """Return the file of a mount namespace whose /etc names it."""
        script = 'for file in resolv.conf nsswitch.conf; do mount --bind "$0/$file" /etc/$file; done; echo; exec cat'
        command = [program("unshare"), "--mount", "sh", "-ec", script, str(self.cluster.root)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as shell:
            assert shell.stdout.readline(), "the files cannot be mounted"
            file = os.open(f"/proc/{shell.pid}/ns/mnt", os.O_RDONLY)
        stack.callback(os.close, file)
        return f"/proc/{os.getpid()}/fd/{file}"

    @cached_property
    def _delay_device(self) -> DelayDevice:
        device = self._stack.enter_context(closing(self._router.call(lambda: DelayDevice("delay"))))
        rules = [f"rule add iif {node.id} table {table}" for table, node in enumerate(self.cluster.nodes, 1)]
        self._router.ip("link set delay txqueuelen 10000 up", *rules)
        return device
