"""The record with the access keys of the DynamoDB API."""

from typing import Any

import orjson
import pytest

from elastickv.errors import KvError
from elastickv.metadata import access_keys
from elastickv.metadata.access_keys import RECORD, AccessKey, Change, Permission, change, decode, delete, read
from tests.kit.fakes.view import FakeView


def set_key(view: FakeView, key_id: str, **options: Any) -> Change:
    return view.run(lambda view: change(view, key_id, **options))


def test_what_is_not_given_stays_as_it_is() -> None:
    view = FakeView()
    created = set_key(view, "shop", tables=["b", "a-*", "b"])
    assert (created.before, created.first) == (None, True)
    assert created.after == AccessKey("shop", created.after.secret, Permission.READ, ("a-*", "b"), True)
    assert len(created.after.secret) == 40
    changed = set_key(view, "shop", permission="write")
    assert changed.before == created.after
    assert changed.after == AccessKey("shop", created.after.secret, Permission.WRITE, ("a-*", "b"), True)
    assert not set_key(view, "shop", enabled=False, secret="other").after.enabled
    assert view.run(read) == {"shop": AccessKey("shop", "other", Permission.WRITE, ("a-*", "b"), False)}
    again = set_key(view, "shop", secret="other", tables=["b", "a-*"])
    assert again.before == again.after
    assert set_key(view, "shop", tables=["a", "*"]).after.tables == ("*",)


def test_two_new_keys_have_different_secrets() -> None:
    view = FakeView()
    assert set_key(view, "a").after.secret != set_key(view, "b").after.secret


def test_a_dry_run_changes_nothing() -> None:
    view = FakeView()
    assert set_key(view, "shop", dry_run=True).first
    assert view.run(lambda view: view.get(RECORD)) is None
    created = set_key(view, "shop").after
    assert view.run(lambda view: delete(view, "shop", dry_run=True)) == created
    assert set_key(view, "shop", permission="admin", dry_run=True).after.permission is Permission.ADMIN
    assert view.run(read) == {"shop": created}


def test_the_record_remains_after_the_last_key_was_deleted() -> None:
    """Otherwise all requests would be accepted again."""
    view = FakeView()
    created = set_key(view, "shop").after
    assert view.run(lambda view: delete(view, "shop")) == created
    assert view.run(lambda view: delete(view, "shop")) is None
    assert view.run(lambda view: view.get(RECORD)) is not None
    assert view.run(read) == {}
    assert not set_key(view, "other").first


@pytest.mark.parametrize(
    ("key_id", "options", "message"),
    [
        ("", {}, "the access key ID ''"),
        ("a b", {}, "the access key ID 'a b'"),
        ("a/b", {}, "the access key ID"),
        ("a" * 129, {}, "the access key ID"),
        ("a", {"secret": "with space"}, "the secret: it has 1 to 128 characters"),
        ("a", {"secret": "ä"}, "the secret"),
        ("a", {"permission": "all"}, "the permission 'all': it is read, write, admin"),
        ("a", {"tables": ["a/b"]}, "the table 'a/b'"),
        ("a", {"tables": [""]}, "the table ''"),
        ("a", {"tables": ["t"] * 101}, "101 tables"),
    ],
)
def test_invalid_keys(key_id: str, options: dict[str, Any], message: str) -> None:
    view = FakeView()
    with pytest.raises(KvError, match="invalid ") as caught:
        set_key(view, key_id, **options)
    assert message in caught.value.message
    assert "with space" not in caught.value.message
    assert view.run(lambda view: view.get(RECORD)) is None


def test_the_number_of_keys_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(access_keys, "MAX_KEYS", 2)
    view = FakeView()
    for key_id in ("a", "b"):
        set_key(view, key_id)
    with pytest.raises(KvError, match="there are 2, which is the limit"):
        set_key(view, "c")
    set_key(view, "b", permission="write")


@pytest.mark.parametrize(
    ("tables", "permitted", "refused"),
    [
        (("*",), ["shop", "*"], ["arn:aws:dynamodb:us-east-1:1:table/shop"]),
        (("shop",), ["shop"], ["shop2", "Shop", "ashop", "", "*"]),
        (("shop-*", "prices"), ["shop-", "shop-orders", "prices"], ["shop", "prices2", "*"]),
        (("a*",), ["a", "abc"], ["ba", "*", "arn:aws:dynamodb:us-east-1:1:table/shop"]),
        (("a.b",), ["a.b"], ["axb"]),
        (("*-test",), ["x-test"], ["x-test2", "*"]),
    ],
)
def test_patterns_of_tables(tables: tuple[str, ...], permitted: list[str], refused: list[str]) -> None:
    key = AccessKey("a", "s", Permission.WRITE, tables)
    for permission, allowed in ((Permission.READ, True), (Permission.WRITE, True), (Permission.ADMIN, False)):
        assert [one for one in permitted + refused if key.permits(permission, one)] == (permitted if allowed else [])


def test_a_later_release_may_add_to_the_record() -> None:
    key = {"secret": "s", "permission": "read", "tables": ["*"], "enabled": True, "new": 1}
    record = orjson.dumps({"keys": {"a": key, "b": {**key, "permission": "new"}}, "new": 1})
    found = decode(record)
    assert found["a"] == AccessKey("a", "s")
    assert not found["b"].enabled, "its permission is unknown, so it must not be accepted"


def test_a_secret_is_not_shown() -> None:
    view = FakeView()
    assert "hidden" not in repr(set_key(view, "a", secret="hidden"))
    assert "hidden" not in repr(view.run(read))
