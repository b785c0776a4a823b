"""Search indexes in the runs of `server`. Each search must equal the model at its place in the order of requests.

The clients of search have two databases to themselves, and the model in `tests.kit.search` judges their requests. Keys
and fields expire during a run, so the wall clocks of the nodes agree, and the model is told the time of each execution.

    clients    what the clients send
    searches   the settings of a seed, its clients and evictions, and the last reads
    judge      replays an order on the model
    leftovers  what the leader must have done at the end
    clusters   the runs of `--search`, which have no other clients
"""
