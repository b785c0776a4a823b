"""Operates the production example with a distinct text in each secret and value, and then searches for these texts as
people without credentials could (`make secrets`).

The fixture does the operator's work, which includes mistakes. Each test searches one place. A control text, which
everybody may read, shows that a search finds what is there.
"""

import gzip
import io
import json
import secrets
import shutil
import subprocess
import tarfile
import tempfile
import time
from datetime import UTC, datetime
from pathlib import Path

import boto3
import grpc
import pytest
import redis
import yaml

from elastickv.pb import rawkv_pb2
from tests.ansible.leaks import ProcessLists, forms
from tests.ansible.production_site import ENDPOINT, MACHINES, NETWORK, NODES, production_site
from tests.docs.production import RECEIVER

pytestmark = [pytest.mark.slow, pytest.mark.timeout(3600)]

CONTROL = secrets.token_hex(16)
STRANGER = "nobody"
AS_STRANGER = "setpriv --reuid=65534 --regid=65534 --clear-groups"
APP = "docker exec -i elastickv /app"
OWN_PLAYBOOK = """
- hosts: n1
  gather_facts: false
  tasks:
    - elastickv.cluster.elastickv_user:
        login_host: "{{ ansible_host }}"
        login_password: "{{ elastickv_redis_password }}"
        ca_certs: /etc/elastickv/tls/ca.crt
        name: shop
        passwords: ["{{ vault_shop_password }}"]
        keys: ["shop:*"]
        commands: [+@read]
    - elastickv.cluster.elastickv_access_key:
        program: [docker, exec, -i, elastickv, /app]
        nodes: "{{ {'n1': ansible_host ~ ':50051'} }}"
        id: shop
        secret: "{{ vault_shop_access_key }}"
        permission: read
"""


class Planted(dict):
    """The texts by their meaning. A new name gets a random text."""

    def __missing__(self, name):
        return self.setdefault(name, secrets.token_hex(16))

    def found_in(self, data):
        return [name for name, text in self.items() if any(form in data for form in forms(text))]

    def search(self, places):
        """Return the texts that each place has, for pairs of a name and bytes."""
        return {place: found for place, data in places if (found := self.found_in(data))}


def unpacked(name, data):
    """Return the data of a file, or of the files in an archive."""
    if name.endswith(".gz"):
        return gzip.decompress(data)
    return data


def files_in(archive):
    with tarfile.open(fileobj=io.BytesIO(archive)) as opened:
        for member in opened:
            if member.isreg():
                yield member.name, unpacked(member.name, opened.extractfile(member).read())


def readable_files(find):
    """Return a command that packs what the stranger can read, also in directories that only root can list."""
    pack = "tar --create --null --no-recursion --files-from=- --ignore-failed-read --warning=none"
    return f"{{ find {find} -type f -print0 || true; }} | {AS_STRANGER} {pack} 2>/dev/null || test $? = 1"


def vault(site):
    return yaml.safe_load(site.operate("ansible-vault view production/group_vars/elastickv/vault.yml"))


def plant_secrets(site, planted):
    site.follow(4)
    created = vault(site)
    planted |= {
        "vault password": (site.home / ".elastickv-vault-password").read_text().strip(),
        "Redis password": created["vault_elastickv_redis_password"],
        "access key": created["vault_elastickv_dynamo_credentials"]["app-one"],
        "gRPC token": next(iter(created["vault_elastickv_grpc_tokens"])),
        "metrics token": created["vault_elastickv_metrics_token"],
        "backup password": created["vault_elastickv_backup_password"],
        "key of the bucket": site.storage_keys["AWS_SECRET_ACCESS_KEY"],
    }
    proxy = f"http://docker:{planted['password of the proxy']}@127.0.0.1:3128"
    further = {
        "vault_shop_password": planted["password of a user"],
        "vault_shop_access_key": planted["stored access key"],
        "elastickv_docker_engine_options": {"live-restore": True, "proxies": {"https-proxy": proxy}},
    }
    site.write_vault("elastickv/with_further_secrets.yml", further)
    receiver = {"webhook_configs": [{"url": f"{RECEIVER}&token={planted['token of the webhook']}"}]}
    site.write_vault("elastickv_monitoring/vault.yml", {"elastickv_monitoring_receiver": receiver})


