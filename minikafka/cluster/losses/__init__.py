"""Knows which acknowledged records a cluster has lost, and why.

A leader *promises* a record when it accepts it with acks=1, or commits it. The record is *lost* if
a later leader starts without it. The partition, the leader epoch and the offset identify a record
(KIP-101).

The log of a partition's latest leader has every promised record that is not lost yet. It is
therefore enough to compare each new leader with the leaders before it. The new leader inherits the
promises that it can keep, and the other ones are losses. No follower is involved.

The brokers report their leaders through `LeaderWatch`, and never read anything back, so this folder
cannot change what they do. Design note 0040 has the reasons and the special cases.

    cluster_losses.py      receives the reports, and lists the losses; start here
    lost_records.py        the public methods
    partition_losses.py    compares the leaders of one partition
    leaders.py             their order, and what each replica had when they changed
    damage.py              its holes, and the records that wait for a copy
    lost_markers.py        its committed records that a lost marker hides
    loss_events.py         when its losses get an event
    ledger.py              the lost batches of one partition
    leadership.py          the promises of one leader
    leader_log.py          the batches of a leader, also after its process has ended
    lost_batches.py        turns missing offsets into records, within a memory limit
    causes.py              why a leader lacks records, and which setting prevents that
    surroundings.py        what the partitions share
    loss_file.py           carries the promises from one run of a folder to the next

These modules know what writing lost records again would do:

    replay_facts.py        notes the commits at each loss, and receives the writes after it
    group_offsets.py       the offsets of groups, also while their coordinator is down or has lost them
    later_writes.py        the writes that have replaced lost records in a compacted partition
    replay_plan.py         the records that a replay leaves out, and what the topic needs for the others
"""
