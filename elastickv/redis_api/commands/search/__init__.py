"""The commands that begin with FT. The package `redis_api.search` does their work."""
