"""Reads partitions and records into plain values, without sending a request.

`ClusterView` in `observe.py` reads the memory of the running brokers, and returns the values of
`partition_state.py`. Our clients share its code for decoding records, in `fetched_records.py`.
"""
