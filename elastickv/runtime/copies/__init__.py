"""Reads the whole state as it was after one log entry, while clients go on writing.

past_state      puts that state together from the disk, the write buffer and the log
whole_state     reads all of it, by a scan or by sorting
sorted_records  sorts the records of a database file
sorting_process does that in a child process
encoded         the form in which the records are returned
guard           watches the disk space and the clients meanwhile
backups         encodes a backup, and the log entries for an archive
digests         calculates a hash of all data
"""
