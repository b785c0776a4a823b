"""site.yml skips docker_container only for a container that certainly has the settings of the inventory."""

import copy

import pytest
import yaml

from tests.ansible.plugins import PROJECT, filters, module_utils

OPTIONS = {
    "name": "elastickv",
    "image": "elastickv:1",
    "pull": "never",
    "state": "started",
    "restart_policy": "unless-stopped",
    "stop_timeout": "60",  # ansible-core 2.18 and older make text of numbers
    "network_mode": "host",
    "user": "10001:10001",
    "cap_drop": ["ALL"],
    "read_only": True,
    "security_opts": ["no-new-privileges"],
    "volumes": ["/data:/var/lib/elastickv", "/secrets:/run/secrets:ro"],
    "command": ["/app", "--raftId", "n1"],
    "command_handling": "correct",
    "env": {},
    "log_driver": "local",
    "log_options": {"max-file": 5, "compress": True},
    "labels": {"org.elastickv.settings": "memory=0"},
    "memory": 0,
}
INSPECTED = {
    "Image": "sha256:1",
    "Args": OPTIONS["command"],
    "State": {"Running": True, "Restarting": False, "Status": "running"},
    "Config": {
        "Image": "elastickv:1",
        "Cmd": OPTIONS["command"],
        "User": "10001:10001",
        "StopTimeout": 60,
        "Env": ["PATH=/bin", "SECRET=planted"],
        "Labels": {"org.elastickv.settings": "memory=0", "org.opencontainers.image.title": "elastickv"},
    },
    "HostConfig": {
        "RestartPolicy": {"Name": "unless-stopped", "MaximumRetryCount": 0},
        "NetworkMode": "host",
        "CapDrop": ["ALL"],
        "ReadonlyRootfs": True,
        "SecurityOpt": ["no-new-privileges"],
        "Binds": ["/data:/var/lib/elastickv:rw", "/secrets:/run/secrets:ro"],
        "LogConfig": {"Type": "local", "Config": {"max-file": "5", "compress": "true", "max-size": "10m"}},
        "Memory": 0,
    },
}
state_of, runs_with = module_utils("elastickv_docker").state_of, filters("elastickv_container").runs_with


def facts(inspected=INSPECTED, image="sha256:1"):
    return {"container": state_of(inspected), "image": {"id": image}}


def test_an_unchanged_container_is_recognized_with_all_options_of_the_role():
    [task] = yaml.safe_load((PROJECT / "roles/elastickv_node/tasks/container.yml").read_text())
    # The label has the limit of open files, which no command can change in an existing container.
    assert set(task["community.docker.docker_container"]) == {*OPTIONS, "ulimits"}
    assert runs_with(facts(), OPTIONS)
    assert "planted" not in str(facts())


@pytest.mark.parametrize(
    ("part", "key", "value"),
    [
        ("State", "Status", "paused"),
        ("State", "Status", "restarting"),
        ("Config", "Image", "elastickv:other-name"),
        ("Config", "Cmd", [*OPTIONS["command"], "--raftBootstrap"]),
        ("Config", "User", ""),
        ("Config", "Labels", None),
        ("HostConfig", "RestartPolicy", {"Name": "no"}),
        ("HostConfig", "Memory", 1 << 30),
        ("HostConfig", "CapDrop", None),
        ("HostConfig", "ReadonlyRootfs", False),
        ("HostConfig", "Binds", ["/data:/var/lib/elastickv:rw", "/secrets:/run/secrets:rw"]),
        ("HostConfig", "LogConfig", {"Type": "local", "Config": {"max-file": "6", "compress": "true"}}),
    ],
)
def test_a_container_that_differs_is_left_to_the_module(part, key, value):
    inspected = copy.deepcopy(INSPECTED)
    inspected[part][key] = value
    assert not runs_with(facts(inspected), OPTIONS)


def test_the_module_decides_whatever_the_facts_do_not_show():
    assert not runs_with(facts(), OPTIONS | {"env": {"SECRET": "planted"}})
    assert not runs_with(facts(), OPTIONS | {"sysctls": {}})
    assert not runs_with(facts(image="sha256:2"), OPTIONS)
    assert not runs_with({"container": {}, "image": {}}, OPTIONS)
    assert not runs_with({"reachable": False}, OPTIONS)
