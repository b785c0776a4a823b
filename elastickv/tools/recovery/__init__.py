"""Inspects, restores and recovers data directories while their nodes are stopped."""
