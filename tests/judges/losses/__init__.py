"""Judges `lost_records` with drawn faults. The producers' own account and `PartitionModel` know the truth.

plans.py draws a topic and its producers, faults.py causes the faults, producers.py writes and keeps the account,
verdicts.py compares, and runs.py plays one seed in the simulator or on sockets.
folder_runs.py closes and opens a folder between the faults.
"""
