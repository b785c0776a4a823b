"""Checks that a cluster stays consistent and available during faults: records what clients see, then checks the record.

`history` records operations with the times of request and reply; `checker` decides whether the history is linearizable.
The simulation in the tests uses the same two modules, so a drill and the tests mean the same by a violation.
Transactions have a history of their own: `transaction_clients` sends them, and `transaction_checker` judges them.

`tools.drill` has the flags, `runner` runs the drill against a cluster, `clients` sends the requests, `recording`
defines the files on disk, `figures` computes the results and `page` renders them. Check and report need only the
standard library, so a report can also be made on a machine without Elastickv's dependencies.
"""
