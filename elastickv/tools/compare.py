"""`elastickv compare`: checks a copy of the Redis keys on another server."""

from __future__ import annotations

from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from elastickv.config import BOOLEAN, OPTIONAL_PATH, flag
from elastickv.config.kinds import duration
from elastickv.tools.frame import Action, Call, Tool
from elastickv.tools.losses import ACCEPT_LOSS, Losses, loss_kinds
from elastickv.tools.settings import RedisClientSettings

_LOSSES = ("idempotent-ids", "indexes", "index-details", "dictionaries")


@dataclass(frozen=True, slots=True)
class CompareSettings(RedisClientSettings):
    """Flags of `elastickv compare`"""

    clean_up: bool = flag(
        "cleanUp",
        BOOLEAN,
        "false",
        "if all keys of the cluster are equal on the target, delete the keys that only the target has, and copy the "
        "functions and search indexes",
    )
    expiry_slack: float = flag(
        "expirySlack",
        duration(least=0),
        "10s",
        "by how much the expiry times may differ, because a key that was copied with its remaining TTL expires a "
        "little later",
    )
    target_password_file: Path | None = flag(
        "targetPassFile", OPTIONAL_PATH, "", "file with the password of the target, to keep it out of the command line"
    )
    target_ca_file: Path | None = flag(
        "targetTlsCaFile",
        OPTIONAL_PATH,
        "",
        "CA certificates for a rediss:// target, if the system does not trust its CA",
    )
    target_cert_file: Path | None = flag(
        "targetTlsCertFile", OPTIONAL_PATH, "", "certificate to show to a rediss:// target that asks for one"
    )
    target_key_file: Path | None = flag(
        "targetTlsKeyFile", OPTIONAL_PATH, "", "private key of --targetTlsCertFile, unless that file has it"
    )
    accept_loss: tuple[str, ...] = flag("acceptLoss", loss_kinds(*_LOSSES), "", ACCEPT_LOSS)


USAGE = """\
Usage: elastickv compare TARGET [flags]

Compares a cluster with a copy on Redis or Valkey 7.0 or newer: every Redis key with its value and expiry time, all
functions, and the definitions of the search indexes. TARGET is the URL of the copy, such as
redis://user@new.example.com:6379, or rediss://… for TLS. No client may write to either side meanwhile. The
exit code is 0 only if both sides have the same data, apart from the kinds in --acceptLoss. Without --cleanUp, nothing
is changed.

"""


def _compare(call: Call[CompareSettings]) -> None:
    from elastickv.tools.migration.errors import concluding
    from elastickv.tools.migration.session import TARGET, reach, session
    from elastickv.tools.migration.source import Tls
    from elastickv.tools.migration.to_server import compare
    from elastickv.tools.other_server import server_at

    settings = call.settings
    tls = Tls(settings.target_ca_file, settings.target_cert_file, settings.target_key_file)
    server = server_at(call.operands[0], "target", settings.target_password_file, tls)
    losses = Losses(settings.accept_loss)
    with closing(server), session(call) as (cluster, _), concluding(losses, call.show):
        reach(server.client, TARGET)
        compare(
            cluster, server.client, call.show, losses, round(settings.expiry_slack * 1000), clean_up=settings.clean_up
        )


compare_ = Tool("compare", USAGE, {"": Action(CompareSettings, _compare, ("TARGET",))})
