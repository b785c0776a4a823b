"""The subcommands of `elastickv`, one in each module. `cli` lists them, and `frame` runs them.

A module imports gRPC, LMDB and the like only when its subcommand runs, so that help and errors about flags appear at
once. `backups` and `migration` do the work of several subcommands, and `demos` that of `demo`.
"""
