"""The web console in a real browser (Chromium), with a real cluster."""

import json
import re
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import grpc
import pytest
from playwright.sync_api import Locator, Page, Route, expect

from elastickv import cli
from elastickv.config import WITHOUT_TLS
from elastickv.drill.recording import END, EVENTS, RUN, append_event
from elastickv.pb.rawkv_pb2 import RawPutRequest
from tests.e2e.conftest import ClusterFactory
from tests.kit.browser import TIMEOUT_MS, browser_tab
from tests.kit.clients.dynamo_client import client as dynamodb
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.eventually import wait_until

PASSWORD = "s3cret"
HOSTILE = '<img src=x onerror="window.attacked=1">'
PAGES = (
    "",
    "redis",
    "redis/large/0",
    "redis/hot",
    "search/4/books",
    "dynamodb/orders",
    "slow-log",
    "clients",
    "reports",
)

expect.set_options(timeout=TIMEOUT_MS)


@pytest.fixture(scope="module")
def cluster(make_shared_cluster: ClusterFactory) -> LocalCluster:
    cluster = make_shared_cluster(3, extra_flags=["--redisRequirePass", PASSWORD])
    fill(cluster.nodes[1])
    return cluster


def fill(node: Node) -> None:
    with node.redis(password=PASSWORD) as client:
        client.set("text", "first line\nsecond line")
        client.set("json", json.dumps({"a": [1, 2]}))
        client.set(b"\x00\xff", b"\xfe\x01")
        client.set(HOSTILE, HOSTILE)
        client.hset("hash", "field of the hash", HOSTILE)
        client.rpush("list", *(f"element {number}" for number in range(150)))
        client.sadd("set", "member of the set")
        client.zadd("zset", {"member of the zset": 1.5})
        client.xadd("stream", {"field": "entry of the stream"})
    with node.redis(password=PASSWORD, db=4) as client:
        vector = ["v", "VECTOR", "FLAT", 6, "TYPE", "INT8", "DIM", 2, "DISTANCE_METRIC", "L2"]
        schema = ["title", "TEXT", "SORTABLE", "year", "NUMERIC", HOSTILE, "TAG", *vector]
        client.execute_command("FT.CREATE", "books", "PREFIX", 1, "book:", "SCHEMA", *schema)
        client.execute_command("FT.CREATE", HOSTILE, "PREFIX", 1, "secret:", "SCHEMA", *vector)
        for number in range(25):
            client.hset(f"book:{number}", mapping={"title": f"Machines, part {number}", "year": 2000 + number})
        client.hset(f"book:{HOSTILE}", mapping={"title": "Zoë " + "é" * 300, HOSTILE: HOSTILE, "v": "ab"})
        client.hset("book:wrong", "year", HOSTILE)
        client.hset("secret:1", "v", "ab")
    tables = dynamodb(f"http://{node.dynamo_address}")
    tables.create_table(
        TableName="orders",
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "customer", "KeyType": "HASH"}, {"AttributeName": "number", "KeyType": "RANGE"}],
        AttributeDefinitions=[
            {"AttributeName": "customer", "AttributeType": "S"},
            {"AttributeName": "number", "AttributeType": "N"},
        ],
    )
    for number in range(30):
        item = {"customer": {"S": f"c{number % 3}"}, "number": {"N": str(number)}, "note": {"S": HOSTILE}}
        tables.put_item(TableName="orders", Item=item)
    with grpc.insecure_channel(node.address) as channel:
        channel.unary_unary("/RawKV/RawPut")(RawPutRequest(key=b"raw").SerializeToString(), timeout=30)


@pytest.fixture(scope="module")
def tab() -> Iterator[Page]:
    """All tests share it, because a new one takes a second."""
    with browser_tab() as tab:
        yield tab


@pytest.fixture
def blank(tab: Page) -> Iterator[Page]:
    """The test fails if a script fails, or if it uses another host."""
    problems: list[str] = []
    listeners = {
        "pageerror": lambda error: problems.append(str(error)),
        "console": lambda message: problems.append(message.text) if "Content Security" in message.text else None,
        "request": lambda request: problems.append(request.url) if "//127." not in request.url else None,
    }
    for event, listener in listeners.items():
        tab.on(event, listener)
    yield tab
    for event, listener in listeners.items():
        tab.remove_listener(event, listener)
    tab.unroute_all()
    tab.set_viewport_size({"width": 1280, "height": 720})
    assert not problems
    assert tab.evaluate("window.attacked") is None


