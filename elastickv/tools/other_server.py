"""The Redis or Valkey server at the other end of `import` and `compare`, from its URL and the flags for it."""

from __future__ import annotations

import re
from functools import partial
from pathlib import Path
from urllib.parse import unquote, urlsplit

from elastickv.config import UsageError
from elastickv.tools.frame import to_stderr
from elastickv.tools.migration.session import accepted
from elastickv.tools.migration.source import Server, Tls
from elastickv.tools.settings import passwords_in


def server_at(url: str, role: str, password_file: Path | None, tls: Tls) -> Server:
    """Return the server at a URL. `role`, such as "source", is the prefix of the flags that messages name."""
    if re.search(r"://.*[/?#\[\]].*@", url, re.DOTALL):
        raise UsageError(
            f"the user or the password in {role.upper()} has one of the characters / ? # [ ]; put the password into a "
            f"file for --{role}PassFile, or write them as %2F %3F %23 %5B %5D"
        )
    # Neither the URL nor the error of the parser is quoted, because any part of a broken URL may be the password.
    refusal = f"{role.upper()} is not the URL of a server, such as redis://old.example.com:6379"
    try:
        parts = urlsplit(url)
        port = parts.port or 6379
    except ValueError:
        raise UsageError(f"{refusal}: its host or port is invalid; a password belongs in --{role}PassFile") from None
    if parts.scheme not in ("redis", "rediss", "valkey", "valkeys") or not parts.hostname:
        raise UsageError(refusal)
    if parts.path.strip("/") or parts.query:
        to_stderr("elastickv: warning: the database and the options in the URL have no effect; all databases are used")
    checked = _checked(tls, role, wanted=parts.scheme in ("rediss", "valkeys"))
    server = partial(Server, parts.hostname, port, unquote(parts.username or ""), tls=checked)
    passwords = passwords_in(password_file, f"{role}PassFile") or [unquote(parts.password or "")]
    return server(accepted(passwords, lambda password: server(password).client))


def _checked(tls: Tls, role: str, *, wanted: bool) -> Tls | None:
    names = (f"{role}TlsCaFile", f"{role}TlsCertFile", f"{role}TlsKeyFile")
    given = ", ".join(f'--{name} "{file}"' for name, file in zip(names, tls, strict=True) if file)
    if not wanted:
        if given:  # the password would be sent in the clear
            raise UsageError(f"{given}: the URL of a server with TLS begins with rediss://")
        return None
    if tls.key and not tls.certificate:
        raise UsageError(f"--{role}TlsKeyFile needs --{role}TlsCertFile")
    try:
        tls.context()
    except OSError as error:
        raise UsageError(f"{given}: a file cannot be used: {error.strerror or error}") from None
    return tls
