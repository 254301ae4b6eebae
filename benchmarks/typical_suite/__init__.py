"""The tests that `bench_suite` times. They leave each client's settings at their defaults."""
