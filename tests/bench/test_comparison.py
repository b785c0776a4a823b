"""How `make bench` measures, and what it writes into the pages."""

import shutil
import time
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import pytest

from tests.bench import comparison
from tests.bench.comparing import loads, report
from tests.bench.comparing.loads import Endpoint, Load
from tests.bench.comparing.measuring import Cost, Meter, Sample
from tests.bench.comparing.results import Results, rate
from tests.bench.comparing.rows import REDIS, ROWS, VALKEY, Row
from tests.bench.comparing.servers import Server, Target, running_redis
from tests.kit.clusters.local_cluster import REPOSITORY
from tests.kit.references import redis_server

VERSION = "elastickv 1.2.3 (Python 3.11.2, compiled)"
OURS, THEIRS = Sample(12_345, 2.04, (40.0, 9.0), 0.3), Sample(49_380, 0.5, (10.0,), 0.5)


def complete() -> Results:
    results = Results(VERSION, cores=4, rounds=3, others_percent=2)
    for row in ROWS:
        results.samples[row.series()] = {0: OURS}
        for reference in filter(None, (row.reference, REDIS if row.beside_redis else None)):
            results.samples[row.series(reference)] = {0: THEIRS}
    return results


def test_a_ratio_is_the_median_of_the_ratios_of_the_rounds_that_both_have():
    results = Results(VERSION, 2, 4)
    for series, rates in (("ours", {0: 100, 1: 50, 2: 300, 3: 1}), ("theirs", {0: 1000, 1: 100, 2: 400})):
        results.samples[series] = {number: replace(OURS, per_second=one) for number, one in rates.items()}
    assert (results.median(rate, "theirs"), results.ratio(rate, "ours", "theirs")) == (400, 0.5)


def test_a_sample_leaves_out_the_start_of_the_client():
    start = Cost(50, 9.0, seconds=1.5, client_cpu=1.25, server_cpu=(0.25, 0.0))
    whole = Cost(1050, 2.0, seconds=3.5, client_cpu=2.25, server_cpu=(0.75, 0.125))
    assert whole.beyond(start) == Sample(500, 2.0, (500, 125), 0.5)


def test_a_row_has_both_servers_and_says_where_the_client_is_the_limit():
    results, row = complete(), Row(loads.SET, at_follower=True)
    line = ["SET", "50", "5, follower", "12,300", "2.0", "40", "49,400", "0.50", "10", "0.25", "4.0", ""]
    assert report.figures(results, [row])[1] == line
    results.samples[row.series(VALKEY)] = {0: replace(THEIRS, client_cores=0.95)}
    assert report.limit(results, row) == "Valkey"
    results.samples[row.series()] = {0: replace(OURS, client_cores=0.9)}
    assert report.limit(results, row) == "both"


def test_a_complete_run_has_the_figure_of_each_goal():
    assert [figure for _, figure in report.goals(complete())] == ["4.00"] * 2 + ["1.00"] * 2 + ["4.08"] + ["0.250"] * 4


def test_the_sentence_above_the_table_names_what_makes_the_figures_worse():
    assert report.describe_run(complete()) == "Python 3.11.2 with compiled modules, 4 cores, medians of 3 rounds:"
    assert report.describe_run(Results("elastickv 1.2.3 (Python 3.11.2)", 2, 1, others_percent=40)) == (
        "Python 3.11.2 without compiled modules, 2 cores, one round, while other programs used 40 % of the CPU:"
    )


def test_a_run_replaces_the_tables_and_the_chart_and_nothing_else(tmp_path):
    (tmp_path / report.CHART).parent.mkdir(parents=True)
    for name in (report.PAGE, report.README):
        shutil.copy(REPOSITORY / name, tmp_path / name)
    report.write_pages(complete(), tmp_path)
    for name, line in (
        (report.PAGE, "| GET `-P 16` | 50 | 3 | 12,300 | 2.0 | 40 | 0.25 | 4.0 | |"),
        (report.README, "| Jobs of BullMQ | 0.25 times | 4.0 times |"),
    ):
        old, new = ((project / name).read_text(encoding="utf-8") for project in (REPOSITORY, tmp_path))
        assert new.split(report.BEGIN)[0] == old.split(report.BEGIN)[0]
        assert new.split(report.END)[1] == old.split(report.END)[1]
        assert line in new.splitlines()
    bars = ElementTree.parse(tmp_path / report.CHART).findall("{*}rect")
    assert len(bars) == sum(row.reference == VALKEY for row in ROWS)


def test_a_failing_row_loses_no_other_one_and_keeps_the_run_from_the_pages(tmp_path, monkeypatch):
    def refuse(_requests):
        raise RuntimeError("refused")

    @contextmanager
    def start(_name, _nodes, _directory):
        yield Server(lambda *_: Target(Endpoint(("127.0.0.1", 0)), [0]))

    monkeypatch.setattr(comparison, "BUILD", tmp_path)
    broken = Row(Load("broken", 1, 1, lambda _: refuse))
    working = Row(Load("working", 1, 1, lambda _: lambda requests: time.sleep(requests / 10_000)))
    file = tmp_path / "results.json"
    comparison.measure([broken, working], start, 0.01, Results(VERSION, 2, rounds=2), file)
    results = Results.load(file)
    assert {series: set(rounds) for series, rounds in results.samples.items()} == {
        working.series(): {0, 1},
        working.series(VALKEY): {0, 1},
    }
    assert results.failures[0] == "broken, 1 client, 5 nodes, leader: RuntimeError: refused"
    assert report.figures(results, [broken])[1][3] == "failed"
    assert comparison.publish(results) == 1


@pytest.fixture(scope="module")
def valkey(tmp_path_factory):
    with running_redis(Path(tmp_path_factory.mktemp("valkey")), redis_server.Server.VALKEY) as server:
        yield server


def test_each_setbit_of_the_benchmark_changes_the_bitmap(valkey):
    sample = Meter(valkey, loads.SMALL_BITMAP, 0.01).sample()
    with valkey.target(loads.SMALL_BITMAP, False).endpoint.redis() as client:
        info = client.info("everything")
    assert info["rdb_changes_since_last_save"] == info["cmdstat_setbit"]["calls"] + 1
    assert sample.per_second > 0


def test_the_secured_clients_are_a_restricted_user(valkey):
    valkey.prepare(loads.SECURED_GET)
    endpoint = valkey.target(loads.SECURED_GET, False).endpoint
    with endpoint.redis() as client:
        client.config_resetstat()
        loads.SECURED_GET.client(endpoint)(100)
        info = client.info("stats")
        assert (info["keyspace_hits"], info["keyspace_misses"]) == (100, 0)
        client.execute_command("ACL", "SETUSER", loads.USER, "resetkeys")
    with pytest.raises(RuntimeError, match="NOPERM"):
        loads.SECURED_GET.client(endpoint)(100)
