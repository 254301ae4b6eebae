"""A judge for `wait_for_group`, `wait_for_reader` and `wait_consumed`.

`plans.py` and `variations.py` draw a service and a test from a seed.
`generated_test.py` runs them in one of the `worlds.py`, while the `services.py` note what they receive and commit.
`verdicts.py` compares those notes and the log with the end of each wait, and lists the exceptions.
The test uses only public names, so it also runs with the source tree of an earlier release.
`python -m tests.judges waits --help` shows how.
"""
