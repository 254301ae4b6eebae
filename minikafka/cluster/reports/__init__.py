"""Explains the state of a cluster to people, in the summary that failed waits and failed tests show.

A report reads the facts that `waits/`, `missed/`, `losses/` and the history of clients provide, and infers nothing of its
own. To add an explanation, write a function that returns lines, mark a likely cause as a `Cause` with the groups that it
concerns, and call the function in `explanation.py`.

    the whole summary      reports.py, findings.py
    topics and groups      state_report.py, summary.py, member_report.py, unreadable_records.py
    causes and clients     explanation.py, likely_causes.py, missed_report.py, client_report.py, group_starts.py,
                           connection_activity.py
    repeats and order      duplicate_report.py, repeated_delivery.py, key_report.py
    words of cures         departure_words.py, client_spelling.py
"""
