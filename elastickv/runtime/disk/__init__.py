"""What a node writes to its disk, and the space for it.

flushing         moves applied changes from memory to the state
buffering        decides which changes wait in the write buffer
space            measures the free space
faults           notices a disk that completes no writes
defragmentation  returns free pages to the file system
"""
