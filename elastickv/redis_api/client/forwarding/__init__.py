"""How a follower has the leader execute the commands of its clients. `client.relay_service` is the other end."""

from elastickv._moved import keep_moved_names

keep_moved_names(globals())
