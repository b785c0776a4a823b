"""Moves data between Redis or Valkey and a cluster, as a client of both."""
