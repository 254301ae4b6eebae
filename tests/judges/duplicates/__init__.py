"""Judges `duplicate_records`, and the causes of duplicates and broken order, with drawn schedules.

plans.py draws a few situations that run at once, each on a topic of its own. write_situations.py, order_situations.py
and read_situations.py play them on the stage of stage.py, which starts the clients of clients.py. Those are the
programs in tests/support/line_producers and line_consumers, and pipelining_producer.py, consumers.py and
GroupMember.java here.

accounts.py keeps what the clients report and what the schedule did to them. write_truth.py and read_truth.py derive
the truth from that and from the log. wording.py reads the summary, verdicts.py and details.py compare, traces.py does the same
for `trace`, and runs.py plays one seed.
"""
