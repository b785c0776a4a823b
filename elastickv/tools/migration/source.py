"""Asks the running servers from which an import copies: one server, or the primaries of a Redis Cluster."""

from __future__ import annotations

import ssl
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from elastickv.config.tls_client import strict_checks
from elastickv.tools.migration.errors import TransferError
from elastickv.tools.migration.rdb_file import Key
from elastickv.tools.migration.replication import Replication

STRICT_CHECKS: Final = strict_checks()
_LONGEST_CHAIN: Final = 10
"""How many servers of a chain of replicas are asked in search of the primary."""


class Tls(NamedTuple):
    """The files for TLS connections to a server. The system's certificate authorities are trusted, too."""

    authorities: Path | None = None
    certificate: Path | None = None
    key: Path | None = None

    def context(self) -> ssl.SSLContext:
        """Raises OSError if a file cannot be used."""
        context = ssl.create_default_context()
        context.verify_flags &= ~STRICT_CHECKS
        if self.authorities:
            context.load_verify_locations(self.authorities)
        if self.certificate:
            context.load_cert_chain(self.certificate, self.key)
        return context

    def for_redis_py(self) -> dict[str, Any]:
        files = zip(("ssl_ca_certs", "ssl_certfile", "ssl_keyfile"), self, strict=True)
        checks = {"ssl_check_hostname": True, "ssl_exclude_verify_flags": [STRICT_CHECKS]}
        return {"ssl": True, **checks, **{name: str(file) for name, file in files if file}}


class Server:
    def __init__(self, host: str, port: int, user: str, password: str, tls: Tls | None = None) -> None:
        self.host, self.port, self.user, self.password, self.tls = host, port, user, password, tls
        self.client: Any = redis.Redis(
            host,
            port,
            username=user or None,
            password=password or None,
            protocol=2,
            socket_timeout=60,
            socket_connect_timeout=10,
            retry=Retry(NoBackoff(), 0),
            **(tls.for_redis_py() if tls else {}),
        )

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def at(self, host: str, port: int) -> Server:
        """Return another server with the same credentials."""
        return Server(host, port, self.user, self.password, self.tls)

    def replication(self) -> Replication:
        return Replication(self.host, self.port, self.user, self.password, self.tls.context() if self.tls else None)

    def close(self) -> None:
        self.client.close()

    @contextmanager
    def asking(self, command: str) -> Iterator[Any]:
        try:
            yield self.client
        except redis.AuthenticationError as error:
            raise TransferError(f"the source {self} refuses AUTH: {error}") from None
        except redis.RedisError as error:
            raise TransferError(f"{command} failed on the source {self}: {error}") from None

    def info(self) -> dict[str, Any]:
        with self.asking("INFO") as client:
            info = client.info()
        return {"master_replid": info.get("run_id"), **info}  # before Redis 4, the ID of the server names its stream

    def has_exact_expiry(self) -> bool:
        """Return whether the server is Redis 7 or newer. Older servers lack PEXPIRETIME, and replicate TTLs."""
        return int(str(self.info()["redis_version"]).partition(".")[0]) >= 7

    def primary(self) -> Server | None:
        """Return the server that takes the writes, which may be this one. None if it cannot be asked."""
        server, info = self, self.info()
        history = info["master_replid"]
        with suppress(TransferError):
            for _ in range(_LONGEST_CHAIN):
                if info["role"] == "master":
                    # The address that a replica knows may be that of another server here.
                    return server if info["master_replid"] == history else None
                server = self.at(str(info["master_host"]), info["master_port"])
                try:
                    info = server.info()
                finally:
                    server.close()
        return None

    def observe(
        self, keys: list[tuple[int, bytes]], *, exact_expiry: bool, with_missing: bool = False
    ) -> list[tuple[int, Key]]:
        """Return the keys that exist, each with the offset in the replication stream at which it had this value.

        With `with_missing`, the other keys are returned with an empty payload. Without `exact_expiry`, `expires_ms` is
        a TTL. Raises redis.RedisError.
        """
        # One transaction for each key, because a Redis Cluster refuses keys of several slots.
        pipeline = self.client.pipeline(transaction=False)
        pipeline.response_callbacks = {}
        for database, name in keys:
            pipeline.select(database)
            pipeline.execute_command("MULTI")
            pipeline.execute_command("INFO", "replication")
            pipeline.execute_command("PEXPIRETIME" if exact_expiry else "PTTL", name)
            pipeline.execute_command("DUMP", name)
            pipeline.execute_command("EXEC")
        answers = pipeline.execute(raise_on_error=False)
        if error := next((answer for answer in answers if isinstance(answer, Exception)), None):
            raise error
        found = []
        for (database, name), (info, expires_ms, payload) in zip(keys, answers[5::6], strict=True):
            if payload is not None or with_missing:
                offset = self.client.response_callbacks["INFO"](info)["master_repl_offset"]
                found.append((offset, Key(database, name, payload or b"", max(expires_ms, 0))))
        return found


