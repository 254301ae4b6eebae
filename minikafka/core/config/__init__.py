"""The configs of brokers, topics and groups: their definitions, and their values as types.

Start with `values.py`, which has the typed configs that other folders read, and `keys.py`, which defines one config.

    the tables             brokers.py, topics.py, groups.py, client_metrics.py, own.py, unused.py
    related configs        listeners.py, authorizer.py, dynamic.py
    misspelt names         names.py
"""
