"""Reads partitions and records into plain values, without sending a request.

`ClusterView` in `observe.py` reads the metadata and the replicas of the running brokers.
`committed_logs.py` adds what clients have been told is done, even if the partition's leader has not
learned it yet. Both return the values of `partition_state.py`. Our clients share the code for
decoding records, in `fetched_records.py`. Design note 0034 has the reasons.

`coordinators.py` finds the groups and transactions that are out of reach. `disk_log.py` reads a log from
the disk of a broker that is down, and `divergence.py` compares the logs of replicas.
"""
