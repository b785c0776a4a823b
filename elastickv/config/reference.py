"""Generates `serve --help` and docs/flags.md from the declarations of the flags."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Iterator

from elastickv.config.flags import Flag, flags_of
from elastickv.config.merging import SECTIONS
from elastickv.config.settings import CheckSettings

USAGE = """\
Usage: elastickv [serve] [flags]

Runs a node. Without flags, the node forms a cluster of one, and stores its data in ./data.
"""

SOURCES = """\
Write a flag as `--flag value` or `--flag=value`, with one or two dashes, and a boolean as `--flag` or `--flag=false`.
Every flag can also be set in the environment (ELASTICKV_RAFT_ID for --raftId) or in a file (--config). A flag overrides
the environment, and the environment overrides the file. Durations: 100ms, 1m30s, 7d. Sizes: 64mb, 2GiB, 1048576.
"""

_PAGE = f"""\
# Flags

These are the settings of a node, which `elastickv help serve` shows, too. `make docs` generates this page from
`elastickv/config/settings.py`.

{SOURCES}
In a configuration file, each key is the name of a flag without its dashes:

```yaml
raftId: n1
address: 10.0.0.11:50051
raftBootstrap: true
raftBootstrapMembers:
  n1: 10.0.0.11:50051
  n2: 10.0.0.12:50051
  n3: 10.0.0.13:50051
```

A file whose name does not end in `.yaml`, `.yml`, `.toml` or `.json` has lines of `name = value`, `name: value` or
`name value`, optionally with quotes and comments. In such a file, you may also use the names of the environment
variables. All files may be UTF-8 or UTF-16, and may have a byte order mark and any kind of line ends. For files with
secrets, see [Credentials](credentials.md#files).

## Values

Flags, environment variables and files accept the same spellings, in upper or lower case. Spaces and quotes around a
value are removed, except from passwords, tokens and other plain text.

| kind | accepted | refused, because it could mean two things |
|---|---|---|
| boolean | `true`, `yes`, `on`, `1`, `t`, `y`; `false`, `no`, `off`, `0`, `f`, `n` | `--tls=on` |
| duration | `100ms`, `1.5s`, `5 s`, `1m30s`, `2 hours`, `7d`, `2w`, `0` | `5`, `1M` |
| size | `1048576`, `64mb`, `1.5 GB`, `2GiB`, `2Gi`; as in Redis, `1k` is 1000 and `1kb` 1024 | `1,5gb`, `1.000` |
| number | `10000`, `10_000` | `10,000` |
| log level | also `trace` for `debug`, `verbose` and `notice` for `info`, `warn`, `err` | |
| address | `db:6379`, `[::1]:6379`, `redis://db:6379`; all interfaces: `:6379`, `*:6379` | `6379`, `rediss://…` |
| list | separated by commas, semicolons or spaces; in YAML, TOML and JSON also a list or a table | |
| path | `~/data`, `$HOME/data`. If a file has exactly the written name, that file is used. | |
| time | `2026-12-17 14:05` (UTC), `2026-12-17T15:05+01:00`, `@1797516300`, `2h ago` | `14:05`, `… CET` |"""

WIDTH = 110


def help_text() -> str:
    sections = [USAGE]
    for section in (*SECTIONS.values(), CheckSettings):
        sections.append(f"{title(section)}:\n{flag_lines(flags_of(section))}")
    sections.append("Other:\n  -h, --help\n        this text\n  --version\n        print the version\n")
    sections.append(SOURCES)
    return "\n".join(sections)


def title(section: type) -> str:
    return (section.__doc__ or section.__name__).strip()


def flag_lines(flags: Iterable[Flag]) -> str:
    lines = []
    for flag in flags:
        lines.append(f"  --{flag.name} {flag.kind.placeholder}".rstrip())
        text = flag.help + (f" (default {flag.default})" if shows_default(flag) else "")
        lines += textwrap.wrap(text, WIDTH, initial_indent=" " * 8, subsequent_indent=" " * 8, break_on_hyphens=False)
    return "\n".join(lines) + "\n"


def shows_default(flag: Flag) -> bool:
    return bool(flag.default) and not flag.kind.boolean


def markdown() -> str:
    lines = [_PAGE]
    for section in (*SECTIONS.values(), CheckSettings):
        lines += [f"\n## {title(section)}\n", *flag_table(flags_of(section), environment=section is not CheckSettings)]
    return "\n".join(lines) + "\n"


def flag_table(flags: Iterable[Flag], *, environment: bool = False) -> Iterator[str]:
    """Yield the lines of a table in Markdown."""
    yield f"| flag |{' environment |' * environment} default | meaning |"
    yield "|---" * (3 + environment) + "|"
    for flag in flags:
        shown = f"--{flag.name} {flag.kind.placeholder}".rstrip().replace("|", "/")
        default = f"`{flag.default}`" if flag.default else "empty"
        yield f"| `{shown}` |{f' `{flag.environment}` |' * environment} {default} | {flag.help} |"
