"""What the console shows, and what it refuses."""

import re
from pathlib import Path

import pytest

from elastickv.console import server
from elastickv.thresholds import THRESHOLDS
from tests.console.conftest import Browser, Open

STATIC = Path(server.__file__).parent / "static"


async def test_the_files_of_the_page(browser: Browser) -> None:
    page = await browser.get("/console/")
    assert (page.status, page.content_type) == (200, "text/html; charset=utf-8")
    assert "default-src 'none'" in page.headers["content-security-policy"]
    for name in re.findall(r'(?:src|href)="([^"]+)"', page.body.decode()):
        assert (await browser.get(f"/console/{name}")).status == 200, name
    unchanged = await browser.get("/console/", **{"if-none-match": page.headers["etag"]})
    assert (unchanged.status, unchanged.body) == (304, b"")


@pytest.mark.parametrize(
    "path", ["/console/../server.py", "/console/nothing.js", "/console/vendor", "/x", "/index.html"]
)
async def test_no_other_file_is_served(browser: Browser, path: str) -> None:
    assert (await browser.get(path)).status == 404


async def test_the_address_without_a_path(browser: Browser) -> None:
    assert (await browser.get("/")).headers["location"] == "/console/"


def test_the_page_uses_no_other_server_and_no_html_from_data() -> None:
    for file in STATIC.glob("*.*"):
        text = file.read_text()
        assert not re.findall(r"https?://(?!www\.w3\.org/2000/svg)", text), file
        assert not re.findall(r"innerHTML|insertAdjacentHTML|unsafeHTML|document\.write", text), file


async def test_keys_may_contain_any_bytes(browser: Browser) -> None:
    await browser.log_in()
    key, value = bytes(range(256)), b"\xff\x00<b>"
    await browser.administer(b"SET", key, value)
    assert (await browser.redis("scan", 0))[1] == [key.decode("latin-1")]
    name, *arguments = (await browser.post("state", seconds=0))[1]["redis_types"]["string"]["read"]
    assert await browser.redis(name, key, *arguments) == value.decode("latin-1")


@pytest.mark.parametrize("command", ["set", "del", "flushall", "eval", "keys", "config", "acl", "blpop", "subscribe"])
async def test_only_commands_that_show_keys_are_available(browser: Browser, command: str) -> None:
    await browser.log_in()
    said = await browser.redis(command, "whoami" if command == "acl" else "get", "x")
    assert "is not available in the console" in said


async def test_the_permissions_of_the_user_apply(browser: Browser) -> None:
    await browser.administer(b"ACL", b"SETUSER", b"ann", b"on", b">pw", b"~own:*", b"+@read", b"+select")
    await browser.log_in("ann", "pw")
    assert await browser.redis("strlen", "own:1") == 0
    assert (await browser.redis("strlen", "other"))["error"].startswith("NOPERM")
    _, state = await browser.post("state", seconds=0)
    assert state["user"] == {
        "name": "ann",
        "can_log_out": True,
        "may": {
            "data": True,
            "info": False,
            "slow_log": False,
            "hot_keys": False,
            "clients": False,
            "search": False,
            "administer": False,
        },
    }
    assert (state["figures"], state["notices"]) == ({}, [])
    for name, parameters in (
        ("transfer", {"to": "n2"}),
        ("slow-log", {}),
        ("hot-keys", {}),
        ("clients", {}),
        ("drill", {"password": ""}),
    ):
        status, answer = await browser.post(name, **parameters)
        assert status == 403
        assert answer["error"].startswith("Your user ann may not do this, because it may not run ")
    assert browser.cluster.leader == "n1"


async def test_an_administrator_transfers_the_leadership(browser: Browser) -> None:
    await browser.log_in()
    assert await browser.post("transfer", to="n2") == (200, {})
    assert browser.cluster.leader == "n2"


