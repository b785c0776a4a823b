"""No mistake with a secret shows the secret, or a part of it."""

import os
import re
import signal
import socket

import pytest

from elastickv import cli
from elastickv.config import FLAGS, flags_of
from elastickv.config.redaction import SECRET_FLAGS, secrets_in
from elastickv.tools.migration.source import Tls
from elastickv.tools.other_server import server_at
from tests.kit.forks import elastickv

HEAD, TAIL = "Kq7zwxv", "Jy9qpbm"
SECRETS = [f"{HEAD}{between}{TAIL}" for between in ("", " ", " -", "/", "#", "?", "@", ":", "=", '"', "[", ",", "\n")]


def check(shown, case):
    assert not re.search(f"{HEAD[:4]}|{HEAD[3:]}|{TAIL[:4]}|{TAIL[3:]}|Traceback", shown, re.IGNORECASE), (case, shown)


@pytest.fixture
def closed():
    """An address that refuses connections."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{bound.getsockname()[1]}"


@pytest.fixture
def fails(capsys, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)}

    def run(*words):
        code = cli.main(words)
        shown = "".join(capsys.readouterr())
        assert code, (words, shown)
        check(shown, words)
        return shown

    yield run
    for number, handler in handlers.items():
        signal.signal(number, handler)


def test_the_process_list_knows_all_flags_with_a_secret():
    tools = [subcommand.load() for name, subcommand in cli.SUBCOMMANDS.items() if name != "serve"]
    flags = [flag for tool in tools for action in tool.actions.values() for flag in flags_of(action.settings)]
    assert {flag.name for flag in [*FLAGS.values(), *flags] if flag.secret} == set(SECRET_FLAGS)
    harmless = ["--redisRequirePassFile", "/a:b@c", "--address=http://host:1", "s3:https://host:9000/bucket", "--zone"]
    assert list(secrets_in(harmless)) == []


@pytest.mark.parametrize("name", SECRET_FLAGS)
def test_mistakes_in_the_command_line_of_a_node(fails, name):
    for secret in SECRETS:
        for words in (
            [f"--{name[:-1]}", secret],
            [f"--{name.lower()}={secret}"],
            [f"--{name} {secret}"],
            [f"--{name}:{secret}"],
            [f"--{name}{secret}"],
            [f"---{name}={secret}"],
            [f"{name}={secret}"],
            ["serve", f"\N{EN DASH}{name}={secret}"],
            ["serve", f"\N{EN DASH}{name}", secret],
            [f"--{name}=", secret],
            [f"--{name}", *secret.split(), TAIL],
            ["--raftId", f"--{name}", secret],  # the shell has dropped an empty variable
            ["--raftId", f"--{name}={secret}"],
            ["--address", f"--{name}={secret}"],
            ["status", f"--{name}", secret],
        ):
            fails(*words, "--dryRun")


def test_the_place_of_a_hidden_argument_is_named(fails):
    assert "after --metricsToken, which is not shown" in fails("--metricsToken", HEAD, TAIL)
    assert "--raftid (did you mean --raftId?)" in fails("--metricsToken", HEAD, "--raftid", "n1")
    assert "unexpected argument" in fails("access-key", "set", "shop", HEAD)


@pytest.mark.parametrize("name", SECRET_FLAGS)
@pytest.mark.parametrize(
    ("suffix", "texts"),
    [
        ("yml", ["N: *S", "N: !S", "N: !S!x", "N: &S: a: b", "N: [S]", "N: 'S", "N:S", "{N: S}", "raftId: {N: S}"]),
        ("yml", ["raftId: n1\n  N S", "raftId: n1\nN=S: x", "S", "S: admin", "N: x\nS: y"]),
        ("toml", ["N = S", 'N = "S', 'N = ["S"]', '[raftId]\nN = "S"']),
        ("json", ['{"N": S}', '{"N": ["S"]}', '{"N S": 1}', '"S"']),
        ("conf", ["N = #S", "NS x", "S", "S admin", "N = x\nS y", "raftId = n1 N = S", "requirepass S"]),
    ],
)
def test_mistakes_in_a_configuration_file(fails, tmp_path, name, suffix, texts):
    file = tmp_path / f"node.{suffix}"
    for text in texts:
        for secret in SECRETS:
            file.write_text(re.sub("[NS]", _filling(name, secret), text))
            fails("--config", str(file), "--electionTimeout=1ms", "--dryRun")


def _filling(name, secret):
    return lambda found: name if found[0] == "N" else secret


def test_a_url_with_a_password_in_any_place(fails, closed):
    for secret in SECRETS:
        for url in (f"redis://user:{secret}@{closed}", f"redis://{secret}@{closed}", f"redis:/:{secret}@{closed}"):
            fails(url)
            fails("member", url)
            fails("inspect", url)
            fails("--redisAddress", url, "--dryRun")
            fails("status", "--address", url)
            fails("import", "dump.rdb", "--redisAddress", url)
        for url in (f"user:{secret}@{closed}", f"http://:{secret}@{closed}", f"redis://localhost:{secret}"):
            if "@" in secret and not url.endswith(closed):
                continue  # its end is a host name
            fails("compare", *url.split(" "), "--redisAddress", closed)
            fails("compare", url, "--redisAddress", closed)
        for tool in ("import", "compare"):
            fails(tool, f"redis://localhost:{secret}@{closed}", "--redisAddress", closed)


@pytest.mark.parametrize("password", [f"{HEAD}/w=", f"{HEAD}#", f"{HEAD}?x", f"[{HEAD}", f"1/{HEAD}", f"/{HEAD}"])
@pytest.mark.parametrize(("tool", "flag"), [("import", "--sourcePassFile"), ("compare", "--targetPassFile")])
def test_a_password_with_the_characters_of_a_url_gets_the_remedy(fails, closed, tool, flag, password):
    shown = fails(tool, f"redis://localhost:{password}@{closed}", "--redisAddress", closed)
    assert flag in shown
    assert "%2F" in shown


def test_the_remedy_works():
    server = server_at("redis://ann:a%2F%3F%23%5B%5D b@c@[::1]:7", "source", None, Tls(None, None, None))
    assert server.client.get_connection_kwargs()["password"] == "a/?#[] b@c"


def test_the_path_of_a_missing_file_is_shown_if_it_is_a_path(fails, tmp_path):
    assert str(tmp_path / "no/file") in fails("compare", "redis://localhost", f"--targetPassFile={tmp_path}/no/file")


def files_with_secrets(closed, directory):
    node = ["--address", closed, "--raftDataDir", directory]
    node += [f"--{api}Address=127.0.0.1:0" for api in ("redis", "dynamo", "metrics")]
    for name in ("redisRequirePassFile", "metricsTokenFile", "grpcTokensFile", "dynamoCredentialsFile"):
        yield [*node, f"--{name}"]
    yield [*node, "--tls=require", "--tlsCaFile=/dev/null", "--tlsCertFile=/dev/null", "--tlsKeyFile"]
    yield [*node, "--tlsKeyFile"]
    yield ["status", "--address", closed, "--tlsCaFile=/dev/null", "--tlsCertFile=/dev/null", "--tlsKeyFile"]
    yield ["access-key", "set", "shop", "--address", closed, "--secretFile"]
    yield ["export", directory / "file", "--redisAddress", closed, "--redisRequirePassFile"]
    for tool, role in (("import", "source"), ("compare", "target")):
        yield [tool, f"redis://{closed}", f"--{role}PassFile"]
        yield [tool, f"rediss://{closed}", f"--{role}TlsCertFile=/dev/null", f"--{role}TlsKeyFile"]


def test_a_secret_instead_of_the_path_of_its_file(closed, tmp_path):
    for words in files_with_secrets(closed, tmp_path):
        done = elastickv(*words, f"{HEAD}/{TAIL}")
        assert "***" in done.stderr, (words, done.stderr)
        assert done.returncode
        check(done.stdout + done.stderr, words)


@pytest.mark.parametrize(
    ("location", "variables"),
    [
        ("s3:http://localhost:S@A/bucket", {}),
        ("s3:http://localhost:1/S@A/bucket", {}),
        ("s3:http://A/bucket?X-Amz-Security-Token=S", {}),
        ("https://localhost:S@A/bucket", {}),
        ("s3://bucket", {"AWS_ENDPOINT_URL": "http://localhost:S@A"}),
        ("s3:http://A/bucket", {"http_proxy": "http://localhost:S@A"}),
        ("s3:http://A/bucket", {"AWS_SESSION_TOKEN": "S\nS"}),
        ("s3:http://A/bucket", {"ELASTICKV_ARCHIVE_PASSWORD": "", "ELASTICKV_ARCHIVE_PASSWORD_FILE": "S"}),
    ],
)
def test_mistakes_with_object_storage(fails, monkeypatch, closed, location, variables):
    def filled(text):
        return re.sub(r"\b[SA]\b", lambda found: f"{HEAD}#/{TAIL}" if found[0] == "S" else closed, text)

    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    monkeypatch.setattr("botocore.endpoint.time.sleep", lambda _: None)
    usual = {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": HEAD, "ELASTICKV_ARCHIVE_PASSWORD": TAIL}
    for name, value in (usual | variables).items():
        monkeypatch.setenv(name, filled(value))
    fails("restore", filled(location), "--raftId=n1")
