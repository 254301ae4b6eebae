"""The likely causes of a failure. Each is one rule: a function from the cluster's `Facts` to findings.

To add one, write a function with the decorator `@rule` in the module of its symptom. `all_rules.py` finds it, the
summary shows it, and `make docs` adds it to `docs/reference/causes.md`. Then give it a pair of programs in
`tests/support/cause_pairs.py`: one with the mistake, and the most similar correct one.

Every rule follows these four principles:

- State only what the brokers saw. If different programs send the same requests, name each possibility.
- Give a cure only if it is safe under each of these possibilities. Otherwise, say how to tell them apart.
- A likely cause needs harm that still shows: records that are lost, missed, stored twice, sent again to another member,
  read although aborted, out of order, split over two partitions by key, or not being read; or a client or partition
  that still fails. An error that a client has overcome is no likely cause. Give anything else a lower `Level`.
- Count only real deliveries and real clients. An abandoned connection is no client of its own.
"""
