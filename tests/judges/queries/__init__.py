"""Judges every query of a broken cluster: it must give the truth, fail, or mark the part that it does not know.

account.py fills a cluster with facts that are easy to recognize, and states.py breaks it. queries.py finds the reading
methods, routes and commands, and asks them. verdicts.py compares each answer with the facts that the same query shows
on a healthy cluster, so a new query needs no rule of its own. runs.py plays one state.
"""
