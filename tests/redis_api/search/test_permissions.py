"""A user may use an index only with the permissions for all keys that it can have."""

import pytest

from tests.kit.clients.searching import SearchClient


def logged_in(rules):
    client = SearchClient.alone()
    client.do(
        "FT.CREATE index PREFIX 2 shop:a: shop:b: SCHEMA tag TAG", "HSET shop:a:1 tag red", "FT.ALIASADD live index"
    )
    client.run("ACL", "SETUSER", "user", "on", "nopass", *rules.split("  "))
    client.do("AUTH user any")
    return client


@pytest.mark.parametrize("keys", ["~*", "~shop:*", "%R~shop:a:*  %R~shop:b*", "~shop:[ab]:*", "~s?op*"])
def test_patterns_that_cover_the_prefixes_allow_searches(keys):
    assert logged_in(f"+@search  {keys}").keys(index="live") == "shop:a:1"


@pytest.mark.parametrize(
    "rules",
    [
        "+@search  ~shop:a:*",
        "+@search  ~shop:a:1*  ~shop:b:*",
        "+@search  ~shop:?:",
        "+@search  ~*:",
        "+@search  %W~shop:*",
        "+@search  ~shop:a:*  (+@search ~shop:b:*)",
        "+@search  (+get ~*)",
    ],
)
@pytest.mark.parametrize("command", ["FT.SEARCH live *", "FT.INFO index", "FT.AGGREGATE index *"])
def test_other_patterns_do_not(rules, command):
    client = logged_in(rules)
    assert client.refusal(command).startswith("NOPERM User user has no permissions to access the 'shop:")
    assert len(client.state.audit.entries) == 1


def test_an_escaped_star_covers_no_longer_key():
    client = logged_in(r"+@all  ~a\*  ~b*")
    assert client.refusal("FT.CREATE second PREFIX 1 a* SCHEMA tag TAG").startswith("NOPERM")
    assert client.refusal("FT.CREATE second SCHEMA tag TAG").startswith("NOPERM")
    assert client.do("FT.CREATE second PREFIX 1 b SCHEMA tag TAG") == b"OK"


@pytest.mark.parametrize(
    "command",
    ["FT.DROPINDEX index DD", "FT.ALTER index SCHEMA ADD n NUMERIC", "FT.ALIASDEL live", "FT.ALIASADD a index"],
)
def test_changing_an_index_needs_the_permission_to_write_its_keys(command):
    assert logged_in("+@all  %R~*").refusal(command).startswith("NOPERM")
    assert logged_in("+@all  ~shop:*").do(command) == b"OK"


def test_an_alias_cannot_be_taken_from_an_index_of_other_keys():
    client = logged_in("+@all  ~own:*")
    client.do("FT.CREATE own PREFIX 1 own: SCHEMA tag TAG")
    assert client.refusal("FT.ALIASUPDATE live own").startswith("NOPERM")


@pytest.mark.parametrize(
    "command",
    [
        "FT.TAGVALS live tag",
        "FT.SPELLCHECK live x",
        "FT.SYNDUMP live",
        "FT.SYNUPDATE live g x",
        "FT.EXPLAIN live x",
        "FT.PROFILE live SEARCH QUERY x",
        "FT.HYBRID live SEARCH x VSIM @v $v",
    ],
)
def test_each_command_on_an_index_checks_its_prefixes(command):
    assert logged_in("+@search  ~shop:a:*").refusal(command).startswith("NOPERM")


def test_the_defaults_of_all_users_need_the_permission_for_config_set():
    assert "'config|set'" in logged_in("+@search  ~*").refusal("FT.CONFIG SET TIMEOUT 1")
    assert logged_in("+@search  +config|set").do("FT.CONFIG SET TIMEOUT 1") == b"OK"
