"""Tests variables as people write them in YAML, in INI files and with -e."""

import pytest

from tests.ansible.plugins import filters

checks = filters("elastickv_variables")
SPECS = checks.specs_of()


def problems(**variables):
    own = {f"elastickv_{name}": value for name, value in variables.items()}
    return checks.value_problems(own, "n1", list(own), SPECS)


def test_values_may_be_text():
    found = problems(
        redis_port="6380",
        tls="no",
        firewall_enabled="yes",
        firewall_admin_networks="10.213.77.0/28",
        firewall_client_networks="10.213.77.1/32,10.213.78.0/24",
        node_memory="2GB",
        redis_password="new",
        redis_previous_passwords="old-one",
        gate_seconds=None,
        backup_archive_seconds=None,
    )
    assert found == []


@pytest.mark.parametrize(
    ("variables", "words"),
    [
        ({"firewall_enabled": "yes", "firewall_admin_networks": "10.0.0.0/8,10.0.0.0/33"}, 'has "10.0.0.0/33"'),
        (
            {"backup_repository": "s3://s3.example.com/b/restic", "backup_archive_path": "s3://s3.example.com/b/a"},
            "names the bucket s3.example.com at AWS",
        ),
        ({"tls": "y"}, 'elastickv_tls is "y"; write true or false'),
        ({"image_source": "pigeon"}, 'is "pigeon"; write one of'),
        ({"drain_seconds": "5s"}, "number without a unit"),
        ({"extra_flags": "logLevel=debug"}, "elastickv_extra_flags is not a mapping"),
        ({"extra_flags": {"--raftId": "n2"}}, "contains --raftId, which the roles set themselves"),
        ({"node_memory": "much"}, "write it like 2g"),
        ({"metrics_address": "0.0.0.0:9090"}, "needs elastickv_metrics_token"),
        ({"metrics_address": 9090}, "write an address and a port"),
        ({"node_memory": 512}, "add a unit"),
        ({"redis_password": ["planted"]}, "put it in quotes"),
        ({"dynamo_credentials": {"access_key_id": "AK", "secret_access_key": "planted"}}, "write `ID: secret`"),
        ({"redis_pasword": "planted"}, "did you mean elastickv_redis_password?"),
    ],
)
def test_a_mistake_is_one_line(variables, words):
    [problem] = problems(**variables)
    assert problem.startswith("n1: ")
    assert words in problem


@pytest.mark.parametrize("address", ["10.0.0.12:22", "10.0.0.312", "db 1"])
def test_an_address_that_no_machine_could_resolve(address):
    [problem] = filters("elastickv_inventory").node_problems(["n1"], {"n1": {"ansible_host": address}})
    assert "is neither an IP address nor a name" in problem


def test_one_host_checks_the_flags_for_all_that_have_the_same():
    debug = {"elastickv_extra_flags": {"logLevel": "debug"}}
    hostvars = {"n1": debug, "n2": {}, "n3": debug, "n4": {"elastickv_node_environment": {"TZ": "UTC"}}}
    assert filters("elastickv_flags").unlike(list(hostvars), hostvars) == ["n1", "n2", "n4"]
    assert filters("elastickv_flags").unlike("ab", {"a": {}, "b": {"elastickv_drain_seconds": 9}}) == ["a", "b"]


@pytest.mark.parametrize(
    ("address", "changes", "is_alike"),
    [
        ("127.0.0.12", {}, True),
        ("10.0.0.12", {"elastickv_metrics_token": "token"}, True),
        ("10.0.0.12", {}, False),  # the program demands a token
        ("db-2", {}, False),
        ("127.0.0.12", {"elastickv_redis_port": 9090}, False),
        ("127.0.0.12", {"elastickv_metrics_address": "127.0.0.12:6379"}, False),
        ("127.0.0.12", {"elastickv_metrics_address": "127.0.0.300:9090"}, False),
    ],
)
def test_metrics_at_the_own_address_of_each_host_need_only_one_check(address, changes, is_alike):
    hostvars = {
        "n1": {"ansible_host": "127.0.0.11", "elastickv_metrics_address": "127.0.0.11:9090"},
        "n2": {"ansible_host": address, "elastickv_metrics_address": f"{address}:9090"} | changes,
    }
    assert filters("elastickv_flags").unlike(["n1", "n2"], hostvars) == (["n1"] if is_alike else ["n1", "n2"])


def test_an_internal_variable_is_not_suggested():
    assert "_elastickv_processes" not in problems(processes=True)[0]


@pytest.mark.parametrize(
    ("flag", "variable"),
    [
        ("drainTime", "elastickv_drain_seconds"),
        ("--drainTime", "elastickv_drain_seconds"),
        ("zone", "elastickv_zone"),
        ("leaderZones", "elastickv_leader_zones"),
        ("metricsTokenFile", "elastickv_metrics_token"),
        ("dynamoCredentialsFile", "elastickv_dynamo_credentials"),
    ],
)
def test_an_extra_flag_that_has_a_variable_is_refused(flag, variable):
    [problem] = problems(extra_flags={flag: "value"})
    assert problem.endswith(f"contains {flag}, which the roles set themselves; use {variable} instead")


@pytest.mark.parametrize(
    "name",
    ["rejoin_seconds", "node_log_max_size", "node_log_max_file", "drill_program", "drill_key", "drill_redis_cli"],
)
def test_a_removed_variable_is_unknown(name):
    [problem] = problems(**{name: "1"})
    assert problem.startswith(f"n1: unknown variable elastickv_{name};")
    assert checks.unknown_variables([f"elastickv_{name}", "elastickv_image"]) == [problem.removeprefix("n1: ")]


def test_equal_problems_of_several_hosts_are_one_line():
    texts = ["n1: a: b", "n1: c", "n2: a: b", "n2: a: b", "n1 and n2: d", "No machine has it", "n3: a: b"]
    assert checks.grouped(texts) == ["n1, n2, n3: a: b", "n1: c", "n1 and n2: d", "No machine has it"]
