"""The web console: the files of the page, and the requests that its script sends.

The page is `static/index.html`. Its script calls `POST /console/api/<name>` with JSON, and gets JSON. A session is
needed for everything else than the page itself and the login (`sessions`). Each reply has the stamp of the session in a
header, and the page forgets all that it has shown when the stamp changes (`static/session.js`).
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from functools import cache
from hashlib import sha256
from http import HTTPStatus
from importlib.resources import files
from typing import Any, Final

import orjson

from elastickv.console.cluster import Cluster
from elastickv.console.drills import Drills
from elastickv.console.dynamodb import AccessKey, AccessKeyNeeded, DynamoError, execute
from elastickv.console.links import MAX_REPLY_BYTES, ErrorReply, LinkClosed, TooLarge
from elastickv.console.sessions import Refused, Session, Sessions, TokenSession, is_cross_site
from elastickv.drill.page import page, policy
from elastickv.dynamodb_api.http.context import Context
from elastickv.errors import KvError
from elastickv.metadata.reports import read_report, reports_in, summary_of
from elastickv.observability import audit
from elastickv.observability.http import Answer, Request
from elastickv.pb import console_pb2 as pb
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.values.kinds import KINDS

log = logging.getLogger(__name__)

PATH: Final = "/console/"
TYPES: Final = {
    "html": "text/html; charset=utf-8",
    "css": "text/css; charset=utf-8",
    "js": "text/javascript; charset=utf-8",
    "svg": "image/svg+xml",
}
_REDIS_TYPES: Final = {
    kind.type_name(type).decode(): {
        "name": type.name.lower(),
        "length": kind.length_command.decode(),
        "read": [word.decode() for word in kind.read_command],
    }
    for type, kind in KINDS.items()
}
"""How the page reads each Redis type, by the reply to TYPE."""
_OF_ALL_KEYS: Final = {"dbsize", "memory|usage", "object|encoding", "pttl", "scan", "type"}
REDIS_COMMANDS: Final = {"ft._list", "ft.info", "ft.search", *_OF_ALL_KEYS} | {
    name.decode().lower()
    for kind in KINDS.values()
    for name in filter(None, (kind.length_command, kind.read_command[0], *kind.browsing))
}
"""The commands that the page needs for keys and indexes. None changes anything, and the page limits how much each
returns."""
DYNAMODB_OPERATIONS: Final = frozenset(("ListTables", "DescribeTable", "DescribeTimeToLive", "Query", "Scan"))
MAX_COMMANDS: Final = 1000
TRANSFER_SECONDS: Final = 5.0
ADMINISTRATION: Final = "failover"
"""Users who may run this Redis command may transfer the leadership, start drills, and see the tables of a DynamoDB API
that has no access keys."""
STAMP_HEADER: Final = "elastickv-session"
WITHOUT_MAJORITY: Final = frozenset(("login", "logout", "session", "state"))
"""The requests of the page Cluster, which works during an outage. They show no keys, values or commands."""
_UNCONFIRMED: Final = "Only the page Cluster works now, because this node cannot reach a majority to check the login."

_HEADERS: Final = {
    "cache-control": "no-cache",
    "content-security-policy": (
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; "
        "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        "trusted-types lit-html; require-trusted-types-for 'script'"
    ),
    "referrer-policy": "no-referrer",
    "x-content-type-options": "nosniff",
}
_JSON_HEADERS: Final = {"cache-control": "no-store", "x-content-type-options": "nosniff"}


class ApiError(Exception):
    """The request of the page is refused; the message is for the user."""

    def __init__(self, message: str, status: HTTPStatus = HTTPStatus.BAD_REQUEST, **details: object) -> None:
        super().__init__(message)
        self.status = status
        self.details = details


class Console:
    def __init__(
        self,
        sessions: Sessions,
        cluster: Cluster,
        dynamo: Context,
        drills: Drills,
        node_id: str,
        trusts_machine: Callable[[], bool],
        has_credentials: Callable[[float], Awaitable[bool]],
    ) -> None:
        """`trusts_machine` says whether everybody on this machine may administer the cluster without credentials, as
        far as this node knows. `has_credentials` asks the leader, with a timeout."""
        self._has_credentials = has_credentials
        self._trusts_machine = trusts_machine
        self._sessions = sessions
        self._cluster = cluster
        self._dynamo = dynamo
        self._drills = drills
        self._node_id = node_id
        self._reports: list[bytes] = []
        self._newest_report = ""
        """The SHA-256 of the newest drill report, by which the page notices a new report."""
        self.methods: Mapping[str, Callable[[Session, Any, Request], Awaitable[object]]] = {
            "state": self._state,
            "access-key": self._access_key,
            "slow-log": self._slow_log,
            "hot-keys": self._hot_keys,
            "clients": self._clients,
            "redis": self._redis,
            "dynamodb": self._dynamodb,
            "transfer": self._transfer,
            "drill": self._drill,
            "reports": self._list_reports,
        }
        """The requests that need a Redis user."""

    def use_reports(self, record: bytes | None) -> None:
        """Called when a report was added to the cluster."""
        self._reports = reports_in(record)
        self._newest_report = sha256(self._reports[0]).hexdigest() if self._reports else ""

    async def close(self) -> None:
        await self._drills.stop()
        self._sessions.close()

    async def __call__(self, request: Request) -> Answer:
        if request.path in ("/", "/console"):
            return Answer(HTTPStatus.FOUND, b"", headers={"location": PATH})
        name = request.path.removeprefix(PATH)
        if name.startswith("api/"):
            answer = await self._answer(name.removeprefix("api/"), request)
            return replace(answer, headers={**answer.headers, STAMP_HEADER: self._stamp(request)})
        if request.method not in ("GET", "HEAD"):
            return _error("method not allowed", HTTPStatus.METHOD_NOT_ALLOWED)
        if name.startswith("reports/"):
            if not await self._sessions.confirm_users():
                return Answer(HTTPStatus.SERVICE_UNAVAILABLE, f"{_UNCONFIRMED}\n".encode())
            return self._report(request, name.removeprefix("reports/"))
        file = _files().get(name or "index.html") if request.path.startswith(PATH) else None
        if file is None:
            return Answer(HTTPStatus.NOT_FOUND, b"404 Not Found\n")
        body, content_type, tag = file
        if request.headers.get("if-none-match") == tag:
            return Answer(HTTPStatus.NOT_MODIFIED, b"", content_type, {**_HEADERS, "etag": tag})
        return Answer(HTTPStatus.OK, body, content_type, {**_HEADERS, "etag": tag})

    # ---- requests of the page -----------------------------------------------------------------------------------

    async def _answer(self, name: str, request: Request) -> Answer:
        if request.method != "POST" or is_cross_site(request):
            return _error("this request did not come from the console", HTTPStatus.FORBIDDEN)
        try:
            parameters = orjson.loads(request.body or b"{}")
            if not isinstance(parameters, dict):
                raise ApiError("a JSON object is expected")
            return await self._route(name, parameters, request)
        except ApiError as error:
            return _error(str(error), error.status, **error.details)
        except DynamoError as error:
            return _error(str(error), HTTPStatus.BAD_REQUEST, access_key=isinstance(error, AccessKeyNeeded))
        except Refused as error:
            return _error(str(error), HTTPStatus.FORBIDDEN)
        except TooLarge:
            return _error(f"the value has more than {MAX_REPLY_BYTES >> 20} MB", HTTPStatus.BAD_REQUEST)
        except LinkClosed:
            return _error("log in again", HTTPStatus.UNAUTHORIZED, login=self._sessions.needed, node=self._node_id)
        except KvError as error:
            return _error(error.message, HTTPStatus.SERVICE_UNAVAILABLE)
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            log.info("a request of the console is invalid", exc_info=error)
            return _error(f"the request is invalid: {error}", HTTPStatus.BAD_REQUEST)

    async def _route(self, name: str, parameters: Mapping[str, Any], request: Request) -> Answer:
        is_confirmed = await self._sessions.confirm_users(for_diagnosis=name in WITHOUT_MAJORITY)
        if name == "login":
            return self._log_in(request, parameters, is_confirmed=is_confirmed)
        if name == "logout":
            self._sessions.log_out(request)
            return _json({})
        if name == "session":  # only for the stamp, so a tab in the background does not keep its session alive
            return _json({})
        session = self._sessions.find(request)
        if session is None:
            raise ApiError("log in first", HTTPStatus.UNAUTHORIZED, login=self._sessions.needed, node=self._node_id)
        if isinstance(session, TokenSession):
            if name != "state":
                raise ApiError("The metrics token opens only the page Cluster.", HTTPStatus.FORBIDDEN)
            return _json(await self._state_for_token(parameters))
        method = self.methods.get(name)
        if method is None:
            raise ApiError("there is no such request", HTTPStatus.NOT_FOUND)
        if not (is_confirmed or name in WITHOUT_MAJORITY):
            raise ApiError(_UNCONFIRMED, HTTPStatus.SERVICE_UNAVAILABLE)
        stamp = self._stamp(request)
        result = await method(session, {**parameters, "is_confirmed": is_confirmed}, request)
        if isinstance(result, Answer):  # the request itself has changed the session
            return result
        if self._stamp(request) != stamp:
            raise ApiError("The session or its permissions have changed during the request.", HTTPStatus.CONFLICT)
        return _json(result)

    def _stamp(self, request: Request) -> str:
        """Return the stamp of the client's session; empty if it has none."""
        session = self._sessions.find(request, use=False)
        if isinstance(session, Session):
            return session.stamp(self._dynamo.router.verify)
        return session.stamp if session is not None else ""

    def _log_in(self, request: Request, parameters: Mapping[str, Any], *, is_confirmed: bool) -> Answer:
        name, password = str(parameters["user"]), str(parameters["password"])
        cookie = self._sessions.log_in(request, name, password, is_confirmed=is_confirmed)
        return self._with_cookie(request, cookie)

    def _with_cookie(self, request: Request, cookie: str) -> Answer:
        flags = f"Path={PATH}; HttpOnly; SameSite=Strict" + ("; Secure" if request.secure else "")
        answer = _json({})
        return Answer(
            answer.status,
            answer.body,
            answer.content_type,
            {**answer.headers, "set-cookie": f"{self._sessions.cookie}={cookie}; {flags}"},
        )

    async def _state_for_token(self, parameters: Mapping[str, Any]) -> object:
        state = await self._cluster.state(int(parameters["seconds"]), events=False)
        return state | {"node": self._node_id, "user": {"token": True, "can_log_out": True, "may": {"info": True}}}

    async def _state(self, session: Session, parameters: Mapping[str, Any], _: Request) -> object:
        events = parameters["is_confirmed"] and session.may("slowlog", "get")
        state = await self._cluster.state(int(parameters["seconds"]), events=events)
        if session.may("info"):
            state["drill"] = self._drills.progress
            state["newest_report"] = self._newest_report
        else:
            state["figures"] = {}
        state["node"] = self._node_id
        state["redis_types"] = _REDIS_TYPES
        state["user"] = {
            "name": session.user,
            "can_log_out": not session.shared,
            "may": {
                "data": True,
                "info": session.may("info"),
                "slow_log": session.may("slowlog", "get"),
                "hot_keys": session.may("monitor"),
                "clients": session.may("client", "list"),
                "search": session.may("ft._list"),
                "administer": session.may(ADMINISTRATION) and self._is_known(session),
            },
        }
        return state

    def _is_known(self, session: Session) -> bool:
        """Whether the node may use its own secret for this session. Without a password, a client gets no more than the
        gRPC API would allow it."""
        return bool(session.secret) or self._trusts_machine()

    async def _require_administrator(self, session: Session) -> None:
        _require(session, ADMINISTRATION)
        if not self._is_known(session) or (not session.secret and await self._has_credentials(TRANSFER_SECONDS)):
            raise ApiError(
                "This needs the password of a Redis user, because being on the machine of a node is not enough to "
                "administer this cluster.",
                HTTPStatus.FORBIDDEN,
            )

    async def _slow_log(self, session: Session, _: Mapping[str, Any], __: Request) -> object:
        _require(session, "slowlog", "get")
        reports, figures = await self._cluster.observe(pb.ObserveRequest(slow_log=True))
        return {"nodes": reports, "figures": figures}

    async def _hot_keys(self, session: Session, _: Mapping[str, Any], __: Request) -> object:
        _require(session, "monitor")
        reports, figures = await self._cluster.observe(pb.ObserveRequest(hot_keys=True))
        return {"nodes": reports, "figures": figures}

    async def _clients(self, session: Session, parameters: Mapping[str, Any], _: Request) -> object:
        _require(session, "client", "list")
        reports, figures = await self._cluster.observe(pb.ObserveRequest(clients=parameters.get("matching") or ""))
        return {"nodes": reports, "figures": figures}

    async def _redis(self, session: Session, parameters: Mapping[str, Any], _: Request) -> object:
        """Execute commands that only read, in one database. Each argument has one character for each byte."""
        commands = [[word.encode("latin-1") for word in command] for command in parameters["commands"]]
        if len(commands) > MAX_COMMANDS:
            raise ApiError(f"more than {MAX_COMMANDS} commands")
        for argv in commands:
            try:
                name = session.link.find_route(argv).name
            except RedisError as error:  # also a command that a setting has turned off
                raise ApiError(error.text.decode(errors="replace")) from None
            if name not in REDIS_COMMANDS:
                raise ApiError(f"{name.upper()} is not available in the console")
        database = str(int(parameters["database"])).encode()
        first, *replies = await session.link.run([[b"SELECT", database], *commands])
        if isinstance(first, ErrorReply):
            raise ApiError(str(first))
        return list(map(_readable, replies))

    async def _access_key(self, session: Session, parameters: Mapping[str, Any], request: Request) -> Answer:
        """Use this access key for DynamoDB tables from now on, if it is valid."""
        key = AccessKey(str(parameters["id"]), str(parameters["secret"]))
        try:
            await execute(self._dynamo, request.client, "DescribeEndpoints", {}, key)
        except AccessKeyNeeded:
            raise
        except DynamoError:
            pass  # the key is valid, but has no permission for this operation
        session, cookie = self._sessions.own(request, session)
        session.access_key = key
        return self._with_cookie(request, cookie) if cookie else _json({})

    async def _dynamodb(self, session: Session, parameters: Mapping[str, Any], request: Request) -> object:
        operation = parameters["operation"]
        if operation not in DYNAMODB_OPERATIONS:
            raise ApiError(f"{operation} is not available in the console")
        # A firewall may keep this user from the port of the open API.
        if self._dynamo.router.verify is None and not session.may(ADMINISTRATION):
            raise ApiError(
                "The DynamoDB API has no access keys, so only users who may run FAILOVER can see its tables here.",
                HTTPStatus.FORBIDDEN,
            )
        answer = await execute(self._dynamo, request.client, operation, parameters["request"], session.access_key)
        return orjson.Fragment(answer)

    async def _transfer(self, session: Session, parameters: Mapping[str, Any], request: Request) -> object:
        await self._require_administrator(session)
        target = str(parameters["to"])
        audit.record("TransferLeadership", {"target_id": target}, client=request.client, user=session.user)
        await self._cluster.transfer_leadership(target, TRANSFER_SECONDS)
        return {}

    async def _drill(self, session: Session, parameters: Mapping[str, Any], request: Request) -> object:
        await self._require_administrator(session)
        self._sessions.check_password(request, session, str(parameters["password"]))
        audit.record("drill", {}, client=request.client, user=session.user)
        self._drills.start(session.user, str(parameters["password"]))
        return {}

    async def _list_reports(self, session: Session, _: Mapping[str, Any], __: Request) -> object:
        _require(session, "info")
        return [summary_of(read_report(report)) for report in self._reports]

    def _report(self, request: Request, name: str) -> Answer:
        """Show the report of the drill that began at this time."""
        session = self._sessions.find(request)
        if not isinstance(session, Session) or not session.may("info"):
            return Answer(HTTPStatus.FOUND, b"", headers={"location": PATH})
        for figures in map(read_report, self._reports):
            if str(summary_of(figures)["began_ms"]) == name:
                text = page(figures)
                allowed = policy(text).replace("script-src ", "connect-src 'self'; script-src 'self' ")
                guard = f'<script src="../report.js" type="module" data-stamp="{self._stamp(request)}"></script>'
                headers = {**_HEADERS, "content-security-policy": allowed, "cache-control": "no-store"}
                return Answer(
                    HTTPStatus.OK, text.replace("</head>", f"{guard}</head>", 1).encode(), TYPES["html"], headers
                )
        return Answer(HTTPStatus.NOT_FOUND, b"This report was deleted, because there are newer ones.\n")


