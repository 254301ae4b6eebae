"""Saves the state of a whole cluster in memory, and restores it.

Start with `restoring.py`. It uses `rewinding.py` if the running brokers can simply replace their
changed logs. Otherwise it restarts the brokers with the metadata from `restored_metadata.py`.
`restored_logs.py` keeps the offsets of running clients valid.

`withheld_commits.py` undoes the commits of a consumer that a test has left open.
"""
