# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""Shows one line per role instead of one per task and host. The full output is written to the log file."""

from __future__ import annotations

DOCUMENTATION = """
name: elastickv_progress
type: stdout
short_description: Show the steps of a playbook with their times
description:
  - Shows one line for each role, the messages of the roles, the differences of C(--diff), and failures in full.
  - After 25 seconds without a line, it names the task and the hosts that it waits for.
  - The output of the callback plugin V(default) is written to the file in E(ANSIBLE_LOG_PATH).
author: The Elastickv authors (!UNKNOWN)
extends_documentation_fragment:
  - default_callback
  - result_format_callback
"""

import threading
import time
from pathlib import Path
from typing import Any

import yaml
from ansible import constants, context
from ansible.plugins.callback.default import CallbackModule as Default
from ansible.utils.display import Display

SHOWN_ACTION = "ansible.builtin.debug"
NO_WORK = ("include_tasks", "include_role", "validate_argument_spec", "set_fact", "assert", "meta", "elastickv_lock")
"""A role that only has such tasks to do is not shown."""
SILENT_SECONDS = 25


def _parts(result: Any) -> tuple[Any, Any]:
    """Return the task and its result, which have public names since ansible-core 2.19."""
    return (result.task, result.result) if hasattr(result, "task") else (result._task, result._result)


def _purpose(role: Any) -> str:
    """Return the short description of the role's entry point."""
    file = Path(role._role_path, "meta", "argument_specs.yml")
    specs = yaml.safe_load(file.read_bytes())["argument_specs"] if file.exists() else {}
    entry = specs.get(Path(role._from_files.get("tasks", "main")).stem, {})
    return str(entry.get("short_description", role.get_name()))


def _name(task: Any) -> str:
    return str(task.get_name()).rpartition(" : ")[2].strip()


class _Log:
    """A display that writes only to the log file."""

    def __init__(self, screen: Display) -> None:
        self._screen = screen

    def __getattr__(self, name: str) -> Any:
        return getattr(self._screen, name)

    def display(self, message: str, **options: Any) -> None:
        self._screen.display(message, **{**options, "screen_only": False, "log_only": True})

    def banner(self, message: str, **_: Any) -> None:
        self.display(f"\n{message}")


