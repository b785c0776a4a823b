"""A short notation for commands with many arguments, and for many commands."""

import re
from hashlib import sha1

_SHA = sha1(b"return(1)").hexdigest()
_LIBRARY = (
    "#!lua name=l%d\nredis.register_function{function_name='f%d',callback=function()return 1 end,flags={'no-writes'}}"
)


def expand(text: str, n: int, i: int = 0) -> list[list[str]]:
    """Return the commands that " ; " separates. Words or a command in brackets are repeated for `{j}` below `{n}`."""

    def filled(part: str, j: int = 0) -> list[str]:
        return [
            _LIBRARY % (j, j) if word == "{library}" else word.format(n=n, i=i, j=j, sha=_SHA) for word in part.split()
        ]

    commands = []
    for command in text.split(" ; "):
        parts = re.split(r"[][]", command)
        if parts[0]:
            commands.append(
                [word for at, part in enumerate(parts) for j in range(n if at % 2 else 1) for word in filled(part, j)]
            )
        else:
            commands += [filled(parts[1], j) for j in range(n)]
    return commands
