"""Views of a cluster and waits for its users: groups, conditions, summaries.

Where to find the code
----------------------

Start with `waits.py`, which has the methods, and `conditions.py`.

    the waits             waits.py, conditions.py, consumption.py, catch_up.py
    what they read        observed_cluster.py, log_source.py, log_progress.py, unreadable_records.py
    groups                group_view.py, local_groups.py, partition_groups.py, group_work.py,
                          group_starts.py, group_misses.py, missed_records.py
    clients               known_clients.py, connection_activity.py
    text for a failure    summary.py, explanation.py, likely_causes.py, client_report.py,
                          member_report.py, last_records.py, repeated_delivery.py, missed_report.py
"""
