"""The flags that several subcommands have."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from elastickv.config import (
    ADVERTISED_ADDRESS,
    ADVERTISED_ADDRESSES,
    BOOLEAN,
    OPTIONAL_PATH,
    STRING,
    Address,
    TlsClientSettings,
    UsageError,
    duration,
    flag,
    secret_files,
)
from elastickv.config.kinds import PATH, optional

_DEFAULT_DATA_DIR = "data/"

CREDENTIALS = (
    "data directory of any member, from which the command reads the cluster secret and nothing else; nothing is "
    "written. By default ELASTICKV_RAFT_DATA_DIR, or ./data if --address is a loopback address"
)
TRUSTED_CREDENTIALS = (
    f"{CREDENTIALS}. On a member's machine, the secret is needed only if the cluster has any credentials or "
    "--grpcTrustMembers=false"
)


def secret_dir(given: Path | None, addresses: Iterable[Address]) -> Path | None:
    """Return the directory with the cluster secret. Nothing that is derived from the secret of a node without flags is
    sent to other machines, which may belong to another cluster."""
    return given or (Path(_DEFAULT_DATA_DIR) if all(address.loopback for address in addresses) else None)


def passwords_in(file: Path | None, flag_name: str = "redisRequirePassFile") -> list[str]:
    """Return the passwords that a client should try."""
    try:
        return secret_files.passwords_to_try(file) if file is not None else []
    except ValueError as error:
        raise UsageError(f'invalid value "{file}" for --{flag_name}: {error}') from None


TOTAL_TIME = optional(duration(least=1))
"""The kind of a --timeout for long work, which without it may take as long as it makes progress."""


def password_flag() -> Path | None:
    text = "file with the Redis password, such as the password file of a node. Several passwords are tried in turn"
    return flag("redisRequirePassFile", OPTIONAL_PATH, "", text)


@dataclass(frozen=True, slots=True)
class _AddressSettings:
    addresses: tuple[Address, ...] = flag(
        "address",
        ADVERTISED_ADDRESSES,
        "localhost:50051",
        "gRPC address of any node of the cluster, or several addresses in case some nodes do not answer; or "
        "ELASTICKV_ADDRESS",
    )
    as_json: bool = flag("json", BOOLEAN, "false", "write the result as JSON")

    @property
    def address_texts(self) -> list[str]:
        return list(map(str, self.addresses))


@dataclass(frozen=True, slots=True)
class ClusterSettings(TlsClientSettings, _AddressSettings):
    """Flags of every subcommand"""


@dataclass(frozen=True, slots=True)
class SecretSettings(ClusterSettings):
    """Flags of subcommands that read all data"""

    data_dir: Path | None = flag("raftDataDir", OPTIONAL_PATH, "", CREDENTIALS)

    @property
    def secret_dir(self) -> Path | None:
        return secret_dir(self.data_dir, self.addresses)


@dataclass(frozen=True, slots=True)
class ProtectedSettings(SecretSettings):
    """Flags of subcommands that call protected methods"""

    data_dir: Path | None = flag("raftDataDir", OPTIONAL_PATH, "", TRUSTED_CREDENTIALS)


@dataclass(frozen=True, slots=True)
class ChangeSettings(ProtectedSettings):
    """Flags of every change"""

    dry_run: bool = flag("dryRun", BOOLEAN, "false", "change nothing, and only show what would change")

    def tense(self, changed: bool, already: str, now: str, would: str) -> str:
        """Choose the words for what was not changed, what was, and what would be."""
        return already if not changed else would if self.dry_run else now


@dataclass(frozen=True, slots=True)
class DirectorySettings:
    """Flags of subcommands that use the data directory of a node that does not run"""

    data_dir: Path = flag(
        "raftDataDir", PATH, _DEFAULT_DATA_DIR, "data directory of the node; or ELASTICKV_RAFT_DATA_DIR"
    )
    as_json: bool = flag("json", BOOLEAN, "false", "write the result as JSON")


@dataclass(frozen=True, slots=True)
class NodeSettings(DirectorySettings):
    """Flags of subcommands that make the node the only member of a new cluster"""

    address: Address = flag(
        "address", ADVERTISED_ADDRESS, "localhost:50051", "gRPC address of the node, at which the other nodes reach it"
    )


@dataclass(frozen=True, slots=True)
class _RedisAddressSettings:
    address: Address = flag(
        "redisAddress", ADVERTISED_ADDRESS, "localhost:6379", "Redis address of any node of the cluster"
    )
    password_file: Path | None = password_flag()
    user: str = flag("redisUser", STRING, "", "Redis user; empty is the default user")


@dataclass(frozen=True, slots=True)
class RedisClientSettings(TlsClientSettings, _RedisAddressSettings):
    """Flags of subcommands that are clients of the Redis API"""

    tls_node_name: str = flag(
        "tlsNodeName", STRING, "", "not used: the node's certificate must contain the host of --redisAddress"
    )
