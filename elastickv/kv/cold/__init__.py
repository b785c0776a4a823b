"""Reads of data that are not in the page cache, which must not stop the event loop.

detection  finds out whether the state, or a record, is cached
fetching   loads the pages of many records at a time
"""
