"""Rules of ACL SETUSER, how they are shown, and how users are stored."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from elastickv.redis_api.acl.permissions import DenialReason, denial
from elastickv.redis_api.acl.rules import RuleError, UnmatchedParenthesis, User, hash_password, merge_selectors
from elastickv.redis_api.acl.users import Users, hash_passwords
from elastickv.redis_api.commands import COMMANDS
from tests.kit.fakes.store import FakeStore


def user(*words: str) -> User:
    return User(b"u").changed(merge_selectors([word.encode() for word in words]))


def reason(user: User, line: str) -> DenialReason | None:
    argv = [word.encode() for word in line.split()]
    command = COMMANDS[argv[0].decode()]
    if command.subcommands:
        command = command.subcommands[argv[1].decode()]
    found = denial(user, command, argv, 0, 16)
    return None if found is None else found.denied


@pytest.mark.parametrize(
    ("rules", "described"),
    [
        ("", "off sanitize-payload resetchannels -@all"),
        ("on nopass allkeys allchannels +@all", "on nopass sanitize-payload ~* &* +@all"),
        ("+@all -get -config|get", "off sanitize-payload resetchannels +@all -get -config|get"),
        ("+config|get +config|set -config", "off sanitize-payload resetchannels -@all -config"),
        ("+get +@read +get", "off sanitize-payload resetchannels -@all +@read +get"),
        ("%R~a* %W~a* %RW~b ~c", "off sanitize-payload ~a* ~b ~c resetchannels -@all"),
        ("skip-sanitize-payload &x", "off skip-sanitize-payload resetchannels &x -@all"),
        ("+select|0 +select|1 +select", "off sanitize-payload resetchannels -@all +select"),
        (
            "(+get ~a) (%W~b +set)",
            "off sanitize-payload resetchannels -@all (~a resetchannels -@all +get) (%W~b resetchannels -@all +set)",
        ),
        ("(+get ~a) clearselectors", "off sanitize-payload resetchannels -@all"),
        ("on nopass +@all ~x reset", "off sanitize-payload resetchannels -@all"),
        ("+@all nocommands +@fast", "off sanitize-payload resetchannels -@all +@fast"),
    ],
)
def test_descriptions(rules: str, described: str) -> None:
    assert user(*rules.split()).describe() == f"user u {described}".encode()


@pytest.mark.parametrize(
    ("rules", "reason"),
    [
        ("+nope", b"Unknown command or category name in ACL"),
        ("-nope", b"Unknown command or category name in ACL"),
        ("+@nope", b"Unknown command or category name in ACL"),
        ("+config|nope", b"Unknown command or category name in ACL"),
        ("+get|", b"Syntax error"),
        ("foo", b"Syntax error"),
        ("%~a", b"Syntax error"),
        ("%RR~a", b"Syntax error"),
        ("%X~a", b"Syntax error"),
        ("%Ra", b"Syntax error"),
        ("#1234", b"The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"),
        ("<x", b"The password you are trying to remove from the user does not exist"),
        ("+config|get|x", b"Allowing first-arg of a subcommand is not supported"),
        ("(on)", b"Syntax error"),
    ],
)
def test_refusals(rules: str, reason: bytes) -> None:
    with pytest.raises(RuleError) as caught:
        user(*rules.split())
    assert (caught.value.word, caught.value.reason) == (rules.encode(), reason)


def test_a_missing_parenthesis() -> None:
    with pytest.raises(UnmatchedParenthesis):
        user("on", "(+get", "~a")


def test_passwords() -> None:
    one = user("on", ">a", ">b", ">a", "#" + "0" * 64)
    assert one.passwords == (hash_password(b"a"), hash_password(b"b"), b"0" * 64)
    assert one.accepts_password(b"b")
    assert not one.accepts_password(b"c")
    assert not one.changed([b"<b"]).accepts_password(b"b")
    assert not one.changed([b"off"]).accepts_password(b"b")
    assert one.changed([b"nopass"]).accepts_password(b"whatever")
    assert not one.changed([b"nopass", b"resetpass"]).accepts_password(b"a")


def test_what_is_allowed() -> None:
    one = user("+@all", "-@dangerous", "%R~in*", "~both*", "&news*", "(+del ~tmp*)", "(+flushall)")
    assert reason(one, "get in1") is None
    assert reason(one, "set in1 x") is DenialReason.KEY
    assert reason(one, "set both1 x") is None
    assert reason(one, "rename both1 in1") is DenialReason.KEY
    assert reason(one, "exists in1") is None
    assert reason(one, "del tmp1") is None
    assert reason(one, "del other") is DenialReason.KEY
    assert reason(one, "keys *") is DenialReason.COMMAND
    assert reason(one, "flushall") is None
    assert reason(one, "publish news1 x") is None
    assert reason(one, "publish other x") is DenialReason.CHANNEL
    assert reason(one, "subscribe news1 other") is DenialReason.CHANNEL
    assert reason(one, "psubscribe news*") is None
    assert reason(one, "psubscribe news1*") is DenialReason.CHANNEL
    assert reason(one, "unsubscribe other") is None
    assert reason(user("+select|0"), "select 0") is None
    assert reason(user("+select|0"), "select 1") is DenialReason.COMMAND
    assert reason(user(), "auth x") is None
    assert reason(user("+config|get"), "config get x") is None
    assert reason(user("+config|get"), "config set x y") is DenialReason.COMMAND


PATTERNS = st.binary(min_size=1, max_size=12).filter(
    lambda text: text != b"*" and not set(text) & set(b" \t\n\v\f\r\0")  # nothing may follow a pattern of *
)


@given(
    keys=st.lists(PATTERNS, max_size=3),
    channels=st.lists(PATTERNS, max_size=3),
    inner=st.lists(PATTERNS.filter(lambda text: not set(text) & set(b"\"'\\()")), max_size=2),
    words=st.lists(
        st.sampled_from([b"+@all", b"-get", b"+@read", b"+select|0", b"on", b"nopass", b">pw", b"~*"]), max_size=4
    ),
)
def test_the_record_restores_every_user(
    keys: list[bytes], channels: list[bytes], inner: list[bytes], words: list[bytes]
) -> None:
    store = FakeStore()
    users = Users(store, b"")
    rules = [*(b"~" + one for one in keys), *(b"&" + one for one in channels), *words]
    rules += [b"(+get ~%b)" % one for one in inner]
    made = User(b"someone").changed(rules)
    users.put(made)
    store.settle()
    follower = FakeStore()
    follower.serving = False
    follower.engine.data = store.engine.data
    again = Users(follower, b"").get(b"someone")
    assert again is not None
    assert again.describe() == made.describe()
    assert again == made


def test_a_change_that_was_dropped_has_no_effect() -> None:
    store = FakeStore()
    users = Users(store, b"")
    users.put(User(b"x").changed([b"on"]))
    assert users.get(b"x") is not None
    store.view.forming.puts.clear()
    users.reload()
    assert users.get(b"x") is None


def test_the_password_of_the_flag_applies_before_and_after_it_is_recorded() -> None:
    store = FakeStore()
    Users(store, b"").put(User(b"x"))
    store.settle()
    users = Users(store, b"flag")
    assert users.default.accepts_password(b"flag")
    assert not users.default.needs_no_password
    users.require_passwords(users.pending_passwords, "n1")
    store.settle()
    users.passwords_sent(users.pending_passwords)
    assert users.default.accepts_password(b"flag")
    assert Users(store, b"").default.accepts_password(b"flag"), "and so do nodes without the flag"
    users.put(users.default.changed([b"resetpass", b">later"]))
    assert users.default.accepts_password(b"later")
    assert not users.default.accepts_password(b"flag")


def test_a_changed_password_does_not_return_after_a_restart(caplog: pytest.LogCaptureFixture) -> None:
    store = FakeStore()

    def start(flag: bytes) -> Users:
        users = Users(store, flag)
        users.reload()
        users.require_passwords(users.pending_passwords, "n1")
        store.settle()
        users.passwords_sent(users.pending_passwords)
        return users

    users = start(b"leaked")
    users.put(users.default.changed([b"resetpass", b">changed"]))
    store.settle()
    users = start(b"leaked")
    assert users.default.accepts_password(b"changed")
    assert not users.default.accepts_password(b"leaked")
    assert "is not valid any more" in caplog.text
    assert start(b"another").default.accepts_password(b"another"), "a flag that was changed counts"
    users = start(b"another")
    users.put(users.default.changed([b"nopass"]))
    store.settle()
    assert not start(b"another").default.needs_no_password, "a password that was only taken away is required again"


def test_a_flag_that_changes_nothing_writes_nothing() -> None:
    store = FakeStore()
    users = Users(store, b"flag")
    users.require_passwords(users.pending_passwords, "n1")
    assert store.view.forming.puts
    store.settle()
    users.require_passwords(users.pending_passwords, "n1")
    assert not store.view.forming.puts


def test_all_passwords_of_the_flag_are_valid_and_others_are_not() -> None:
    store = FakeStore()
    users = Users(store, b"old")
    users.require_passwords(users.pending_passwords, "n1")
    users.require_passwords(hash_passwords(b"new\nold"), "n1")
    assert [users.default.accepts_password(one) for one in (b"new", b"old", b"new\nold")] == [True, True, False]
    users.require_passwords(hash_passwords(b"new"), "n1")
    assert [users.default.accepts_password(one) for one in (b"new", b"old")] == [True, False]


def test_a_node_that_still_has_an_old_file_changes_nothing(caplog: pytest.LogCaptureFixture) -> None:
    store = FakeStore()
    users = Users(store, b"")
    old, new = hash_passwords(b"old"), hash_passwords(b"new")
    for node in ("n1", "n2"):
        users.require_passwords(old, node)
    users.require_passwords(new, "n1")
    store.settle()
    users = Users(store, b"")
    users.reload()
    users.require_passwords(old, "n2")  # it was down when its file should have been changed
    assert not users.default.accepts_password(b"old")
    assert "a password in --redisRequirePass of n2 is not valid any more" in caplog.text
    users.require_passwords(old, "n3")  # it has just been added, with a copy of the old file
    assert not users.default.accepts_password(b"old")
    users.require_passwords(new, "n2")
    users.require_passwords(old, "n1")  # the operator has put the old password back
    assert users.default.accepts_password(b"old")


def test_a_revoked_password_is_not_accepted_before_the_node_has_found_the_leader() -> None:
    store = FakeStore()
    users = Users(store, b"")
    users.put(users.default.changed([b">changed"]))
    store.settle()
    users = Users(store, b"leaked")
    users.reload()
    assert not users.default.accepts_password(b"leaked")
    assert users.default.accepts_password(b"changed")
