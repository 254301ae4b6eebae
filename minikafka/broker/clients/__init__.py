"""All that a cluster remembers about its clients, for waits, missed records and reports.

The brokers of a cluster share one `ClientHistory`, and give it each fact once. It answers two questions:

- Whose connection is this? A Fetch names no group, so `ownership.py` decides that, and nothing else does.
  A consumer has a slot for each connection that it needs. `Ownership` collects the connections that may fill
  each slot, and matches slots and connections again after each new fact.
- What has a group confirmed? A record is consumed if it was sent to the group, and a commit has then passed it.
  While the first question is open, `group_progress.py` follows each possible answer in a hypothesis of its own.

The only decision of a broker that depends on the history is the short wait in OffsetFetch. Design notes 0037 and 0041
explain the rules. If an answer is wrong, let the query refuse it instead of adding an inference.

Where to find the code
----------------------

    history.py                the owner, which receives the facts; start here
    guard.py                  keeps its errors away from the clients
    fetch_follower.py         what it does with a fetch
    commit_follower.py        what it does with a commit
    connections.py            what one connection has done, and the consumers behind connections
    whose connection?         ownership.py, expected_fetch.py, expected_fetch_table.py, candidates.py, solver.py,
                              matching.py
    what is confirmed?        group_ledger.py, group_history.py, group_progress.py, hypothesis.py,
                              delivery_periods.py, record_sets.py, adoptions.py
    why was it skipped?       jumps.py
    why was it sent again?    handovers.py, departures.py
    what became of a write?   writes.py, write.py, refused_batches.py
    coordinator_watcher.py    lets a service find its own clients
"""
