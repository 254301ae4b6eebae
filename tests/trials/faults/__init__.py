"""Kinds of faults that aim at rare states of the brokers, for `Simulation.chaos`."""
