"""Asks all members what the console shows, and changes the leader.

The members are asked at the same time, so a dead one delays the answer by half a second at most. No leader is needed.
"""

from __future__ import annotations

import asyncio
import time
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final

import orjson

from elastickv.admin.catching_up import absences, catching_up, long_work
from elastickv.admin.client import AdminError, Report, no_report, report_of
from elastickv.admin.cluster import summary, with_lag
from elastickv.admin.examination import examine
from elastickv.admin.load import SECONDS, Figures
from elastickv.admin.notices import ARCHIVE_SECONDS, BACKUP_SECONDS
from elastickv.admin.playbooks import PLAIN, Playbooks, read_playbooks
from elastickv.grpc_api.console_carrier import ConsoleCarrier
from elastickv.kv.ports import ClusterControl, Leader, Store
from elastickv.observability.texts import figures_text, work_text
from elastickv.pb import console_pb2 as pb

ANSWER_SECONDS: Final = 1.5
"""How long a node may take to answer. Then the page says that it does not answer."""
HOT_KEYS_SECONDS: Final = 4.0


class Cluster:
    def __init__(self, store: Store, control: ClusterControl, carrier: ConsoleCarrier, data_dir: Path) -> None:
        self._store = store
        self._control = control
        self._carrier = carrier
        self._members: dict[str, str] = {}
        """The address of each member by its ID, from the newest configuration that a node has reported."""
        self._data_dir = data_dir
        self._playbooks = PLAIN
        self._reading: asyncio.Future[Playbooks] | None = None

    async def observe(self, request: pb.ObserveRequest) -> tuple[list[Report], dict[str, Figures]]:
        """Ask all members. Return their reports, and the figures of those that have answered by ID."""
        status = self._control.status()
        nodes = {member.id: member.address for member in status.members} | self._members
        own = status.node_id
        nodes.setdefault(own, "")
        figures: dict[str, Figures] = {}

        async def ask(node_id: str, address: str) -> Report:
            timeout = HOT_KEYS_SECONDS if request.hot_keys or request.HasField("clients") else ANSWER_SECONDS
            try:
                if node_id == own:
                    answer = await self._carrier.observed(request)
                else:
                    answer = await self._carrier.ask(Leader(node_id, address), request, timeout)
            except AdminError as error:
                return no_report(node_id, address, error)
            figures[node_id] = orjson.loads(answer.figures)
            report = report_of(answer.status, answer.configuration, answer.stats)
            return {"id": node_id, "address": address, "reachable": True, **report}

        reports = with_lag(list(await asyncio.gather(*(ask(*node) for node in nodes.items()))), status.cluster_id)
        self._members = {member["id"]: member["address"] for member in summary(reports)["members"]}
        # Former members are still in `nodes` this time.
        current = [report for report in reports if report["id"] in (self._members or nodes) or report["id"] == own]
        return current, figures

    async def state(self, seconds: int, *, events: bool = True) -> dict[str, Any]:
        """Return what the page shows first, with the samples of the last seconds.

        With `events`, the notices name requests such as FLUSHALL, and their clients.
        """
        request = pb.ObserveRequest(seconds=max(seconds, SECONDS), events=events)
        (reports, figures), _ = await asyncio.gather(self.observe(request), self._read())
        now, facts = time.time(), summary(reports)
        return {
            "now": round(now * 1000),
            "summary": facts,
            "notices": examine(reports, figures, now, self._playbooks),
            "long_work": [
                {"node": node_id, "name": work_text(work), "figures": figures_text(work), **asdict(work)}
                for node_id, work in long_work(reports)
            ],
            "catching_up": catching_up(reports, facts["members"]),
            "absences": absences(reports),
            "drill_command": self._playbooks.command("drill"),
            "warning_seconds": {
                "archive": ARCHIVE_SECONDS,
                "backup": BACKUP_SECONDS,
            },
            "figures": figures,
        }

    async def _read(self) -> None:
        """Read how the playbooks are run. A stalled disk occupies one thread, and the page still shows the problem."""
        if self._reading is None or self._reading.done():
            self._reading = reading = asyncio.get_running_loop().run_in_executor(None, read_playbooks, self._data_dir)
            if (await asyncio.wait([reading], timeout=ANSWER_SECONDS))[0]:
                self._playbooks = reading.result()

    async def transfer_leadership(self, target: str, timeout: float) -> None:
        """Let this member become the leader. Raises KvError."""
        leader = await self._store.wait_for_leader(timeout=timeout)
        if leader.id == self._control.status().node_id:
            await self._control.transfer_leadership(target, timeout=timeout)
        elif leader.id != target:
            await self._carrier.transfer_leadership(leader, target, None, timeout)
