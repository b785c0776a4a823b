"""Tests how the nodes of other clusters on a machine are found, and which ports, paths and limits are refused."""

import json

import pytest

from tests.ansible.inventories import nodes_of
from tests.ansible.plugins import PROJECT, filters, module, module_utils, run_module

finding, judge = module_utils("elastickv_neighbors"), filters("elastickv_neighbors")

ADDRESSES = ["--address", "10.0.0.11:50051", "--redisAddress", "10.0.0.11:6379", "--dynamoAddress=10.0.0.11:8000"]
JOBS = {
    "elastickv_cluster_name": "jobs",
    "elastickv_raft_port": 50151,
    "elastickv_redis_port": 6479,
    "elastickv_dynamo_port": 8100,
    "elastickv_metrics_address": "127.0.0.1:9190",
    "elastickv_preflight_memory_bytes": 384 << 20,
}


def container(name="elastickv", *, cluster="", running=True, memory=0, arguments=ADDRESSES, network="host", data=""):
    """Return what `docker inspect` says about a node."""
    mounts = {"/var/lib/elastickv": data or f"/var/lib/{name}", "/run/secrets": f"/etc/{name}/secrets"}
    binds = [f"{source}:{target}:rw" for target, source in mounts.items()]
    return {
        "Name": f"/{name}",
        "Image": "sha256:0",
        "Args": ["/app", *arguments, "--raftId", "n1"],
        "State": {"Running": running, "Restarting": False, "Status": "running" if running else "exited"},
        "Config": {"Env": ["PATH=/bin"], "Labels": {"org.elastickv.cluster": cluster} if cluster else None},
        "HostConfig": {"NetworkMode": network, "Memory": memory, "Binds": binds},
        "Mounts": [{"Source": source, "Destination": target} for target, source in mounts.items()],
    }


@pytest.fixture
def engine(monkeypatch):
    """The containers of a Docker engine, by name."""
    containers = {}

    def get(path, query=""):
        if path == "/containers/json":
            assert query == "all=1"
            listed = [{"Id": name, "Command": " ".join(one["Args"])} for name, one in containers.items()]
            return json.dumps([*listed, {"Id": "removed-meanwhile", "Command": "--raftId n1"}]).encode()
        found = containers.get(path.split("/")[2]) if path.startswith("/containers/") else None
        return json.dumps(found).encode() if found else b""

    monkeypatch.setattr(finding.docker, "get", get)
    return containers


def seen(*containers, firewall=False, **more):
    neighbors = [finding.describe(one) | {"firewall": firewall} for one in containers]
    return {"reachable": True, "neighbors": neighbors, "resolved": {}, "paths": {}, "memory_bytes": 8 << 30} | more


def problems(facts, **changes):
    variables = JOBS | {f"elastickv_{name}": value for name, value in changes.items()}
    nodes = nodes_of(3, n1=variables)
    return judge.problems(variables, nodes[0], nodes, facts)


# ---- finding them ---------------------------------------------------------------------------------------------------


def test_only_nodes_of_other_clusters_are_neighbors(engine):
    engine["elastickv"] = container(running=False)
    engine["elastickv-jobs"] = container("elastickv-jobs", cluster="jobs")
    engine["restoring"] = container("restoring", arguments=["restore", "/backup"])
    engine["in-compose"] = container("in-compose", network="compose")
    [found] = finding.neighbors(["elastickv-jobs"])
    assert (found["container"], found["cluster_name"], found["running"], found["id"]) == ("elastickv", "", False, "n1")
    assert found["paths"] == {"data": "/var/lib/elastickv", "config": "/etc/elastickv"}
    assert found["lock"] == "/var/lib/elastickv 10.0.0.11:50051"


def test_the_defaults_and_the_environment_are_those_of_the_program():
    flags = (PROJECT / "docs" / "flags.md").read_text(encoding="utf-8")  # generated from the settings
    for flag, variable, default in finding.LISTENERS.values():
        assert f"| `--{flag} host:port` | `{variable}` | `{default}` |" in flags
    from_environment = container()
    from_environment["Config"]["Env"] = ["ELASTICKV_METRICS_ADDRESS=:9290", "ELASTICKV_REDIS_ADDRESS=:1"]
    found = finding.describe(from_environment)["addresses"]
    assert (found["metrics"], found["redis"]) == (":9290", "10.0.0.11:6379")


