"""How `make bench` measures, and what it prints."""

import sys
import time
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.bench import comparison
from tests.bench.comparing import distance, grpc_calls, loads, measuring, report
from tests.bench.comparing.connections import GrpcConnection, connect_all, keep_busy, send_batches
from tests.bench.comparing.loads import Endpoint, Latency, Load
from tests.bench.comparing.measuring import Cost, Meter, Sample
from tests.bench.comparing.results import Results, rate
from tests.bench.comparing.rows import DISTANT_ROWS, ROWS, Row
from tests.bench.comparing.servers import Server, Target, running_bare_grpc, running_replicated_valkey, running_valkey

VERSION = "elastickv 1.2.3 (Python 3.11.2, compiled)"
OURS, THEIRS = Sample(12_345, 2.04, 9.0, (40.0, 9.0), 0.3), Sample(49_380, 0.5, 3.0, (10.0,), 0.5)


def complete() -> Results:
    results = Results(VERSION, cores=4, rounds=3, others_percent=2)
    for row in ROWS:
        results.samples[row.name] = {0: OURS}
        if row.reference:
            results.samples[row.reference_series] = {0: THEIRS}
    return results


def test_a_ratio_is_the_median_of_the_ratios_of_the_rounds_that_both_have():
    results = Results(VERSION, 2, 4)
    for series, rates in (("ours", {0: 100, 1: 50, 2: 300, 3: 1}), ("theirs", {0: 1000, 1: 100, 2: 400})):
        results.samples[series] = {number: replace(OURS, per_second=one) for number, one in rates.items()}
    assert (results.median(rate, "theirs"), results.ratio(rate, "ours", "theirs")) == (400, 0.5)


def test_a_sample_leaves_out_the_start_of_the_client():
    start = Cost(50, Latency(9.0, 9.5), seconds=1.5, client_cpu=1.25, server_cpu=(0.25, 0.0))
    whole = Cost(1050, Latency(2.0, 4.0), seconds=3.5, client_cpu=2.25, server_cpu=(0.75, 0.125))
    twice = Cost(1100, Latency(2.0, 4.0), seconds=5.0, client_cpu=3.5, server_cpu=(1.0, 0.125), runs=2)
    assert whole.beyond(start) == twice.beyond(start) == Sample(500, 2.0, 4.0, (500, 125), 0.5)


def test_a_lasting_sample_takes_its_time_also_if_the_server_has_become_faster(monkeypatch):
    now, per_second = 0.0, 1000

    def send(requests):
        nonlocal now
        now += 0.5 + requests / per_second
        return Latency(requests, requests)

    monkeypatch.setattr(measuring, "time", SimpleNamespace(perf_counter=lambda: now))
    server = Server(lambda *_: Target(Endpoint(("127.0.0.1", 0)), [0]))
    meter = Meter(server, Load("load", 1, 1, lambda _: send), 20, lasting=True)
    began, per_second = now, 1500
    sample = meter.sample()
    assert 21 <= now - began < 24
    assert (sample.per_second, sample.p99_ms) == (pytest.approx(1500, rel=0.001), 21_000)


def test_a_row_has_both_servers_and_says_where_the_client_is_the_limit():
    results, row = complete(), Row(loads.SET, at_follower=True)
    line = ["SET", "50", "5, follower", "1", "12,300", "2.0", "9.0", "40", "49,400", "0.50", "3.0", "10"]
    assert report.figures(results, [row])[1] == [*line, "0.25", "3.0", "4.0", ""]
    results.samples[row.reference_series] = {0: replace(THEIRS, client_cores=0.95)}
    assert report.limit(results, row) == "Valkey"
    results.samples[row.name] = {0: replace(OURS, client_cores=0.9)}
    assert report.limit(results, row) == "both"


def test_a_figure_has_the_range_of_its_rounds():
    assert report.with_range([0.64, 0.254, 0.31]) == "0.31 (0.25 to 0.64)"


def test_a_complete_run_has_the_figure_of_each_goal():
    assert [figure for _, figure in report.goals(complete())[1:]] == ["0.250", "3.00"] * 2 + ["4.00"] * 2 + ["1.00"] * 2


