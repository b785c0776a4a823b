"""No role shows a secret to the other users of a machine, or widens the mode of a file."""

import json
import re

import pytest
import yaml

from tests.ansible.plugins import PLUGINS, PROJECT, filters, run_module

PROXY = {"proxies": {"https-proxy": "http://me:planted@proxy:3128"}, "log-opts": {"splunk-token": "planted"}}


def mode(path):
    return path.stat().st_mode & 0o7777


def tasks_in(found):
    for task in found:
        yield task
        for part in ("block", "rescue", "always", "tasks", "pre_tasks"):
            for inner in tasks_in(task.get(part) or []):
                yield inner | {"vars": task.get("vars", {}) | inner.get("vars", {})}


MODULES = [
    (f"{file.relative_to(PROJECT)}: {task['name']}", action, task[action] or {}, task)
    for file in sorted([*PROJECT.glob("roles/*/tasks/*.yml"), *PROJECT.glob("playbooks/**/*.yml")])
    for task in tasks_in(yaml.load(file.read_text(), yaml.CSafeLoader))
    for action in task
    if action.count(".") == 2 and not re.search("include_|import_|meta", action)
]


@pytest.mark.parametrize("content", ["old", "new"])
def test_existing_paths_get_no_wider_mode(tmp_path, content):
    directory, file = tmp_path / "directory", tmp_path / "file"
    directory.mkdir(0o700)
    file.write_text("old")
    file.chmod(0o460)
    files = [{"path": str(directory), "state": "directory"}, {"path": str(file), "content": content}]
    run_module("elastickv_files", files=files)
    assert (mode(directory), mode(file), file.read_text()) == (0o700, 0o640, content)
    assert not run_module("elastickv_files", files=files)["changed"]
    run_module("elastickv_files", files=[files[0] | {"mode": "0750", "widen": True}])
    assert mode(directory) == 0o750


def test_no_task_sets_a_mode_that_could_be_wider_than_the_present_one():
    """elastickv_files keeps a narrower mode. Other modules may only get modes for the owner, or remove permissions."""
    modes = {place: str(given["mode"]) for place, _, given, _ in MODULES if "mode" in given}
    narrowing = re.compile(r"0[0-7]00|{{ '[go,=rwx-]+' if \S+ is defined else '\d+' }}")
    assert modes
    assert {place: text for place, text in modes.items() if not narrowing.fullmatch(text)} == {}
    assert [place for place, _, given, _ in MODULES if "widen" in str(given)] == [
        "roles/elastickv_data_directory/tasks/main.yml: Create the directories for the data and the settings"
    ]


@pytest.mark.parametrize(
    ("before", "options", "after"), [(0o600, {"a": 1}, 0o600), (0o644, {"a": 1}, 0o644), (0o644, PROXY, 0o600)]
)
def test_the_options_of_docker_keep_their_mode_and_their_secrets(tmp_path, before, options, after):
    file = tmp_path / "daemon.json"
    file.write_text(json.dumps(PROXY if before == 0o600 else {"b": 1}))
    file.chmod(before)
    result = run_module("elastickv_docker_options", options=json.dumps(options), path=str(file))
    assert (mode(file), mode(tmp_path / "daemon.json.before-elastickv")) == (after, 0o600)
    assert options.items() <= json.loads(file.read_text()).items()
    assert "planted" not in str(result)
    assert all(name in result["diff"]["after"] for name in options)


def test_a_secret_that_an_earlier_release_has_exposed_is_hidden_without_a_restart(tmp_path):
    files = [tmp_path / "daemon.json", tmp_path / "daemon.json.before-elastickv"]
    for file in files:
        file.write_text(json.dumps(PROXY))
        file.chmod(0o644)
    written = files[0].stat().st_mtime_ns
    result = run_module("elastickv_docker_options", options=json.dumps(PROXY), path=str(files[0]))
    assert (result["exposed"], result["differs"], files[0].stat().st_mtime_ns) == (True, False, written)
    assert list(map(mode, files)) == [0o600, 0o600]


