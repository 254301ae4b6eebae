"""Judges the rows and reports of experiments.

truth.py compares the counts of a row with what the simulator knows, and the files that end in `_truth.py` do the same
for events, groups, pauses and times. causes.py, comparisons.py and command_duplicates.py choose experiments and run them.
"""
