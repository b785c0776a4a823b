"""`elastickv serve`: loads the settings of a node, and runs it."""

from __future__ import annotations

import signal
from collections.abc import Callable, Mapping, Sequence
from functools import partial

from elastickv.config import FLAGS, Settings, UsageError, flags_of, load, read_command_line, settings_of
from elastickv.config.settings import CheckSettings
from elastickv.process import system_calls
from elastickv.tools.frame import FAILED, OK, Failure, Show, require_linux, to_stderr, version


def serve(arguments: Sequence[str], environment: Mapping[str, str], show: Show) -> int:
    line = read_command_line(arguments, (*FLAGS.values(), *flags_of(CheckSettings)))
    if line.wanted:
        from elastickv.config.reference import help_text

        show(help_text() if line.wanted == "help" else version())
        return OK
    if settings_of(CheckSettings, line.texts, environment).dry_run:
        for warning in load(line.texts, environment, read_secrets=False).warnings:
            to_stderr(f"elastickv: warning: {warning}")
        show("the settings are valid")
        return OK
    try:
        require_linux()
    except Failure as error:
        to_stderr(f"elastickv: {error}")
        return FAILED
    # SIGHUP lets the node read its passwords again. If it arrives while the node starts, it is handled afterwards.
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGHUP})
    try:
        settings = load(line.texts, environment)
    except UsageError:
        # The files with the secrets seem to be missing when they are locked together with the data.
        if _report_if_locked(load(line.texts, environment, read_secrets=False)):
            return FAILED
        raise
    if _report_if_locked(settings):
        return FAILED

    import logging

    from elastickv.observability import audit
    from elastickv.observability.logs import Logging

    if settings.log.audit_file is not None:
        try:
            audit.open_file(settings.log.audit_file, settings.raft.id)
        except OSError as error:
            raise UsageError(f'--auditLogFile: "{error.filename}" cannot be written: {error.strerror}') from None
    with Logging(settings.log.format, settings.log.level, node=settings.raft.id) as logs:
        if system_calls.are_filtered():
            # Libraries make calls that nobody has tried, and a process that a filter kills cannot say so afterwards.
            logging.getLogger(__name__).info(
                "a seccomp filter limits the system calls of this node; if the node ends with SIGSYS (exit code 159), "
                "the filter forbids a call that it needs (docs/problems.md#a-node-ends-with-sigsys)"
            )
            logs.wait_until_written()
        return _run(settings, partial(load, line.texts, environment))


def _report_if_locked(settings: Settings) -> bool:
    import logging

    from elastickv.observability.logs import Logging
    from elastickv.storage.data_dir import DataDirectoryError, require_unlocked

    try:
        require_unlocked(settings.raft.data_dir)
    except DataDirectoryError as error:
        with Logging(settings.log.format, settings.log.level, node=settings.raft.id):
            logging.getLogger(__name__).error("%s", error)
        return True
    return False


def _run(settings: Settings, load_again: Callable[[], Settings]) -> int:
    import logging

    log = logging.getLogger(__name__)
    for warning in (*settings.warnings, *settings.notes, *system_calls.warnings()):
        log.warning(warning)
    try:
        from elastickv.app import run

        return run(settings, load_again)
    except KeyboardInterrupt:
        return FAILED
    except UsageError as error:  # such as a broken --grpcTokensFile
        log.error("%s", error)
        return FAILED
    except Exception:
        log.exception("the node failed")
        return FAILED
