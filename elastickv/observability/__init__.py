"""Logs, metrics and health checks of a node, and the HTTP server for them.

This package does not import the packages that it observes. `app` connects them through the protocols in sources.py.
"""
