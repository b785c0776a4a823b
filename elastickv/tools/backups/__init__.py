"""Backups, archives, and the work on data directories whose nodes do not run."""
