"""`elastickv drill`: its flags and actions. `drill.runner` runs the drill, and `drill.figures` computes the report."""

from __future__ import annotations

import asyncio
import json
import time
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from elastickv.config.flags import UsageError, flag
from elastickv.config.kinds import (
    ADDRESS_MAP,
    ADVERTISED_ADDRESS,
    BOOLEAN,
    NODE_IDS,
    OPTIONAL_ADVERTISED_ADDRESS,
    OPTIONAL_PATH,
    PATH,
    STRING,
    Address,
    choice,
    duration,
    integer,
)
from elastickv.config.tls_client import TlsClientSettings
from elastickv.drill import recording
from elastickv.drill.checker import check
from elastickv.drill.figures import Limit, figures
from elastickv.drill.page import page
from elastickv.drill.recording import (
    END,
    FAULT,
    NOT_RECORDED,
    NOTE,
    REPAIR,
    REPORT_HTML,
    REPORT_JSON,
    RUN,
    Node,
    Recording,
)
from elastickv.drill.transaction_checker import FINDINGS
from elastickv.tools.frame import Action, Call, Show, Tool, error_text
from elastickv.tools.settings import TRUSTED_CREDENTIALS, password_flag, passwords_in, secret_dir

RECORD_SECONDS = 5.0

USAGE = """\
Usage: elastickv drill [run] [flags]      send requests to a cluster while you test faults, then write a report
       elastickv drill mark [flags]       record an event in the running drill, such as --text "n4 stopped"
       elastickv drill stop [flags]       end the running drill and show its results; the exit code is that of the drill
       elastickv drill report [flags]     write the report again, also for a drill that was killed

A drill records every request with its reply, samples the status of each node, and finally checks that the history is
linearizable, which means that a single machine that never failed could have given the same replies. If a request
certainly had no effect, the drill's clients retry it once at another node. They also follow nodes that join or leave
the cluster. The keys of a drill begin with "drill:" and are deleted at the end.

Additional clients run transactions over several keys, including long transactions and transactions with WATCH. The
drill reports half transactions, lost updates and extra updates. Limits such as --maxFailed do not apply to these
clients.

The drill writes report.html and report.json to the directory --out. If it can read the cluster secret (--raftDataDir),
the web console shows the report, too. The exit code is 0 when the history is linearizable, no transaction was
wrong and no limit is exceeded, otherwise 1.

"""


@dataclass(frozen=True, slots=True)
class DirectorySettings:
    """Flags of every action"""

    out: Path = flag("out", PATH, "drill", "directory of the drill")


@dataclass(frozen=True, slots=True)
class MarkSettings(DirectorySettings):
    """Flags of `elastickv drill mark`"""

    text: str = flag("text", STRING, "", "description of the event")
    kind: str = flag("kind", choice(FAULT, REPAIR, NOTE), FAULT, "kind of the event")


@dataclass(frozen=True, slots=True)
class StopSettings(DirectorySettings):
    """Flags of `elastickv drill stop`"""

    wait: float = flag("wait", duration(least=0), "2m", "how long to wait for the report")


@dataclass(frozen=True, slots=True)
class ReportSettings(DirectorySettings):
    """Flags of `elastickv drill report`"""

    max_write_gap: float = flag(
        "maxWriteGap",
        duration(least=0),
        "0s",
        "fail when no write was acknowledged for longer than this; 0 is no limit",
    )
    max_read_gap: float = flag(
        "maxReadGap", duration(least=0), "0s", "fail when no read succeeded for longer than this; 0 is no limit"
    )
    max_write_p99: float = flag(
        "maxWriteP99", duration(least=0), "0s", "fail when the p99 latency of writes is higher; 0 is no limit"
    )
    max_read_p99: float = flag(
        "maxReadP99", duration(least=0), "0s", "fail when the p99 latency of reads is higher; 0 is no limit"
    )
    max_failed: int = flag(
        "maxFailed",
        integer(least=-1, most=10**9),
        "-1",
        "fail when more requests than this have failed at both attempts; -1 is no limit",
    )
    max_unknown: int = flag(
        "maxUnknown",
        integer(least=-1, most=10**9),
        "-1",
        "fail when more writes than this have an unknown outcome, because the reply was lost; -1 is no limit",
    )
    check_timeout: float = flag(
        "checkTimeout",
        duration(least=0.1),
        "1m",
        "time limit for the linearizability check; if the check takes longer, the result is undecided",
    )

    @property
    def limits(self) -> tuple[Limit, ...]:
        durations = (
            Limit("writes.interruption", "longest interruption of writes", self.max_write_gap),
            Limit("reads.interruption", "longest interruption of reads", self.max_read_gap),
            Limit("writes.p99", "p99 latency of writes", self.max_write_p99),
            Limit("reads.p99", "p99 latency of reads", self.max_read_p99),
        )
        counts = (
            Limit("requests.failed", "failed requests", self.max_failed, unit=""),
            Limit("requests.unknown", "requests with unknown outcome", self.max_unknown, unit=""),
        )
        return tuple([limit for limit in counts if limit.most >= 0] + [limit for limit in durations if limit.most > 0])


