"""`elastickv top`: shows the load of a cluster in a terminal, as htop shows that of a machine."""

from __future__ import annotations

import json
import os
import select
import shutil
import sys
import termios
import time
import tty
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from elastickv.config import STRING, duration, flag
from elastickv.config.kinds import choice
from elastickv.observability.logs import one_line
from elastickv.observability.texts import age_text, size_text
from elastickv.tools.frame import OK, Action, Call, Tool
from elastickv.tools.settings import SecretSettings

if TYPE_CHECKING:
    from elastickv.admin.client import Report
    from elastickv.admin.load import Figures
    from elastickv.admin.playbooks import Playbooks

HOT_KEYS_SECONDS: Final = 2.0
"""Nodes need a second to find the keys that are used most."""
PAGES: Final = {"c": "cluster", "s": "slow", "k": "keys", "l": "clients"}
"""The name of each page, by the key that the user presses for it."""


@dataclass(frozen=True, slots=True)
class TopSettings(SecretSettings):
    """Flags of `elastickv top`"""

    timeout: float = flag("timeout", duration(least=0.01, most=3600), "2s", "how long to wait for each node")
    delay: float = flag("delay", duration(least=0.1, most=3600), "2s", "the time between two updates")
    page: str = flag(
        "show",
        choice(*PAGES.values()),
        "cluster",
        "the page: the cluster, the slow log, the keys that are used most, or the clients",
    )
    matching: str = flag("match", STRING, "", "list only the clients whose address, name or user contains this text")


USAGE = """\
Usage: elastickv top [flags]

Shows the members of a cluster, their load and the requests of all clients, and keeps updating the screen until you
press q. Press s for the slow log of Redis, k for the most used Redis keys, l for the Redis clients of all nodes, and c
for the cluster again. If the output is not a terminal, the page that --show selects is printed once:

  elastickv top --show clients | less

"""

KEYS: Final = "c cluster   s slow log   k most used keys   l clients   q quit"


def _top(call: Call[TopSettings]) -> int:
    from elastickv.admin.client import AdminError
    from elastickv.admin.cluster import ask_members, summary
    from elastickv.admin.load import ask_load
    from elastickv.admin.playbooks import read_playbooks

    settings, show, secret = call.settings, call.show, call.use_credentials()

    def look(page: str) -> tuple[list[Report], dict[str, Figures]]:
        reports = ask_members(settings.address_texts, settings.timeout)
        timeout = settings.timeout + (HOT_KEYS_SECONDS if page == "keys" else 0)
        clients = settings.matching if page == "clients" else None
        figures, errors = ask_load(
            reports, timeout, secret, slow_log=page == "slow", hot_keys=page == "keys", clients=clients
        )
        if errors and not figures:
            raise AdminError("; ".join(f"{node_id}: {error}" for node_id, error in errors.items()))
        return reports, figures

    def cluster(reports: Sequence[Report], figures: Mapping[str, Figures]) -> list[str]:
        return _cluster(reports, figures, read_playbooks(settings.secret_dir))

    interactive = sys.stdin.isatty() and sys.stdout.isatty() and not settings.as_json
    if not interactive:
        call.warn_unused("with --json or without a terminal", "delay")
        if settings.page != "clients":
            call.warn_unused("without --show clients", "match")
    page = settings.page
    if settings.as_json:
        reports, figures = look(page)
        show(json.dumps(summary(reports) | {"figures": figures}, indent=2))
        return OK
    pages = {"cluster": cluster, "slow": _slow_log, "keys": _hot_keys, "clients": _clients}
    lines = pages[page](*look(page))  # an error at the beginning ends the program
    if not interactive:
        show("\n".join(lines))
        return OK
    with _screen() as draw:
        draw([*lines, "", KEYS])
        while (pressed := _key(settings.delay)) != "q":
            page = PAGES.get(pressed, page)
            try:
                lines = pages[page](*look(page))
            except AdminError as error:
                lines = [str(error)]
            draw([*lines, "", KEYS])
    return OK


# ---- pages ----------------------------------------------------------------------------------------------------------


def _cluster(reports: Sequence[Report], figures: Mapping[str, Figures], playbooks: Playbooks) -> list[str]:
    from elastickv.admin.catching_up import work_lines
    from elastickv.admin.cluster import columns, summary
    from elastickv.admin.examination import examine
    from elastickv.admin.load import busy, requests
    from elastickv.admin.notices import notice_lines

    nodes = [
        ["NODE", "ROLE", "CPU", "MEMORY", "DATA", "FREE DISK", "REDIS CLIENTS", "DYNAMODB CLIENTS", "LAG", "VERSION"]
    ]
    for report in reports:
        if not report["reachable"]:
            nodes.append([report["id"], "no answer", *["-"] * 8])
            continue
        node = figures.get(report["id"])
        load = (
            ["-"] * 3
            if node is None
            else [f"{100 * busy(node):.0f} %", size_text(node["rss"]), size_text(node["data_bytes"])]
        )
        clients = ["-"] * 2 if node is None else [str(node["redis_clients"]), str(node["dynamodb_clients"])]
        lag = "-" if report["lag"] is None else str(report["lag"])
        free = size_text(report["disk_free_bytes"])
        nodes.append([report["id"], report["state"], *load, free, *clients, lag, report["version"]])
    apis = [["REQUESTS", "PER SECOND", "MEDIAN", "99 %", "99.9 %"]]
    for title, traffic in requests(figures.values()).items():
        times = [_time(traffic.quantile(fraction)) for fraction in (0.5, 0.99, 0.999)]
        apis.append([title, f"{traffic.per_second:,.0f}", *times])
    attention = notice_lines(examine(reports, figures, time.time(), playbooks))
    idle = ["No client has sent a request in the last ten seconds."]
    return [
        summary(reports)["message"],
        "",
        *columns(nodes),
        *work_lines(reports),
        "",
        *(columns(apis) if len(apis) > 1 else idle),
        *(["", *attention] if attention else []),
    ]


