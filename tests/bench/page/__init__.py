"""Measures the figures of docs/performance.md, and writes them into that page and README.md. This needs root.

    python -m tests.bench.page [--short] [--build DIRECTORY] [WORD ...]

`make bench-page` runs this. The tables of each part are saved in build/bench-page, and a part that has succeeded with
the same sources of the nodes is not measured again, unless a WORD names it. The pages change when all chosen parts
have succeeded. If other parts keep their earlier figures, each new table says with which release and on which machine
it was measured. With --short, the pages are written beside the saved tables instead.

Any other WORD, such as bench_failover, runs the commands in docs/optimizing.md that contain it, with compiled nodes.
The exit code is 1 if a part or a command has failed, or if the machine is busy.
"""
