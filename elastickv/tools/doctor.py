"""`elastickv doctor`: examines a cluster and its machines, and lists what is wrong or soon will be, worst first."""

from __future__ import annotations

import dataclasses
import time
from dataclasses import dataclass

from elastickv.config import duration, flag
from elastickv.tools.frame import FAILED, OK, Action, Call, Tool
from elastickv.tools.settings import SecretSettings


@dataclass(frozen=True, slots=True)
class DoctorSettings(SecretSettings):
    """Flags of `elastickv doctor`"""

    timeout: float = flag("timeout", duration(least=0.01, most=3600), "3s", "how long to wait for each node")


USAGE = """\
Usage: elastickv doctor [flags]

Examines a cluster and its machines, and lists what is wrong or soon will be, the worst first, with the remedy. The exit
code is 1 if there is a problem, and 0 if there are only warnings. A FLUSHALL, FLUSHDB, SWAPDB or DeleteTable of the
last 24 hours is shown as a warning, with the way to undo it.

"""


def _doctor(call: Call[DoctorSettings]) -> int:
    from elastickv.admin.advice import PROBLEM
    from elastickv.admin.cluster import ask_members, summary
    from elastickv.admin.examination import examine
    from elastickv.admin.integrity import integrity_lines, integrity_summary
    from elastickv.admin.load import ask_load
    from elastickv.admin.notices import notice_lines
    from elastickv.admin.playbooks import read_playbooks
    from elastickv.admin.zones import zone_lines

    settings, secret = call.settings, call.use_credentials()
    reports = ask_members(settings.address_texts, settings.timeout)
    figures, errors = ask_load(reports, settings.timeout, secret)
    found = examine(reports, figures, time.time(), read_playbooks(settings.secret_dir))
    facts = summary(reports)
    lines = [facts["message"], *zone_lines(facts), *integrity_lines(reports, time.time()), *notice_lines(found)]
    lines += [f"the machine of {node_id} was not examined: {error}" for node_id, error in errors.items()]
    text = "\n".join(lines if found or errors else [*lines, "Nothing needs attention."])
    result = {"notices": list(map(dataclasses.asdict, found)), "not_examined": errors, "zones": facts["zones"]}
    call.result(result | integrity_summary(reports), text)
    return FAILED if any(notice.level == PROBLEM for notice in found) else OK


doctor = Tool("doctor", USAGE, {"": Action(DoctorSettings, _doctor)})
