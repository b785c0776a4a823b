"""The site that `make docs` builds has all pages, needs no other host, and its search finds them."""

import html
import re
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import unquote, urlsplit

import pytest
from playwright.sync_api import expect

from tests.docs.pages import blocks, pages, spans, tokens
from tests.docs.website import build_site
from tests.kit.browser import TIMEOUT_MS, browser_tab

pytestmark = pytest.mark.e2e


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    return build_site(tmp_path_factory.mktemp("site"))


def built(site, page):
    return site / re.sub(r"README\.html$", "index.html", page.removesuffix(".md") + ".html")


def test_links_lead_to_files_and_nothing_is_loaded_from_other_hosts(site):
    broken = []
    for page in pages():
        file = built(site, page)
        for tag, link in re.findall(r'<(\w+) [^>]*?(?:href|src)="([^"]+)"', file.read_text(encoding="utf-8")):
            parts = urlsplit(html.unescape(link))
            if (tag != "a") if parts.netloc else not (file.parent / unquote(parts.path)).exists():
                broken.append((page, link))
    assert broken == []


def test_the_site_shows_the_same_tables_lists_and_code_as_github(site):
    """Its Markdown is stricter: a list needs an empty line before it, and four spaces before what is inside an item."""
    different = {}
    for page in pages():
        article = built(site, page).read_text(encoding="utf-8").partition("<article")[2].partition("</article>")[0]
        for tag in ("tr", "li", "ol"):
            expected = sum(token.tag == tag and token.nesting == 1 for token in tokens(page))
            if len(re.findall(f"<{tag}[ >]", article)) != expected:
                different[page] = f"the number of <{tag}>"
        shown = [html.unescape(re.sub("<[^>]*>", "", each)) for each in re.findall(r"(?s)<code>(.*?)</code>", article)]
        missing = {" ".join(each.split()) for each in spans(page) + blocks(page)} - {
            " ".join(each.split()) for each in shown
        }
        if missing:
            different[page] = missing
    assert different == {}


def test_the_search_leads_to_a_page(site):
    with (
        ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=site)) as server,
        browser_tab() as page,
    ):
        threading.Thread(target=server.serve_forever).start()
        try:
            origin, foreign = f"http://127.0.0.1:{server.server_port}/", []
            page.route(
                lambda url: not url.startswith(origin), lambda route: (foreign.append(route.request.url), route.abort())
            )
            page.goto(origin)
            page.get_by_role("button", name="Search").first.click()
            page.get_by_placeholder("Search").fill("GLIDE")
            page.locator("a[href*='h=GLIDE']").filter(has_text="Clients that need the leader").click()
            expect(page).to_have_url(
                re.compile(r"docs/clients\.html.*#clients-that-need-the-leader"), timeout=TIMEOUT_MS
            )
            assert foreign == []
        finally:
            server.shutdown()
