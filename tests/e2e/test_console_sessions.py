"""A real browser forgets all that the console has shown when the session ends or changes."""

import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from playwright.sync_api import BrowserContext, Page, Route, expect

from elastickv import cli
from tests.e2e.conftest import ClusterFactory
from tests.kit.browser import TIMEOUT_MS, browser_tab
from tests.kit.clients.dynamo_client import client as dynamodb
from tests.kit.clusters.local_cluster import Node
from tests.kit.eventually import wait_until

PASSWORD = "s3cret"
KEY, VALUE = "payroll:ceo", "salary 990000"

expect.set_options(timeout=TIMEOUT_MS)


@pytest.fixture(scope="module")
def node(make_shared_cluster: ClusterFactory) -> Node:
    node = make_shared_cluster(1, extra_flags=["--redisRequirePass", PASSWORD]).wait_for_leader()
    run(node, "SET", KEY, VALUE)
    run(node, "ACL", "SETUSER", "intern", "on", f">{PASSWORD}", "~app:*", "+@read", "+@connection")
    return node


@pytest.fixture(scope="module")
def context() -> Iterator[BrowserContext]:
    with browser_tab() as tab:
        yield tab.context


@pytest.fixture
def page(context: BrowserContext) -> Iterator[Page]:
    errors: list[object] = []
    page = context.new_page()
    page.on("pageerror", lambda error: errors.append(error))  # noqa: PLW0108  Playwright sets an attribute on it
    yield page
    for tab in context.pages:
        tab.close()
    context.clear_cookies()
    assert not errors


def run(node: Node, *words: str) -> None:
    with node.redis(password=PASSWORD) as client:
        client.execute_command(*words)


def url(node: Node, path: str = "") -> str:
    return f"http://{node.metrics_address}/console/{path}"


def log_in(page: Page, user: str) -> None:
    page.get_by_label("Redis user").fill(user)
    page.get_by_label("Password").fill(PASSWORD)
    page.keyboard.press("Enter")
    expect(page.locator(".who")).to_contain_text(user)


def show_the_secret(page: Page, node: Node) -> None:
    """A link that is opened before the login leads to its target afterwards."""
    run(node, "ACL", "SETUSER", "boss", "reset", "on", f">{PASSWORD}", "~*", "+@all")
    page.goto(url(node, f"#/redis/0/{KEY}"))
    log_in(page, "boss")
    expect(page.get_by_text(VALUE)).to_be_visible()
    page.evaluate("window.old = true")


def has_forgotten(page: Page) -> None:
    """The scripts have started anew, and neither the page, its address nor the storage has a trace."""
    expect(page.locator("main")).to_be_visible()
    assert page.evaluate("window.old") is None
    traces = page.evaluate("JSON.stringify([location.href, history.state, localStorage, sessionStorage])")
    assert not re.search("990000|payroll", " ".join([traces, *page.locator("section.value").all_inner_texts()]))


def shows_the_login(page: Page) -> None:
    expect(page.get_by_role("button", name="Log in")).to_be_visible()
    has_forgotten(page)


def set_hidden(page: Page, hidden: bool) -> None:
    """A browser without windows has no tabs in the background."""
    page.evaluate(
        """(value) => {
            Object.defineProperty(document, "hidden", {value, configurable: true});
            document.dispatchEvent(new Event("visibilitychange", {bubbles: true}));
        }""",
        hidden,
    )


ENDS: dict[str, Callable[[Page, Node], object]] = {
    "logout": lambda page, _: page.get_by_role("button", name="Log out").click(),
    "new password": lambda _, node: run(node, "ACL", "SETUSER", "boss", "resetpass", ">another"),
    "deleted user": lambda _, node: run(node, "ACL", "DELUSER", "boss"),
}