@pytest.fixture
def page(blank: Page, cluster: LocalCluster) -> Page:
    """A page that is logged in at the first node."""
    log_in(blank, cluster.nodes[0])
    return blank


def visit(page: Page, node: Node) -> None:
    page.goto("about:blank")  # a console that loses its cookie would reload, and interrupt the next navigation
    page.context.clear_cookies()
    page.goto(f"http://{node.metrics_address}/")


def log_in(page: Page, node: Node) -> None:
    visit(page, node)
    page.get_by_label("Password").fill(PASSWORD)
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="Members")).to_be_visible()


def row(page: Page, node: Node) -> Locator:
    return page.get_by_role("row").filter(has_text=node.address)


def open_page(page: Page, path: str) -> None:
    page.goto(re.sub("#.*", "", page.url) + f"#/{path}")


def pretend(page: Page, change: Callable[[Any], None]) -> None:
    """Show the page again, with a changed state of the cluster."""
    url, state = re.sub("#.*", "", page.url) + "api/state", {}

    def all_answer() -> bool:
        state.update(page.request.post(url, data={"seconds": 600}).json())
        return all(node["reachable"] for node in state["summary"]["nodes"])

    wait_until(all_answer)
    change(state)

    def answer(route: Route) -> None:
        route.fulfill(json=state)

    page.route("**/api/state", answer)
    page.reload()
    expect(page.get_by_role("heading", name="Members")).to_be_visible()


def tile(page: Page, name: str) -> Locator:
    return page.locator(".tile").filter(has_text=name)


def test_long_work_has_a_progress_bar(page: Page, cluster: LocalCluster) -> None:
    def catch_up(state: Any) -> None:
        work = {"node": "n3", "name": "snapshot from n1, checking", "figures": "1 GB of 4 GB (25 %)"}
        state["long_work"], state["catching_up"] = [{**work, "done_bytes": 1, "total_bytes": 4}], {"n3": "…"}
        next(node for node in state["summary"]["nodes"] if node["id"] == "n2")["reachable"] = False
        state["absences"] = {"n2": "may stay away for about 25 minutes more"}

    pretend(page, catch_up)
    expect(page.get_by_role("progressbar", name="snapshot from n1, checking")).to_have_js_property("position", 0.25)
    expect(page.get_by_role("row").filter(has_text="snapshot from n1")).to_contain_text("1 GB of 4 GB (25 %)")
    expect(row(page, cluster["n3"])).to_contain_text("catching up")
    expect(row(page, cluster["n2"])).to_contain_text("25 minutes more")


def test_a_wrong_password(blank: Page, cluster: LocalCluster) -> None:
    visit(blank, cluster.nodes[2])
    blank.get_by_label("Password").fill("wrong")
    blank.get_by_role("button", name="Log in").click()
    expect(blank.get_by_role("alert")).to_have_text("The user or the password is wrong.")


def test_members_and_load(page: Page, cluster: LocalCluster) -> None:
    leader = cluster.wait_for_leader()
    for node in cluster.nodes:
        expect(row(page, node).locator(".role").first).to_have_text("leader" if node is leader else "follower")
    # On a busy machine, there are warnings about its disk.
    expect(page.locator(".attention h1")).to_have_text(
        re.compile(r"^(Nothing needs attention|\d+ things? to look at)$")
    )
    for api in ("Redis", "DynamoDB", "gRPC"):
        expect(page.get_by_role("row").filter(has_text=f"{api} writes")).to_be_visible()
    expect(page.get_by_role("row").filter(has_text="gRPC reads")).to_have_count(0)  # the console's calls do not count
    expect(page.locator("time-chart canvas")).to_have_count(2)
    expect(page.locator(".tile .sign")).to_have_count(0)
    expect(tile(page, "Verified backup").locator("b")).to_have_text("none yet")
    expect(page.locator(".who")).to_have_text("Node n1, user default Log out")
    expect(page.get_by_role("button", name="Log out", exact=True)).to_be_visible()


