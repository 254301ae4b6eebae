"""Lists the records that a group has missed, from the ledger in `broker/reads/` and the present logs.

missed_range.py        the public result, and the words for each reason
partition_gaps.py      the gaps of one group in one partition, with their reasons
miss_finder.py         the records in those gaps, and what a wait excuses
group_misses.py        chooses the partitions, and never raises; views start here
missed_records.py      `missed_records`, which raises unless the answer is certain
"""
