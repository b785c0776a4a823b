"""The process of a node: its memory, open files, tasks and threads, and the watchdog."""
