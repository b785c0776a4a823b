"""Files, threads and the page cache, whatever they hold.

durable       file operations that survive a power failure, and the errors of disks
private       closes existing files to other users
file_systems  what differs between file systems
bulk          large reads and writes for work on all data, and their throttle
sorting       sorts more records than fit in memory
threads       threads that wait for the disk
page_cache    asks the kernel what is cached, and loads parts of a file
page_loaders  the threads that do so
"""
