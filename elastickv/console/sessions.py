"""Who may use the console, and for how long.

The password of a Redis user opens a session, which has a connection to the Redis server of this node (`links`). A user
without a password can only be used on the machine of the node, because a firewall may admit clients to the port of the
metrics and not to that of Redis. If the default user has no password, other machines can log in with --metricsToken,
which opens a `TokenSession`.

The browser has a random cookie. The session ends when it is not used for an hour, when the password is no longer valid,
and when the node stops.
"""

from __future__ import annotations

import hmac
import ipaddress
import secrets
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from time import perf_counter_ns
from typing import Final
from urllib.parse import urlsplit

from elastickv.clock import Clock
from elastickv.config import Address, parse_address
from elastickv.console.dynamodb import AccessKey
from elastickv.console.links import RedisLink
from elastickv.observability.http import Request
from elastickv.redis_api.acl.rules import hash_password
from elastickv.redis_api.acl.users import DEFAULT
from elastickv.redis_api.client.hub import Hub
from elastickv.redis_api.codecs.errors import WRONG_PASSWORD, RedisError
from elastickv.redis_api.execution.login import log_in

IDLE_SECONDS: Final = 3600.0
MAX_SESSIONS: Final = 100
"""Above this limit, the least recently used session ends. Those of the token are counted separately."""
FREE_ATTEMPTS: Final = 5
"""Wrong passwords that a client may send before it must wait: 2 s, 4 s, and so on, up to MAX_WAIT_SECONDS."""
MAX_WAIT_SECONDS: Final = 60.0
FAILURE_SECONDS: Final = 3600.0
"""How long a wrong password counts. A successful login does not reset the count, because it may be another user's."""
MAX_NETWORKS: Final = 10_000
_WRONG_PASSWORD: Final = "The user or the password is wrong."
_PROXY_HEADERS: Final = ("forwarded", "via", "x-forwarded-for", "x-real-ip")


class Refused(Exception):
    """The login is refused. The message is for the user."""


@dataclass(slots=True)
class TokenSession:
    """A login with the metrics token. It has no Redis user and no connection, so it cannot read data."""

    secret: bytes
    """The token."""
    used_at: float
    stamp: str = field(default_factory=secrets.token_hex)

    def close(self) -> None:
        """There is no connection to close."""


