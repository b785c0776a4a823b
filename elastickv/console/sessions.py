"""Who may use the console: everybody who may use Redis, with the same permissions.

The password of a Redis user opens a session, which has a connection to the Redis server of this node (`links`). Where
Redis needs no password, the console needs none either, if only this machine can reach it: an address other than
loopback always has a token (--metricsToken), and then the token is the password. It gives all permissions of every user
without a password, also to somebody who cannot reach the Redis port.

The browser has a random cookie. The session ends when it is not used for an hour, when the password is no longer valid,
and when the node stops.
"""

from __future__ import annotations

import hmac
import ipaddress
import secrets
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from time import perf_counter_ns
from typing import Final
from urllib.parse import urlsplit

from elastickv.clock import Clock
from elastickv.config import Address, parse_address
from elastickv.console.dynamodb import AccessKey
from elastickv.console.links import ErrorReply, RedisLink
from elastickv.observability.http import Request
from elastickv.redis_api.acl.rules import hash_password
from elastickv.redis_api.acl.users import DEFAULT
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.codecs.errors import RedisError

IDLE_SECONDS: Final = 3600.0
MAX_SESSIONS: Final = 100
"""Above this limit, the least recently used session ends."""
FREE_ATTEMPTS: Final = 5
"""Wrong passwords that a client may send before it must wait: 2 s, 4 s, and so on, up to MAX_WAIT_SECONDS."""
MAX_WAIT_SECONDS: Final = 60.0
FAILURE_SECONDS: Final = 3600.0
"""How long a wrong password counts. A successful login does not reset the count, because it may be another user's."""
MAX_NETWORKS: Final = 10_000


class Refused(Exception):
    """The login is refused. The message is for the user."""


@dataclass(slots=True)
class Session:
    link: RedisLink
    secret: bytes
    """The hash of the password. For a user without a password, the token, which may be empty."""
    used_at: float
    access_key: AccessKey | None = None
    """The user's access key, if the DynamoDB API requires signatures."""
    shared: bool = False
    """Whether this session serves all clients that have no cookie and need no login."""

    @property
    def user(self) -> str:
        return self.link.session.user.name.decode("utf-8", "replace")

    def may(self, *command: str) -> bool:
        """Return whether the user may run this Redis command. Nobody may run one that a setting has turned off."""
        session = self.link.session
        argv = [word.encode() for word in command]
        try:
            declared = self.link.find_route(argv).command
        except RedisError:
            return False
        return session.call.denial(declared, argv) is None


