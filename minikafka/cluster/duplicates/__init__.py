"""Finds the records that a topic has twice, and the keys that it has in two partitions.

Both are facts about the log, and are computed on request. The reasons come from the writes in `broker/clients/`.

    duplicate.py            the public result, and the words for its cause
    finder.py               compares records, without I/O
    write_index.py          finds the write of a record
    duplicate_records.py    the public method
    log_sample.py           reads a bounded part of a topic, for the summary
    split_keys.py           explains why a key is in two partitions
"""
