"""The transaction coordinator, and the markers that end transactions.

The problem
-----------

An application reads records, writes results to several partitions, and commits its offsets. If
it crashes in between, its successor either repeats results or omits them. A transaction makes
these writes count together or not at all (KIP-98).

The partitions have different leaders, which know nothing of each other's logs. Any of them can
fail during a commit, and so can the producer. A producer that was given up for dead can also
return, and write beside its successor.

The protocol
------------

The outcome of a transaction is decided by a single record in a single log, and then copied to
the partitions. The application chooses a *transactional id* that stays the same across restarts.
This id determines a partition of `__transaction_state`, whose leader is the *coordinator*. The
coordinator writes a record for each of these states:

    Empty             InitProducerId has given the producer its producer id and a new epoch.
    Ongoing           Partitions were added to the transaction. The producer writes its batches
                      directly to their leaders.
    PrepareCommit     EndTxn has arrived. Once this record is committed, the decision is final,
                      and the producer gets its response.
    CompleteCommit    Every partition has a *marker*: a control batch with the outcome.

An abort goes through PrepareAbort and CompleteAbort in the same way. Unlike in a textbook
two-phase commit, the partitions do not vote. The producer waits for the acknowledgements of its
batches before it asks for the commit.

A transaction's batches enter the logs at once, and an abort does not remove them. Isolation is
done when reading. A read_committed consumer reads only up to the *last stable offset*, where the
earliest transaction without a committed marker begins. Each Fetch response lists the aborted
transactions among its records, and the client drops their batches.

A group's offsets take part like any other write. They are a transactional batch in
`__consumer_offsets`, and the group coordinator keeps them pending until the marker arrives.

A coordinator failure, step by step
-----------------------------------

Producer 7, in epoch 3, has written offsets 20 to 24 of orders-0 and offset 8 of payments-0. The
last stable offsets are therefore 20 and 8. It uses transaction.version 2, in which the end of
each transaction increases the producer's epoch (KIP-890).

1. The producer sends EndTxn. The coordinator appends PrepareCommit with epoch 4, and its
   followers copy the record. The response to the producer is lost.

2. The leader of orders-0 appends the marker at offset 25. When the marker is committed, the last
   stable offset becomes 26. The coordinator crashes before it reaches payments-0.

3. Consumers can now read the orders, but not the payment. A transaction has the same outcome in
   all partitions, but it does not become visible in all of them at the same moment.

4. Another broker becomes the coordinator, replays the log, and finds PrepareCommit. The log does
   not say which markers exist, so it sends both. payments-0 gets its marker at offset 9. The
   second marker in orders-0 finds no open transaction, and ends nothing.

5. The producer repeats EndTxn with epoch 3, and gets CONCURRENT_TRANSACTIONS until
   CompleteCommit is committed. After that, the coordinator recognizes the previous epoch as a
   retry, and responds with success and epoch 4.

Had the crash lost the PrepareCommit record, the new coordinator would have found the transaction
Ongoing. No marker would exist, so both outcomes would still be possible.

Why each rule is needed
-----------------------

`transaction_coordinator.py` states the rules whose names are in parentheses.

Markers are sent only for a committed decision (markers-for-committed-only). Otherwise orders-0
could have a commit marker while the next coordinator, which lacks the decision, aborts the
transaction in payments-0. For the same reason, neither a timeout nor a new producer can reverse
a decision (outcome-decided-once).

A new coordinator completes every decision in its log (decision-carried-out). The producer may
have received its response and exited, so no request would ever trigger the missing markers.

The next transaction waits for all markers of the previous one (markers-before-next-transaction).
A marker does not name a transaction; it ends whichever one its producer has open. A replaced
coordinator could still send a late marker, so markers carry a *coordinator epoch*, and a
partition refuses an older one than it has seen for that producer.

InitProducerId aborts an ongoing transaction, and increases the epoch. The coordinator then
refuses the previous producer, and the abort markers carry a higher epoch to the partitions, so
that they refuse it too. A transaction that exceeds its timeout is aborted in the same way,
because it holds back read_committed consumers even from the records of other producers.

Before a leader appends the first batch of a transaction, it asks the coordinator whether the
partition belongs to it (KIP-890). A batch that was delayed until after its marker would
otherwise open a *hanging transaction*, which no coordinator would ever end. The leader checks
its own state again after the response, because the marker may have arrived in the meantime.

With older clients, the epoch stays the same from one transaction to the next, so a delayed batch
can still slip into the next transaction. That is why version 2 increases it: after step 2,
orders-0 refuses every batch of epoch 3.

Where to find the code
----------------------

This folder does no I/O; the modules in `broker/coordinators/` drive it.

    metadata.py                     the states and their transitions; start here
    transaction_coordinator.py      the commands, the timeouts and the replay of the log
    initializing.py, ending.py      InitProducerId; EndTxn, as tables by state and epoch
    marker_queue.py                 the markers to send, and which errors are retried
    core/log/producer_state.py      a partition's checks of epochs and markers
    core/log/txn_index.py           the last stable offset, and aborted transactions
    broker/coordinators/marker_sender.py               sending markers
    broker/coordinators/transaction_verification.py    the check of a first batch

The scripts in `tests/scripts/transactions/` play such failures one step at a time.
"""
