"""Installs the files in dist/ and the last commit outside the checkout, as docs/install.md says. `make installation`
makes the release first."""

import json
import os
import re
import subprocess
import sys
import tomllib

import boto3
import pytest
import yaml
from packaging.utils import canonicalize_name

from elastickv import __version__
from tests.ansible.plugins import PROJECT, load
from tests.kit.clients.programs import ask, redis_cli
from tests.kit.clusters.local_cluster import LocalCluster
from tests.kit.lock_files import pins
from tests.kit.tools import program, start_docker

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1200)]

NETWORK = f"127.{200 + os.getpid() % 50}.11."
GIT_URL = f"git+{PROJECT.as_uri()}"
FILES = {
    "compiled 3.11": f"elastickv-{__version__}-cp311-cp311-*manylinux*.whl",
    "compiled 3.13": f"elastickv-{__version__}-cp313-cp313-*manylinux*.whl",
    "pure": f"elastickv-{__version__}-py3-none-any.whl",
    "sdist": f"elastickv-{__version__}.tar.gz",
    "image": f"elastickv-{__version__}-a??64.tar.gz",
    "materials": f"elastickv-{__version__}-a??64.cdx.json",
    "collection": f"elastickv-cluster-{__version__}.tar.gz",
}
PYTHONS = {"oldest": "3.11", "of the image": "3.13", "newest": "3.14"}
"""The newest Python is the last one for which all dependencies have wheels."""

conda_forge = load(PROJECT / "images" / "conda_forge.py", "tests_conda_forge")