class CallbackModule(Default):  # type: ignore[misc]  # Ansible has no types
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "stdout"
    CALLBACK_NAME = "elastickv_progress"

    def __init__(self) -> None:
        super().__init__()
        self._screen: Any = self._display  # type: ignore[has-type]  # of the base class
        self._display = _Log(self._screen)
        self._began = time.monotonic()
        self._title = ""
        self._roles: set[str] = set()
        self._message: Any = None
        self._shown_at = self._began
        self._task = ""
        self._waiting: dict[str, None] = {}
        """The hosts that have not finished the task."""
        self._has_asked = False
        self._ended = threading.Event()

    def v2_playbook_on_start(self, playbook: Any) -> None:
        super().v2_playbook_on_start(playbook)
        self._ended = threading.Event()
        threading.Thread(target=self._break_silences, args=(self._ended,), daemon=True).start()

    def _break_silences(self, ended: threading.Event) -> None:
        while not ended.wait(1):
            if self._task and time.monotonic() > self._shown_at + SILENT_SECONDS:
                hosts = ", ".join(list(self._waiting))
                self._show_step(f"    still working: {self._task}{hosts and f' ({hosts})'}", constants.COLOR_SKIP)

    def v2_runner_on_start(self, host: Any, task: Any) -> None:
        super().v2_runner_on_start(host, task)
        self._waiting[host.get_name()] = None

    def _has_finished(self, result: Any) -> None:
        self._waiting.pop((result.host if hasattr(result, "host") else result._host).get_name(), None)

    def v2_runner_on_skipped(self, result: Any) -> None:
        self._has_finished(result)
        super().v2_runner_on_skipped(result)

    def _show(self, text: str, color: str | None = None) -> None:
        self._shown_at = time.monotonic()
        self._screen.display(text, color=color, screen_only=True)

    def v2_playbook_on_play_start(self, play: Any) -> None:
        super().v2_playbook_on_play_start(play)
        self._title = play.get_name().strip()
        self._roles.clear()

    def v2_playbook_on_task_start(self, task: Any, is_conditional: bool) -> None:
        super().v2_playbook_on_task_start(task, is_conditional)
        self._task, self._waiting = _name(task), {}
        role = task._role.get_name().rpartition(".")[2] if task._role is not None else ""
        if task.action.rpartition(".")[2] in NO_WORK:
            return
        if not self._roles:
            self._roles.add("")
            self._show_step(self._title)
        if role not in ("elastickv", *self._roles):
            self._roles.add(role)
            if (purpose := _purpose(task._role)) != self._title:
                self._show_step(f"  {purpose}")

    def _show_step(self, text: str, color: str | None = None) -> None:
        minutes, seconds = divmod(int(time.monotonic() - self._began), 60)
        self._show(f"{minutes:3}:{seconds:02}  {text}", color)

    def v2_runner_on_ok(self, result: Any) -> None:
        self._has_finished(result)
        task, found = _parts(result)
        message = found.get("msg") if task.action == SHOWN_ACTION else None
        super().v2_runner_on_ok(result)
        if message and message != self._message:
            self._message = message
            self._show_indented(message)

    def v2_on_file_diff(self, result: Any) -> None:
        super().v2_on_file_diff(result)
        # Ansible has removed the differences of tasks with no_log already.
        task, found = _parts(result)
        for item in found.get("results", ()) if task.loop and "results" in found else [found]:
            if item.get("changed") and item.get("diff") and (text := self._get_diff(item["diff"]).strip()):
                self._show_indented([f"{self.host_label(result)}: {_name(task)}", text])

    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:
        self._has_finished(result)
        task, found = _parts(result)
        found = dict(found)
        super().v2_runner_on_failed(result, ignore_errors)
        if task.vars.get("__elastickv_asks"):
            self._has_asked = True
            self._show_indented(found.get("msg", ""), constants.COLOR_CHANGED)
        elif not ignore_errors:
            self._show_failure(result, "failed", found)

    def v2_runner_on_unreachable(self, result: Any) -> None:
        self._has_finished(result)
        super().v2_runner_on_unreachable(result)
        task, found = _parts(result)
        if not task.ignore_unreachable:
            self._show_failure(result, "unreachable", found)

    def _handle_exception(self, result: dict[str, Any], use_stderr: bool = False) -> None:
        """Write the exception only to the log; `_show_failure` shows its message."""
        if exception := result.pop("exception", None):
            self._display.display(str(exception))

    def _show_failure(self, result: Any, how: str, found: dict[str, Any]) -> None:
        self._show(f'{self.host_label(result)}: {how} at "{_name(_parts(result)[0])}"', constants.COLOR_ERROR)
        items = [item for item in found.get("results", ()) if item.get("failed")] or [found]
        for item in items:
            for member in ("msg", "stderr", "stdout"):
                if item.get(member):
                    self._show_indented(item[member], constants.COLOR_ERROR)

    def _show_indented(self, message: Any, color: str | None = None) -> None:
        text = "\n".join(map(str, message)) if isinstance(message, list) else str(message)
        for line in text.rstrip("\n").split("\n"):
            self._show(f"            {line}", color)

    def v2_playbook_on_stats(self, stats: Any) -> None:
        self._ended.set()
        super().v2_playbook_on_stats(stats)
        if self._has_asked:
            self._show_step("stopped for your decision", constants.COLOR_CHANGED)
            return
        hosts = sorted(stats.processed)
        changed = [host for host in hosts if stats.summarize(host)["changed"]]
        wrong = [host for host in hosts if stats.summarize(host)["failures"] or stats.summarize(host)["unreachable"]]
        done = "checked; would change" if context.CLIARGS.get("check") else "done; changed"
        end = f"failed on {', '.join(wrong)}" if wrong else f"{done}: {', '.join(changed) or 'nothing'}"
        self._show_step(end, constants.COLOR_ERROR if wrong else constants.COLOR_OK)
