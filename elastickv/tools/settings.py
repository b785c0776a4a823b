"""The flags that several subcommands have."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from elastickv.config import (
    ADVERTISED_ADDRESS,
    ADVERTISED_ADDRESSES,
    BOOLEAN,
    OPTIONAL_PATH,
    Address,
    TlsClientSettings,
    flag,
)
from elastickv.config.kinds import PATH


@dataclass(frozen=True, slots=True)
class _AddressSettings:
    addresses: tuple[Address, ...] = flag(
        "address",
        ADVERTISED_ADDRESSES,
        "localhost:50051",
        "gRPC address of any node of the cluster, or of several in case some do not answer; or ELASTICKV_ADDRESS",
    )
    as_json: bool = flag("json", BOOLEAN, "false", "write the result as one JSON object")

    @property
    def address_texts(self) -> list[str]:
        return list(map(str, self.addresses))


@dataclass(frozen=True, slots=True)
class ClusterSettings(TlsClientSettings, _AddressSettings):
    """Flags of every subcommand"""


@dataclass(frozen=True, slots=True)
class ProtectedSettings(ClusterSettings):
    """Flags of subcommands that call protected methods"""

    data_dir: Path | None = flag(
        "raftDataDir",
        OPTIONAL_PATH,
        "",
        "data directory of a member, whose cluster secret permits the request; or ELASTICKV_RAFT_DATA_DIR. It is not "
        "needed on the machine of a member, unless the nodes run with --grpcTrustMembers=false",
    )


@dataclass(frozen=True, slots=True)
class SecretSettings(ClusterSettings):
    """Flags of subcommands that read all data"""

    data_dir: Path | None = flag(
        "raftDataDir",
        OPTIONAL_PATH,
        "",
        "data directory of a member, whose cluster secret permits the request; or ELASTICKV_RAFT_DATA_DIR",
    )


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

    data_dir: Path = flag("raftDataDir", PATH, "data/", "data directory of the node")
    as_json: bool = flag("json", BOOLEAN, "false", "write the result as one JSON object")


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
    password_file: Path | None = flag(
        "redisPassFile", OPTIONAL_PATH, "", "file with the password of the cluster in its first line"
    )


@dataclass(frozen=True, slots=True)
class RedisClientSettings(TlsClientSettings, _RedisAddressSettings):
    """Flags of subcommands that are clients of the Redis API"""
