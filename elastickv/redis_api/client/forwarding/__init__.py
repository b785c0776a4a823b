"""How a follower has the leader execute the commands of its clients. `client.relay_service` is the other end."""
