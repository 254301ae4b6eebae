"""What `check` and `bench` share to run programs: child processes, templates and stories.

The two packages may not import each other, so what both need is here. Start with
`child_process.py`, which runs a command, reads its output and tracks its descendants, so that
a kill reaches them too. `template.py` fills in the placeholders of input records. `story.py`
formats the timed steps of a record's history, also for the simulator. The callers decide which
faults to cause and how to judge a run.
"""
