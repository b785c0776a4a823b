"""Starts Chromium for tests.

When a container starts or ends, the machine's network changes, and Chromium then aborts its waiting requests with
ERR_NETWORK_CHANGED, also those to loopback. A page whose script was aborted stays empty. No flag turns this off, so
this module is also a launcher that denies Chromium the netlink socket on which it learns of such changes.
"""

import errno
import os
import shlex
import socket
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import pyseccomp
from playwright.sync_api import Page, sync_playwright

TIMEOUT_MS = 120_000


@contextmanager
def browser_tab() -> Iterator[Page]:
    """`context.new_page` of the tab opens another one with the same cookies."""
    from tests.kit.tools import program  # not at the top, because the launcher runs this file outside its package

    chromium = program("chromium-headless-shell", "google-chrome", "chromium")  # as in .ci/programs
    with TemporaryDirectory() as directory, sync_playwright() as playwright:
        launcher = Path(directory, "chromium")
        launcher.write_text(f'#!/bin/sh\nexec {shlex.join([sys.executable, "-P", __file__, chromium])} "$@"\n')
        launcher.chmod(0o700)
        with closing(playwright.chromium.launch(executable_path=launcher, args=["--disable-gpu"])) as browser:
            context = browser.new_context()
            context.set_default_timeout(TIMEOUT_MS)
            yield context.new_page()


def _run_without_netlink(command: list[str]) -> None:
    rules = pyseccomp.SyscallFilter(pyseccomp.ALLOW)
    rules.add_rule(pyseccomp.ERRNO(errno.EAFNOSUPPORT), "socket", pyseccomp.Arg(0, pyseccomp.EQ, socket.AF_NETLINK))
    rules.load()
    os.execv(command[0], command)


if __name__ == "__main__":
    _run_without_netlink(sys.argv[1:])