@dataclass(frozen=True, slots=True)
class RunSettings(TlsClientSettings, ReportSettings):
    """Flags of `elastickv drill`"""

    address: Address = flag(
        "address",
        ADVERTISED_ADDRESS,
        "localhost:50051",
        "gRPC address of any node of the cluster; or ELASTICKV_ADDRESS",
    )
    data_dir: Path | None = flag("raftDataDir", OPTIONAL_PATH, "", TRUSTED_CREDENTIALS)
    nodes: tuple[str, ...] = flag("nodes", NODE_IDS, "", "IDs of the nodes that clients use; empty is all")
    redis_map: Mapping[str, str] = flag(
        "raftRedisMap", ADDRESS_MAP, "", "Redis address by Raft address, for nodes that report an unreachable one"
    )
    endpoint: Address | None = flag(
        "redisEndpoint",
        OPTIONAL_ADVERTISED_ADDRESS,
        "",
        "Redis address of an endpoint or another load balancer; all clients use it instead of the nodes",
    )
    redis_pass_file: Path | None = password_flag()
    redis_user: str = flag("redisUser", STRING, "", "Redis user; empty is the default user")
    title: str = flag("title", STRING, "Failover drill", "title of the report")
    run_seconds: float = flag("duration", duration(least=0), "30s", "how long the drill runs; 0 is until it is stopped")
    pid: int = flag(
        "pid",
        integer(least=0, most=2**31 - 1),
        "0",
        "ID of a process; the drill also ends when this process has ended, as `tail --pid` does; 0 is none",
    )
    clients: int = flag(
        "clients",
        integer(least=0, most=100),
        "1",
        "number of clients per node that send each request to their own node first",
    )
    roaming: int = flag(
        "roaming",
        integer(least=0, most=500),
        "3",
        "number of clients that switch to the next node after a failure, and stay there",
    )
    pause: float = flag("pause", duration(least=0, most=60), "10ms", "mean pause of a client between two requests")
    timeout: float = flag("timeout", duration(least=0.05, most=600), "10s", "timeout of a request")
    sample_interval: float = flag(
        "sampleInterval", duration(least=0.02, most=60), "250ms", "interval of the status queries to each node"
    )
    key_lifetime: float = flag(
        "keyLifetime",
        duration(least=0.1, most=600),
        "5s",
        "how long clients use the same keys; a shorter time makes the check faster, and a longer time finds more "
        "faults",
    )
    keep_keys: bool = flag("keepKeys", BOOLEAN, "false", "do not delete the drill's keys at the end")
    transactions: str = flag(
        "transactions",
        choice("on", "off", "auto"),
        "on",
        "whether transactions are checked, too; auto is the same as on",
    )
    long_transaction: float = flag(
        "longTransaction",
        duration(least=0, most=1),
        "10ms",
        "how long a long transaction runs; a fault is more likely to hit a longer transaction, but all Redis clients "
        "wait for it",
    )

    @property
    def secret_dir(self) -> Path | None:
        return secret_dir(self.data_dir, [self.address])


def _mark(call: Call[MarkSettings]) -> None:
    if not call.settings.text:
        raise UsageError("--text is missing: describe the event")
    _append(call.settings.out, call.settings.text, call.settings.kind)


def _append(directory: Path, text: str, kind: str) -> None:
    if not (directory / RUN).exists():
        raise UsageError(f'there is no drill in "{directory}"; set --out to its directory')
    recording.append_event(directory, text, kind)


def _stop(call: Call[StopSettings]) -> int:
    settings, show = call.settings, call.show
    _append(settings.out, "stopped", END)
    path = settings.out / REPORT_JSON
    deadline = time.monotonic() + settings.wait
    while not path.exists():
        if time.monotonic() > deadline:
            show(
                f"drill: no report after {settings.wait:g} s. If the drill was killed, `elastickv drill report --out "
                f"{settings.out}` writes its report"
            )
            return 1
        time.sleep(0.1)
    return _show_results(json.loads(path.read_text(encoding="utf-8")), settings.out, show)


# ---- run ------------------------------------------------------------------------------------------------------------


