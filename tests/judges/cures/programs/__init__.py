"""One program for each client library. It is a producer or a consumer, and takes its settings as source text.

The arguments are words NAME=VALUE. Each program takes `library`, `role`, `servers` and `topic`.

A producer writes `records`, a list of KEY:VALUE in which an empty key is none, and exits. It waits for the result of each
write before the next one, unless `pipelines=1`. With `pipelines=later`, confluent-kafka waits only for the first.
It exits with an error if a write that it has waited for fails, unless `checks=0`.

A consumer reads as a member of `group`, and prints `got VALUE` and `done VALUE` for each record.

- It works for `slow_ms` on the record `slow`. With `heartbeats=1`, it lets its client send heartbeats meanwhile.
- It closes and exits if it gets the record `fails_on`, or if its input ends.
- With `commit=next`, it commits the offset after each processed record; with `own`, that record's own offset; and with
  `none`, nothing. `stale` is like `next`, but after the record `last` it commits an earlier offset again. With `at-close`,
  confluent-kafka commits all that it has got when it closes.
"""
