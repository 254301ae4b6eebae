"""Planted bugs. Each replaces one decision of a broker, and the rules must detect it.

Where to find the code
----------------------

Start with `mutation.py`, which defines a planted bug. `all_mutations.py` collects them by name.

    replication              leader.py, follower.py, reassignment.py
    controller and quorum    controller.py, quorum.py, voter.py
    logs and disks           log.py, compaction.py, upkeep.py, damage.py
    producers                producer.py, transaction_coordinator.py, transaction_participant.py
    groups                   group.py, consumer_group.py, share.py, streams.py
    across the parts         handler.py, interleaving.py, loss.py
    Kafka's former bugs      history.py
    rules in docstrings      rule.py
"""
