"""Tests the targets of Prometheus that are derived from the inventory."""

from typing import Any

from tests.ansible.plugins import filters

monitoring = filters("elastickv_monitoring")


def inventory(**settings: Any) -> dict[str, dict[str, Any]]:
    return {f"n{i}": {"elastickv_metrics_address": f"10.0.0.1{i}:9090", **settings} for i in (1, 2)}


def test_targets() -> None:
    hosts = inventory(elastickv_tls="yes")
    assert monitoring.targets(list(hosts), hosts, "shop") == [
        {"targets": ["10.0.0.11:9090"], "labels": {"cluster": "shop", "__scheme__": "https"}},
        {"targets": ["10.0.0.12:9090"], "labels": {"cluster": "shop", "__scheme__": "https"}},
    ]


def test_metrics_that_prometheus_cannot_reach() -> None:
    hosts = inventory()
    assert monitoring.problems(list(hosts), hosts) == []
    hosts["n1"] = {}
    hosts["n2"]["elastickv_metrics_address"] = "localhost:9090"
    found = monitoring.problems(list(hosts), hosts)
    assert [text.partition(":")[0] for text in found] == ["n1", "n2"]


def test_different_tokens() -> None:
    hosts = inventory(elastickv_metrics_token="one")
    hosts["n2"]["elastickv_metrics_token"] = "two"
    (problem,) = monitoring.problems(list(hosts), hosts)
    assert "elastickv_metrics_token" in problem
    assert "one" not in problem
    assert "two" not in problem


def job(name: str) -> dict[str, Any]:
    return {"job_name": name, "file_sd_configs": [{"files": [f"/{name}/targets.json"]}]}


def test_the_jobs_of_other_clusters_stay_until_their_targets_are_removed() -> None:
    present = {"scrape_configs": [{"job_name": "node"}, *map(job, ["elastickv-shop", "elastickv-gone", "elastickv"])]}
    own = job("elastickv") | {"scrape_interval": "5s"}
    files = ["/elastickv/targets.json", "/elastickv-shop/targets.json"]
    assert monitoring.jobs([own], present, files) == [own, job("elastickv-shop")]
    assert monitoring.jobs([own], None, []) == [own]


def test_each_cluster_keeps_its_receiver() -> None:
    first, second = {"webhook_configs": [{"url": "first"}]}, {"webhook_configs": [{"url": "second"}]}
    of_debian = {"route": {"routes": [{"receiver": "team-X"}]}, "receivers": [{"name": "team-X"}]}
    alone = monitoring.routes(first, of_debian, "", "elastickv")
    assert alone == {
        "route": {"receiver": "operators", "group_by": ["cluster", "alertname"]},
        "receivers": [{"name": "operators"} | first],
    }
    both = monitoring.routes(second, alone, "-shop", "shop")
    assert both["route"]["routes"] == [{"receiver": "operators-shop", "matchers": ['cluster="shop"']}]
    assert both["receivers"] == [{"name": "operators"} | first, {"name": "operators-shop"} | second]
    assert monitoring.routes(first, both, "", "elastickv") == both
    assert monitoring.routes(first, monitoring.routes(second, None, "-shop", "shop"), "", "elastickv") == both
    assert monitoring.routes({}, both, "-shop", "shop") == alone
