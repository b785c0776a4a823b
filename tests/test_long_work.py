from elastickv.long_work import Kind, LongWork


class Time:
    now = 0.0

    def __call__(self):
        return self.now


def run(work, time, seconds, bytes_per_second):
    for _ in range(seconds):
        time.now += 1
        work.advance(bytes_per_second)


def test_the_remaining_time_follows_the_recent_rate():
    time = Time()
    node = LongWork(time)
    with node.begin(Kind.SENDING_SNAPSHOT, "n2") as work:
        work.begin_step("sending", 20_000, done_bytes=5_000)
        run(work, time, 10, 1000)
        [progress] = node.progress()
        assert (progress.member, progress.done_bytes, progress.bytes_per_second) == ("n2", 15_000, 1000)
        assert progress.seconds_left == 5
        run(work, time, 100, 10)
        assert (work.progress().bytes_per_second, work.progress().seconds_left) == (10, 400)
    assert node.progress() == []


def test_work_that_has_stopped_promises_no_time():
    time = Time()
    work = LongWork(time).begin(Kind.BACKUP)
    work.begin_step("sending", 1000)
    run(work, time, 5, 10)
    time.now += 45
    progress = work.progress()
    assert (progress.idle_seconds, progress.bytes_per_second, progress.seconds_left) == (45, 0, None)


def test_an_estimated_total_is_never_exceeded():
    work = LongWork().begin(Kind.DIGEST)
    work.begin_step("reading", 10)
    work.advance(25)
    assert work.progress().total_bytes == 25