async def test_dynamodb_tables(browser: Browser) -> None:
    await browser.log_in()
    create = {
        "TableName": "t", "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "S"}],
    }  # fmt: skip
    assert (
        "CreateTable is not available"
        in (await browser.post("dynamodb", operation="CreateTable", request=create))[1]["error"]
    )
    assert await browser.post("dynamodb", operation="ListTables", request={}) == (200, {"TableNames": []})
    status, answer = await browser.post("dynamodb", operation="Scan", request={"TableName": "nothing"})
    assert (status, answer["access_key"]) == (400, False)
    assert "resource not found" in answer["error"]


async def test_dynamodb_tables_with_an_access_key(browser: Browser) -> None:
    from elastickv.dynamodb_api.http.signing import Credentials

    browser.dynamo.use_credentials({"AKIA": Credentials("s3cret")})
    await browser.log_in()
    status, answer = await browser.post("dynamodb", operation="ListTables", request={})
    assert (status, answer) == (400, {"error": "An access key is needed.", "access_key": True})
    wrong = (400, {"error": "The access key or its secret is wrong.", "access_key": True})
    assert await browser.post("access-key", id="AKIA", secret="x") == wrong
    assert await browser.post("access-key", id="AKIB", secret="s3cret") == wrong
    assert await browser.post("access-key", id="AKIA", secret="s3cret") == (200, {})
    assert await browser.post("dynamodb", operation="ListTables", request={}) == (200, {"TableNames": []})


async def test_without_a_login_an_access_key_is_only_for_the_browser_that_has_entered_it(open_console: Open) -> None:
    from elastickv.dynamodb_api.http.signing import Credentials

    browser = await open_console("")
    browser.dynamo.use_credentials({"AKIA": Credentials("s3cret")})
    assert await browser.post("access-key", id="AKIA", secret="s3cret") == (200, {})
    assert await browser.post("dynamodb", operation="ListTables", request={}) == (200, {"TableNames": []})
    browser.headers["host"] = "other.example:9090"
    assert (await browser.post("dynamodb", operation="ListTables", request={}))[0] == 401
    browser.headers |= {"host": "localhost:9090", "cookie": ""}
    answer = await browser.post("dynamodb", operation="ListTables", request={})
    assert answer == (400, {"error": "An access key is needed.", "access_key": True})


@pytest.mark.parametrize("body", [b"[]", b"{", b"1"])
async def test_invalid_requests(browser: Browser, body: bytes) -> None:
    from elastickv.observability.http import Request

    await browser.log_in()
    answer = await browser.console(Request("POST", "/console/api/redis", browser.headers, body, browser.client, False))
    assert answer.status == 400


async def test_the_id_of_an_access_key_cannot_contain_another_request(browser: Browser) -> None:
    await browser.log_in()
    body = (
        '{"TableName": "new", "BillingMode": "PAY_PER_REQUEST", '
        '"KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}], '
        '"AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "S"}]}'
    )
    hostile = (
        "x\r\ncontent-length: 2\r\n\r\n{}POST / HTTP/1.1\r\nhost: x\r\nx-amz-target: DynamoDB_20120810.CreateTable\r\n"
        f"content-type: application/x-amz-json-1.0\r\ncontent-length: {len(body)}\r\n\r\n{body}"
    )
    _, answer = await browser.post("access-key", id=hostile, secret="x")
    await browser.log_in()
    assert await browser.post("dynamodb", operation="ListTables", request={}) == (200, {"TableNames": []})
    assert answer == {"error": "The access key or its secret is wrong.", "access_key": True}


async def test_commands_end_when_their_replies_are_too_large(browser: Browser) -> None:
    await browser.administer(b"ACL", b"SETUSER", b"ann", b"on", b">pw", b"~own:*", b"+@read", b"+select")
    await browser.administer(b"SET", b"own:1", bytes(1 << 20))
    await browser.log_in("ann", "pw")
    browser.node.store.clock.step_ns = THRESHOLDS.slice_ns // 8
    answer = await browser.post("redis", database=0, commands=[["getrange", "own:1", "0", "-1"]] * 400)
    assert answer == (400, {"error": "the value has more than 8 MB"})
    assert await browser.redis("strlen", "own:1") == 1 << 20, "the session continues"
    assert (await browser.redis("strlen", "other"))["error"].startswith("NOPERM")
    assert browser.node.server.hub.state.stats.bytes_out < 400 << 20
