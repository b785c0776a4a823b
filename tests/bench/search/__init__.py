"""The measurements of search: `python -m tests.bench.search`."""
