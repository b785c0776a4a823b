"""A credential opens only what it is for, and the page can tell when what it opens has changed."""

import asyncio
import re
import zlib
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import orjson
import pytest

from elastickv.console import server
from elastickv.console.sessions import IDLE_SECONDS, MAX_SESSIONS
from elastickv.dynamodb_api.http.signing import Credentials
from elastickv.kv.keyspace import u32
from tests.console.conftest import Browser, Open

STATIC = Path(server.__file__).parent / "static"
REPORT = {
    "began": "1970-01-01T00:00:01+00:00", "title": "a drill", "seconds": 1, "nodes": [], "passed": True,
    "failures": [], "requests": {}, "writes": {"interruptions": [{"seconds": 0}]},
}  # fmt: skip
ANN = (b"ACL", b"SETUSER", b"ann", b"on", b">pw", b"~own:*", b"+@read", b"+select")


def add_report(browser: Browser) -> str:
    report = zlib.compress(orjson.dumps(REPORT))
    browser.console.use_reports(u32(len(report)) + report)
    return "/console/reports/1000"


@pytest.fixture
async def without_password(open_console: Open) -> Browser:
    browser = await open_console("", token="t0ken")
    await browser.administer(b"SET", b"session:ann", b"private")
    return browser


@pytest.mark.parametrize("is_remote", [True, False])
async def test_the_token_opens_only_the_state_of_the_cluster(without_password: Browser, is_remote: bool) -> None:
    browser = without_password
    if is_remote:
        browser.move_to_another_machine()
    await browser.log_in(password="t0ken")
    scripts = "".join(file.read_text() for file in STATIC.glob("*.js"))
    names = {*browser.console.methods, *re.findall(r'\b(?:call|post|send)\("([a-z-]+)"', scripts), "of-a-later-release"}
    assert names >= {"redis", "dynamodb", "transfer", "drill", "login"}
    parameters = {"database": 0, "commands": [["scan", "0"]], "to": "n2", "operation": "ListTables", "request": {}}
    for name in sorted(names - {"state", "login", "logout", "session"}):
        refusal = 403, {"error": "The metrics token opens only the page Cluster."}
        assert await browser.post(name, **parameters, password="") == refusal, name
    assert (await browser.get(add_report(browser))).status == 302
    assert browser.cluster.leader == "n1"
    assert await browser.post("session") == (200, {})
    assert await browser.post("state", seconds=0) == (
        200,
        {
            "notices": [],
            "figures": {"n1": {"samples": []}},
            "node": "n1",
            "user": {"token": True, "can_log_out": True, "may": {"info": True}},
        },
    )


async def test_logins_with_the_token_end_no_session_of_a_user(without_password: Browser) -> None:
    browser = without_password
    await browser.administer(*ANN)
    browser.move_to_another_machine()
    await browser.log_in("ann", "pw")
    cookie = browser.headers["cookie"]
    for _ in range(MAX_SESSIONS + 1):
        del browser.headers["cookie"]
        await browser.log_in(password="t0ken")
    browser.headers["cookie"] = cookie
    assert await browser.redis("strlen", "own:1") == 0


@pytest.mark.parametrize("password", ["", "secret"])
async def test_a_user_without_a_password_works_only_on_this_machine(open_console: Open, password: str) -> None:
    browser = await open_console(password, token="t0ken")
    await browser.administer(b"ACL", b"SETUSER", b"open", b"on", b"nopass", b"~*", b"+@all")
    await browser.log_in("open", "")
    assert await browser.redis("dbsize") == 0
    browser.move_to_another_machine()
    assert await browser.redis("dbsize") == "log in first"
    for attempt in ("t0ken", ""):
        assert (await browser.post("login", user="open", password=attempt))[0] == 403


@pytest.mark.parametrize(
    ("client", "headers", "expected"),
    [
        ("10.0.0.11", {"host": "localhost:9090"}, True),  # ssh -L 9090:10.0.0.11:9090
        ("10.0.0.11", {"host": "10.0.0.11:9090"}, True),
        ("127.0.0.1", {"host": "localhost:9090"}, True),
        ("10.0.0.11", {"host": "evil.example:9090"}, False),
        ("10.0.0.11", {"host": "localhost:9090", "x-forwarded-for": "10.0.0.99"}, False),
        ("10.0.0.12", {"host": "localhost:9090"}, False),
        ("10.0.0.12", {"host": "10.0.0.11:9090"}, False),
    ],
)
async def test_without_a_password_data_are_for_clients_on_this_machine(
    without_password: Browser, client: str, headers: dict[str, str], expected: bool
) -> None:
    browser = without_password
    browser.client, browser.server = f"{client}:4711", "10.0.0.11"
    browser.headers |= headers
    assert await browser.redis("getrange", "session:ann", 0, -1) == ("private" if expected else "log in first")


async def test_without_a_password_only_a_trusted_machine_administers(without_password: Browser) -> None:
    browser = without_password
    await browser.administer(b"ACL", b"SETUSER", b"admin", b"on", b">pw", b"+failover")
    assert await browser.post("transfer", to="n2") == (200, {})
    browser.leader_has_credentials = True
    assert (await browser.post("transfer", to="n3"))[0] == 403
    browser.leader_has_credentials = browser.trusts_machine = False
    assert not (await browser.post("state", seconds=0))[1]["user"]["may"]["administer"]
    for name in ("transfer", "drill"):
        status, answer = await browser.post(name, to="n3", password="")
        assert (status, answer["error"][:40]) == (403, "This needs the password of a Redis user,")
    assert browser.cluster.leader == "n2"
    await browser.log_in("admin", "pw")
    assert await browser.post("transfer", to="n3") == (200, {})


