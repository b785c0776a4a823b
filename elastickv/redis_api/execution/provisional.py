"""Logins that only this node's copy of the users has allowed, which may be old or missing (`acl.confirmations`)."""

from __future__ import annotations

from elastickv.redis_api.acl.rules import User


class ProvisionalLogin:
    """It ends as soon as the user does not accept its password. Only a confirmed login survives a new password."""

    __slots__ = ("password_hash",)

    def __init__(self, password_hash: bytes = b"") -> None:
        self.password_hash = password_hash
        """Empty for the implicit login of a default user that needs no password."""

    def is_valid_for(self, user: User) -> bool:
        return user.enabled and (user.no_password or self.password_hash in user.passwords)
