"""The function `load`. Every subcommand imports this module, so the settings of a node are only imported by a call."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from elastickv.config.settings import Settings


def load(texts: Mapping[str, str], environment: Mapping[str, str], *, read_secrets: bool = True) -> Settings:
    """Load the settings from flags (texts by name), the environment and the file that --config names.

    Without `read_secrets`, the files with secrets need not exist, and the settings are only good for a check. Raises
    UsageError.
    """
    from elastickv.config.merging import merge

    return merge(texts, environment, read_secrets=read_secrets)
