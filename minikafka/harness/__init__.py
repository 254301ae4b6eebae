"""What `check`, `bench` and the command line share: child processes, input and reports.

`check` and `bench` may not import each other, so what both need is here. Start with
`child_process.py`, which runs a command, reads its output and tracks its descendants, so that
a kill reaches them too. `template.py` fills in the placeholders of input records. The callers
decide which faults to cause and how to judge a run.

`input_splitter.py` and `record_reader.py` are the only readers of record files, and `input_sources.py`
applies them to `--input`. `schema_files.py` and `registry_client.py` register the schemas of such records.
`image_variables.py` turns the environment of a Kafka container into broker configs, for
`--from-env` and for `testcontainers/`.

`page.py` builds a report as a single HTML file without scripts, so that it opens without a
server or a network. It escapes every string that is not `Markup`, because reports quote the
user's data. `axes.py` chooses round numbers for charts. Each command supplies the content of its report.
"""
