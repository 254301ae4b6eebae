"""The metadata quorum: elects its leader, the controller, and commits metadata batches.

The problem
-----------

Partitions rely on the controller to choose their leaders and to record their ISRs. But the
controller can fail too, and there is no higher authority to replace it. The nodes have to agree
on a successor, although they cannot tell a dead controller from a slow one, and that successor
has to know every decision that has taken effect.

Kafka solves this with KRaft, a variant of Raft (KIP-595). All metadata is a sequence of records
in one log, `__cluster_metadata`, and the leader of that log is the controller. A few nodes are
*voters*; the others are *observers*, which only copy the log. Both an election and a commit need
a majority of the voters. Any two majorities share a voter, so every election involves a voter
that has each committed record.

The protocol
------------

Time is divided into *epochs*, which Raft calls terms. An epoch has at most one leader. A node
that learns of a later epoch gives up its role in the old one, and moves to the new epoch.

Unlike in Raft, followers pull records with Fetch requests, as the followers of partitions do.
These fetches also serve as heartbeats. If a voter gets no response for the fetch timeout, it
goes through three roles:

    prospective    It asks the other voters whether they would vote for it (a *pre-vote*).
    candidate      If a majority would, it increases the epoch, votes for itself, and asks
                   for real votes.
    leader         With a majority of the votes, it announces itself with BeginQuorumEpoch,
                   and appends a LeaderChange record.

Two candidates can split the votes. The timeouts before the next attempt are random, so that one
of them is likely to be first next time.

Voters flush the batches that they receive before they fetch again. A fetch at offset 10 thus
proves that everything below 10 is durable on that voter. The high watermark advances to the
largest offset that a majority has reached, and brokers apply only the records below it. A
follower whose log diverges from the leader's truncates it, as described in `core/replication/`.

Three elections, step by step
-----------------------------

This example shows that a record can be on a majority of the disks and still be lost. Nodes 1, 2
and 3 are the voters, node 1 leads epoch 1, and all logs end at the high watermark, 10.

1. Node 1 appends a record for a new topic at offset 10, and crashes before any node fetches it.

2. Node 3 wins epoch 2 with the vote of node 2. It appends its LeaderChange record at offset 10,
   and also crashes before any node fetches it.

3. Node 1 restarts, wins epoch 3 with the vote of node 2, and appends its LeaderChange record at
   offset 11. Node 2 receives a response that has room only for offset 10, and fetches at 11.
   The diagram shows the epoch of each record.

    offset    9 10 11
    node 1    1  1  3     leader
    node 2    1  1
    node 3    1  2        down

4. Two of three voters now have the topic's record. Nevertheless, node 1 does not commit it,
   because no majority has a record of epoch 3.

5. Node 1 crashes again, and node 3 restarts. Its log ends in epoch 2 and that of node 2 in epoch
   1, so node 2 votes for it in epoch 4. Node 2 then truncates the topic's record.

No harm is done, because no broker has applied the record and no client got a confirmation. Had
node 2 stored offset 11 as well, its log would end in epoch 3, and it would refuse to vote for
node 3. Only then is it safe to commit offset 10.

Why each rule is needed
-----------------------

The modules state the rules under the names in parentheses.

A leader commits nothing before a record of its own epoch (own-epoch-commits-first), as step 4
shows. The LeaderChange record provides such a record even if the cluster is idle.

A voter votes for one candidate per epoch (one-vote-per-epoch), so two candidates cannot both
have a majority. It stores the vote before it responds (durable-votes), or a restart would let
it vote again.

A voter refuses a candidate whose log is behind its own (vote-for-complete-log). It compares the
last epochs first, and the end offsets only if those are equal. This is how the voter that two
majorities share keeps a candidate without a committed record from winning.

Only flushed records count (only-durable-counts, flush-before-commit). A partition can do without
flushes, because the controller removes a crashed broker from the ISR. A voter keeps its vote
after a power loss, so it must also keep its records.

A leader that restarts does not resume its epoch (rising-epochs). If it had lost the end of its
log, it would write different records with the same offsets and epoch, and followers could not
detect the divergence.

Pre-votes protect a healthy leader (harmless-pre-votes, no-pre-vote-beside-leader, KIP-996).
Without them, a voter that is cut off would increase its epoch at every timeout, and depose the
leader on its return. In turn, a leader resigns if no majority has fetched for one and a half
fetch timeouts. Otherwise the nodes that still reach it would stay with a leader that cannot
commit (KAFKA-15489).

The voters change by a record in the log, one at a time (one-voter-at-a-time, KIP-853), so that
every old majority overlaps every new one. The latest such record counts, committed or not, and
truncating it restores the previous voters (latest-voters-count).

A voter is a node together with its disk (voter-is-node-and-disk). With a new disk, a node has
forgotten its votes and records, and could help to elect a leader that lacks committed records.
It is therefore an observer until it is added again. If the voters are fixed by configuration,
their disks are unknown; `log_survey.py` covers that case.

Snapshots keep the log from growing forever (KIP-630). A snapshot covers only committed records
(snapshot-of-committed), because it cannot be truncated. A follower that is behind the start of
the leader's log fetches the snapshot instead of records.

Where to find the code
----------------------

`QuorumMachine` receives messages and the time, and returns effects, which
`broker/quorum/quorum_driver.py` carries out. The content of the records is the subject of
`core/metadata/`.

    roles.py                       the roles and their transitions, as a table; start here
    machine.py                     one node: elections, following, leading, and its log
    election.py, commit.py         when a vote is granted; when a record is committed
    leading.py                     the leader's view of the other nodes
    state_store.py, snapshots.py   the file with the epoch and the vote; the snapshots
    voters.py, voter_changes.py    the voters, and the checks of a change

The scripts in `tests/scripts/quorum/` show two elections message by message: an ordinary one,
and one in which a voter with a stale log is rejected.
"""
