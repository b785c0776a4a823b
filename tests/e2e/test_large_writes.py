"""A pipeline of writes, each nearly as large as a log entry may be, and larger than the limit for data in flight."""

VALUES = 3
VALUE_BYTES = 30 << 20


def test_a_pipeline_of_large_writes_does_not_cost_the_leader_its_leadership(make_cluster):
    leader = make_cluster().wait_for_leader()
    term = leader.status()["term"]
    value = b"x" * VALUE_BYTES  # zeros would not be stored
    with leader.redis(retry=None, socket_timeout=120) as client:
        pipeline = client.pipeline(transaction=False)
        for number in range(VALUES):
            pipeline.set(number, value)
        assert pipeline.execute() == [True] * VALUES
    status = leader.status()
    assert (status["state"], status["term"]) == ("leader", term)
