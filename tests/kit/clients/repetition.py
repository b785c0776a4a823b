"""A short notation for commands with many arguments, and for many commands.

    GET a ; GET b       two commands
    {n//2}, m{i}        an expression, as in an f-string
    MGET [k{j}]         words in brackets n times, in which j counts from 0; `[k{j}]*50` has another number
    [SET k{j} x]        the command n times
    "a [b]"             one word

`{library}` has the name l{j} and a function f{j}. `{sha}` is the digest of the script return(1). `{q}` is a
double quote at the beginning of a word.
"""

import re
from collections.abc import Callable
from functools import cache
from hashlib import sha1

_SHA = sha1(b"return(1)").hexdigest()
_LIBRARY = (
    "#!lua name=l%d\nredis.register_function{function_name='f%d',callback=function()return 1 end,flags={'no-writes'}}"
)
_PART = re.compile(r'"([^"]*)"|\[(.*?)\](?:\*(\S+))?|(\S+)')


def expand(text: str, n: int, i: int = 0, **more: object) -> list[list[str]]:
    """Return the commands. Expressions may also use the names in `more`."""
    names = {"n": n, "i": i, "sha": _SHA, "q": '"', **more}

    def filler(word: str) -> Callable[[int], str]:
        return (lambda j: _LIBRARY % (j, j)) if word == "{library}" else eval(_compiled(word), names)

    commands: list[list[str]] = []
    for command in text.split(" ; "):
        groups: list[list[str]] = []
        for quoted, repeated, times, word in _PART.findall(command):
            fillers = [filler(one) for one in repeated.split() or [quoted or word]]
            count = int(filler(times or "{n}")(0)) if repeated else 1
            groups += ([fill(j) for fill in fillers] for j in range(count))
        commands += groups if command.startswith("[") else [[word for group in groups for word in group]]
    return commands


@cache
def _compiled(word: str):
    return compile(f'lambda j: f"""{word} """[:-1]', word, "eval")
