"""The command line: chooses the subcommand, loads its settings and returns the exit code.

Exit codes: 0 success, 1 failure, 2 usage error (nothing was changed). Packages are imported only when a subcommand
needs them, so that `--help` and errors about flags appear immediately.
"""

from __future__ import annotations

import gc
import logging
import os
import signal
import sys
from collections.abc import Callable, Mapping, Sequence
from functools import partial

from elastickv import __version__, is_compiled
from elastickv.config import (
    FLAGS,
    Settings,
    UsageError,
    flags_of,
    help_text,
    load,
    read_command_line,
    settings_of,
)
from elastickv.config.settings import CheckSettings

OK, FAILED, USAGE_ERROR = 0, 1, 2


def main(argv: Sequence[str] | None = None) -> int:
    # Imports and nodes create many long-lived objects and little cyclic garbage, so the collector can run less often.
    gc.set_threshold(50_000, 20, 50)
    arguments = list(sys.argv[1:] if argv is None else argv)
    command = arguments.pop(0) if arguments and not arguments[0].startswith("-") else "serve"
    try:
        match command:
            case "status" if arguments in (["--version"], ["-version"]):
                return _version()
            case "serve":
                return _serve(arguments, os.environ)
            case "status" | "member" | "leader" | "finalize":
                from elastickv.admin import command as admin

                commands = {
                    "status": admin.status,
                    "member": admin.member,
                    "leader": admin.leader,
                    "finalize": admin.finalize,
                }
                return commands[command](arguments, os.environ, _print)
            case "top":
                from elastickv.admin.top import top

                return top(arguments, os.environ, _print)
            case "doctor":
                from elastickv.admin.doctor import doctor

                return doctor(arguments, os.environ, _print)
            case "access-key":
                from elastickv.admin.access_keys import access_key

                return access_key(arguments, os.environ, _print)
            case "backup" | "archive" | "restore" | "verify" | "inspect" | "recover":
                from elastickv.backups import command as backups

                tools = {
                    "backup": backups.backup,
                    "archive": backups.archive,
                    "restore": backups.restore,
                    "verify": backups.verify,
                    "inspect": backups.inspect,
                    "recover": backups.recover,
                }
                return tools[command](arguments, os.environ, _print)
            case "import" | "export":
                from elastickv.redis_api.migration import command as migration

                transfers = {"import": migration.import_, "export": migration.export_}
                return transfers[command](arguments, os.environ, _print)
            case "drill":
                from elastickv.drill.command import drill

                return drill(arguments, os.environ, _print)
            case "version":
                read_command_line(arguments, ())
                return _version()
            case "help":
                return _print(help_text())
            case _:
                raise UsageError(
                    f'unexpected argument "{command}"; the subcommands are serve, status, top, doctor, '
                    "member, leader, finalize, access-key, backup, archive, restore, verify, inspect, recover, import, "
                    "export, drill, version and help"
                )
    except UsageError as error:
        print(f"elastickv: {error}", file=sys.stderr)
        return USAGE_ERROR
    except BrokenPipeError:
        # `elastickv --help | head` closes the pipe early. Python would report another error when it closes stdout.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return FAILED


def _print(text: str) -> int:
    print(text, end="" if text.endswith("\n") else "\n", flush=True)
    return OK


def _version() -> int:
    compiled = ", compiled" if is_compiled() else ""
    return _print(f"elastickv {__version__} (Python {sys.version.split()[0]}{compiled})")


# ---- serve ----------------------------------------------------------------------------------------------------------


def _serve(arguments: Sequence[str], environment: Mapping[str, str]) -> int:
    line = read_command_line(arguments, (*FLAGS.values(), *flags_of(CheckSettings)))
    if line.wanted == "help":
        return _print(help_text())
    if line.wanted == "version":
        return _version()
    if settings_of(CheckSettings, line.texts, environment).dry_run:
        for warning in load(line.texts, environment, read_secrets=False).warnings:
            print(f"elastickv: warning: {warning}", file=sys.stderr)
        return _print("the settings are valid")
    # SIGHUP lets the node read its passwords again. If it arrives while the node starts, it is handled afterwards.
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGHUP})
    settings = load(line.texts, environment)

    from elastickv.observability import audit
    from elastickv.observability.logs import Logging

    if settings.log.audit_file is not None:
        try:
            audit.open_file(settings.log.audit_file, settings.raft.id)
        except OSError as error:
            raise UsageError(f'--auditLogFile: "{error.filename}" cannot be written: {error.strerror}') from None
    with Logging(settings.log.format, settings.log.level, node=settings.raft.id):
        return _run(settings, partial(load, line.texts, environment))


def _run(settings: Settings, load_again: Callable[[], Settings]) -> int:
    log = logging.getLogger(__name__)
    for warning in settings.warnings:
        log.warning(warning)
    try:
        from elastickv.app import run

        return run(settings, load_again)
    except KeyboardInterrupt:
        return FAILED
    except Exception:
        log.exception("the node failed")
        return FAILED
