"""Who may use the console, and for how long."""

import asyncio

import pytest

from elastickv.console.sessions import FREE_ATTEMPTS, IDLE_SECONDS
from tests.console.conftest import Browser, Open
from tests.kit.event_loop import until_idle


async def logged_in(browser: Browser) -> bool:
    return (await browser.post("state", seconds=0))[0] == 200


async def test_the_password_is_needed(browser: Browser) -> None:
    status, answer = await browser.post("state", seconds=0)
    assert (status, answer["login"], answer["node"]) == (401, "password", "n1")
    assert await browser.post("login", user="", password="wrong") == (
        403,
        {"error": "The user or the password is wrong."},
    )
    assert not await logged_in(browser)
    await browser.log_in()
    assert await logged_in(browser)
    await browser.post("logout")
    assert not await logged_in(browser)


async def test_the_cookie_is_for_this_page_only(browser: Browser) -> None:
    answer = await browser.get("/console/")
    assert "set-cookie" not in answer.headers
    from elastickv.observability.http import Request

    body = b'{"user": "", "password": "secret"}'
    secure = Request("POST", "/console/api/login", browser.headers, body, browser.client, True)
    flags = (await browser.console(secure)).headers["set-cookie"].split("; ")[1:]
    assert flags == ["Path=/console/", "HttpOnly", "SameSite=Strict", "Secure"]


async def test_a_session_ends_when_it_is_not_used(browser: Browser) -> None:
    await browser.log_in()
    for seconds, expected in ((IDLE_SECONDS - 1, True), (IDLE_SECONDS - 1, True), (IDLE_SECONDS + 1, False)):
        browser.node.store.clock.advance(seconds)
        assert await logged_in(browser) is expected


async def test_a_session_ends_when_the_password_is_no_longer_valid(browser: Browser) -> None:
    await browser.log_in()
    await browser.administer(b"CONFIG", b"SET", b"requirepass", b"another")
    assert not await logged_in(browser)


async def test_a_client_with_wrong_passwords_must_wait(browser: Browser) -> None:
    for _ in range(FREE_ATTEMPTS):
        await browser.post("login", user="", password="wrong")
    status, answer = await browser.post("login", user="", password="secret")
    assert (status, answer["error"]) == (403, "Too many wrong passwords. Try again in 2 s.")
    browser.client = "127.0.0.2:4711"
    await browser.log_in()  # another client need not wait
    browser.client = "127.0.0.1:4712"
    browser.node.store.clock.advance(2.1)
    await browser.log_in()


async def test_parallel_attempts_are_counted(browser: Browser) -> None:
    answers = await asyncio.gather(*(browser.post("login", user="", password="wrong") for _ in range(20)))
    assert sum("is wrong" in answer["error"] for _, answer in answers) == FREE_ATTEMPTS


async def test_only_time_forgives_wrong_passwords(browser: Browser) -> None:
    """Otherwise, a user could log in between attempts to guess the password of another user."""
    for _ in range(2):
        for _ in range(FREE_ATTEMPTS):
            await browser.log_in()
            await browser.post("login", user="admin", password="wrong")
        assert "Too many" in (await browser.post("login", user="admin", password="wrong"))[1]["error"]
        browser.node.store.clock.advance(3601)


async def test_wrong_passwords_for_a_drill_are_counted(browser: Browser) -> None:
    await browser.log_in()
    for _ in range(FREE_ATTEMPTS):
        assert await browser.post("drill", password="wrong") == (403, {"error": "The password is wrong."})
    assert "Too many" in (await browser.post("drill", password="wrong"))[1]["error"]


async def test_a_refused_login_closes_its_connection(browser: Browser) -> None:
    clients = browser.node.server.hub.clients
    before = set(clients)
    assert (await browser.post("login", user="admin", password="wrong"))[0] != 200
    await until_idle()
    assert set(clients) <= before


async def test_without_a_password_other_machines_need_the_token(open_console: Open) -> None:
    browser = await open_console("", token="t0ken")
    browser.move_to_another_machine()
    assert (await browser.post("state", seconds=0))[1]["login"] == "token"
    assert (await browser.post("login", user="", password="wrong"))[1] == {"error": "The token is wrong."}
    await browser.log_in(password="t0ken")
    assert await logged_in(browser)
    browser.token = "changed"
    assert not await logged_in(browser)
    await browser.log_in(password="changed")
    await browser.administer(b"CONFIG", b"SET", b"requirepass", b"secret")
    assert not await logged_in(browser)


@pytest.mark.parametrize(
    ("host", "expected"),
    [
        ("127.0.0.1:9090", True),
        ("localhost:9090", True),
        ("[::1]:9090", True),
        ("evil.example:9090", False),
        ("", False),
    ],
)
async def test_without_password_and_token_only_local_addresses_work(
    open_console: Open, host: str, expected: bool
) -> None:
    """A page of another site could give its own name the address 127.0.0.1 (DNS rebinding)."""
    browser = await open_console("")
    assert await logged_in(browser), "an earlier visit must not end the check"
    browser.headers["host"] = host
    assert await logged_in(browser) is expected
    assert (await browser.post("login", user="", password=""))[0] == (200 if expected else 403)
    assert await logged_in(browser) is expected


@pytest.mark.parametrize(
    "headers", [{"content-type": "text/plain"}, {"origin": "https://evil.example"}, {"origin": "null"}]
)
async def test_pages_of_other_sites_are_refused(browser: Browser, headers: dict[str, str]) -> None:
    await browser.log_in()
    browser.headers.update({"origin": "http://127.0.0.1:9090"})
    assert await logged_in(browser)
    browser.headers.update(headers)
    assert await browser.post("state", seconds=0) == (403, {"error": "this request did not come from the console"})