def test_what_needs_attention(page: Page) -> None:
    def change(state: Any) -> None:
        now = state["now"] / 1000
        state["notices"] = [
            {"level": "problem", "text": f"n2 reports: {HOSTILE} `{HOSTILE}`"},
            {"level": "warning", "text": WITHOUT_TLS, "remedy": "Set `elastickv_tls: true` in the inventory."},
        ]
        for node in state["summary"]["nodes"]:
            node.update(
                disk_bytes=1000, disk_free_bytes=250, certificate_expires=now - 1, certificate_renewal_due=now - 2
            )
            node.update(archive_restorable=now - 200, backup_verified=now - 27.5)
            node.update(data_agreed=now - 310, comparison_overdue=True, lacks_checksums=True)
        state["summary"]["nodes"][1]["not_ready"] = [HOSTILE]
        state["summary"]["nodes"][1].update(recent_repairs=1, repairs=[{"time": now - 610, "reason": "a zeroed page"}])

    pretend(page, change)
    expect(page.get_by_title(HOSTILE)).to_have_text("not ready")
    expect(page.locator(".attention h1")).to_have_text("1 problem to solve, 1 thing to look at")
    expect(page.locator(".badge.problem")).to_have_text("2")
    expect(page.locator(".attention code")).to_have_text([HOSTILE, "--tls", "docs/tls.md", "elastickv_tls: true"])
    expect(page.locator(".attention strong").first).to_have_text(f"n2 reports: {HOSTILE} {HOSTILE}")
    expect(page.locator(".attention")).to_contain_text("see docs/tls.md in Elastickv's repository")
    expect(page.locator(".tile.warning b")).to_have_text(["5 min ago", "3 min ago", "expired"])
    expect(tile(page, "Copies agreed")).to_contain_text("records lack checksums")
    expect(page.locator("tr").filter(has_text="a zeroed page")).to_contain_text("10 minutes ago")
    expect(tile(page, "Verified backup").locator("b")).to_have_text("27 s ago")
    expect(page.locator(".disk .free").first).to_have_attribute("width", "25")
    page.set_viewport_size({"width": 360, "height": 740})
    tabs = page.locator("header nav a").evaluate_all("all => all.map((tab) => tab.getBoundingClientRect().toJSON())")
    assert [tab["right"] <= 360 for tab in tabs] == [True] * 7
    assert len({tab["top"] for tab in tabs}) <= 2


def test_the_charts_have_several_different_times(page: Page) -> None:
    page.add_init_script("""
        window.texts = new Set();
        const {fillText} = CanvasRenderingContext2D.prototype;
        CanvasRenderingContext2D.prototype.fillText = function (text, ...place) {
            texts.add(text);
            fillText.call(this, text, ...place);
        };""")
    for width, seconds, least in ((1366, 60, 5), (1366, 600, 4), (390, 600, 3)):
        now = int(time.time())
        samples = [[at * 1000, "leader", 1, "n1", 0, {"redis reads": {"10": 1}}] for at in range(now - seconds, now, 2)]
        figures = {"n1": {"samples": samples}}
        page.set_viewport_size({"width": width, "height": 740})
        pretend(page, partial(dict.update, figures=figures))
        expect(page.locator("time-chart canvas")).to_have_count(2)
        assert len([text for text in page.evaluate("[...texts]") if ":" in text]) >= least, (width, seconds)


def test_a_key_of_each_type(page: Page) -> None:
    open_page(page, "redis")
    not_the_name = page.locator(":not(h2 *)")  # one key has the same text as its value
    for key, shown in (
        ("text", "first line\nsecond line"),
        ("json", '{"a": [1, 2]}'),
        (HOSTILE, HOSTILE),
        (r"\x00\xff", r"\xfe\x01"),
        ("hash", HOSTILE),
        ("list", "element 99"),
        ("set", "member of the set"),
        ("zset", "member of the zset"),
        ("stream", "field=entry of the stream"),
    ):
        page.locator(".list bdi").filter(has_text=re.compile(f"^{re.escape(key)}$")).click()
        expect(page.locator("section.value").get_by_text(shown, exact=True).and_(not_the_name)).to_be_visible()


