"""The runs of `server`, in which one operation of one node fails. Nobody chooses the error path: the seed does.

The n-th call of an operation at the boundary of the log, the state, snapshots or the network fails, once or from then
on. As under a supervisor, a node that stops by itself is started again. No operator helps. It must hold that

- a request that was refused has had no effect, unless its error says that the outcome is unknown (`server.judge`);
- every copy of the data shows one moment, and so does each node at the end (`copies`);
- while the failure lasts, clients are served, and `status` blames no other node (`cluster`).

    operations      which calls can fail, and how
    copies          backups, digests, long reads and the archiver's reads, and the truth that they must show
    download        RDB files
    administration  the calls of RaftAdmin
    cluster         the settings and limits of a seed, and its run
"""
