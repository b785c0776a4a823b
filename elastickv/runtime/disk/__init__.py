"""What a node writes to its disk, and the space for it.

flushing         moves applied changes from memory to the state
buffering        decides which changes wait in the write buffer
backlog          measures the changes that wait for a flush, and how fast further ones may come
erasing          removes the records of deleted ranges between flushes
truncation       decides up to which entry the log is truncated
old_log          removes the files of the log that may have deleted values
space            measures the free space
reserve          decides what the node gives up when the space runs out
growth           bounds what the readers of an old state add to its file
faults           notices a disk that completes no writes
warming          reads a file that fits into the page cache
defragmentation  returns free pages to the file system
"""
