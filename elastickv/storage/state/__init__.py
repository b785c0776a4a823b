"""The database file, through LMDB.

lmdb_engine  reads and commits
environment  opens, grows and replaces the file
records      tests the checksums and the order of what is read
fixed_state  reads the state of one moment for longer than a turn of the event loop
erasing      removes the records of deleted ranges
census       notices lost records by their number
copy         a compact copy of the file; `piped_copy` for files of LMDB 1.0
drafts       the directory in which a new file is made
long_scans   reads a state that no node uses
rescue       reads what is intact in a damaged state
"""
