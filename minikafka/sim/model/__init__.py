"""The model: the true history of a run, recorded independently of the brokers.

The rules compare brokers with this model.
"""
