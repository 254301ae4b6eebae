"""`minikafka check`: finds the records that an application loses or repeats, and the cause.

The user writes no assertions, because that would require knowing the dangerous faults and
moments in advance. Instead, runs without faults serve as the specification. They yield a
baseline: where the results appear, how many each input record has, and which fields differ in
every run. Each run with a fault is compared with that baseline, and the recorded steps of the
run explain a missing or repeated result. Faults are aimed at steps such as a commit, because a
kill at a random time rarely falls between a commit and a write.

There are two runners. `process/` runs a program in any language in real time, and observes its
requests at the brokers, while `episodes/` causes its faults.
`simulated/` runs an aiokafka application in virtual time, and also observes its calls to the
client. Both pass an `ObservedRun` to the same judge. Results from
topics, logs, commands and HTTP requests all become an `AppResult`, so one comparison serves
them all, and no database driver is needed.

A mistake that also happens without faults becomes part of the baseline, and a field that
differs between those runs is not compared. If there is no usable baseline, the check raises
`CheckImpossible` instead of passing. A seed does not repeat a run in real time exactly.

Start with `checking.py`, which chooses the runner, and `program_check.py`, which
directs the runs of a program. `input/` makes the records, and `observation/` records a run. Then read
`baselines/baseline_reading.py` and the judge, `judging/run_findings.py`. `anomaly_cause.py` lists the
causes, each with the facts from `evidence.py` that it needs, and `cures.py` chooses their cures from the catalogue in
`advice/`. `remarks.py` has what a verdict says besides its findings.
docs/maintainers/design/0031-what-a-pass-means.md explains what a pass proves.
"""
