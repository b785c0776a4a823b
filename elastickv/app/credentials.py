"""Changes the passwords, tokens and certificates of a running node, and warns while they are sent without TLS."""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import replace

from elastickv.app.parts import Parts
from elastickv.config import WITHOUT_TLS, Settings, UsageError
from elastickv.dynamodb_api.http.signing import CredentialsError, read_credentials
from elastickv.grpc_api.access import marks_of_tokens
from elastickv.grpc_api.announcements import KEYS, TOKENS
from elastickv.network.tls import TlsError
from elastickv.observability import audit
from elastickv.observability.http import MetricsServer

_log = logging.getLogger("elastickv.app")


class Credentials:
    def __init__(self, parts: Parts, metrics_server: MetricsServer) -> None:
        self._parts = parts
        self._metrics_server = metrics_server
        parts.redis.on_users = parts.dynamo.on_keys = self._check_encryption
        self._check_encryption()

    def announce(self) -> None:
        """Let the cluster revoke the access keys and tokens that are no longer in this node's files."""
        parts = self._parts
        if keys := parts.dynamo.credentials:
            parts.grpc.announcements.announce(self._identity, KEYS, (keys[one].mark(one).decode() for one in keys))
        if parts.grpc.tokens is not None:
            parts.grpc.announcements.announce(self._identity, TOKENS, marks_of_tokens(parts.grpc.tokens))

    def _identity(self) -> tuple[str, str, str]:
        directory = self._parts.data_dir
        return directory.cluster_id, directory.node_id, directory.instance

    def _check_encryption(self) -> None:
        """Warn once in the log, and in the status as long as TLS is missing. Users and access keys may change."""
        parts = self._parts
        lacks_tls = parts.tls is None and parts.settings.lacks_tls(
            redis_passwords=any(user.passwords for user in parts.redis.state.users.all.values()),
            access_keys=parts.dynamo.context.router.verify is not None,
        )
        if lacks_tls and WITHOUT_TLS not in parts.warnings:
            parts.warnings.append(WITHOUT_TLS)
            _log.warning(WITHOUT_TLS)
        elif not lacks_tls and WITHOUT_TLS in parts.warnings:
            parts.warnings.remove(WITHOUT_TLS)

    def reload(self, load: Callable[[], Settings]) -> None:
        """Use the passwords and credentials that the files contain now. If one file is invalid, nothing changes.

        `load` returns the current settings. Only their passwords are used; for the rest, a restart is required.
        """
        parts = self._parts
        try:
            settings = load()
            file = parts.settings.dynamo.credentials_file
            keys = read_credentials(file) if file is not None else {}
            tokens = parts.grpc.read_tokens()
            tls_files_changed = False
            if parts.tls is not None:
                contents = parts.tls.contents
                parts.tls.reload()
                parts.grpc.renew_connections()
                tls_files_changed = parts.tls.contents != contents
        except (UsageError, CredentialsError, TlsError) as error:
            _log.error("SIGHUP: no password, credentials or certificate were changed: %s", error)
            return
        # Without a password or a token, the former one stays valid. Only a restart can open the listeners.
        redis, metrics, known_keys = parts.settings.redis, parts.settings.metrics, parts.dynamo.credentials
        require_pass = settings.redis.require_pass or redis.require_pass
        token = settings.metrics.token or metrics.token
        known, passwords = set(redis.require_pass.splitlines()), set(require_pass.splitlines())
        changes = {
            "redis_passwords_added": len(passwords - known),
            "redis_passwords_removed": len(known - passwords),
            "dynamodb_keys_added": sorted(keys.keys() - known_keys.keys()),
            "dynamodb_keys_removed": sorted(known_keys.keys() - keys.keys()),
            "dynamodb_keys_changed": sorted(key for key in keys if keys[key] != known_keys.get(key, keys[key])),
            "metrics_token_changed": token != metrics.token,
            "grpc_tokens_changed": parts.grpc.use_tokens(tokens),
            "tls_files_changed": tls_files_changed,
        }
        changes = {name: value for name, value in changes.items() if value}
        if keys:
            parts.dynamo.use_credentials(keys)
        if passwords:
            parts.redis.use_passwords(require_pass)
        self.announce()
        self._metrics_server.token = token
        parts.settings = replace(
            parts.settings, redis=replace(redis, require_pass=require_pass), metrics=replace(metrics, token=token)
        )
        self._check_encryption()
        _log.info("SIGHUP: passwords and credentials %s", "were changed" if changes else "are as before", extra=changes)
        if changes:
            audit.record("SIGHUP", changes)
