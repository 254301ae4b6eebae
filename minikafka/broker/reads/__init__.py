"""Follows what the brokers send to consumers, and which of those records each group's commits confirm.

A record is consumed if it was sent to a consumer of the group, and a commit has then passed it. A Fetch names no
group, so the ledger keeps every connection that may be the group's, and concludes only what holds for all of them.
No decision of a broker depends on it. `cluster/missed/` reads it, and design note 0041 explains the rules.

    read_ledger.py         receives the requests, and finds the groups that they concern; start here
    readings.py            what one connection was sent of one partition
    group_clients.py       the client ids and connections of one group
    group_progress.py      what one group has consumed and skipped in one partition
    trail.py               one guess about the consumer behind some connections
    record_sets.py         sets of records, by leader epoch and offset
"""
