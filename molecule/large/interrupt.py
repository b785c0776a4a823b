"""Runs a playbook, and kills it when its output has a text. Fails if the playbook ends before.

python molecule/large/interrupt.py PATTERN ansible-playbook ...
"""

import os
import re
import signal
import subprocess
import sys


def main(pattern: str, *command: str) -> int:
    environment = os.environ | {"ANSIBLE_NOCOLOR": "1", "ANSIBLE_FORCE_COLOR": "0"}
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment, start_new_session=True
    ) as playbook:
        for line in playbook.stdout or ():
            sys.stdout.write(line)
            if re.search(pattern, line):
                os.killpg(playbook.pid, signal.SIGKILL)
                return 0
    return 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
