"""Forwarding in clusters of format 1, over one Redis connection for each client."""