def released(kind):
    found = list((PROJECT / "dist").glob(FILES[kind]))
    assert len(found) == 1, f"dist/ must have one {FILES[kind]}; run: make release"
    return found[0]


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Return a function that runs a command in an empty directory, where nothing leads to the checkout."""
    for name in [name for name in os.environ if name.startswith(("ANSIBLE_", "PYTHON", "VIRTUAL_ENV"))]:
        monkeypatch.delenv(name)
    for name in ("PIPX_BIN_DIR", "UV_TOOL_BIN_DIR"):
        monkeypatch.setenv(name, str(tmp_path / "bin"))
    for name in ("PIPX_HOME", "PIPX_MAN_DIR", "UV_TOOL_DIR", "ANSIBLE_HOME"):
        monkeypatch.setenv(name, str(tmp_path / name.lower()))
    monkeypatch.setenv("PIPX_DEFAULT_BACKEND", "pip")  # uv has tests of its own

    def run(*command):
        done = subprocess.run(command, cwd=tmp_path, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert done.returncode == 0, f"{command}\n{done.stdout[-6000:]}{done.stderr[-3000:]}"
        return done.stdout

    return run


@pytest.fixture(scope="module")
def pythons():
    return {age: conda_forge.install(f"python={each}") / "bin" / "python" for age, each in PYTHONS.items()}


def does_its_job(executable, directory, nodes=1):
    """Use all APIs of the installed program, and the files of its package. Return the log of a node."""
    cluster = LocalCluster(directory / "nodes", nodes=nodes, base=f"{NETWORK}11", executable=[str(executable)])
    first, last = cluster.nodes[0], cluster.nodes[-1]
    with cluster:
        cluster.wait_until_ready()
        with first.redis() as client:
            assert client.set("greeting", "hello")
            assert client.eval("return cjson.encode({redis.call('GET', KEYS[1])})", 1, "greeting") == b'["hello"]'
            assert client.restore("copy", 0, client.dump("greeting"))
        assert "summary" in redis_cli(first.ip, 6379, "COMMAND", "DOCS", "GET")
        keys = {"aws_access_key_id": "a", "aws_secret_access_key": "b", "region_name": "us-east-1"}
        dynamo = boto3.client("dynamodb", endpoint_url=f"http://{last.ip}:8000", **keys)
        dynamo.create_table(
            TableName="things",
            KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
            BillingMode="PAY_PER_REQUEST",
        )
        item = {"id": {"S": "one"}}
        dynamo.put_item(TableName="things", Item=item)
        assert dynamo.get_item(TableName="things", Key=item, ConsistentRead=True)["Item"] == item
        dynamo.close()
        assert ask(last.address, "grpc.health.v1.Health/List")["statuses"]["RaftAdmin"] == {"status": "SERVING"}
        assert "<html" in first.http("/")[1]
        assert "elastickv_" in first.http("/metrics")[1]
        log = first.log_text()
        cluster.kill()
        cluster.start()
        cluster.wait_until_ready()
        assert redis_cli(last.ip, 6379, "GET", "copy") == "hello"
    return log


@pytest.mark.parametrize(
    ("installer", "source", "age"),
    [
        *(
            (installer, source, age)
            for installer in ("pip", "pipx", "uv")
            for source, age in (("compiled 3.11", "oldest"), ("git", "oldest"), ("pure", "newest"), ("git", "newest"))
        ),
        ("pip", "compiled 3.13", "of the image"),
        ("pip", "pure", "oldest"),
        ("pip", "sdist", "newest"),
    ],
)
def test_the_installed_program_does_its_job(installer, source, age, pythons, run, tmp_path):
    python, what = pythons[age], GIT_URL if source == "git" else released(source)
    if installer == "pip":
        run(python, "-m", "venv", tmp_path)
        run(tmp_path / "bin" / "pip", "install", what)
    elif installer == "pipx":
        run(program("pipx"), "install", "--python", python, what)
    else:
        run(program("uv"), "tool", "install", "--system-certs", "--python", python, what)
    executable = tmp_path / "bin" / "elastickv"
    told = re.fullmatch(r"elastickv (\S+) \(Python (3\.\d+)\S*?(, compiled)?\)\n", run(executable, "version"))
    assert told[1] == __version__
    assert told[2] == PYTHONS[age]
    compiled = source.startswith("compiled")
    assert bool(told[3]) == compiled
    assert does_its_job(executable, tmp_path).count("is not compiled") == (not compiled)


def test_the_lowest_declared_versions_give_a_cluster_that_works(pythons, run, tmp_path):
    declared = tomllib.loads((PROJECT / "pyproject.toml").read_text())["project"]["dependencies"]
    lowest = [each.replace(">=", "==") for each in declared]
    assert all("==" in each for each in lowest)
    run(pythons["oldest"], "-m", "venv", tmp_path)
    run(tmp_path / "bin" / "pip", "install", released("pure"), *lowest)
    does_its_job(tmp_path / "bin" / "elastickv", tmp_path, nodes=3)


def test_the_checksums_cover_all_files(run):
    listed = run("env", "--chdir", PROJECT / "dist", "sha256sum", "--check", "SHA256SUMS")
    assert sorted(listed.splitlines()) == sorted(f"{released(kind).name}: OK" for kind in FILES)


def test_the_bill_of_materials_has_what_the_image_contains():
    components = json.loads(released("materials").read_text())["components"]
    found = {canonicalize_name(each["name"]): each.get("version") for each in components}
    wanted = {name: version for name, (version, _) in pins(PROJECT / "images" / "requirements.lock").items()}
    wanted |= {"elastickv": __version__, "grpcurl": "1.9.3"}
    assert {name: found.get(name) for name in wanted} == wanted
    assert {"libc6", "valkey-tools"} <= found.keys()


@pytest.mark.parametrize("with_micromamba", [False, True])
def test_grpcurl_is_installed_with_and_without_micromamba(with_micromamba, run, tmp_path, monkeypatch):
    path = conda_forge.install("micromamba", prefixes=tmp_path) / "bin" if with_micromamba else tmp_path / "nothing"
    run("env", f"PATH={path}", sys.executable, PROJECT / "images" / "conda_forge.py", tmp_path, "grpcurl")
    assert run("sh", "-c", "bin/grpcurl -version 2>&1") == "grpcurl v1.9.3\n"
    (history,) = tmp_path.glob("conda-forge/*/grpcurl*/conda-meta/history")
    assert ("micromamba create" in history.read_text()) == with_micromamba
    monkeypatch.setenv("PATH", str(path))
    with pytest.raises(conda_forge.NotInstalled, match=r"does not exist|No candidates were found"):
        conda_forge.install("grpcurl=0.0.0", prefixes=tmp_path)


@pytest.fixture(scope="module")
def ansible(tmp_path_factory):
    """Return the programs of the newest Ansible, in an environment without Elastickv."""
    venv = tmp_path_factory.mktemp("ansible")
    subprocess.run([sys.executable, "-m", "venv", venv], check=True)
    subprocess.run([venv / "bin" / "pip", "install", "--quiet", "--no-compile", "ansible", "requests"], check=True)
    return venv / "bin"


@pytest.mark.parametrize("source", ["archive", "git"])
def test_the_installed_collection_deploys_the_archive_of_the_image(source, ansible, run, tmp_path):
    start_docker()
    run(ansible / "ansible-galaxy", "collection", "install", GIT_URL if source == "git" else released("collection"))
    name, addresses = f"elastickv-release-{os.getpid()}", {f"n{n}": f"{NETWORK}{20 + n}" for n in (1, 2, 3)}
    variables = {
        "ansible_connection": "local",
        "ansible_python_interpreter": str(ansible / "python"),
        "elastickv_machine": "local",
        "elastickv_container_name": f"{name}-{{{{ inventory_hostname }}}}",
        "elastickv_data_path": f"{tmp_path}/data/{{{{ inventory_hostname }}}}",
        "elastickv_config_path": f"{tmp_path}/config/{{{{ inventory_hostname }}}}",
        "elastickv_metrics_address": "{{ ansible_host }}:9090",
        "elastickv_docker_engine_python_packages": [],
        "elastickv_image_staging_path": f"{tmp_path}/image",
    }
    hosts = {host: {"ansible_host": address} for host, address in addresses.items()}
    (tmp_path / "hosts.yml").write_text(yaml.safe_dump({"elastickv": {"hosts": hosts, "vars": variables}}))
    site = [ansible / "ansible-playbook", "-i", "hosts.yml", "elastickv.cluster.site"]
    try:
        with pytest.raises(AssertionError, match="No machine has the image localhost/elastickv:absent"):
            run(*site, "-e", "elastickv_image=localhost/elastickv:absent")
        run(*site, "-e", "elastickv_image_source=archive", "-e", f"elastickv_image_archive={released('image')}")
        assert redis_cli(addresses["n1"], 6379, "SET", "greeting", "hello") == "OK"
        assert redis_cli(addresses["n3"], 6379, "GET", "greeting") == "hello"
        told = run("docker", "exec", f"{name}-n2", "/app", "version")
        assert re.fullmatch(rf"elastickv {__version__} \(Python \S+, compiled\)\n", told)
    finally:
        subprocess.run(["docker", "rm", "--force", *(f"{name}-{host}" for host in hosts)], capture_output=True)
