"""Writes a part of the data of an earlier time into a running cluster, as a client of its APIs."""
