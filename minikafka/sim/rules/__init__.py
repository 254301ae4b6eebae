"""The invariants that every simulated run is checked against (docs/maintainers/invariants.md).

Where to find the code
----------------------

Start with `invariants.py`, which registers and runs the checks. The first line of each module of
rules names its rules.

    the frame                invariants.py, invariant_observer.py, all_rules.py, subjects.py
    logs and disks           log_rules.py, compaction_rules.py, damage_rules.py, upkeep_rules.py
    replication              replication_rules.py, reassignment_rules.py
    controller and quorum    controller_rules.py, controller_answer_rules.py, metadata_rules.py,
                             quorum_rules.py
    responses                answer_rules.py, fetch_rules.py, wire_order.py
    producers                producer_rules.py, transaction_rules.py, read_committed_rules.py
    groups                   group_rules.py, consumer_group_rules.py, offset_rules.py,
                             share_rules.py
    after the faults         convergence.py
"""