def _run(call: Call[RunSettings]) -> int:
    settings, show = call.settings, call.show
    if (settings.out / RUN).exists():
        raise UsageError(f'"{settings.out}" already contains a drill; set --out to another directory')
    if settings.clients + settings.roaming == 0:
        raise UsageError("--clients and --roaming are both 0, so no requests would be sent")
    if settings.endpoint and settings.nodes:
        raise UsageError("--nodes has no effect with --redisEndpoint, because the endpoint chooses the nodes")
    passwords: Sequence[str | None] = passwords_in(settings.redis_pass_file)

    from elastickv.drill import runner

    secret = call.use_credentials()
    plan = runner.Plan(
        title=settings.title,
        address=settings.address,
        chosen=list(settings.nodes),
        redis_map=settings.redis_map,
        duration=settings.run_seconds,
        pid=settings.pid,
        steady=settings.clients,
        roaming=settings.roaming,
        pause=settings.pause,
        timeout=settings.timeout,
        sample_interval=settings.sample_interval,
        key_lifetime=settings.key_lifetime,
        keep_keys=settings.keep_keys,
        transactions=settings.transactions != "off",
        long_transaction=settings.long_transaction,
        user=settings.redis_user or None,
        passwords=passwords or [None],
        tls=settings.for_redis_py,
        endpoint=settings.endpoint,
        options={name: text for name, text in call.given.items() if name != "redisRequirePassFile"},
    )
    try:
        settings.out.mkdir(parents=True, exist_ok=True)
        recorded = asyncio.run(runner.drill(plan, settings.out, show))
    except (runner.DrillError, OSError) as error:
        show(f"drill: {error_text(error)}")
        return 1
    code = _report(recorded, settings, show)
    _record(recorded.run.nodes, settings.out, secret, show)
    return code


def _record(nodes: Sequence[Node], directory: Path, secret: str, show: Show) -> None:
    """Store the report in the cluster, so that the web console shows it."""
    from elastickv.admin.client import AdminClient, AdminError
    from elastickv.pb.console_pb2 import RecordReportRequest, RecordReportResponse

    report = zlib.compress((directory / REPORT_JSON).read_bytes())
    reason = ""
    for node in nodes:
        try:
            with AdminClient(node.address, RECORD_SECONDS, secret) as client:
                client.call(RecordReportRequest(report=report), RecordReportResponse)
            return
        except AdminError as error:
            reason = reason or str(error)
    show(f"{NOT_RECORDED}: {reason}")


def _report_again(call: Call[ReportSettings]) -> int:
    settings, show = call.settings, call.show
    try:
        recorded = recording.load(settings.out)
    except (OSError, ValueError, KeyError) as error:
        raise UsageError(f'there is no drill in "{settings.out}": {error_text(error)}') from None
    return _report(recorded, settings, show)


def _report(recorded: Recording, settings: ReportSettings, show: Show) -> int:
    show("checking whether the history is linearizable")
    summary = figures(recorded, check(recorded.operations, timeout_seconds=settings.check_timeout), settings.limits)
    recording.replace_file(settings.out / REPORT_HTML, page(summary))
    # `elastickv drill stop` waits for this file, so it is the last one.
    recording.replace_file(settings.out / REPORT_JSON, json.dumps(summary, indent=1, ensure_ascii=False) + "\n")
    return _show_results(summary, settings.out, show)


def _show_results(summary: Mapping[str, Any], directory: Path, show: Show) -> int:
    show(summary_text(summary))
    show(f"report: {directory / REPORT_HTML}")
    return 0 if summary["passed"] else 1


def summary_text(summary: Mapping[str, Any]) -> str:
    """Return the most important figures as a few lines for the terminal."""
    verdict = summary["verdict"]
    lines = [f"{verdict['verdict']}: {verdict['operations']} operations on {verdict['keys']} keys"]
    requests = summary["requests"]
    lines.append(
        f"requests: {requests['first_attempt']} succeeded at the first attempt, {requests['second_attempt']} at the "
        f"second; {requests['failed']} failed, {requests['unknown']} with unknown outcome"
    )
    for kind in ("writes", "reads"):
        traffic = summary[kind]
        worst = traffic["interruptions"][0]
        lines.append(
            f"{kind}: {traffic['acknowledged']} acknowledged ({traffic['per_second']}/s); "
            f"longest interruption {worst['seconds']:.2f} s at {worst['from']:.1f} s"
        )
    if "transactions" in summary:  # `stop` may show the report of an earlier release
        lines += _transaction_lines(summary["transactions"])
    lines += verdict["violations"]
    lines += [f"failed: {failure}" for failure in summary["failures"]]
    return "\n".join(lines if summary["failures"] else [*lines, "passed"])


def _transaction_lines(found: Mapping[str, Any]) -> list[str]:
    if found["unchecked"]:
        return [f"transactions: not checked, because {found['unchecked']}"]
    return [
        f"transactions: {found['committed']} committed ({found['long']} long, {found['watched']} with WATCH); "
        f"{found['failed']} failed, {found['unknown']} with unknown outcome",
        "found: " + ", ".join(f"{found[name]} {words}" for name, words in FINDINGS.items()),
        *found["violations"],
    ]


drill = Tool(
    "drill",
    USAGE,
    {
        "run": Action(RunSettings, _run),
        "mark": Action(MarkSettings, _mark),
        "stop": Action(StopSettings, _stop),
        "report": Action(ReportSettings, _report_again),
    },
    default="run",
)
