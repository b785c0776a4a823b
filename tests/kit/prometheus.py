"""Runs Prometheus, and asks it which alerts fire."""

from __future__ import annotations

import json
import re
import subprocess
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from tests.kit.tools import program


class Prometheus:
    def __init__(self, address: str) -> None:
        self.address = address

    def query(self, expression: str) -> list[dict[str, str]]:
        """Return the labels of the series that an expression finds; nothing while Prometheus starts."""
        url = f"http://{self.address}/api/v1/query?query={urllib.parse.quote(expression)}"
        try:
            with urllib.request.urlopen(url, timeout=5) as reply:
                answer: dict[str, Any] = json.load(reply)
        except urllib.error.HTTPError as error:
            error.close()
            return []
        except OSError:
            return []
        return [series["metric"] for series in answer["data"]["result"]]

    def firing(self, name: str) -> set[str]:
        """Return the nodes for which the alert fires, or the cluster."""
        found = self.query(f'ALERTS{{alertname="{name}", alertstate="firing"}}')
        return {labels.get("instance", labels["cluster"]) for labels in found}


@contextmanager
def running(configuration: Path, address: str) -> Iterator[Prometheus]:
    """Run Prometheus with the file prometheus.yml in the directory `configuration`."""
    with (configuration / "log").open("wb") as log:
        process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", program("prometheus"),
             f"--config.file={configuration}/prometheus.yml", f"--storage.tsdb.path={configuration}/data",
             f"--web.listen-address={address}"],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log,
        )  # fmt: skip
    try:
        yield Prometheus(address)
    finally:
        process.terminate()
        process.wait()


def shorten(rules: Path) -> None:
    """Let alerts fire at once, and let them look at seconds instead of minutes. monitoring/alerts_test.yml tests the
    real times."""
    text = rules.read_text(encoding="utf-8").replace("_lag_seconds > 30", "_lag_seconds > 2")
    loaded = yaml.safe_load(re.sub(r"\[(\d+)m\]", r"[\1s]", text))
    for group in loaded["groups"]:
        for rule in group["rules"]:
            rule.pop("for", None)
    rules.write_text(yaml.safe_dump(loaded), encoding="utf-8")
