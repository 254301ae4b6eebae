"""The commands that run a workload and report on it: `check`, `bench` and `matrix`."""
