"""Changes three containers under unusual settings of Ansible. Docker's events show how many were down at once."""

import json
import time

import pytest
import yaml

from tests.ansible.local_containers import NAME, PLAYBOOK, copy_inventory, docker_with_image, run, says

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

NODES = ("n1", "n2", "n3")
OTHER_SETTINGS = {
    "ANSIBLE_TASK_TIMEOUT": "1",
    "ANSIBLE_FORKS": "1",
    "ANSIBLE_HASH_BEHAVIOUR": "merge",
    "ANSIBLE_FORCE_HANDLERS": "true",
    "ANSIBLE_ANY_ERRORS_FATAL": "true",
    "ANSIBLE_PRIVATE_ROLE_VARS": "false",  # unlike the default, this exports the variables of included roles
    "ANSIBLE_INJECT_FACT_VARS": "false",
    "ANSIBLE_HOST_PATTERN_MISMATCH": "error",
    "ANSIBLE_DUPLICATE_YAML_DICT_KEY": "error",
}
UPDATE = {"command": "sleep 6"}
REBOOT = {"shell": "docker stop {{ elastickv_container_name }}; sleep 6; docker start {{ elastickv_container_name }}"}


class Cluster:
    def __init__(self, root):
        self.root, self.inventory = root, copy_inventory(root)
        hosts = yaml.safe_load((file := self.inventory / "hosts.yml").read_text())["elastickv"]["hosts"]
        file.write_text(yaml.safe_dump({"elastickv": {"hosts": {name: hosts[name] for name in NODES}}}))

    def play(self, playbook, check=True, **variables):
        variables |= {"elastickv_gate_stable_seconds": 0, "elastickv_preflight_fsync_ms": 60_000}
        self.began = time.time()
        words = ("-i", str(self.inventory), f"playbooks/{playbook}.yml", "-e", json.dumps(variables))
        return run(PLAYBOOK, *words, check=check)

    def maintain(self, tasks, handlers=(), **options):
        for name, content in (("tasks", tasks), ("handlers", handlers)):
            (directory := self.root / "patch" / name).mkdir(parents=True, exist_ok=True)
            (directory / "main.yml").write_text(json.dumps(content))
        (file := self.root / "patch.yml").write_text(json.dumps([{"include_role": {"name": f"{self.root}/patch"}}]))
        return self.play("maintain", elastickv_maintain_tasks=str(file), **options)

    def outages(self):
        """Return how many nodes were down after each time that one has ended in the last run."""
        selection = [f"--filter=container={NAME}-{node}" for node in NODES]
        selection += ["--filter=event=die", "--filter=event=start", f"--since={self.began}", f"--until={time.time()}"]
        down, counts = set(), []
        for line in run("docker", "events", "--format={{.Action}} {{.Actor.Attributes.name}}", *selection).splitlines():
            action, name = line.split()
            if action == "die":
                down.add(name)
                counts.append(len(down))
            else:
                down.discard(name)
        assert not down
        return counts


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with docker_with_image():
        cluster = Cluster(tmp_path_factory.mktemp("rolling"))
        cluster.play("site")
        yield cluster


@pytest.fixture
def other_settings(monkeypatch):
    for name, value in OTHER_SETTINGS.items():
        monkeypatch.setenv(name, value)


@pytest.mark.parametrize("strategy", ["free", "host_pinned"])
def test_maintenance_stops_one_node_at_a_time(cluster, monkeypatch, strategy):
    monkeypatch.setenv("ANSIBLE_STRATEGY", strategy)
    cluster.maintain([UPDATE, REBOOT])
    assert cluster.outages() == [1, 1, 1]


@pytest.mark.parametrize(("strategy", "level"), [("free", "debug"), ("host_pinned", "info")])
def test_a_new_setting_stops_one_node_at_a_time(cluster, monkeypatch, strategy, level):
    monkeypatch.setenv("ANSIBLE_STRATEGY", strategy)
    cluster.play("site", elastickv_extra_flags={"logLevel": level})
    assert cluster.outages() == [1, 1, 1]


def test_a_handler_of_the_operator_runs_in_the_turn_of_its_machine(cluster):
    cluster.maintain([{"command": "true", "notify": "reboot"}], [REBOOT | {"name": "reboot"}])
    assert cluster.outages() == [1, 1, 1]


def test_a_failed_handler_ends_the_maintenance_and_its_node_runs_again(cluster):
    failing = {"name": "reboot", "shell": "docker stop {{ elastickv_container_name }}; false"}
    assert says(cluster.maintain([{"command": "true", "notify": "reboot"}], [failing], check=False), "not changed: n")
    assert cluster.outages() == [1]


def test_no_handler_runs_after_a_failed_task(cluster, monkeypatch):
    monkeypatch.setenv("ANSIBLE_FORCE_HANDLERS", "true")
    tasks = [{"command": "true", "notify": "reboot"}, {"command": "false"}]
    assert says(cluster.maintain(tasks, [REBOOT | {"name": "reboot"}], check=False), "not changed: n")
    assert cluster.outages() == []


def test_the_other_settings_change_nothing(cluster, other_settings):
    cluster.play("site", elastickv_node_log_driver="none", elastickv_node_log_options={})
    assert cluster.outages() == [1, 1, 1]
