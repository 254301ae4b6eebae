"""Judges `missed_records` with drawn schedules. The consumers' own accounts know the truth.

plans.py draws a topic and its groups, and schedules.py what happens to them. consumers.py, Consumer.java and the
programs in tests/support/line_consumers obey orders and report what they receive, and members.py starts them and keeps
those reports. truth.py derives what each group has missed and why, verdicts.py compares, and runs.py plays one seed in
the simulator or on sockets.
"""
