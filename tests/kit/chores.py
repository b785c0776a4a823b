"""Lets tests execute background work step by step, without its timers."""

from elastickv.dynamodb_api.housekeeping import Housekeeping
from elastickv.kv.background.scheduler import Scheduler
from elastickv.kv.long_requests.jobs import Jobs


def dynamodb_housekeeping(store, **options):
    """Return the housekeeping of a store that has no server, and its scheduler, which is not started."""
    scheduler = Scheduler(store, Jobs(store, store.clock))
    return Housekeeping(store, scheduler, **options), scheduler


async def step_all(scheduler):
    """Execute one step of each chore. Return whether one has more work."""
    return 0 in [await chore.step() for chore in scheduler.chores]
