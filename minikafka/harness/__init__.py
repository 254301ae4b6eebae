"""The parts with which `check` and `bench` run programs: child processes, templates and stories."""