def test_keys_with_the_keyboard(page: Page) -> None:
    open_page(page, "redis")
    expect(page.locator(".list a")).to_have_count(9)
    page.keyboard.press("/")
    page.keyboard.type("?se?")
    page.keyboard.press("Enter")
    expect(page.locator(".list a")).to_have_count(1)
    page.keyboard.press("ControlOrMeta+A")
    page.keyboard.type("s")
    page.keyboard.press("Enter")
    expect(page.locator(".list a")).to_have_count(7)  # all but "text" and the binary one
    page.locator(".list a").first.focus()
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    second = page.locator(".list a").nth(1)
    expect(second).to_have_attribute("aria-current", "true")


def test_keys_are_sorted_and_the_hint_fits(page: Page, cluster: LocalCluster) -> None:
    names = [f"user:{number}" for number in range(12)]
    with cluster.nodes[0].redis(password=PASSWORD, db=2) as client:
        client.mset(dict.fromkeys(names, 1))
    page.set_viewport_size({"width": 1366, "height": 768})
    open_page(page, "redis/2")
    expect(page.locator(".list bdi")).to_have_text(names)
    field = page.get_by_label("Search keys")
    field.fill(field.get_attribute("placeholder") or "")
    assert field.evaluate("field => field.scrollWidth <= field.clientWidth")


def test_more_elements(page: Page) -> None:
    open_page(page, "redis/0/list")
    value = page.locator("section.value")
    expect(value.get_by_text("element 99", exact=True)).to_be_visible()
    expect(value.get_by_text("element 100", exact=True)).to_have_count(0)
    value.get_by_role("button", name="More").click()
    expect(value.get_by_text("element 149", exact=True)).to_be_visible()


def test_a_document_is_a_tree_that_is_read_in_parts(page: Page, cluster: LocalCluster) -> None:
    document = {
        HOSTILE: {'Zoë\'s "notes"\n': HOSTILE},
        "largest": (1 << 64) - 1,
        "nothing": None,
        "rows": [{"id": number, "text": "x" * 900} for number in range(1000)],
        "long": "é" * 300_000,
        "wide": dict.fromkeys(range(20_001), True),
    }
    received: list[int] = []

    def measure(route: Route) -> None:
        response = route.fetch()
        received.append(len(response.body()))
        route.fulfill(response=response)

    with cluster.nodes[0].redis(password=PASSWORD, db=3) as client:
        client.json().set("document", "$", document)
        page.route("**/api/redis", measure)
        open_page(page, "redis/3")
        page.get_by_label("Type").select_option(label="json")
        page.locator(".list a").filter(has=page.get_by_text("json", exact=True)).click()
        tree = page.locator(".tree")
        expect(tree).to_contain_text("largest: 18446744073709551615")
        expect(tree).to_contain_text("nothing: null")
        tree.get_by_role("button", name=HOSTILE).press("Enter")
        expect(tree).to_contain_text(f'Zoë\'s "notes"\\n: {HOSTILE}')

        rows = tree.get_by_role("button", name="rows: array, 1,000 elements")
        rows.click()
        elements = tree.get_by_role("button", name="object, 2 members")
        expect(elements).to_have_count(100)
        tree.get_by_role("button", name="More").click()
        elements.nth(199).click()
        expect(tree).to_contain_text("id: 199")
        rows.click()
        expect(elements).to_have_count(0)

        tree.get_by_role("button", name="wide").click()
        for name, shown in (("20000", "20000: true"), ("other", "other: does not exist")):
            tree.get_by_label("Name of a member").fill(name)
            page.keyboard.press("Enter")
            expect(tree).to_contain_text(shown)
        assert sum(received) < 20_000
        tree.get_by_role("button", name="Show").click()
        expect(tree).to_contain_text("ééé")

        client.config_set("json-and-search", "no")
        page.get_by_role("button", name="Read again").click()
        expect(page.locator("section.value")).to_contain_text("CONFIG SET json-and-search yes")
        client.config_set("json-and-search", "yes")
        client.delete("document")


def search(page: Page, text: str) -> None:
    page.get_by_label("Query").fill(text)
    page.keyboard.press("Enter")