def gather(tmp_path, **options):
    places = {"data_path": str(tmp_path / "data"), "marker": str(tmp_path / "config" / "cluster.json")}
    return run_module("elastickv_host", **{"id": "n1", "container": "elastickv", **places, **options})


@pytest.mark.parametrize(
    ("file", "variable"),
    [("data/playbooks.json", "data_path"), ("config/cluster.json", "config_path"), ("", "container_name")],
)
@pytest.mark.parametrize(("owner", "other"), [("shop", ""), ("", "jobs"), ("shop", "jobs")])
def test_what_belongs_to_a_cluster_with_another_name_is_refused(engine, tmp_path, file, variable, owner, other):
    if file:
        (tmp_path / file).parent.mkdir()
        (tmp_path / file).write_text(json.dumps({"node_id": "n1"} | ({"cluster_name": owner} if owner else {})))
    else:
        engine["elastickv"] = container(cluster=owner)
    refusal = gather(tmp_path, cluster_name=other)["msg"]
    assert f"elastickv_{variable} " in refusal
    assert f"belongs to the cluster {owner or 'without a name'}" in refusal
    assert "failed" not in gather(tmp_path, cluster_name=owner)
    assert "failed" not in gather(tmp_path), "status.yml only looks"


def test_a_link_into_the_data_of_a_cluster_without_containers_is_found(engine, tmp_path):
    (tmp_path / "other" / "log").mkdir(parents=True)
    (tmp_path / "other" / "identity.json").write_text("{}")
    (tmp_path / "link").symlink_to(tmp_path / "other")
    found = gather(tmp_path, paths={"elastickv_data_path": str(tmp_path / "link" / "jobs")})
    [problem] = problems(seen(paths=found["paths"]))
    assert f"{tmp_path}/other/jobs is inside {tmp_path}/other, the data directory of another node" in problem


# ---- judging them ---------------------------------------------------------------------------------------------------


def test_a_cluster_with_its_own_ports_and_paths_fits():
    paths = {"elastickv_data_path": {"real": "/var/lib/elastickv-jobs", "inside": ""}}
    assert problems(seen(container(memory=4 << 30), paths=paths), node_memory="4g") == []
    assert problems({"reachable": False}) == []


@pytest.mark.parametrize(
    ("changes", "taken", "remedy"),
    [
        ({"redis_port": "6379"}, "6379 is the Redis port", "elastickv_redis_port"),
        ({"raft_port": 8000}, "8000 is the DynamoDB port", "elastickv_raft_port"),
        ({"metrics_address": ""}, "9090 is the metrics port", "elastickv_metrics_address"),
        ({"metrics_address": "127.0.0.1:9090"}, "9090 is the metrics port", "elastickv_metrics_address"),
        ({"metrics_address": "[::]:6379"}, "6379 is the Redis port", "elastickv_metrics_address"),
        ({"address": "db-1", "raft_port": 50051}, "50051 is the Raft port", "elastickv_raft_port"),
    ],
)
def test_a_port_of_a_stopped_cluster_is_refused(changes, taken, remedy):
    facts = seen(container(running=False), resolved={"db-1": ["10.0.0.11"]})
    cluster = "the cluster without a name (stopped container elastickv)"
    assert problems(facts, **changes) == [f"n1: port {taken} of {cluster}; choose another port in {remedy}"]


def test_another_address_may_have_the_same_port_unless_there_is_a_firewall():
    elsewhere = {"address": "10.0.0.21", "redis_port": 6379}
    assert problems(seen(container()), **elsewhere) == []
    assert "firewall rules apply" in problems(seen(container(), firewall=True), **elsewhere)[0]
    assert "firewall rules apply" in problems(seen(container()), **elsewhere, firewall_enabled="yes")[0]
    assert problems(seen(container(), firewall=True), metrics_address="127.0.0.2:9090") == []


def test_clusters_of_earlier_releases_may_still_share_the_default_address_of_the_metrics():
    assert problems(seen(container()), cluster_name="", metrics_address="") == []


