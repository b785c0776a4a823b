"""Runs a command under a seccomp filter, as systemd does with `SystemCallFilter`."""

import errno
import os
import resource
import sys

import pyseccomp

_ACTIONS = {"SIGSYS": pyseccomp.KILL_PROCESS, "EPERM": pyseccomp.ERRNO(errno.EPERM)}


def forbidding(calls, action):
    """Return the words to put before a command. `action` is SIGSYS or EPERM."""
    return [sys.executable, "-P", __file__, "forbid", action, ",".join(calls)]


def allowing_only(calls, action):
    return [sys.executable, "-P", __file__, "allow", action, ",".join(calls)]


def _run(mode, action, calls, *command):
    listed, others = (pyseccomp.ALLOW, _ACTIONS[action]) if mode == "allow" else (_ACTIONS[action], pyseccomp.ALLOW)
    rules = pyseccomp.SyscallFilter(others)
    for call in calls.split(","):
        # Like systemd, pass over the calls that are newer than libseccomp, or belong to other architectures.
        if mode == "forbid" or pyseccomp.resolve_syscall(pyseccomp.Arch.NATIVE, call) >= 0:
            rules.add_rule(listed, call)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    rules.load()
    os.execvp(command[0], command)


if __name__ == "__main__":
    _run(*sys.argv[1:])