def _require(session: Session, *command: str) -> None:
    if not session.may(*command):
        raise ApiError(
            f"Your user {session.user} may not do this, because it may not run {' '.join(command).upper()}.",
            HTTPStatus.FORBIDDEN,
        )


def _readable(reply: object) -> object:
    """Convert a reply of Redis to what JSON can contain."""
    if isinstance(reply, bytes):
        return reply.decode("latin-1")
    if isinstance(reply, list):
        return list(map(_readable, reply))
    return {"error": str(reply)} if isinstance(reply, ErrorReply) else reply


def _json(value: object, status: HTTPStatus = HTTPStatus.OK) -> Answer:
    return Answer(status, orjson.dumps(value), "application/json", _JSON_HEADERS)


def _error(message: str, status: HTTPStatus, **details: object) -> Answer:
    return _json({"error": message, **details}, status)


@cache
def _files() -> dict[str, tuple[bytes, str, str]]:
    """Return the content, type and ETag of each file by its path."""
    found = {}
    root = files("elastickv.console").joinpath("static")
    for directory, prefix in ((root, ""), (root.joinpath("vendor"), "vendor/")):
        for file in directory.iterdir():
            content_type = TYPES.get(file.name.rpartition(".")[2])
            if content_type:
                body = file.read_bytes()
                found[prefix + file.name] = body, content_type, f'"{sha256(body).hexdigest()[:16]}"'
    return found
