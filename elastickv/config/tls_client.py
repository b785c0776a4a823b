"""The flags for TLS of the subcommands that connect to a cluster."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Any

from elastickv.config.flags import flag
from elastickv.config.kinds import OPTIONAL_PATH, STRING


def strict_checks() -> int:
    """Return the checks that clients turn off. Python 3.13 turns them on, and then refuses certificates that nodes and
    Redis accept, such as a CA without the extension keyUsage."""
    import ssl

    return ssl.VERIFY_X509_STRICT


@dataclass(frozen=True)  # without slots, so that a section of settings can have this and another base class
class TlsClientSettings:
    tls_ca_file: Path | None = flag(
        "tlsCaFile",
        OPTIONAL_PATH,
        "",
        "CA certificates (PEM) with which to verify the nodes; this flag turns TLS on. The TLS flags can also be set "
        "as environment variables, such as ELASTICKV_TLS_CA_FILE",
    )
    tls_cert_file: Path | None = flag("tlsCertFile", OPTIONAL_PATH, "", "certificate of this client (PEM)")
    tls_key_file: Path | None = flag("tlsKeyFile", OPTIONAL_PATH, "", "private key of the certificate (PEM)")
    tls_node_name: str = flag("tlsNodeName", STRING, "elastickv-node", "the --tlsNodeName of the nodes")

    @property
    def for_redis_py(self) -> dict[str, Any]:
        """The parameters for TLS of an `SSLConnection`. Empty if the connections do not use TLS."""
        if self.tls_ca_file is None:
            return {}
        return {
            "ssl_ca_certs": str(self.tls_ca_file),
            "ssl_certfile": str(self.tls_cert_file) if self.tls_cert_file else None,
            "ssl_keyfile": str(self.tls_key_file) if self.tls_key_file else None,
            "ssl_check_hostname": True,
            "ssl_exclude_verify_flags": [strict_checks()],
        }