def test_matches_are_marked_and_documents_stay_text(page: Page, cluster: LocalCluster) -> None:
    def refuse_highlights(route: Route) -> None:
        if '"highlight"' in (route.request.post_data or ""):
            route.fulfill(json=[{"error": "the value has more than 8 MiB"}])
        else:
            route.continue_()

    title = f"<b>Machines</b> <mark>and</mark> {HOSTILE}"
    schema = "SCHEMA $.title AS title TEXT $.body AS body TEXT $.by AS by TEXT PHONETIC dm:en"
    document = {"title": title, "body": f"{'é' * 300} machine {'é' * 300}", "by": ["Philip", "Zoë"], "year": 1895}
    results = page.locator(".results")
    with cluster.nodes[0].redis(password=PASSWORD, db=5) as client:
        client.execute_command(f"FT.CREATE marked ON JSON FILTER @year>1800 TEMPORARY 3600 {schema}")
        client.execute_command(f"FT.CREATE plain ON JSON NOHL {schema}")
        client.execute_command("JSON.SET", "book", "$", json.dumps(document))
        open_page(page, "search/5/marked")
        search(page, "machine img filip")
        expect(results.locator("mark")).to_have_text(["Machines", "img", "machine", "Philip"])
        expect(results.locator(".data")).to_have_text([title, re.compile("^… é+ machine é+ …$"), '["Philip","Zoë"]'])
        for text in ("@year>1800", "after 3,600 seconds", "PHONETIC dm:en"):
            expect(page.get_by_text(text)).to_be_visible()

        for name in ("plain", "marked"):
            open_page(page, f"search/5/{name}")
            expect(page.get_by_role("heading", name=name)).to_be_visible()
            if name == "marked":
                page.route("**/api/redis", refuse_highlights)
            search(page, "absent")
            expect(results).to_contain_text("0 documents")
            search(page, "machine")
            expect(results).to_contain_text(title)
            expect(results.locator("mark")).to_have_count(0)
        client.flushdb()


def test_search_indexes_and_their_queries(page: Page, cluster: LocalCluster) -> None:
    page.get_by_role("link", name="Search", exact=True).click()
    expect(page.get_by_text("This database has no index.")).to_be_visible()
    open_page(page, "search/4")
    results, books = page.locator(".results"), page.get_by_role("row").filter(has_text="book:*")
    page.get_by_role("link", name=HOSTILE).click()
    expect(results).to_contain_text("secret:1")
    expect(books).to_contain_text(re.compile(r"26\s*[\d.]+ kB\s*1\s*ready"))
    books.get_by_role("link").click()
    expect(page.get_by_role("row").filter(has_text="@v")).to_contain_text("ALGORITHM FLAT, DATA_TYPE INT8, DIM 2")
    expect(page.get_by_text("could not be indexed")).to_contain_text("book:wrong")
    results.get_by_role("button", name="Next").click()
    expect(results).to_contain_text("21 to 26 of 26 documents")
    search(page, "zoë | (machine @year:[2003 2003])")
    for text in ("2 documents", "Machines, part 3", f"{HOSTILE} {HOSTILE}", "éé …"):
        expect(results).to_contain_text(text)
    search(page, "@nothing:{a}")
    expect(results.get_by_role("alert")).to_contain_text("nothing")

    with cluster.nodes[0].redis(password=PASSWORD) as client:
        client.execute_command("ACL", "SETUSER", "reader", "on", ">word", "~book:*", "+@read", "+select")
        visit(page, cluster.nodes[0])
        page.get_by_label("Redis user").fill("reader")
        page.get_by_label("Password").fill("word")
        page.keyboard.press("Enter")
        expect(page.get_by_role("heading", name="Members")).to_be_visible()
        open_page(page, "search/4")
        page.get_by_role("link", name=HOSTILE).click()
        expect(page.get_by_role("alert")).to_contain_text("NOPERM")
        expect(books).to_contain_text("ready")
        client.execute_command("ACL", "DELUSER", "reader")


def test_a_value_that_is_too_large(page: Page, cluster: LocalCluster) -> None:
    """The session continues, on the leader and on followers."""
    with cluster.nodes[0].redis(password=PASSWORD, db=1) as client:
        client.rpush("large", bytes(1 << 20))
        for node in cluster.nodes:
            api = f"http://{node.metrics_address}/console/api"
            page.request.post(f"{api}/login", data={"user": "", "password": PASSWORD})
            for commands, expected in (
                ([["lrange", "large", "0", "-1"]] * 50, {"error": "the value has more than 8 MB"}),
                ([["llen", "large"]], [1]),
            ):
                assert page.request.post(f"{api}/redis", data={"database": 1, "commands": commands}).json() == expected
        client.delete("large")