@dataclass(slots=True)
class Session:
    link: RedisLink
    secret: bytes
    """The hash of the password; empty for a user without a password."""
    used_at: float
    access_key: AccessKey | None = None
    """The user's access key, if the DynamoDB API requires signatures."""
    shared: bool = False
    """Whether this session serves all clients that have no cookie and need no login."""
    _stamped: tuple[object, str] = (None, "")

    def stamp(self, access_keys: object) -> str:
        """Return a random text that changes whenever the session may see other data than before, so that the page
        knows when to forget what it has shown. `access_keys` changes with the access keys of the DynamoDB server."""
        rights = (self.link.session.user.selectors, self.access_key, access_keys)
        if rights != self._stamped[0]:
            self._stamped = rights, secrets.token_hex()
        return self._stamped[1]

    def close(self) -> None:
        self.link.close()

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
        self._sessions: dict[str, Session | TokenSession] = {}
        """The sessions by cookie, most recently used last."""
        self._shared: Session | None = None
        """The session of the clients that need no login. It holds no client's data (see `own`)."""
        self._failures: dict[str, list[float]] = {}
        """The times of wrong passwords, by the network of the client."""
        self.cookie = f"elastickv-{hub.state.facts.id.encode().hex()}"
        """The name of the cookie. It contains the node ID, because browsers share cookies between ports."""

    @property
    def needed(self) -> str:
        """What a client without a session needs: a "password", the "token", or the "address" of this machine."""
        if not self._hub.state.users.default.needs_no_password:
            return "password"
        return "token" if self._token() else "address"

    async def confirm_users(self, *, for_diagnosis: bool = False) -> bool:
        """Return whether this node has the newest users. Call this before `find`, which judges by them."""
        return await self._hub.state.confirmations.confirm(for_diagnosis=for_diagnosis)

    def find(self, request: Request, *, use: bool = True) -> Session | TokenSession | None:
        """Return the session of a request, or None when the client must log in first. Only `use` postpones its end."""
        name = self._cookie_of(request)
        session = self._sessions.get(name)
        now = self._clock.monotonic()
        if session is not None and (now - session.used_at > IDLE_SECONDS or not self._is_valid(session)):
            self._sessions.pop(name).close()
            session = None
        if not (session is not None and session.secret) and not _is_local(request):
            return None
        if session is None:
            session = self._without_login(request)
        elif use:
            session.used_at = now
            self._sessions[name] = self._sessions.pop(name)
        if isinstance(session, Session):
            session.link.session.last_active_at = perf_counter_ns()  # CONFIG SET timeout does not apply to it
        return session

    def _cookie_of(self, request: Request) -> str:
        cookies = dict(pair.strip().partition("=")[::2] for pair in request.headers.get("cookie", "").split(";"))
        return cookies.get(self.cookie, "")

    def _without_login(self, request: Request) -> Session | None:
        if self.needed == "password":
            self._close_shared()
        elif self._shared is None:
            self._shared = Session(RedisLink(self._hub, request.client), b"", self._clock.monotonic(), shared=True)
        elif self._shared.link.closed:  # the stamp stays, or the page would reload for as long as Redis refuses clients
            self._shared.link = RedisLink(self._hub, request.client)
        return self._shared

    def _close_shared(self) -> None:
        if self._shared is not None:
            self._shared.close()
            self._shared = None

    def own(self, request: Request, session: Session) -> tuple[Session, str]:
        """Return a session that only this client uses, and its cookie if it is new."""
        if not session.shared:
            return session, ""
        session = Session(RedisLink(self._hub, request.client), b"", self._clock.monotonic())
        return session, self._add(session)

    def _add(self, session: Session | TokenSession) -> str:
        cookie = secrets.token_urlsafe(32)
        self._sessions[cookie] = session
        alike = [name for name, other in self._sessions.items() if type(other) is type(session)]
        if len(alike) > MAX_SESSIONS:
            self._sessions.pop(alike[0]).close()
        return cookie

    def _is_valid(self, session: Session | TokenSession) -> bool:
        if isinstance(session, TokenSession):
            return self._is_token(session.secret)
        user = session.link.session.user
        if session.link.closed or not user.enabled:
            return False
        return not session.secret if user.no_password else session.secret in user.passwords

    def _is_token(self, text: bytes) -> bool:
        return self.needed == "token" and hmac.compare_digest(text, self._token().encode())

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

    def log_in(self, request: Request, name: str, password: str, *, is_confirmed: bool) -> str:
        """Replace the session of the client with a new one, and return its cookie. `is_confirmed` is the result of
        `confirm_users` for this request. Raises Refused."""
        user = name.encode() or DEFAULT
        session: Session | TokenSession
        with self._attempt(request):
            if user == DEFAULT and self.needed == "token":
                if not self._is_token(password.encode()):
                    raise Refused("The token is wrong.")
                session = TokenSession(password.encode(), self._clock.monotonic())
            else:
                link = RedisLink(self._hub, request.client)
                link.session.is_unconfirmed = not is_confirmed
                try:
                    secret = self._authenticate(link, user, password.encode(), _is_local(request))
                except Refused:
                    link.close()
                    raise
                session = Session(link, secret, self._clock.monotonic())
        self.log_out(request)
        return self._add(session)

    def _authenticate(self, link: RedisLink, name: bytes, password: bytes, local: bool) -> bytes:
        """Return the secret of the session. Raises Refused."""
        try:
            log_in(link.session, name, password, b"AUTH")  # the command would wait for a majority
        except RedisError as error:
            raise Refused(_WRONG_PASSWORD if error is WRONG_PASSWORD else error.text.decode()) from None
        if not link.session.user.no_password:
            return hash_password(password)
        if not local:
            raise Refused(_WRONG_PASSWORD)  # another text would tell a stranger which user needs no password
        return b""

    def check_password(self, request: Request, session: Session, password: str) -> None:
        """Raise Refused unless this is the password of the session's user."""
        with self._attempt(request):
            if not session.link.session.user.accepts_password(password.encode()):
                raise Refused("The password is wrong.")

    def log_out(self, request: Request) -> None:
        session = self._sessions.pop(self._cookie_of(request), None)
        if session is not None:
            session.close()

    def close(self) -> None:
        for session in self._sessions.values():
            session.close()
        self._sessions.clear()
        self._close_shared()


def is_cross_site(request: Request) -> bool:
    """Return whether a page of another site may have sent the request. Browsers name the origin of each POST, and other
    sites cannot send JSON without a permission that this server never gives."""
    origin = request.headers.get("origin", "")
    is_json = request.headers.get("content-type", "").partition(";")[0].strip() == "application/json"
    return not is_json or (bool(origin) and urlsplit(origin).netloc != request.headers.get("host", ""))


def _is_local(request: Request) -> bool:
    """Return whether the client is on this machine, or behind an SSH tunnel that ends here.

    The URL must have an address of this machine, and not a name that another site has chosen for it (DNS rebinding). A
    proxy that says that it forwards the request does not count."""
    hosts = parse_address(request.client).host, urlsplit(f"//{request.headers.get('host', '')}").hostname or ""
    is_here = all(host and (host == request.server or Address(host, 0).loopback) for host in hosts)
    return is_here and request.headers.keys().isdisjoint(_PROXY_HEADERS)


def _network(client: str) -> str:
    """The address of a client, or its /64 network with IPv6."""
    address = ipaddress.ip_address(parse_address(client).host.partition("%")[0])
    return str(address if address.version == 4 else ipaddress.ip_network((address, 64), strict=False))
