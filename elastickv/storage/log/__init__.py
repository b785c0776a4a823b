"""The Raft log on disk.

disk_log        the entries and the hard state
segment         the format of its files
writer          the thread that appends and syncs
archive_format  the form in which an archiver gets entries
"""
