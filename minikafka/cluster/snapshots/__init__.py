"""Saves the state of a whole cluster in memory, and restores it.

Start with `restoring.py`. It uses `rewinding.py` if the running brokers can simply replace their
changed logs. Otherwise it restarts the brokers with the metadata from `restored_metadata.py`.
`restored_logs.py` keeps the offsets of running clients valid.

The reset of the pytest plugin also uses `arrangement.py`, `differences.py` and `withheld_commits.py`.
"""