def test_the_largest_keys(page: Page) -> None:
    open_page(page, "redis/large/0")
    page.get_by_role("button", name="Find the largest keys").click()
    expect(page.get_by_role("row").nth(1)).to_contain_text("list")
    expect(page.get_by_text("9 keys measured")).to_be_visible()


def test_items_of_a_table(page: Page) -> None:
    open_page(page, "dynamodb")
    page.get_by_role("link", name="orders").click()
    rows = page.locator("tbody tr")
    expect(rows).to_have_count(25)
    page.get_by_role("button", name="More items").click()
    expect(rows).to_have_count(30)
    page.get_by_placeholder("customer =").fill("c1")
    page.keyboard.press("Enter")
    expect(rows).to_have_count(10)
    page.get_by_placeholder("number =").fill("4")
    page.keyboard.press("Enter")
    expect(rows).to_have_count(1)
    expect(rows).to_contain_text(HOSTILE)


def test_the_clients_of_all_nodes(page: Page, cluster: LocalCluster) -> None:
    def all_nodes_answer(search: str) -> bool:
        page.get_by_label("Search clients").fill(search)
        page.keyboard.press("Enter")
        return "are unknown" not in page.get_by_text("those with the most memory first").inner_text()

    name = HOSTILE.replace(" ", "/")
    with cluster.nodes[1].redis(password=PASSWORD) as one, cluster.nodes[2].redis(password=PASSWORD) as other:
        one.client_setname(name)
        other.client_setname("shop")
        other.get("text")
        open_page(page, "clients")
        wait_until(partial(all_nodes_answer, ""))
        expect(page.get_by_role("row").filter(has_text=name)).to_contain_text("n2")
        wait_until(partial(all_nodes_answer, "SHOP"))
        expect(page.locator("tbody tr")).to_have_text([re.compile(r"127.*n3\s*shop\s*default.*second.*get.*B", re.S)])


def test_slow_commands_have_their_second(page: Page, cluster: LocalCluster) -> None:
    with cluster.nodes[0].redis(password=PASSWORD) as client:
        client.config_set("slowlog-log-slower-than", 0)
        client.get("text")
        client.config_set("slowlog-log-slower-than", 10_000)
    open_page(page, "slow-log")
    expect(page.locator("tbody td").first).to_have_text(re.compile(r"\d\d:\d\d:\d\d$"))


def test_the_pages_fit_on_a_phone(page: Page) -> None:
    page.set_viewport_size({"width": 360, "height": 740})
    for path in PAGES:
        open_page(page, path)
        expect(page.locator("main section:visible").first).to_be_visible()
        expect(page.get_by_text("Loading …")).to_have_count(0)
        assert page.evaluate("document.documentElement.scrollWidth") <= 360, path


HURRIED = """
import sys
from elastickv import cli
from elastickv.console import drills
command, drills.DRILL_SECONDS = drills.Drills._command, 3
drills.Drills._command = lambda *arguments: [*command(*arguments), "--duration=0", "--pause=50ms"]
sys.exit(cli.main())
"""
"""A node whose drill changes the leader after one second and after two, and lasts until it is ended."""


def drill_of(node: Node) -> Path:
    pattern = f"drill-*.draft/drill/{RUN}"
    wait_until(lambda: any(node.data_dir.glob(pattern)), "the drill runs")
    return next(node.data_dir.glob(pattern)).parent


@pytest.mark.slow
def test_a_drill(blank: Page, cluster: LocalCluster) -> None:
    """It transfers the leadership twice, and its report is shown by the console of each node."""
    page, node = blank, cluster.nodes[0]
    cluster.forks, cluster.executable = False, [sys.executable, "-c", HURRIED]
    node.restart()
    cluster.wait_until_ready()
    log_in(page, node)
    term = cluster.wait_for_leader().status()["term"]
    open_page(page, "reports")
    page.get_by_role("button", name="Start a drill").click()
    page.get_by_role("dialog").get_by_label("Your password").fill("wrong")
    page.get_by_role("button", name="Start", exact=True).click()
    expect(page.get_by_role("dialog")).to_contain_text("The password is wrong.")
    page.get_by_role("dialog").get_by_label("Your password").fill(PASSWORD)
    page.get_by_role("button", name="Start", exact=True).click()
    expect(page.get_by_role("status")).to_contain_text("A drill is running.")
    report = page.get_by_role("link", name="Drill from the console")
    drill = drill_of(node)
    wait_until(lambda: (drill / EVENTS).exists() and (drill / EVENTS).read_text().count("transferred to") == 2)
    append_event(drill, "stopped", END)
    expect(report).to_be_visible()
    assert cluster.wait_for_leader().status()["term"] >= term + 2
    log_in(page, cluster.nodes[2])
    open_page(page, "reports")
    report.click()
    expect(page.get_by_text("Linearizable").first).to_be_visible()


