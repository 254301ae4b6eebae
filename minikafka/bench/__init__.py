"""`minikafka bench`: measures what faults cost real Kafka clients.

An experiment is a TOML file that describes a cluster, its load and its faults. The built-in
benchmarks in `built_in/` are such files too, so all of them measure in the same way. `file/`
expands a file's sweep into one `Experiment` for each row, `sweep_run.py` schedules the rows,
`run/` runs one of them, `sweep_results.py` assembles the results, and `report/` draws them.
Each row runs in its own process, so that it cannot affect the next row.

In real time, each client is also a process: it does not share the GIL with the brokers, and it
can be killed. In virtual time, the same client code runs on a simulated host. Producers send on
a fixed schedule, so a stalled cluster shows up as latency instead of lowering the load.

A run observes leaders, ISRs and logs through Kafka's protocol, which makes the results of
minikafka and Apache Kafka comparable. Its ledger stores ranges of record numbers instead of
single records. An acknowledged record counts as lost only if it is missing after the log has
settled, and a cause is named only if exactly one kind of observed event explains the outcome.

A run reports a figure that it could not measure as None, and it polls for leader changes, so
their times are slightly late. `matrix/` is the separate command `minikafka matrix`, which
simulates combinations of settings and faults and compares the outcomes with Kafka's rules.

Start with `experiment.py`, whose fields are the keys of the file, and `run/row_run.py`, the
course of one run. Then read `run/ledger.py` and `run/record_states.py`.
"""
