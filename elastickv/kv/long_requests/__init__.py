"""Requests that take too long for one turn of the event loop.

jobs           runs them in slices
reader_places  limits how many read-only jobs have a fixed view
library_calls  runs a call that cannot pause on a thread
"""
