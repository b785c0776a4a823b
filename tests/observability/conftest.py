"""A cluster status that tests can change."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial

import pytest

from elastickv.observability.status import ClusterStatus, MemberStatus
from tests.kit.fakes.control import healthy_status

MakeStatus = Callable[..., ClusterStatus]


MEMBERS = tuple(MemberStatus(f"n{n}", f"10.0.0.1{n}:50051", n < 3, "", n == 1) for n in (1, 2, 3))
FOLLOWER = healthy_status(
    node_id="n2", role="follower", term=4, commit_index=20, applied_index=19, members=MEMBERS, last_contact_seconds=0.05
)


@pytest.fixture
def status() -> MakeStatus:
    return partial(replace, FOLLOWER)