def plant_values(site, planted):
    authority = site.repository / "production/authority/ca.crt"
    with redis.Redis(ENDPOINT, password=planted["Redis password"], ssl=True, ssl_ca_certs=authority) as client:
        client.config_set("slowlog-log-slower-than", 0)
        client.set("string", planted["Redis string"])
        client.hset("hash", "field", planted["Redis hash"])
        client.publish("news", planted["message"])
        with pytest.raises(redis.ResponseError):
            client.hset("string", "field", planted["refused value"])
    key = {"aws_access_key_id": "app-one", "aws_secret_access_key": planted["access key"]}
    dynamo = boto3.client("dynamodb", "us-east-1", endpoint_url=f"https://{ENDPOINT}:8000", verify=authority, **key)
    dynamo.create_table(
        TableName="orders",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    dynamo.put_item(TableName="orders", Item={"id": {"S": "1"}, "text": {"S": planted["item"]}})
    dynamo.close()
    with grpc.secure_channel(f"{ENDPOINT}:50051", grpc.ssl_channel_credentials(authority.read_bytes())) as channel:
        request = rawkv_pb2.RawPutRequest(key=b"key", value=planted["gRPC value"].encode())
        metadata = [("authorization", f"Bearer {planted['gRPC token']}")]
        channel.unary_unary("/RawKV/RawPut")(request.SerializeToString(), 30, metadata)


def note_created_secrets(site, planted):
    keys = {"CA": (site.repository / "production/authority/ca.key").read_bytes()}
    keys |= {node: site.shell(node, "cat /etc/elastickv/tls/node.key") for node in NODES}
    planted |= {f"private key of {owner}": key.decode().splitlines()[1][-16:] for owner, key in keys.items()}
    identity = json.loads(site.shell("n1", "cat /var/lib/elastickv/identity.json"))
    planted["cluster secret"] = identity["cluster_secret"]


def use_playbooks(site, planted):
    site.play("backup", "--diff")
    site.play("monitoring", "--diff")
    planted["password of Alertmanager"] = (
        site.shell("monitor", "cat /etc/prometheus/alertmanager.password").decode().strip()
    )
    assert "Alertmanager has sent a notification" in site.play("drill", "-e elastickv_drill_alert=ElastickvNodeDown")
    (site.repository / "users.yml").write_text(OWN_PLAYBOOK)
    site.outputs.append(("users.yml", site.operate("ansible-playbook -i production/hosts.yml users.yml -vvv")))
    before_the_mistake = datetime.fromtimestamp(int(time.time()), UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    site.play(
        "undo", f"-e elastickv_undo_to={before_the_mistake} -e elastickv_undo_database=0 -e elastickv_undo_prefix=a"
    )
    rotated = {
        "vault_elastickv_redis_password": planted["new Redis password"],
        "vault_elastickv_redis_previous_passwords": [planted["Redis password"]],
        "vault_elastickv_metrics_token": planted["new metrics token"],
    }
    site.write_vault("elastickv/vault.yml", vault(site) | rotated)
    site.play("rotate", "--diff")
    site.follow(8)
    site.operate("ansible-vault encrypt production/authority/ca.key")
    site.play("certificates", "--diff -e '{elastickv_certificates_names: [DNS:db.example]}'")
    site.play("bundle")
    site.play("site", "--check --diff -vvv")


def make_mistakes(site, planted):
    site.operate("mv production/group_vars/elastickv/vault.yml ~/vault.yml")
    assert "vault" in site.play("site", fails=True)
    site.operate("mv ~/vault.yml production/group_vars/elastickv/")
    site.shell("n2", "useradd --uid 10001 --shell /bin/bash ann")
    assert "the account ann has the ID 10001" in site.play("site", fails=True)
    site.shell("n2", "userdel --force ann")
    for playbook, variable, value, cause in (
        ("site", "extra_flags", {"redisRequirPass": planted["value of a misspelt flag"]}, "redisRequirPass"),
        ("site", "node_environment", {"AGENT_TOKEN": planted["token in the environment"]}, "AGENT_TOKEN"),
        ("site", "redis_pasword", planted["value of a misspelt variable"], "unknown variable"),
        ("site", "grpc_tokens", {planted["token with a wrong role"]: "administrator"}, "unknown role"),
        ("site", "dynamo_credentials", planted["secret instead of a mapping"], "elastickv_dynamo_credentials"),
        ("backup", "backup_password", planted["wrong backup password"], "does not open the repository"),
    ):
        site.write_vault("mistake.vault", {f"elastickv_{variable}": value})
        assert cause in site.play(playbook, "--diff -e @production/group_vars/mistake.vault", fails=True)


def use_subcommands(site, planted):
    def run(script, *, fails=False):
        output = site.shell("n1", f"{'!' if fails else ''} {{ {script}\n}} 2>&1")
        site.outputs.append((script, output.decode(errors="replace")))

    at_n1 = f"--redisAddress {NETWORK}.111:6379"
    password = "--redisRequirePassFile /run/secrets/redis-password"
    run(f"{APP} status; {APP} doctor || true; {APP} access-key list; {APP} member list")
    run(f"echo {planted['typed access key']} | {APP} access-key set typed --secretFile /dev/stdin")
    run(f"{APP} backup /var/lib/elastickv/by-hand.backup")
    run(f"{APP} export /var/lib/elastickv/by-hand.rdb {at_n1} {password} || test $? = 1")
    run(f"echo {planted['wrong password']} | {APP} export - {at_n1} --redisRequirePassFile /dev/stdin", fails=True)
    source = f"rediss://{NETWORK}.112:6379 --sourcePassFile /dev/stdin"
    run(f"echo '{planted['password of a source']}/w=' | {APP} import {source} {at_n1} {password}", fails=True)


@pytest.fixture(scope="module")
def planted():
    return Planted(control=CONTROL)


@pytest.fixture(scope="module")
def processes():
    """The command lines of the controller and of all machines, while the operator has worked."""
    return ProcessLists()


@pytest.fixture(scope="module")
def site(planted, processes):
    root = Path(tempfile.mkdtemp())  # the stranger cannot enter the directories of pytest
    root.chmod(0o755)
    try:
        with production_site(root) as site, processes:
            operate(site, planted)
            yield site
    finally:
        shutil.rmtree(root)


def operate(site, planted):
    site.operate(f"echo {CONTROL} > control; sh -c 'sleep 1' {CONTROL}")
    site.outputs.append(("control", CONTROL))
    for machine in MACHINES:
        site.shell(machine, f"echo {CONTROL} | tee /var/tmp/control | systemd-cat")
    site.shell("n1", "mkdir -p /etc/docker; umask 077; echo {} > /etc/docker/daemon.json")
    plant_secrets(site, planted)
    site.play("site", "--diff")
    note_created_secrets(site, planted)
    plant_values(site, planted)
    use_playbooks(site, planted)
    make_mistakes(site, planted)
    use_subcommands(site, planted)


def test_no_output_has_a_secret(site, planted):
    found = planted.search((command, output.encode()) for command, output in site.outputs)
    assert found == {"control": ["control"]}


def test_no_command_line_had_a_secret(site, planted, processes):
    found = planted.search((line, line) for line in processes.lines())
    assert {name for names in found.values() for name in names} == {"control"}, found


@pytest.mark.parametrize("machine", MACHINES)
def test_other_users_of_a_machine_can_read_no_secret(site, planted, machine):
    written = r"/ \( -path /proc -o -path /sys -o -path /etc/molecule \) -prune -o -cnewer /etc/hostname"
    files = dict(files_in(site.shell(machine, readable_files(written))))
    files["processes"] = site.shell(machine, "cat /proc/[0-9]*/environ 2>/dev/null || true", STRANGER)
    files["units"] = site.shell(machine, "systemctl show --all '*'", STRANGER)
    assert planted.search(files.items()) == {"var/tmp/control": ["control"]}
    # Compression may hide a value from the search.
    assert not [name for name in files if name.startswith("var/lib/elastickv/")]


@pytest.mark.parametrize("machine", MACHINES)
def test_journals_and_docker_have_no_secret(site, planted, machine):
    scripts = {"journal": "journalctl --all --output=export"}
    if machine in NODES:
        scripts["inspect"] = "docker inspect $(docker ps --all --quiet)"
        scripts["logs"] = "for one in $(docker ps --all --quiet); do docker logs $one 2>&1; done"
    found = planted.search((name, site.shell(machine, script)) for name, script in scripts.items())
    assert found == {"journal": ["control"]}


def test_other_users_of_the_monitoring_machine_get_no_secret_from_its_ports(site, planted):
    fetch = "import sys, urllib.request as web; print(web.urlopen('http://127.0.0.1:' + sys.argv[1]).read())"
    pages = {
        url: site.shell("monitor", f'python3 -c "{fetch}" {url} 2>&1 || true', STRANGER)
        for url in ("9090/api/v1/status/config", "9090/api/v1/targets", "9093/api/v2/status")
    }
    assert planted.search(pages.items()) == {}
    assert b"scrape_configs" in pages["9090/api/v1/status/config"]
    assert b"401" in pages["9093/api/v2/status"]


def test_no_mode_is_widened(site):
    assert site.shell("n1", "stat --format=%a /etc/docker/daemon.json") == b"600\n"


def test_other_users_of_the_controller_can_read_no_secret(site, planted):
    packed = subprocess.run(["sh", "-c", readable_files(".")], cwd=site.home, capture_output=True, check=True)
    assert planted.search(files_in(packed.stdout)) == {"./infrastructure/control": ["control"]}


def test_a_clone_of_the_repository_has_no_secret(site, planted):
    site.operate("ansible-vault decrypt production/authority/ca.key")
    site.operate(
        "git add -A; git -c user.name=operator -c user.email=operator@example.com commit -qm 'Add the cluster'"
    )
    clone = Path(site.operate("git clone -q . ~/clone; cd ~/clone; pwd").strip())
    files = [path for path in clone.rglob("*") if path.is_file() and not path.is_symlink() and ".git" not in path.parts]
    found = planted.search((str(path.relative_to(clone)), unpacked(path.name, path.read_bytes())) for path in files)
    assert found == {"control": ["control"]}


def test_other_users_of_a_member_get_nothing_from_its_ports(site):
    """The stranger has the program, and the CA's certificate, which is public."""
    authority = (site.repository / "production/authority/ca.crt").read_text()
    site.shell("n1", f"echo '{authority}' > /var/tmp/ca.crt")
    program = (
        "docker run --rm --network=host --user=65534 --volume=/var/tmp/ca.crt:/ca.crt "
        "--env=ELASTICKV_TLS_CA_FILE=/ca.crt molecule-elastickv:built /app"
    )
    at_n1 = f"--address {NETWORK}.111:50051"
    status = site.shell("n1", f"{program} status {at_n1} || true").decode()
    follower = next(line.split()[0] for line in status.splitlines() if " follower " in line)
    for words in (
        f"member add thief {NETWORK}.111:50061 --learner",
        f"leader --to {follower}",
        "backup -",
        "access-key list",
    ):
        assert b"is refused to strangers" in site.shell("n1", f"! {program} {words} {at_n1} 2>&1"), words
    assert b"Authentication required" in site.shell(
        "n1", f"! {program} export /tmp/dump.rdb --redisAddress {NETWORK}.111:6379 2>&1"
    )
