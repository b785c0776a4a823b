"""`elastickv finalize`: finalizes an upgrade (docs/upgrades.md)."""

from __future__ import annotations

from dataclasses import dataclass

from elastickv.config import duration, flag
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.settings import ChangeSettings


@dataclass(frozen=True, slots=True)
class FinalizeSettings(ChangeSettings):
    """Flags of `elastickv finalize`"""

    timeout: float = flag("timeout", duration(least=1), "15s", "how long the change may take")


USAGE = """\
Usage: elastickv finalize [flags]

Finalizes an upgrade, after all nodes run the new release. The cluster then uses the new format version, and no node can
go back to the previous release. `elastickv status` shows whether there is an upgrade to finalize.

"""


def _finalize(call: Call[FinalizeSettings]) -> None:
    from elastickv.admin.changes import finalize_upgrade

    settings, secret = call.settings, call.use_credentials()
    done = finalize_upgrade(settings.address_texts, timeout=settings.timeout, secret=secret, dry_run=settings.dry_run)
    before, version = done["previous"], done["format_version"]
    if not done["changed"]:
        text = f"there is no upgrade to finalize: the cluster uses the format version {version}"
    elif settings.dry_run:
        text = f"the format version would change from {before} to {version}"
    else:
        text = (
            f"the upgrade is finalized: the format version has changed from {before} to {version}, and nodes cannot go "
            "back to the release before"
        )
    call.result(done, text)


finalize = Tool("finalize", USAGE, {"": Action(FinalizeSettings, _finalize)})
