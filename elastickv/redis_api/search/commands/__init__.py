"""The commands that begin with FT. They belong to the layer `redis_api.commands`, which finds and imports them."""
