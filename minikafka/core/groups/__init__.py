"""The group coordinator: membership, partition assignment and committed offsets.

The problem
-----------

The consumers of a group divide partitions among themselves. Each partition should have one owner
at a time, and a new owner should continue where the previous one stopped. But consumers come and
go without knowing of each other, and one that seems dead may only be paused. It will then wake up
and act on partitions that it no longer owns.

One broker, the *coordinator*, therefore decides who is a member, and stores the group's offsets.
The group id determines a partition of `__consumer_offsets`, and the leader of that partition is
the coordinator. It writes its state to that partition, so a coordinator failover is an ordinary
leader election, after which the new leader replays the log.

Members send heartbeats, and are removed when their session expires. A change of members or
subscriptions causes a *rebalance*, for which Kafka has two protocols.

The classic protocol
--------------------

A classic rebalance is a barrier that all members pass together. The group has these states:

    PreparingRebalance     Heartbeats get REBALANCE_IN_PROGRESS, so each member sends JoinGroup.
                           The coordinator holds the responses until all members have joined,
                           or until the rebalance timeout.
    CompletingRebalance    The *generation* has increased. One member, the group leader, has
                           received all subscriptions. It computes the assignment and sends it
                           in its SyncGroup request, while the others wait in theirs.
    Stable                 The assignment is committed, and SyncGroup returns each member's part.

The clients keep ownership exclusive: they revoke all partitions before they join, or revoke only
those that move and then join a second time (KIP-429). Either way, the slowest member determines
how long the rebalance takes.

The consumer protocol
---------------------

KIP-848 removes the barrier. Each change increases the *group epoch*, and the coordinator itself
computes a *target assignment* for that epoch. Every heartbeat then moves one member a step
towards its target. A member first revokes the partitions that it has to give up. When it has
confirmed that, its *member epoch* advances to the target's epoch, and it receives its new
partitions as they become free. Partitions that do not move are consumed throughout.

A paused consumer, step by step
-------------------------------

In a group with the consumer protocol, member A owns partitions 0 and 1 in epoch 5. It has
committed offset 40 for partition 1, and has since processed offsets 40 to 49.

1. Member B joins. The group epoch becomes 6, and the target moves partition 1 to B. B gets
   member epoch 6 but no partition, because A still owns it.

2. The response to A's next heartbeat contains only partition 0, and A stays in epoch 5.
   Normally, A would now commit offset 50 and confirm the revocation, and B would receive the
   partition with its next heartbeat.

3. Instead, A's process is paused. When its session or its rebalance timeout expires, the
   coordinator removes it. That frees both partitions, and the group epoch becomes 7.

4. B receives both partitions in epoch 7. It starts partition 1 at the committed offset, 40,
   processes twenty records, and commits offset 60.

5. A wakes up and commits offset 50. The coordinator responds with UNKNOWN_MEMBER_ID, so the
   offset stays at 60. A has to drop its partitions and join again.

Offsets 40 to 49 were processed twice. A group fences commits, not processing: partition leaders
do not check membership when a consumer fetches. To write each result exactly once, an
application commits its offsets in a transaction (see `core/transactions/`).

Why each rule is needed
-----------------------

A partition gets its next owner only after the previous owner has confirmed the revocation or has
left the group. If B had started in step 1, it would have repeated A's uncommitted work even
without a failure. The rebalance timeout bounds the wait, because a stuck application may still
send heartbeats from another thread.

A member's commit carries its member id, and its generation or member epoch. Without this check,
step 5 would move the offset backwards. The consumer protocol accepts an older epoch if the
member has owned the partition since that epoch, because a commit can race with the heartbeat
that advances the epoch (KIP-1251).

A heartbeat may have the member's previous epoch, if it reports no partition outside the current
assignment. The response with the new epoch may have been lost, which is no reason to fence it.

Assignments and offset commits are confirmed only when their records are committed. Otherwise a
new coordinator could be unaware of an owner, and assign its partition again. For the same
reason, offsets and consumer groups are replayed twice: decisions use all written records, so
that they cannot contradict each other, while OffsetFetch and descriptions use committed ones.

The members and assignments of a consumer group change only by replaying records, so a new
coordinator arrives at the same state. Classic groups hold waiting responses, so they change in
memory and store the outcome of a rebalance. Deadlines are not stored at all: after a failover,
every member gets a full session in which to find the new coordinator.

A new classic member first receives its id, and then joins with it (KIP-394). Otherwise each
retry of a timed-out JoinGroup would add a member that no client represents. A *static* member
has a configured instance id, so it can restart within its session and keep its partitions
(KIP-345).

Where to find the code
----------------------

This folder does no I/O. A command returns a `Decision`, with records and a response, which
`broker/coordinators/coordinator_runner.py` carries out.

    group_coordinator.py    the commands, and the replay of the log; start here
    classic/                JoinGroup, SyncGroup, Heartbeat and LeaveGroup
    consumer/               the consumer protocol; `consumer_change.py` has steps 1, 2 and 4
    assignors.py            computing a target assignment
    fencing.py              removing members, as in step 3
    committed_offsets.py    checking, storing and expiring offsets
    group_migration.py      converting a running group from one protocol to the other
    share/                  share groups, whose members can read the same partition (KIP-932)
    streams/                streams groups, which assign tasks instead of partitions (KIP-1071)
    state/, records/        each kind of group in memory, and in the log
"""
