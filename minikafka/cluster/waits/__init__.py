"""The waits of a cluster, and the views of groups and logs that they read. `reports/` explains a failed wait.

Where to find the code
----------------------

Start with `waits.py`, which has the methods, and `conditions.py`.

    the waits             waits.py, conditions.py, consumption.py, catch_up.py
    what they read        observed_cluster.py, log_source.py, log_progress.py, last_records.py
    groups                group_view.py, local_groups.py, partition_groups.py, group_work.py,
                          group_misses.py
    clients               known_clients.py
"""
