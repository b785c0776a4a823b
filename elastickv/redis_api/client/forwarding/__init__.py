"""How a follower has the leader execute the commands of its clients. `client.relay_service` is the other end."""

from elastickv._moved import former_name

globals()["__getattr__"] = lambda name: former_name(__name__, name)  # mypy would accept any name if it saw this