@pytest.mark.parametrize("end", ENDS)
def test_the_next_user_sees_nothing_of_the_previous_one(page: Page, node: Node, end: str) -> None:
    show_the_secret(page, node)
    page.get_by_role("link", name="Clients").click()
    ENDS[end](page, node)
    shows_the_login(page)
    log_in(page, "intern")
    page.go_back()
    expect(page).to_have_url(url(node, "#/redis"))
    has_forgotten(page)
    page.goto(url(node, f"#/redis/0/{KEY}"))
    expect(page.locator("section.value")).to_contain_text("NOPERM")
    assert VALUE not in page.content()


def test_fewer_permissions_take_effect_on_the_open_page(page: Page, node: Node) -> None:
    show_the_secret(page, node)
    run(node, "ACL", "SETUSER", "boss", "resetkeys")
    expect(page.get_by_text("Choose a key")).to_be_visible()
    has_forgotten(page)


def test_a_logout_in_another_tab_reaches_a_tab_in_the_background(page: Page, node: Node) -> None:
    other = page.context.new_page()
    show_the_secret(page, node)
    other.goto(url(node))
    set_hidden(page, True)
    page.route("**/api/*", lambda route: route.abort())  # so only the other tab can tell it
    other.get_by_role("button", name="Log out").click()
    expect(page.locator("main.empty")).to_be_visible()
    has_forgotten(page)


def test_a_tab_in_the_background_shows_nothing_until_it_has_asked(page: Page, node: Node) -> None:
    show_the_secret(page, node)
    set_hidden(page, True)
    expect(page.locator("body")).to_have_css("opacity", "0")
    set_hidden(page, False)
    expect(page.locator("body")).to_have_css("opacity", "1")
    expect(page.get_by_text(VALUE)).to_be_visible()

    held: list[Route] = []
    holding = True
    page.route("**/api/*", lambda route: held.append(route) if holding else route.continue_())
    set_hidden(page, True)
    run(node, "ACL", "DELUSER", "boss")
    set_hidden(page, False)
    wait_until(lambda: page.evaluate("true") and any(route.request.url.endswith("session") for route in held))
    expect(page.locator("body")).to_have_css("opacity", "0")
    holding = False
    for route in held:
        route.continue_()
    shows_the_login(page)


def test_a_tab_that_stays_in_the_background_forgets(page: Page, node: Node) -> None:
    page.add_init_script("const {setInterval: set} = window; window.setInterval = (call) => set(call, 100);")
    show_the_secret(page, node)
    page.route("**/api/state", lambda route: route.abort())  # so only the check in the background can tell it
    set_hidden(page, True)
    run(node, "ACL", "DELUSER", "boss")
    expect(page.locator("main.empty")).to_be_visible()
    has_forgotten(page)


def test_a_reply_for_another_session_is_not_shown(page: Page, node: Node) -> None:
    """The cookie changes without a page that could tell this one, and the next reply is for the new user."""
    show_the_secret(page, node)
    page.request.post(url(node, "api/login"), data={"user": "intern", "password": PASSWORD})
    expect(page.locator(".who")).to_contain_text("intern")
    has_forgotten(page)


def test_a_page_that_the_browser_keeps_for_back_is_empty_and_loads_again(page: Page, node: Node) -> None:
    """Playwright turns this cache off, so the test sends its events."""
    show_the_secret(page, node)
    leave = "dispatchEvent(new PageTransitionEvent('pagehide', {persisted: true})), document.body.innerHTML"
    assert page.evaluate(leave) == ""
    run(node, "ACL", "DELUSER", "boss")
    page.evaluate("dispatchEvent(new PageTransitionEvent('pageshow', {persisted: true}))")
    shows_the_login(page)


