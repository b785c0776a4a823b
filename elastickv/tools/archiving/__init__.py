"""The archiver, which follows the log of a running cluster and writes it to an archive."""
