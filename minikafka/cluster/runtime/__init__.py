"""The threads, event loop, clock and randomness that a cluster takes from its process.

A cluster shares the process with a test, which may freeze time, change the event loop policy or
use gevent. These modules bypass such patches, so that the brokers keep running.
"""