def _slow_log(reports: Sequence[Report], figures: Mapping[str, Figures]) -> list[str]:
    from elastickv.admin.cluster import columns

    entries = [(entry, node_id) for node_id, node in figures.items() for entry in node["slow_log"]]
    entries.sort(key=lambda found: found[0]["at"], reverse=True)
    rows = [["TIME", "NODE", "DURATION", "CLIENT", "COMMAND"]]
    for entry, node_id in entries:
        words = " ".join(map(_text, entry["command"]))
        at = time.strftime("%H:%M:%S", time.localtime(entry["at"]))
        rows.append([at, node_id, _time(entry["us"] / 1e6), entry["client"], words])
    return _missing(reports, figures, "slow_log") + (columns(rows) if entries else ["The slow log is empty."])


def _hot_keys(reports: Sequence[Report], figures: Mapping[str, Figures]) -> list[str]:
    from elastickv.admin.cluster import columns

    commands = sum(node["hot_keys"]["commands"] for node in figures.values())
    keys: Counter[tuple[int, str]] = Counter()
    for node in figures.values():
        for database, key, count in node["hot_keys"]["keys"]:
            keys[database, key] += count
    rows = [["SHARE OF COMMANDS", "DATABASE", "KEY"]]
    rows += [
        [f"{100 * count / commands:.1f} %", str(database), _text(key)]
        for (database, key), count in keys.most_common(50)
    ]
    unused = ["No client has used a key in the last second."]
    return _missing(reports, figures, "hot_keys") + (columns(rows) if keys else unused)


def _clients(reports: Sequence[Report], figures: Mapping[str, Figures]) -> list[str]:
    from elastickv.admin.cluster import columns

    lists = {node_id: node["clients"] for node_id, node in figures.items() if "clients" in node}
    clients = [(client, node_id) for node_id, listing in lists.items() for client in listing["largest"]]
    clients.sort(key=lambda found: (-found[0]["memory"], found[0]["idle"]))
    rows = [["NODE", "ADDRESS", "USER", "AGE", "IDLE", "MEMORY", "LAST COMMAND", "NAME"]]
    for client, node_id in clients:
        address, user, command, name = (_text(client[key]) or "-" for key in ("address", "user", "command", "name"))
        times = age_text(client["age"]), age_text(client["idle"])
        rows.append([node_id, address, user, *times, size_text(client["memory"]), command, name])
    total = sum(listing["count"] for listing in lists.values())
    title = f"Redis clients: {total:,}"
    if len(clients) < total:
        title += f"; these {len(clients):,} have the most memory on their nodes, and --match finds others"
    return [title, *_missing(reports, figures, "clients"), *(columns(rows) if clients else ())]


def _missing(reports: Sequence[Report], figures: Mapping[str, Figures], name: str) -> list[str]:
    """Name the nodes that have not answered, or are of a release that lacks this figure."""
    nodes = [report["id"] for report in reports if name not in figures.get(report["id"], ())]
    return [f"This page lacks {', '.join(nodes)}."] if nodes else []


def _text(latin: str) -> str:
    """Return a string that may contain any bytes, one for each character, as text that cannot control the terminal."""
    return one_line(latin.encode("latin-1").decode("utf-8", "backslashreplace"))


def _time(seconds: float) -> str:
    if seconds < 0.001:
        return f"{seconds * 1e6:.0f} µs"
    return f"{seconds * 1000:.3g} ms" if seconds < 1 else f"{seconds:.1f} s"


# ---- the terminal ---------------------------------------------------------------------------------------------------


@contextmanager
def _screen() -> Iterator[Callable[[Sequence[str]], None]]:
    """Use the whole terminal, and restore it afterwards. Yields a function that replaces the lines on it."""

    def draw(lines: Sequence[str]) -> None:
        width, height = shutil.get_terminal_size()
        title, *rest = [line[:width] for line in lines[:height]]
        sys.stdout.write("\x1b[K\r\n".join([f"\x1b[H\x1b[1m{title}\x1b[0m", *rest]) + "\x1b[K\x1b[J")
        sys.stdout.flush()

    before = termios.tcgetattr(sys.stdin)
    sys.stdout.write("\x1b[?1049h\x1b[?25l")  # another screen, without a cursor
    try:
        tty.setcbreak(sys.stdin)
        yield draw
    except KeyboardInterrupt:
        pass
    finally:
        termios.tcsetattr(sys.stdin, termios.TCSADRAIN, before)
        sys.stdout.write("\x1b[?25h\x1b[?1049l")
        sys.stdout.flush()


def _key(seconds: float) -> str:
    """Wait for a key. Return an empty text if none was pressed."""
    ready, _, _ = select.select([sys.stdin], [], [], seconds)
    return os.read(sys.stdin.fileno(), 1).decode("latin-1").lower() if ready else ""


top = Tool("top", USAGE, {"": Action(TopSettings, _top)})
