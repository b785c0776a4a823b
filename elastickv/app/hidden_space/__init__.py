"""Estimates the space that is kept for history or awaits a purge, by reason (`observability.status.Hidden`).

`monitor` repeats the measurement on a thread, and has the last figures. `survey` reads the database file, and
`of_redis`, `of_dynamodb` and `of_grpc` know which records of their API are hidden. No counter is stored for this.
"""
