"""Lists the records that a group has missed, from the history in `broker/clients/` and the present logs.

missed_records.py      the public method; start here
missed_range.py        the public result, and the words for each reason
partition_gaps.py      the gaps of one group in one partition, with their reasons
miss_finder.py         the records in those gaps, and what a wait excuses

`waits/group_misses.py` chooses the partitions for views.
"""
