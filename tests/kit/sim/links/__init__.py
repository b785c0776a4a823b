"""Runs with lasting faults of the network and of machines. They check these promises:

- A node that has been ready for some time serves every kind of request.
- Faults that leave a way between all running nodes leave them ready. After the repair, all nodes become ready.
- No element goes to a blocked client of a node that has been silent for an election timeout. The client keeps waiting.
- No client keeps an old value in its cache, whether its node is ready or not.

    faults   the faults
    clients  a connection, and the requests that a ready node must serve
    cluster  the settings of a seed, and its run
"""
