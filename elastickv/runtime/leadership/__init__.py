"""Who leads the cluster, and who leads it next. The elections themselves are in `raft`.

transfers    begins each transfer of the leadership
succession   chooses the next leader, and returns the leadership to the preferred zones
standing     tells the leader whether this follower could lead
lags         measures for how long each member has lacked committed entries
round_trips  measures how long the members take to answer
elections    logs why this node refuses its vote
leaderless   notices that there has long been no leader
"""
