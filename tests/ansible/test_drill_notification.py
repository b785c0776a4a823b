"""What a drill says about the notification of its alert. The scenario first-day has a real Alertmanager."""

import json
import re

import pytest
import yaml

from tests.ansible.plugins import PROJECT

ROLE = PROJECT / "roles" / "elastickv_drill"
NO_ANSWER = {"status": -1, "content": ""}
NOT_ASKED = {"skipped": True}


def metrics(*, receivers=1, attempts=0, failures=0):
    lines = [
        f"alertmanager_integrations {receivers}",
        'alertmanager_notification_requests_total{integration="email"} 7',
        f'alertmanager_notification_requests_total{{integration="webhook"}} {attempts}',
        f'alertmanager_notification_requests_failed_total{{integration="webhook"}} {failures}',
    ]
    return {"status": 200, "content": "\n".join(lines)}


# Alertmanager's answers before and after the wait, and what the drill says then.
CASES = [
    (metrics(attempts=2, failures=2), metrics(attempts=3, failures=2), "and Alertmanager has sent a notification"),
    (metrics(), metrics(attempts=3, failures=3), "but Alertmanager could not reach a receiver"),
    (metrics(attempts=2), metrics(attempts=2), "but Alertmanager has sent nothing"),
    (metrics(receivers=0), NOT_ASKED, "but Alertmanager on n1 has no receiver"),
    (NO_ANSWER, NOT_ASKED, "but Alertmanager on n1 does not answer at 127.0.0.1:9093"),
    (metrics(), NO_ANSWER, "but Alertmanager on n1 does not answer at 127.0.0.1:9093"),
]


@pytest.mark.e2e
def test_the_drill_says_what_has_become_of_the_alert(controller):
    show = yaml.safe_load((ROLE / "tasks" / "notification.yml").read_text())[-1]
    common = show["vars"] | {"elastickv_drill_alert": "NodeDown", "_elastickv_drill_watcher": "n1"}
    tasks = [
        show | {"vars": common | {"__elastickv_drill_before": before, "__elastickv_drill_after": after}}
        for before, after, _ in CASES
    ]
    play = {"hosts": "n1", "gather_facts": False, "vars_files": [str(ROLE / "vars" / "main.yml")], "tasks": tasks}
    output = controller.run(controller.hosts(1), controller.write("show.yml", json.dumps([play])))
    said = re.findall(r'"msg": "(WARNING: )?Prometheus has raised NodeDown, (.*?)(?:[;.] |")', output)
    assert said == [("WARNING: " if text.startswith("but") else "", text) for _, _, text in CASES]
