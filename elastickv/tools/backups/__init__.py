"""Receives backups from a running cluster, and verifies that they can be restored."""
