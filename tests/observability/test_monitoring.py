"""The alerts, the runbooks, the dashboard and docs/metrics.md fit the metrics that nodes have."""

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from elastickv.observability.metrics import METRICS
from elastickv.observability.reference import QUESTIONS, series
from tests.kit.tools import program

PROJECT = Path(__file__).resolve().parents[2]
MONITORING = PROJECT / "monitoring"
RULES: list[dict[str, Any]] = [
    rule
    for group in yaml.safe_load((MONITORING / "alerts.yml").read_text(encoding="utf-8"))["groups"]
    for rule in group["rules"]
]
ALERTS = {rule["alert"]: rule for rule in RULES if "alert" in rule}
SERIES = {name for metric in METRICS.values() for name in series(metric)}


def dashboard() -> Iterator[tuple[str, str]]:
    """Yield the title of each panel with each of its expressions."""
    for panel in json.loads((MONITORING / "dashboard.json").read_text(encoding="utf-8"))["panels"]:
        for target in panel.get("targets", ()):
            yield panel["title"], target["expr"]


EXPRESSIONS = [
    *((rule.get("alert") or rule["record"], rule["expr"]) for rule in RULES),
    *dashboard(),
    *QUESTIONS.items(),
]


@pytest.mark.parametrize(("where", "expression"), EXPRESSIONS, ids=[where for where, _ in EXPRESSIONS])
def test_all_metrics_exist(where: str, expression: str) -> None:
    recorded = {rule["record"] for rule in RULES if "record" in rule}
    names = set(re.findall(r"[\w:]*elastickv_[\w:]+", expression))
    assert names <= SERIES | recorded, where


def test_prometheus_understands_the_dashboard_and_the_examples(tmp_path: Path) -> None:
    expressions = [text.replace("$__rate_interval", "5m") for _, text in EXPRESSIONS]
    rules = [{"record": f"expression:{number}", "expr": text} for number, text in enumerate(expressions)]
    file = tmp_path / "rules.yml"
    file.write_text(yaml.safe_dump({"groups": [{"name": "all", "rules": rules}]}))
    done = subprocess.run([program("promtool"), "check", "rules", file], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_every_alert_has_a_runbook_that_says_what_to_run() -> None:
    page = (PROJECT / "docs" / "runbooks.md").read_text(encoding="utf-8")
    sections = {part.partition("\n")[0]: part for part in page.split("\n## ")[1:]}
    assert set(sections) == set(ALERTS)
    for name, alert in ALERTS.items():
        assert alert["annotations"]["runbook"] == f"docs/runbooks.md#{name.lower()}"
        assert "\n```\n" in sections[name] or "Do the same" in sections[name]


def test_every_alert_is_tested() -> None:
    tests = (MONITORING / "alerts_test.yml").read_text(encoding="utf-8")
    assert [name for name in ALERTS if name not in tests] == []