def test_a_row_with_a_distance_counts_round_trips_beside_etcd_if_that_has_the_load():
    results = complete()
    results.samples[DISTANT_ROWS[-1].name] = {0: replace(OURS, median_ms=215, p99_ms=230)}
    assert report.round_trips(results, [DISTANT_ROWS[0], DISTANT_ROWS[-1]])[1:] == [
        ["Write", "10", "the leader", "2", "1.02", "2.04", "9.00", "0.250", "0.500", "3.00"],
        ["20 pipelined transactions", "1", "a follower", "100", "2.15", "215", "230", "", "", ""],
    ]


def test_the_sentence_above_the_table_names_what_makes_the_figures_worse():
    assert report.describe_run(complete()) == "Python 3.11.2 with compiled modules, 4 cores, medians of 3 rounds:"
    assert report.describe_run(Results("elastickv 1.2.3 (Python 3.11.2)", 2, 1, others_percent=40)) == (
        "Python 3.11.2 without compiled modules, 2 cores, one round, while other programs used 40 % of the CPU:"
    )


def test_a_failing_row_loses_no_other_one(tmp_path, monkeypatch):
    def refuse(_requests):
        raise RuntimeError("refused")

    @contextmanager
    def start(_name, _stage, _directory):
        yield Server(lambda *_: Target(Endpoint(("127.0.0.1", 0)), [0]))

    monkeypatch.setattr(comparison, "BUILD", tmp_path)
    broken = Row(Load("broken", 1, 1, lambda _: refuse))
    working = Row(Load("working", 1, 1, lambda _: lambda requests: time.sleep(requests / 10_000)))
    file = tmp_path / "results.json"
    comparison.measure([broken, working], start, Results(VERSION, 2, rounds=2, seconds=0.01), file)
    results = Results.load(file)
    assert {series: set(rounds) for series, rounds in results.samples.items()} == {
        working.name: {0, 1},
        working.reference_series: {0, 1},
    }
    assert results.failures[0] == "broken, 1 client, 5 nodes, leader: RuntimeError: refused"
    assert report.figures(results, [broken])[1][4] == "failed"


@pytest.fixture(scope="module")
def valkey(tmp_path_factory):
    with running_valkey(Path(tmp_path_factory.mktemp("valkey"))) as server:
        yield server


def test_each_setbit_of_the_benchmark_changes_the_bitmap(valkey):
    sample = Meter(valkey, loads.SMALL_BITMAP, 0.01).sample()
    with valkey.target(loads.SMALL_BITMAP, False).endpoint.redis() as client:
        info = client.info("everything")
    assert info["rdb_changes_since_last_save"] == info["cmdstat_setbit"]["calls"] + 1
    assert sample.per_second > 0


def test_the_clients_of_distant_nodes_check_each_reply(valkey):
    endpoint = valkey.target(distance.reads(1), False).endpoint
    with pytest.raises(RuntimeError, match=r"\$-1"):
        distance.reads(1).client(endpoint)(10)
    for load in (distance.writes(1), distance.reads(1), distance.transactions(1)):
        assert Meter(valkey, load, 0.01).sample().p99_ms > 0


def test_the_clients_of_grpc_notice_a_failed_call_and_a_missing_value():
    get = grpc_calls.raw_get(b"key")
    with running_bare_grpc(sys.executable, {}) as server:
        endpoint = server.target(loads.GET, False).endpoint
        assert len(keep_busy(connect_all(endpoint, 2), [[get, get]] * 5, GrpcConnection.call)) == 5
        for wrong in (grpc_calls.raw_put(b"key"), get._replace(values=2)):
            with pytest.raises(RuntimeError, match=f"{wrong.method.decode()} answered"):
                keep_busy(connect_all(endpoint, 1), [[get], [wrong]], GrpcConnection.call)


def test_three_valkeys_get_one_waitaof_for_each_batch_of_writes(tmp_path):
    with running_replicated_valkey(tmp_path) as server:
        endpoint = server.target(loads.SET, False).endpoint
        with endpoint.redis() as client:
            client.config_resetstat()
            for writes in (True, False):
                assert len(send_batches(connect_all(endpoint, 2), [[b"a", b"b"]] * 5, writes=writes)) == 5
            info = client.info("everything")
    assert [info[f"cmdstat_{name}"]["calls"] for name in ("set", "wait", "waitaof", "get")] == [10, 5, 5, 10]
    assert info["connected_slaves"] == 2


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
