"""Reads the whole state as it was after one log entry, while clients go on writing.

past_state  puts that state together from the disk, the write buffer and the log
whole_state watches the disk space while all of it is read
backups     encodes a backup, and the log entries for an archive
digests     calculates a hash of all data
"""

from elastickv._moved import keep_moved_names

keep_moved_names(globals())