def test_an_open_report_ends_with_the_session(page: Page, node: Node, tmp_path: Path) -> None:
    (tmp_path / "password").write_text(PASSWORD)
    flags = [
        f"--address={node.address}",
        f"--raftDataDir={node.data_dir}",
        f"--redisRequirePassFile={tmp_path}/password",
    ]
    drill = [sys.executable, "-m", "elastickv", "drill", "--duration=300ms", f"--out={tmp_path}/drill", *flags]
    assert "report:" in subprocess.run(drill, capture_output=True, text=True, check=False).stdout
    show_the_secret(page, node)
    page.get_by_role("link", name="Reports").click()
    page.get_by_role("link", name="Failover drill").click()
    expect(page.get_by_text("Linearizable").first).to_be_visible()
    page.wait_for_load_state()
    other = page.context.new_page()
    other.goto(url(node))
    other.get_by_role("button", name="Log out").click()
    shows_the_login(page)


def test_a_logout_that_the_node_does_not_hear_is_sent_again(page: Page, node: Node) -> None:
    show_the_secret(page, node)
    is_cut = True
    page.route("**/api/*", lambda route: route.abort() if is_cut else route.continue_())
    expect(page.get_by_text("This page is hidden until it answers again.")).to_be_visible()
    expect(page.get_by_text(VALUE)).to_be_hidden()
    page.get_by_role("button", name="Log out").click()
    expect(page.locator("main.empty")).to_have_text("This node does not answer.")
    is_cut = False
    shows_the_login(page)


def test_a_restart_of_the_node(page: Page, node: Node) -> None:
    show_the_secret(page, node)
    node.restart()
    shows_the_login(page)


def test_a_cluster_without_a_redis_password(page: Page, make_cluster: ClusterFactory) -> None:
    node = make_cluster(1, extra_flags=["--metricsToken", "t0ken"]).wait_for_leader()
    with node.redis() as client:
        client.config_set("slowlog-log-slower-than", 0)
        client.client_setname("payroll")
        client.flushdb()
        client.set(KEY, VALUE)
    tables = dynamodb(f"http://{node.dynamo_address}")
    tables.create_table(
        TableName="payroll",
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "k", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "k", "AttributeType": "S"}],
    )
    tables.put_item(TableName="payroll", Item={"k": {"S": VALUE}})

    page.set_extra_http_headers({"x-forwarded-for": "10.0.0.99"})
    page.goto(url(node, f"#/redis/0/{KEY}"))
    page.get_by_label("Password, or the metrics token").fill("t0ken")
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="Members")).to_be_visible()
    expect(page.locator("header nav a")).to_have_text([re.compile("^Cluster")])
    expect(page.locator(".token")).to_contain_text(f"ssh -L {node.metrics_address.rpartition(':')[2]}:{node.ip}:")
    state = page.request.post(url(node, "api/state"), data={"seconds": 600}).text()
    assert "samples" in state
    assert not re.search("990000|payroll|FLUSHDB", state)
    page.get_by_role("button", name="Log out").click()
    shows_the_login(page)

    page.set_extra_http_headers({})
    page.goto("about:blank")
    page.goto(url(node, "#/dynamodb/payroll"))
    expect(page.get_by_text(VALUE).first).to_be_visible()
    assert not may_administer(page, node)
    create_an_access_key(node)
    expect(page.get_by_label("Access key ID")).to_be_visible()
    has_forgotten(page)


def may_administer(page: Page, node: Node) -> bool:
    return page.request.post(url(node, "api/state"), data={"seconds": 0}).json()["user"]["may"]["administer"]


def create_an_access_key(node: Node) -> None:
    assert cli.main(["access-key", "set", "shop", f"--address={node.address}", f"--raftDataDir={node.data_dir}"]) == 0


def test_the_machine_administers_only_a_cluster_without_credentials(
    page: Page, make_cluster: ClusterFactory, tmp_path: Path
) -> None:
    (tmp_path / "tokens").write_text("a-token-for-grpc-clients read\n")
    node = make_cluster(1).wait_for_leader()
    for flags in ([f"--grpcTokensFile={tmp_path}/tokens"], ["--grpcTrustMembers=false"], []):
        node.own_flags = flags
        node.restart()
        wait_until(lambda: node.http("/readyz")[0] == 200)
        assert may_administer(page, node) == (not flags)
    create_an_access_key(node)
    assert not may_administer(page, node)
