# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Runs the module elastickv_command, and shows its progress."""

from __future__ import annotations

from ansible_collections.elastickv.cluster.plugins.plugin_utils.elastickv_long_task import LongTask


class ActionModule(LongTask):  # type: ignore[misc]  # mypy does not find the collection
    pass
