"""Short runs in which clients use all nodes, while leaders are lost and relay streams break.

Every write has a token of its own, so the data at the end shows how often it took effect. A request with a reply must
have taken effect once, one with a definite error never, and one with an unknown outcome at most once.

    connections  Redis and DynamoDB connections, which check that a follower counts each unknown outcome
    ledger       what the clients were told, and the comparison with the data at the end
    requests     the kinds of requests, and the checks of their replies
    impatience   clients that give up, repeat a write at another node, and go on writing
    faults       faults that happen while requests are on their way
    cluster      the settings of a seed, and its run
"""
