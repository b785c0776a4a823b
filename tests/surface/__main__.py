"""Records the public names of this checkout as those of the last release. `release/mark.py` runs this."""

from tests.surface.record import RECORDED, record, surface_of

record(surface_of(RECORDED.parents[2]))
