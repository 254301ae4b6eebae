"""The log of one replica: segments, recovery after a crash, retention and compaction.

The problem
-----------

A log has to append quickly, find any offset, and drop old records so that it does not fill the
disk. It also has to reopen in a consistent state, at whatever moment its broker crashed.

By default, Kafka acknowledges a record once it is written to the operating system's cache, and
relies on replicas instead of flushes. There are therefore two kinds of crash. A killed process
loses nothing that it wrote. A machine that loses power can lose anything that was not flushed,
including committed records and half of a batch. The log cannot prevent that. Its job is to
report exactly what it still has, so that replication can supply the rest.

The structure
-------------

The unit of storage is the *record batch*, in the format in which the producer sent it. The
leader writes the base offset and the leader epoch into the batch's header, where the checksum
does not cover them. From then on, followers and consumers receive the same bytes.

Batches are stored in *segments*: files that are named after their base offset. Only the last
segment, the active one, receives appends. When it is too large or too old, the log flushes it
and *rolls* to a new one. A read finds the segment by its base offset, and then the batch by the
segment's index.

Four offsets divide a log:

    log start offset      the first offset that can be read
    last stable offset    read_committed consumers stop here (see `core/transactions/`)
    high watermark        other consumers stop here; the records below it are committed
    log end offset        followers stop here; the next record gets this offset

The batches determine most other state: the log end offset, the indexes, the start of each
leader epoch, and the producers' sequence numbers. A starting broker can rebuild all of it by
reading them. To avoid reading everything, a log in files writes *recovery points*: it flushes,
and stores that state as of one offset. The next start reads only the batches after it.

The log start offset and the high watermark do not follow from the batches. They are kept in
small checkpoint files, which are written under another name, flushed and then renamed. A crash
therefore leaves either the old file or the new one.

Records leave a log in three ways. *Truncation* removes batches from the end, if the leader does
not have them. *Retention* deletes whole segments from the start. *Compaction* rewrites closed
segments, and keeps the newest record of each key. None of them renumbers a record, because
consumers store offsets as their positions.

A power loss, step by step
--------------------------

A follower has a flushed segment with offsets 0 to 99, and three unflushed batches in its active
segment. Its high watermark is 130, but it was 110 when the broker last stored it.

    batch         leader epoch    after the power loss
    100 to 109    3               complete
    110 to 119    3               complete
    120 to 129    4               only the first half is on the disk

1. The broker starts, and checks each batch: it must be complete, match its checksum, continue
   the offsets, and not go back to an earlier epoch. The third batch fails, and nothing valid
   follows it. This *torn tail* is removed, so the log ends at offset 120.

2. The epochs and the producers are rebuilt from the remaining batches. The latest epoch is 3
   again, and the log does not remember the sequence numbers of the lost batch.

3. The high watermark starts at 110. Offsets 110 to 119 were committed too, but nothing on this
   disk proves it.

4. The broker registers without proof of a clean shutdown, so the controller no longer counts it
   as in sync or as eligible to lead (KIP-966). It does lack ten committed records.

5. It fetches at offset 120 with last epoch 3, receives the lost batch and the leader's high
   watermark, and rejoins the ISR.

Why each rule is needed
-----------------------

The modules state the rules under the names in parentheses.

A restart commits nothing (restart-commits-nothing). The end of a log may have records that no
other replica received. If step 3 used the log end offset, consumers could read records that the
next truncation removes. A high watermark that is too low only delays them.

A torn tail is removed (corrupt-tail-removed), because each batch is found by the length of the
one before it. A batch that was appended after half a batch could not be read back.

Damage in the middle of a log does not shorten it (damage-keeps-offsets). A leader that cut its
log at a flipped bit would make its followers delete their good copies. The damaged offsets
become a *hole* instead, which the broker fills from another replica. This is minikafka's own
design; see docs/maintainers/design/0023-damaged-files.md.

Retention deletes only committed records (delete-committed-only). Otherwise a record could
expire before any consumer was allowed to read it.

Compaction ignores uncommitted records (compact-committed-only). Suppose that a key has a
committed value at offset 50, and an uncommitted one at 140. If compaction removed the first and
a truncation then removed the second, the key would have no value at all. An abort would have
the same effect, so compaction also stops at the last stable offset.

A tombstone stays for delete.retention.ms after the first compaction that reads it
(newest-record-per-key). A consumer that has read the old value needs time to reach the deletion.
A transaction marker outlives its transaction's records for the same reason (KAFKA-8522).

Compaction leaves gaps in the offsets, but so does a lost file. To tell them apart, a log stores
the offset below which it may have gaps, before it creates the first one. A follower accepts a
gap only below the leader's high watermark. A restarted log therefore starts its high watermark
at or above everything that it has compacted, or its followers would wait at the first gap.

Where to find the code
----------------------

    partition_log.py                     appending, truncating and rolling; start here
    reading.py, segment.py               finding batches by offset
    storage.py                           the file operations, and a disk in memory
    stored_segment.py                    segments whose records are not all in memory
    recovery.py, opening.py              steps 1 to 3 above
    recovery_point.py                    the stored state that shortens a start
    epoch_cache.py                       the offset at which each leader epoch starts
    producer_state.py, txn_index.py      idempotent producers; open and aborted transactions
    retention.py, compaction.py          removing old records
    repairing.py                         the holes of an open log, and filling them
    checking/, damage/                   finding damage, and turning it into holes
    files/                               the formats of Kafka's other files
"""
