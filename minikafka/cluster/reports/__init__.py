"""Explains the state of a cluster to people, in the summary that failed waits and failed tests show.

    the cluster's facts --rules--> findings --select, sort--> findings --a client's profile--> text

A finding is a value, and only `findings/` writes its English. To add a likely cause, add one function to a module of
`causes/`, whose docstring has the rules for it. The other lines of the summary describe the state, and judge nothing.

Where to find the code
----------------------

    summary.py            puts the parts together; start here
    reports.py            the public method
    causes/               the rules
    what rules read       facts.py, connection_activity.py, repeated_delivery.py, repeated_writes.py,
                          failed_requests.py, key_samples.py
    the state             state_report.py, unreadable_records.py, client_report.py, group_starts.py, event_report.py
    shared wording        departure_words.py, missed_report.py
"""
