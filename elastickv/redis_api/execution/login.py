"""Authentication of clients, and what happens to them when their users change."""

from __future__ import annotations

from elastickv.network.machines import ip_of
from elastickv.network.protected_mode import explanation
from elastickv.redis_api.acl.permissions import Denial, may_subscribe
from elastickv.redis_api.acl.rules import User, hash_password
from elastickv.redis_api.codecs.errors import NO_LEADER, WRONG_PASSWORD, RedisError
from elastickv.redis_api.execution.client_info import describe
from elastickv.redis_api.execution.provisional import ProvisionalLogin
from elastickv.redis_api.execution.session import Session
from elastickv.redis_api.messages.pubsub import Kind


def log_in(session: Session, name: bytes, password: bytes, command: bytes) -> None:
    """Authenticate the session as this user. Otherwise add an entry to ACL LOG, with the command, and raise
    WRONGPASS, or CLUSTERDOWN if the password may be newer than this node's users."""
    state = session.state
    user = state.users.get(name)
    if user is None or not user.accepts_password(password):
        context = b"multi" if session.in_exec else b"toplevel"
        info = describe(session, [command]).rstrip()
        state.audit.add(b"auth", context, command, name, info, state.clock.wall_ms())
        raise NO_LEADER if session.is_unconfirmed else WRONG_PASSWORD
    if session.is_outsider and user.no_password:
        ip = ip_of(session.who()[0])
        raise RedisError(b"DENIED " + explanation(ip, "this user needs no password", "give the user one").encode())
    session.provisional = ProvisionalLogin(hash_password(password)) if session.is_unconfirmed else None
    session.authenticated = True
    session.user = user
    session.update_mode()
    session.link.authentication_changed()


def confirm_login(session: Session, login: ProvisionalLogin) -> None:
    """This node has all changes of users that were acknowledged before the login: let it last, if it is valid."""
    if session.provisional is login:
        apply_user_changes(session)
    if session.provisional is login and login.is_valid_for(session.user):
        session.provisional = None
        session.update_mode()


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
    user = users.identified(session.user.identity)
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
    login = session.provisional
    if login is not None and not login.is_valid_for(user):
        if login.password_hash:
            session.link.abort()  # the client has got OK for its password, so it would not send another one
            return
        session.authenticated, session.provisional = False, None
    elif not session.authenticated and user.needs_no_password:
        session.authenticated, session.provisional = True, ProvisionalLogin()
    session.update_mode()
    session.link.authentication_changed()


def _may_keep_subscriptions(session: Session, user: User) -> bool:
    return all(
        any(may_subscribe(selector, name, is_pattern=kind is Kind.PATTERN) for selector in user.selectors)
        for kind, names in session.subscriptions.names.items()
        for name in names
    )