def test_failures(page: Page, cluster: LocalCluster) -> None:
    """This is the last test, because it kills nodes."""
    first, second, third = cluster.nodes
    leader = cluster.wait_for_leader()
    target = second if leader is not second else third
    open_page(page, "")
    row(page, target).get_by_role("button", name="Make leader").click()
    page.get_by_role("dialog").get_by_role("button", name="Make leader").click()
    expect(row(page, target).locator(".role.leader")).to_be_visible()
    assert cluster.wait_for_leader() is target

    target.kill()
    expect(page.get_by_role("heading", name="1 problem to solve")).to_be_visible()
    expect(page.get_by_text(f"elastickv.cluster.start --limit {target.id}")).to_be_visible()
    expect(row(page, target)).to_contain_text("no answer")
    expect(page.locator(".tile.problem b")).to_have_text(["2 of 3"])

    first.kill()
    other = third if target is second else second
    expect(page.get_by_text("This node does not answer.")).to_be_visible()
    page.get_by_role("alert").get_by_role("link", name=other.id).click()
    log_in(page, other)
    expect(page.get_by_text("There is no leader", exact=True)).to_be_visible()


def test_the_console_can_be_switched_off(make_cluster: ClusterFactory) -> None:
    (node,) = make_cluster(1, extra_flags=["--console=false"]).nodes
    assert node.http("/console/")[0] == 404
    assert node.http("/")[0] == 404
    assert node.http("/metrics")[0] == 200


def test_an_access_key_for_some_tables(blank: Page, make_cluster: ClusterFactory, tmp_path: Path) -> None:
    node = make_cluster(1, extra_flags=["--redisRequirePass", PASSWORD]).wait_for_leader()
    fill(node)
    (tmp_path / "secret").write_text(PASSWORD)
    flags = [f"--address={node.address}", f"--raftDataDir={node.data_dir}", f"--secretFile={tmp_path / 'secret'}"]
    for name in ("orders", "prices"):
        assert cli.main(["access-key", "set", name, f"--tables={name}", *flags]) == 0
    page = blank

    def use_key(name: str) -> None:
        page.get_by_label("Access key ID").fill(name)
        page.get_by_label("Secret access key").fill(PASSWORD)
        page.keyboard.press("Enter")

    log_in(page, node)
    open_page(page, "dynamodb")
    use_key("prices")
    page.get_by_label("Table name").fill("orders")
    page.keyboard.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("not authorized to perform: dynamodb:DescribeTable")
    page.get_by_role("button", name="Change the access key").click()
    use_key("orders")
    expect(page).to_have_url(re.compile("#/dynamodb$"))
    page.get_by_label("Table name").fill("orders")
    page.keyboard.press("Enter")
    expect(page.locator("tbody tr")).to_have_count(25)


def test_a_drill_on_a_hardened_node(blank: Page, make_cluster: ClusterFactory) -> None:
    """The node does not trust its own machine. In a container, it can only write to its data directory."""
    node = make_cluster(1, extra_flags=["--redisRequirePass", PASSWORD, "--grpcTrustMembers=false"]).wait_for_leader()
    page = blank
    log_in(page, node)
    open_page(page, "reports")
    page.get_by_role("button", name="Start a drill").click()
    page.get_by_role("dialog").get_by_label("Your password").fill(PASSWORD)
    page.get_by_role("button", name="Start", exact=True).click()
    running = page.get_by_text("A drill is running.")
    expect(running).to_be_visible()
    append_event(drill_of(node), "stopped", END)
    expect(page.get_by_role("link", name="Drill from the console")).to_be_visible()
    expect(page.get_by_role("button", name="Start a drill")).to_be_enabled()
    expect(running).to_have_count(0)
    assert not any(node.data_dir.glob("drill-*"))
