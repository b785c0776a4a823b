"""The format of an archive, its restore points, and the store that keeps an archive in a directory."""