class Sessions:
    def __init__(self, hub: Hub, clock: Clock, token: Callable[[], str]) -> None:
        """`token` returns --metricsToken."""
        self._hub = hub
        self._clock = clock
        self._token = token
        self._sessions: dict[str, Session] = {}
        """The sessions by cookie, most recently used last. Clients that need no login share the session "", which holds
        no client's data (see `own`)."""
        self._failures: dict[str, list[float]] = {}
        """The times of wrong passwords, by the network of the client."""
        self.cookie = f"elastickv-{hub.state.facts.id.encode().hex()}"
        """The name of the cookie. It contains the node ID, because browsers share cookies between ports."""

    @property
    def needed(self) -> str:
        """What a login needs: "password", "token" or nothing."""
        if not self._hub.state.users.default.needs_no_password:
            return "password"
        return "token" if self._token() else ""

    def find(self, request: Request) -> Session | None:
        """Return the session of a request, or None when the client must log in first."""
        cookies = dict(pair.strip().partition("=")[::2] for pair in request.headers.get("cookie", "").split(";"))
        name = cookies.get(self.cookie, "")
        session = self._sessions.get(name)
        now = self._clock.monotonic()
        if session is not None and (now - session.used_at > IDLE_SECONDS or not self._is_valid(session)):
            session.link.close()
            del self._sessions[name]
            session = None
        if not (session is not None and session.secret) and not _is_local(request):
            return None
        if session is None:
            if self.needed:
                return None
            name = ""
            session = self._sessions.get(name) or Session(RedisLink(self._hub, request.client), b"", now, shared=True)
        session.used_at = now
        session.link.session.last_active_at = perf_counter_ns()  # CONFIG SET timeout does not apply to it
        self._sessions[name] = self._sessions.pop(name, session)
        return session

    def own(self, request: Request, session: Session) -> tuple[Session, str]:
        """Return a session that only this client uses, and its cookie if it is new."""
        if not session.shared:
            return session, ""
        session = Session(RedisLink(self._hub, request.client), b"", self._clock.monotonic())
        return session, self._add(session)

    def _add(self, session: Session) -> str:
        cookie = secrets.token_urlsafe(32)
        self._sessions[cookie] = session
        if len(self._sessions) > MAX_SESSIONS:
            self._sessions.pop(next(iter(self._sessions))).link.close()
        return cookie

    def _is_valid(self, session: Session) -> bool:
        user = session.link.session.user
        if session.link.closed or not user.enabled:
            return False
        return session.secret == self._token().encode() if user.no_password else session.secret in user.passwords

    @contextmanager
    def _attempt(self, request: Request) -> Iterator[None]:
        """Rate-limit the check of a password. Raises Refused when the client must wait.

        The password counts as wrong until the check has succeeded, so that parallel attempts are limited, too."""
        network = _network(request.client)
        now = self._clock.monotonic()
        failures = self._failures[network] = self._failures.pop(network, [])
        if len(self._failures) > MAX_NETWORKS:
            del self._failures[next(iter(self._failures))]
        failures[:] = [at for at in failures if now - at < FAILURE_SECONDS]
        if len(failures) >= FREE_ATTEMPTS:
            retry_at = failures[-1] + min(2.0 ** (len(failures) - FREE_ATTEMPTS + 1), MAX_WAIT_SECONDS)
            if now < retry_at:
                raise Refused(f"Too many wrong passwords. Try again in {retry_at - now:.0f} s.")
        failures.append(now)
        yield
        failures.remove(now)

    async def log_in(self, request: Request, name: str, password: str) -> str:
        """Open a session and return its cookie. Raises Refused."""
        with self._attempt(request):
            link = RedisLink(self._hub, request.client)
            try:
                secret = await self._authenticate(link, name.encode() or DEFAULT, password.encode(), _is_local(request))
            except BaseException:  # also when the request is cancelled at its deadline
                link.close()
                raise
        return self._add(Session(link, secret, self._clock.monotonic()))

    async def _authenticate(self, link: RedisLink, name: bytes, password: bytes, local: bool) -> bytes:
        """Return the secret of the session. Raises Refused."""
        user = self._hub.state.users.get(name)
        secret = hash_password(password)
        if user is not None and user.needs_no_password:
            secret = self._token().encode()
            if not hmac.compare_digest(password, secret) or not (secret or local):
                raise Refused("The token is wrong.")
        (reply,) = await link.run([[b"AUTH", name, password]])
        if isinstance(reply, ErrorReply):
            wrong = str(reply).startswith("WRONGPASS")
            raise Refused("The user or the password is wrong." if wrong else str(reply))
        return secret

    def check_password(self, request: Request, session: Session, password: str) -> None:
        """Raise Refused unless this is the password of the session's user."""
        with self._attempt(request):
            if not session.link.session.user.accepts_password(password.encode()):
                raise Refused("The password is wrong.")

    def log_out(self, session: Session) -> None:
        if session.shared:
            return
        for name in [name for name, candidate in self._sessions.items() if candidate is session]:
            del self._sessions[name]
        session.link.close()

    def close(self) -> None:
        for session in self._sessions.values():
            session.link.close()
        self._sessions.clear()


def is_cross_site(request: Request) -> bool:
    """Return whether a page of another site may have sent the request. Browsers name the origin of each POST, and other
    sites cannot send JSON without a permission that this server never gives."""
    origin = request.headers.get("origin", "")
    is_json = request.headers.get("content-type", "").partition(";")[0].strip() == "application/json"
    return not is_json or (bool(origin) and urlsplit(origin).netloc != request.headers.get("host", ""))


def _is_local(request: Request) -> bool:
    """Return whether the browser uses an address of this machine, and not a name that another site has chosen for it
    (DNS rebinding). This matters only where no login is needed."""
    return Address(urlsplit(f"//{request.headers.get('host', '')}").hostname or "", 0).loopback


def _network(client: str) -> str:
    """The address of a client, or its /64 network with IPv6."""
    address = ipaddress.ip_address(parse_address(client).host.partition("%")[0])
    return str(address if address.version == 4 else ipaddress.ip_network((address, 64), strict=False))
