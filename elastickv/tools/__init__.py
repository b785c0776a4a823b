"""The subcommands of `elastickv`, one in each module. `cli` lists them, and `frame` runs them.

A module imports gRPC, LMDB and the like only when its subcommand runs, so that help and errors about flags appear at
once. The packages do the work of the subcommands:

    backups          backup, verify
    archiving        archive
    recovery         restore, recover, inspect
    migration        import, export, compare
    undoing          undo
    demos            demo

`archive_locations` opens an archive (`archives`), which is in a directory or in a bucket (`object_storage`).
"""
