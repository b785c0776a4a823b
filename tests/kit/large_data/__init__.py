"""Builds data that are larger than a node's memory, for the benchmarks `cold` and `large` and the endurance trial."""