class _Primary(NamedTuple):
    host: str
    port: int
    slots: tuple[str, ...]
    myself: bool


class Shards:
    """The servers that together have all keys.

    Their replication streams have no common order. When a key moves, the DEL of one shard could delete what another has
    written. So an import fails unless each slot stays on its server.
    """

    def __init__(self, given: Server) -> None:
        self.servers = [given]
        self._slots: dict[str, tuple[str, ...]] | None = None
        """The slots of each primary, by its ID. None if the source is no Redis Cluster."""
        if given.info().get("cluster_enabled"):
            primaries = _primaries(given)
            if not primaries:
                raise TransferError(f"the source {given} is in cluster mode, but knows no node that has slots")
            self._slots = {id: primary.slots for id, primary in primaries.items()}
            self.servers = [
                given if primary.myself else given.at(primary.host, primary.port) for primary in primaries.values()
            ]

    def check(self) -> None:
        """Raises TransferError unless all servers agree that they have the same slots as at first."""
        if self._slots is None:
            return
        silent = None
        for server in self.servers:
            try:
                primaries = _primaries(server)
            except ShardsChanged:
                raise
            except TransferError as error:  # the others may know why
                silent = error
                continue
            for id, other in zip(self._slots, self.servers, strict=True):
                if id not in primaries:
                    raise ShardsChanged(
                        f"{other} is no longer the primary of its slots, after a failover or a resharding"
                    )
            if self._slots != {id: primary.slots for id, primary in primaries.items()}:
                raise ShardsChanged("slots have moved to another shard")
        if silent:
            raise silent

    def explain(self, error: Exception) -> Exception:
        """Return the change of the Redis Cluster that has caused an error, or else this error."""
        try:
            self.check()
        except TransferError as cause:
            return cause if isinstance(cause, ShardsChanged) else error
        return error


class ShardsChanged(TransferError):
    def __init__(self, what: str) -> None:
        super().__init__(f"the Redis Cluster must not change during an import, but {what}")


def _primaries(server: Server) -> dict[str, _Primary]:
    with server.asking("CLUSTER NODES") as client:
        text = client.execute_command("CLUSTER", "NODES").decode()
    found = {}
    for line in text.splitlines():
        id, address, flags, _primary, _ping, _pong, _epoch, _link, *slots = line.split()
        for slot in slots:
            if slot.startswith("["):  # [slot->-node] or [slot-<-node]
                raise ShardsChanged(f"slot {slot[1:].partition('-')[0]} of {server} is being moved")
        if slots:
            host, _, port = address.partition("@")[0].rpartition(":")
            if server.tls:  # certificates usually have the name that a node announces, and not its IP address
                host = f"{address},".split(",")[1] or host
            found[id] = _Primary(host, int(port), tuple(slots), "myself" in flags.split(","))
    return found
