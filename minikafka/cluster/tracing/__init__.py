"""`trace`: the history of each record that contains a text. It joins the logs and the ledgers on request.

Where to find the code
----------------------

    tracer.py         the public method
    trace_text.py     the text as a whole; start here
    wanted.py         which records match
    schemas.py        keys and values with a schema
    search.py         reads the logs and the lost records in steps, and keeps the first matches
    write_steps.py    a record's write, its transaction, its loss and its duplicates
    group_steps.py    which members it was sent to, and whether each group has committed or missed it
"""
