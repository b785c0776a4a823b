"""Search indexes in the runs of `server`. Each search must equal the model at its place in the order of requests.

The clients of search have two databases to themselves, and the model in `tests.kit.search` judges their requests. Keys
and fields expire during a run. So the wall clocks agree, and the model is told the time of each execution, which must
not be before the leader's time when the request was sent. The seeds in `searches.EXTENDED_SEEDS` use the features of
`tests.kit.search.extended`.

    clients     what the clients send
    other_keys  indexes over the keys of the other clients
    searches    the settings of a seed, its clients and evictions, and the last reads
    temporary   a client whose index expires
    upgrade     from the previous format, during the run
    judge       replays an order on the model
    leftovers   what the leader must have done at the end
    clusters    the runs of `--search`, which have no other clients
"""