@pytest.mark.parametrize(
    ("path", "relation"),
    [
        ("/srv/shop/data", "is the data directory"),
        ("/srv/shop/data/jobs", "is inside /srv/shop/data, the data directory"),
        ("/srv/shop", "contains /srv/shop/data, the data directory"),
        ("/etc/elastickv-shop/jobs", "is inside /etc/elastickv-shop, the configuration directory"),
    ],
)
def test_nested_paths_are_refused(path, relation):
    shop = container("elastickv-shop", cluster="shop", data="/srv/shop/data/")
    [problem] = problems(seen(shop, paths={"elastickv_data_path": {"real": path, "inside": ""}}))
    assert problem.startswith(f"n1: elastickv_data_path {path} {relation} of the cluster shop (container")


def test_memory_limits_must_fit_together():
    [problem] = problems(seen(container(memory=5 << 30, running=False)), node_memory="4 GiB")
    assert "machine's 8192 MiB: 4096 MiB for this cluster, 5120 MiB for the cluster without a name" in problem
    assert "at least 384 MiB for the cluster without" in problems(seen(container()), node_memory="8g")[0]
    assert problems(seen(), node_memory="9g") == [], "a cluster that is alone is judged as in earlier releases"


def test_a_cluster_without_a_memory_limit_gets_one_warning_if_it_shares_machines():
    facts = {"n1": seen(container()), "n2": seen(container()), "n3": {"reachable": False}}
    found = [text.partition(" shares")[0] for text in judge.warnings({}, facts)]
    assert found == ["WARNING: this cluster", "WARNING: the cluster without a name (container elastickv)"]
    assert judge.warnings({"elastickv_node_memory": "1g"}, {"n1": seen(container(memory=1 << 30))}) == []
    assert judge.warnings({}, {"n1": seen()}) == []


def test_other_ports_without_another_name_would_replace_the_first_cluster():
    def refusals(*ports):
        facts = {
            f"n{number}": {"container": {"arguments": ["--address", f"host:{port}"]}, "data": {"state": "member"}}
            for number, port in enumerate(ports, 1)
        }
        return judge.forgotten_name(nodes_of(len(ports)), facts)

    assert "give that cluster its own elastickv_cluster_name" in refusals(50151, 50151, 50151)[2]
    assert refusals(50051, 50151, 50051) == [], "a node returns to its former address"
    assert refusals(50151) == [], "the only member may move"


# ---- endpoints ------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("changes", "cause"),
    [
        ({}, "10.0.0.10 is the virtual IP address of elastickv-endpoint"),
        ({"virtual_ip": "10.0.1.10", "listen": "10.0.1.10"}, "has the VRRP router ID 10, too"),
        ({"virtual_ip": "", "listen": "0.0.0.0"}, "port 6379 belongs to elastickv-endpoint"),
        ({"virtual_ip": "10.0.0.1", "listen": "10.0.0.1", "router_id": 1}, ""),
    ],
)
def test_an_endpoint_takes_nothing_from_that_of_another_cluster(tmp_path, monkeypatch, changes, cause):
    endpoints = module("elastickv_endpoint")
    groups = {"elastickv": ["n1"], "elastickv_endpoint": ["e1"]}
    hostvars = {"n1": {"ansible_host": "10.0.0.11"}, "e1": {"elastickv_endpoint_virtual_ip": "10.0.0.10"}}
    first = filters("elastickv_endpoint").endpoint("e1", groups, hostvars) | {"interface": "eth0"}
    directory = tmp_path / "elastickv-endpoint"
    directory.mkdir()
    (directory / "haproxy.cfg").write_text(endpoints.haproxy.configuration(first, "/etc", "/run"))
    (directory / "keepalived.conf").write_text(endpoints.services.keepalived_configuration(first, "/etc"))
    monkeypatch.setattr(endpoints, "ETC", str(tmp_path))
    endpoints.check_other_endpoints(first, str(directory))
    if cause:
        with pytest.raises(endpoints.Refused, match=cause):
            endpoints.check_other_endpoints(first | changes, f"{tmp_path}/elastickv-jobs-endpoint")
    else:
        endpoints.check_other_endpoints(first | changes, f"{tmp_path}/elastickv-jobs-endpoint")
