"""A seeded walk that compares the console with the HTTP API, and both with an account of its own.

account.py      what the cluster must contain, according to the steps alone
plans.py        draws the steps of a seed
server.py       `minikafka up` and its API
tabs.py         reads and operates the console, by the roles and names of its elements
walker.py       waits until the page, the API and the account agree
steps.py        carries out a step, through the API or the console
verdicts.py     compares the page, the API and the account
runs.py         runs a seed
"""
