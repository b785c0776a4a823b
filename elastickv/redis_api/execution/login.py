"""Authentication of clients, and what happens to them when their users change."""

from __future__ import annotations

from elastickv.network.protected_mode import explanation
from elastickv.redis_api.acl.permissions import Denial, may_subscribe
from elastickv.redis_api.acl.rules import User
from elastickv.redis_api.acl.users import DEFAULT
from elastickv.redis_api.codecs.errors import WRONG_PASSWORD, RedisError
from elastickv.redis_api.execution.client_info import describe
from elastickv.redis_api.execution.session import Session
from elastickv.redis_api.messages.pubsub import Kind


def log_in(session: Session, name: bytes, password: bytes, command: bytes) -> None:
    """Authenticate the session as this user. Otherwise add an entry to ACL LOG, with the command, and raise
    WRONGPASS."""
    state = session.state
    user = state.users.get(name)
    if user is None or not user.accepts_password(password):
        context = b"multi" if session.in_exec else b"toplevel"
        info = describe(session, [command]).rstrip()
        state.audit.add(b"auth", context, command, name, info, state.clock.wall_ms())
        raise WRONG_PASSWORD
    if session.is_outsider and user.no_password:
        ip = session.who()[0].rpartition(":")[0].strip("[]")
        raise RedisError(b"DENIED " + explanation(ip, "this user needs no password", "give the user one").encode())
    session.authenticated = True
    session.user = user
    session.update_mode()
    session.link.authentication_changed()


def would_refuse(session: Session, argv: list[bytes]) -> bool:
    """Return whether this node would refuse the command for lack of permissions, or the password of AUTH and HELLO.
    A follower asks this because it may not have the newest users yet."""
    route = session.state.routes.get(argv)
    if route is None or not route.accepts(len(argv)):
        return False
    if route.name in ("auth", "hello"):
        login = _login(argv)
        if login is None:
            return False
        user = session.state.users.get(login[0])
        return user is None or not user.accepts_password(login[1])
    if session.permits is None or route.internal or not session.authenticated:
        return False
    return session.call.denial(route.command, argv) is not None


def _login(argv: list[bytes]) -> tuple[bytes, bytes] | None:
    """Return the user and password of AUTH or HELLO."""
    if argv[0].lower() == b"auth":
        return (argv[1], argv[2]) if len(argv) == 3 else (DEFAULT, argv[1])
    words = [word.lower() for word in argv]
    at = words.index(b"auth") if b"auth" in words else len(argv)
    return (argv[at + 1], argv[at + 2]) if at + 2 < len(argv) else None


def log_denial(session: Session, found: Denial, context: bytes, argv: list[bytes]) -> None:
    """Add a denied command to ACL LOG. `argv` is the command that the client has sent."""
    state = session.state
    info = describe(session, argv[:2]).rstrip()
    state.audit.add(found.denied.name.lower().encode(), context, found.object, found.user, info, state.clock.wall_ms())


def apply_user_changes(session: Session) -> None:
    """Apply a change of users to a session. As in Redis, the client is disconnected if its user was deleted, or if it
    has subscribed to a channel that the user may not access any more. So is an outsider that would be served without a
    password."""
    users = session.state.users
    user = users.get(session.user.name)
    if (
        user is None
        or (user is not session.user and not _may_keep_subscriptions(session, user))
        or (session.is_outsider and (user.needs_no_password or users.default.needs_no_password))
    ):
        if session is users.acting:
            session.closing = True
        else:
            session.link.abort()
        return
    session.user = user
    if not session.authenticated:
        session.authenticated = user.needs_no_password
    session.update_mode()
    session.link.authentication_changed()


def _may_keep_subscriptions(session: Session, user: User) -> bool:
    return all(
        any(may_subscribe(selector, name, is_pattern=kind is Kind.PATTERN) for selector in user.selectors)
        for kind, names in session.subscriptions.names.items()
        for name in names
    )
