"""Converts what earlier releases have stored (docs/upgrades.md). Only `app` calls these modules.

format_0     migrates a data directory of format 0, before its node opens it
old_records  gives checksums to the records of formats 1 and 2, while the node runs

All other old records stay as they are, and are read by the code that reads new ones. Two modules for old data are parts
of lower layers, which call them: `redis_api.search.segments.outdated` is a step of the upkeep of search indexes, and
`storage.state.piped_copy` copies the files of LMDB 1.0.
"""
