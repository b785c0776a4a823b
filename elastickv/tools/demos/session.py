"""One run of a demo, from the start of its nodes to their end, and what the user is told meanwhile."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from elastickv.config import UsageError
from elastickv.tools.demos import control
from elastickv.tools.demos.cluster import Cluster, Interrupted, Signals
from elastickv.tools.demos.directory import State, open_directory, read_state, write_state, write_variables
from elastickv.tools.demos.node import Node, import_program
from elastickv.tools.demos.ports import HOST, Member, reserve_free_ports, reserve_ports
from elastickv.tools.frame import Show

_DEFAULT_NODES: Final = 3
_WATCH_SECONDS: Final = 0.1

_GUIDE: Final = """
{table}

The cluster is ready. Try these commands in another terminal. The first command sets variables for the others.

  . {variables}
  elastickv status
  redis-cli -p {n1.redis_port} JSON.GET book:1
  redis-cli -p {n2.redis_port} FT.SEARCH books 'machine @year:[1900 +inf]'
  aws dynamodb scan --table-name notes --endpoint-url {n3.dynamo_url}

Watch the web console at {n2.console_url} while you make n1 the leader, kill it, write, and start n1 again:

  elastickv leader --to n1
  kill -9 $(cat {pid_file})
  redis-cli -p {n2.redis_port} INCR visits
  {restart}

Press Ctrl-C to stop the cluster{ending}.
"""


def run(given: Path | None, nodes: int | None, environment: Mapping[str, str], show: Show) -> None:
    """Run a demo until a signal ends it. Without a directory, nothing remains. Raises Failure and UsageError."""
    signals = Signals()
    with signals.caught(), suppress(Interrupted), ExitStack() as resources:
        directory = open_directory(given, resources)
        state, members = _choose_members(directory, nodes, resources)
        show(f"Starting {state.nodes} nodes in {directory}")
        variables = write_variables(directory, members)
        listener = resources.enter_context(control.listening(directory))
        cluster = Cluster([Node(member, members, directory, environment) for member in members], signals)
        for node in cluster.nodes:
            node.pid_file.unlink(missing_ok=True)  # from a demo that was killed
        resources.callback(cluster.kill if given is None else cluster.stop)
        _start(cluster, directory, state, signals)
        show(_guide(cluster.nodes, directory, variables, is_temporary=given is None))

        def restart(node_id: str) -> str:
            text = f"{node_id} runs again, as process {cluster.restart(node_id).pid}"
            show(text)
            return text

        while not signals.count:
            control.answer_request(listener, _WATCH_SECONDS, restart)
            for node in cluster.nodes:
                if end := node.collect_end():
                    show(f"{end}. To start it again: {_restart_command(node, directory)}")
    with suppress(OSError):  # after SIGHUP, the terminal may be gone
        if given is None:
            show("\nThe cluster has stopped, and its data is removed.")
        else:
            show(f"\nThe cluster has stopped. To start it again: elastickv demo --dir {_quoted(given.absolute())}")


def _choose_members(directory: Path, nodes: int | None, resources: ExitStack) -> tuple[State, list[Member]]:
    """Reserve the members' ports. A directory keeps its ports, because a cluster stores its members' addresses."""
    if state := read_state(directory):
        if nodes not in (None, state.nodes):
            raise UsageError(f'--nodes is {nodes}, but the cluster in "{directory}" has {state.nodes} nodes')
        return state, reserve_ports(state.nodes, state.base_port, resources)
    members = reserve_free_ports(nodes or _DEFAULT_NODES, resources)
    state = State(len(members), members[0].base_port)
    write_state(directory, state)
    return state, members


def _start(cluster: Cluster, directory: Path, state: State, signals: Signals) -> None:
    import_program()
    cluster.start()
    from elastickv.tools.demos.samples import write_samples  # redis-py is imported while the nodes start

    ready = cluster.wait_until_ready()
    if not state.has_samples:
        write_samples(ready[0].member, signals.pause)
        write_state(directory, replace(state, has_samples=True))


def _guide(nodes: Sequence[Node], directory: Path, variables: Path, *, is_temporary: bool) -> str:
    from elastickv.admin.cluster import columns

    rows = [["NODE", "REDIS", "DYNAMODB", "GRPC", "CONSOLE"]]
    for member in (node.member for node in nodes):
        redis_address = f"{HOST}:{member.redis_port}"
        rows.append([member.id, redis_address, member.dynamo_url, member.grpc_address, member.console_url])
    return _GUIDE.format(
        table="\n".join(columns(rows)),
        variables=_quoted(variables),
        pid_file=_quoted(nodes[0].pid_file),
        restart=_restart_command(nodes[0], directory),
        ending=" and remove its data" if is_temporary else "; its data stays",
        **{node.id: node.member for node in nodes},
    )


def _restart_command(node: Node, directory: Path) -> str:
    return f"elastickv demo restart {node.id} --dir {_quoted(directory)}"


def _quoted(path: Path) -> str:
    return shlex.quote(str(path))
