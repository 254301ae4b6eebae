"""The formats of the files in Apache Kafka's log directories.

Each function converts between the content of one file and values. None of them reads or writes
files. The functions whose names begin with `decode_` also take the name of the file, for errors.

A log directory has files for all partitions:

| file | functions |
|---|---|
| `replication-offset-checkpoint` | `decode_offset_checkpoint`, `encode_offset_checkpoint` |
| `recovery-point-offset-checkpoint` | the same |
| `log-start-offset-checkpoint` | the same |

Each partition has a directory, such as `orders-0`:

| file | functions |
|---|---|
| `partition.metadata` | `decode_partition_metadata`, `encode_partition_metadata` |
| `leader-epoch-checkpoint` | `decode_epoch_checkpoint`, `encode_epoch_checkpoint` |
| `<base offset>.txnindex` | `decode_aborted_transactions`, `encode_aborted_transactions` |
| `<offset>.snapshot` | `decode_producer_snapshot`, `encode_producer_snapshot` |

`segment_index.py` reads and writes `<base offset>.index` and `<base offset>.timeindex`.

A content that Kafka cannot have written raises `UnreadableFile`. The caller handles it: indexes
and snapshots can be made again from the `.log` files, and the other files cannot.
"""