@pytest.mark.parametrize(
    ("name", "value", "remedy"),
    [
        ("extra_flags", {"metricsTokn": "planted"}, "use elastickv_metrics_token"),
        ("extra_flags", {"redisPassword": "planted"}, "remove it"),
        ("extra_flags", {"metricsToken": "planted"}, "use elastickv_metrics_token"),
        ("extra_flags", {"--redisRequirePass": "planted"}, "use elastickv_redis_password"),
        ("node_environment", {"ELASTICKV_METRICS_TOKEN": "planted"}, "use elastickv_metrics_token"),
        ("node_environment", {"AWS_SECRET_ACCESS_KEY": "planted"}, "remove it"),
        ("node_environment", {"HTTPS_PROXY": "http://me:planted@proxy"}, "remove the password"),
        ("backup_archive_path", "s3:https://me:planted@storage/bucket", "remove the password"),
        ("restore_archive", "s3:https://me:plan/ted@storage/bucket", "remove the password"),
        ("backup_restic_options", ["--from-repo=rest:https://me:planted@storage"], "remove the password"),
        ("backup_environment", {"AWS_ENDPOINT_URL": "https://me:planted@storage"}, "remove the password"),
    ],
)
def test_a_secret_in_a_setting_that_others_can_see_is_refused(name, value, remedy):
    [problem] = filters("elastickv_variables").value_problems({f"elastickv_{name}": value}, "n1", [], {})
    assert remedy in problem
    assert "planted" not in problem


def test_settings_that_only_resemble_secrets_are_accepted():
    variables = {
        "elastickv_node_environment": {"ELASTICKV_GRPC_TOKENS_FILE": "/f", "HTTPS_PROXY": "http://proxy:3128"},
        "elastickv_backup_repository": "rest:https://me:planted@storage",
        "elastickv_backup_archive_path": "s3:https://storage:9000/bucket",
    }
    assert filters("elastickv_variables").secret_problems(variables) == []


SECRET = re.compile(
    r"elastickv_(redis_password|redis_previous_passwords|dynamo_credentials|grpc_tokens|metrics_token"
    r"|backup_(previous_)?password|backup_environment|backup_settings|encryption_(previous_)?key(_command)?"
    r"|secrets(?!\.files \| list)|docker_engine_options|monitoring_(receiver|token|alertmanager)"
    r"|endpoint_certificate|node_cluster_secret)\b"
    r"|\.key'\)"
)
"""The variables with secrets, and the text of a private key."""


def hides(action, option):
    """Report whether a module keeps this option out of the journal and the output."""
    if not action.startswith("elastickv.cluster."):
        return option.endswith("privatekey_content")
    sources = [PLUGINS / f"modules/{action.rpartition('.')[2]}.py", PLUGINS / "module_utils/elastickv_redis.py"]
    return any(re.search(rf'"{option}": {{.*"no_log": True}}', source.read_text()) for source in sources)


def test_a_module_only_gets_a_secret_that_it_does_not_log():
    on_the_controller = ("assert", "debug", "fail", "set_fact")
    given = []
    for place, action, options, task in MODULES:
        for option, value in options.items() if action.rpartition(".")[2] not in on_the_controller else ():
            used = [str(value), *(str(text) for name, text in task.get("vars", {}).items() if name in str(value))]
            if SECRET.search(" ".join(re.findall("(?s){[{%].*?[%}]}", " ".join(used)))):
                is_hidden = task.get("no_log") is True or hides(action, option)
                given.append((place, option, is_hidden and option not in ("argv", "cmd")))
    assert len(given) > 20
    assert [(place, option) for place, option, is_hidden in given if not is_hidden] == []


def test_no_secret_is_read_into_the_output_or_put_into_the_environment_of_a_task():
    """Ansible puts the keyword `environment` on the command line of the module."""
    assert [place for place, _, _, task in MODULES if SECRET.search(str(task.get("environment")))] == []
    shown = {given["src"] for _, action, given, task in MODULES if "slurp" in action and not task.get("no_log")}
    assert shown == {"{{ elastickv_data_path }}/playbooks.json"}
