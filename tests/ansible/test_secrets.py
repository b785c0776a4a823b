"""Every secret of an inventory is either refused, or reaches the node unchanged. The node's own reader decides."""

import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest
from hypothesis import assume, example, given
from hypothesis import strategies as st

from elastickv.config import secret_files
from elastickv.grpc_api.access import ROLES
from tests.ansible.plugins import filters

flags, checks = filters("elastickv_flags"), filters("elastickv_variables")

PIECES = ["#", "#", "=", ":", ",", ";", "[", '"', "a", "b", "ä", "admin", "export", "aws_access_key_id", "password"]
SPACES = [" ", "\t", "\n", "\r", "\0", "\ufeff", "\u2028"]
ANY = st.characters(codec="utf-8")
TEXT = st.lists(st.sampled_from(PIECES * 3 + SPACES) | ANY, min_size=1, max_size=4).map("".join)


def problems(variables):
    return checks.value_problems(variables, "n1", [], {})


@contextmanager
def written(variables):
    assume(not problems(variables))
    with tempfile.TemporaryDirectory() as directory:
        [(path, text)] = flags.secrets(variables, directory)["files"].items()
        Path(path).write_bytes(text.encode())
        yield Path(path)


@given(TEXT, st.lists(TEXT, max_size=2))
@example("#new", ["#old", "# older", "#"])
def test_the_node_reads_the_passwords(current, previous):
    with written({"elastickv_redis_password": current, "elastickv_redis_previous_passwords": previous}) as file:
        assert secret_files.passwords(file)[0] == [current, *previous]
        assert {current, *previous} <= set(secret_files.passwords_to_try(file))


@given(TEXT)
@example("# token\n")
def test_the_node_reads_the_metrics_token(token):
    with written({"elastickv_metrics_token": token}) as file:
        assert secret_files.passwords(file, only_first=True)[0] == [token.strip()]


@given(st.dictionaries(TEXT, TEXT, min_size=1, max_size=2))
@example({"shop": "#secret\n", "a=b": "=="})
def test_the_node_reads_the_access_keys(keys):
    with written({"elastickv_dynamo_credentials": keys}) as file:
        assert secret_files.access_keys(file) == {key.strip(): (secret.strip(), "") for key, secret in keys.items()}


@given(st.dictionaries(TEXT, st.sampled_from([*ROLES, "Admin", "=read", "#"]), min_size=1, max_size=2))
@example({"dG9rZW4=": "read", "a#b": "write"})
def test_the_node_reads_the_grpc_tokens(tokens):
    with written({"elastickv_grpc_tokens": tokens}) as file:
        assert secret_files.tokens(file, ROLES) == {token.strip(): role.lower() for token, role in tokens.items()}


def test_unusual_secrets_that_the_node_can_read_are_accepted():
    variables = {
        "elastickv_redis_password": "# pä$$ w\"o'rd",
        "elastickv_redis_previous_passwords": ["#", "="],
        "elastickv_metrics_token": "#token\n",
        "elastickv_dynamo_credentials": {"shop": "#secret\n", "a=b": "=="},
        "elastickv_grpc_tokens": {f"{role}#=": role for role in ROLES},
    }
    assert problems(variables) == checks.secret_warnings(variables) == []


@pytest.mark.parametrize(
    ("name", "value", "cause"),
    [
        ("dynamo_credentials", {"#planted": "planted"}, "begins with #"),
        ("dynamo_credentials", {"planted:": "planted"}, "ends with"),
        ("dynamo_credentials", {"aws_access_key_id": "planted"}, "a setting of AWS"),
        ("dynamo_credentials", {"planted": "="}, 'the secret "="'),
        ("dynamo_credentials", {"planted": None}, "an empty key or secret"),
        ("grpc_tokens", {"#planted": "read"}, "begins with #"),
        ("grpc_tokens", {"admin": "planted"}, "write `token: role`"),
        ("grpc_tokens", {"planted too": "read"}, "with a space"),
        ("metrics_token", "planted\nplanted", "a line break"),
        ("redis_previous_passwords", ["planted", None], "is empty"),
        ("redis_previous_passwords", "planted,planted", "write a list"),
        ("redis_password", "\n", "is empty"),
        ("redis_password", None, "has no value"),
        ("redis_password", "planted\n", "use `printf %s`"),
        ("redis_password", 0o123, "put it in quotes"),
    ],
)
def test_a_secret_that_would_be_misread_is_refused_and_not_shown(name, value, cause):
    [problem] = problems({"elastickv_redis_password": "planted", f"elastickv_{name}": value})
    assert f"elastickv_{name}" in problem
    assert cause in problem
    assert "planted" not in problem


@pytest.mark.parametrize(
    ("name", "value", "cause"),
    [
        ("backup_password", "planted\n", "ends with a line break"),
        ("backup_password", 0o1234567, "put it in quotes"),
        ("backup_previous_password", True, "put it in quotes"),
        ("backup_repository", "rest:https://me:planted@backups.example/\n", "ends with a line break"),
        ("backup_environment", {"AWS_SECRET_ACCESS_KEY": 0o1234567, "GOMAXPROCS": 2}, "AWS_SECRET_ACCESS_KEY in"),
        ("backup_environment", {"AWS_ACCESS_KEY_ID": None, "B2_ACCOUNT_KEY": "planted\n"}, "has no value"),
        ("redis_previous_passwords", ["planted", 0o1234567], "put it in quotes"),
        ("dynamo_credentials", {"planted": 0o1234567}, "put it in quotes"),
        ("grpc_tokens", {0o1234567: "read"}, "put it in quotes"),
        ("metrics_token", 0o1234567, "put it in quotes"),
        ("metrics_token", False, "put it in quotes"),
        ("monitoring_receiver", {"email_configs": [{"auth_password": "planted\n", "require_tls": True}]}, "line break"),
    ],
)
def test_a_doubtful_secret_that_earlier_releases_accepted_gets_a_warning(name, value, cause):
    variables = {"elastickv_redis_password": "planted", f"elastickv_{name}": value}
    [warning] = checks.secret_warnings(variables)
    assert (f"elastickv_{name} " in warning, cause in warning) == (True, True)
    assert ("planted" in warning, "342391" in warning, problems(variables)) == (False, False, [])
    assert warning in filters("elastickv_inventory").static_warnings(["n1"], {"n1": variables})


def test_former_secrets_are_read_with_and_without_tabs():
    """Earlier releases wrote no tabs."""
    before = {"/s/redis-password": "#kept\n\t#gone\t\nold\n", "/s/dynamo-credentials": "a 1\nb 2\n", "/s": ""}
    variables = {"elastickv_redis_password": "#kept", "elastickv_dynamo_credentials": {"a": 1, "b": "#3"}}
    former = flags.former_secrets(before, flags.secrets(variables, "/s")["files"])
    assert former == {"passwords": ["#gone", "old"], "access_keys": {"b": "2"}}


def test_one_previous_password_may_be_text():
    found = flags.secrets({"elastickv_redis_password": "new", "elastickv_redis_previous_passwords": "old-one"}, "/s")
    assert (found["passwords"], found["passwords_oldest_first"]) == (["new", "old-one"], "old-one\nnew\n")
