"""Stores the Raft log, the state and snapshots on disk. Only this package uses LMDB.

log          the files of the Raft log, and the thread that writes them
state        the database file, through LMDB
pages        the pages of the database file, without LMDB
compression  the compressed records in that file, and their dictionaries
io           files, threads and the page cache, whatever they hold

The modules beside them are about the data directory as a whole, or define what both `state` and `pages` read.
"""