async def test_a_limited_user_sees_tables_only_with_an_access_key(browser: Browser) -> None:
    await browser.administer(*ANN)
    await browser.log_in("ann", "pw")
    await browser.post("access-key", id="any", secret="is accepted by an open API")
    status, answer = await browser.post("dynamodb", operation="ListTables", request={})
    assert (status, "no access keys" in answer["error"]) == (403, True)
    browser.dynamo.use_credentials({"AKIA": Credentials("s3cret")})
    await browser.post("access-key", id="AKIA", secret="s3cret")
    assert await browser.post("dynamodb", operation="ListTables", request={}) == (200, {"TableNames": []})


async def test_reports_need_the_permission_for_info(browser: Browser) -> None:
    path = add_report(browser)
    await browser.administer(*ANN)
    await browser.log_in("ann", "pw")
    assert ((await browser.post("reports"))[0], (await browser.get(path)).status) == (403, 302)
    assert "drill" not in (await browser.post("state", seconds=0))[1]
    await browser.administer(b"ACL", b"SETUSER", b"ann", b"+info")
    assert (await browser.post("reports"))[0] == 200
    assert f'data-stamp="{browser.stamp}"'.encode() in (await browser.get(path)).body


# ---- the stamp of a session -----------------------------------------------------------------------------------------


async def stamp(browser: Browser) -> str:
    await browser.post("session")
    return browser.stamp


async def expire(browser: Browser) -> None:
    for _ in range(2):
        browser.node.store.clock.advance(IDLE_SECONDS / 2 + 1)
        await stamp(browser)  # as a tab in the background does


async def revoke_the_access_key(browser: Browser) -> None:
    browser.dynamo.use_credentials({"other": Credentials("s3cret")})


CHANGES: dict[str, Callable[[Browser], Awaitable[Any]]] = {
    "logout": lambda browser: browser.post("logout"),
    "expiry": expire,
    "another login": lambda browser: browser.log_in(),
    "new password": lambda browser: browser.administer(b"ACL", b"SETUSER", b"ann", b"resetpass", b">new"),
    "fewer keys": lambda browser: browser.administer(b"ACL", b"SETUSER", b"ann", b"resetkeys"),
    "disabled user": lambda browser: browser.administer(b"ACL", b"SETUSER", b"ann", b"off"),
    "another access key": lambda browser: browser.post("access-key", id="other", secret="s3cret"),
    "revoked access key": revoke_the_access_key,
}


@pytest.mark.parametrize("change", CHANGES)
async def test_the_stamp_changes_with_what_the_session_may_see(browser: Browser, change: str) -> None:
    browser.dynamo.use_credentials({"AKIA": Credentials("s3cret"), "other": Credentials("s3cret")})
    await browser.administer(*ANN)
    await browser.log_in("ann", "pw")
    await browser.post("access-key", id="AKIA", secret="s3cret")
    before = await stamp(browser)
    await browser.administer(b"ACL", b"SETUSER", b"ann", b">second")
    await browser.administer(b"ACL", b"SETUSER", b"bob", b"on")
    assert await stamp(browser) == before != ""
    await CHANGES[change](browser)
    assert await stamp(browser) != before


async def test_without_a_login_the_stamp_outlasts_the_connection(without_password: Browser) -> None:
    browser = without_password
    before = await stamp(browser)
    for client in list(browser.node.server.hub.clients.values()):
        client.link.abort()
    assert await browser.redis("dbsize") == 1
    assert browser.stamp == before
    await browser.administer(b"CONFIG", b"SET", b"requirepass", b"secret")
    assert await stamp(browser) == ""


async def test_a_login_ends_the_previous_session_of_the_browser(browser: Browser) -> None:
    await browser.log_in()
    cookie = browser.headers["cookie"]
    await browser.log_in()
    browser.headers["cookie"] = cookie
    assert await browser.redis("dbsize") == "log in first"


async def test_a_request_gets_no_data_if_its_session_has_ended_meanwhile(
    browser: Browser, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked, ended = asyncio.Event(), asyncio.Event()

    async def observe(_: object) -> tuple[list[object], dict[str, object]]:
        asked.set()
        await ended.wait()
        return [], {"n1": {"slow_log": ["GET payroll:ceo"]}}

    monkeypatch.setattr(browser.cluster, "observe", observe)
    await browser.log_in()
    request = asyncio.create_task(browser.post("slow-log"))
    await asked.wait()
    await browser.post("logout")
    ended.set()
    status, answer = await request
    assert (status, list(answer), browser.stamp) == (409, ["error"], "")


def test_the_browser_does_not_remember_what_was_typed_into_the_data_pages() -> None:
    for file in set(STATIC.glob("*.js")) - {STATIC / "main.js", STATIC / "parts.js"}:  # these ask only for passwords
        for form in re.findall(r"<form[^>]*", file.read_text()):
            assert 'autocomplete="off"' in form, file
