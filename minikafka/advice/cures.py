"""The catalogue of cures, in the words for a program whose client library is unknown.

A profile in `profiles.py` replaces a cure that its library refuses, or that would not help there.
"""

import shlex
from collections.abc import Mapping

from minikafka.advice.cure import Cure, Setting, Step, build_cure, set_step
from minikafka.core.base.words import format_list

# --- producers ---------------------------------------------------------------------------------

IDEMPOTENCE = build_cure(set_step(Setting.IDEMPOTENCE), point=Setting.IDEMPOTENCE)
IDEMPOTENT_PRODUCER = build_cure(IDEMPOTENCE)
"""The same for any producer, whose records need not be results with keys."""
AWAIT_OUTCOME = build_cure(
    Step("leave retries to the producer", then=": "),
    "wait for the outcome of a write, and send it again only if it has failed",
)
PRODUCER_RETRIES = build_cure(
    Step("leave retries to the producer, with {settings}", (Setting.IDEMPOTENCE,)),
    point=Setting.IDEMPOTENCE,
    otherwise=AWAIT_OUTCOME,
)
KEYED_RECORDS = build_cure("give each record a key, so that its retry goes to the same partition")
IN_ORDER = build_cure(
    Step("send the results of one partition in order, with {settings}", (Setting.IDEMPOTENCE,)),
    point=Setting.IDEMPOTENCE,
)
ONE_BY_ONE = build_cure("wait for the acknowledgement of each result before the program sends the next one")
AWAIT_EACH_SEND = build_cure("wait for the result of each send before the next")
ORDERED_RETRIES = build_cure(AWAIT_EACH_SEND)
"""Against a retry that later batches overtake. Idempotence keeps the order only in some libraries."""
AWAIT_FIRST_WRITE = build_cure("wait for the first write to each partition before you send more")
RETRY_AND_CHECK = build_cure("let the producer retry, and check the result of each write")
CHECK_OUTCOME = build_cure("check {outcome}", "after an error, write again, or exit without a commit")
CHECK_OUTCOME_OR_RESTART = build_cure("check {outcome}", "after an error, exit, or write again with a new producer")
NEW_PRODUCER = build_cure(
    "wait for the result of each send", "after an error, create a new producer or let the program end"
)
RESPOND_AFTER_WRITE = build_cure("respond only after the write is acknowledged, and with an error if it has failed")
MARK_AFTER_WRITE = build_cure("mark a record as sent only after a broker has acknowledged it")
SHORTEN_CLAIMS = build_cure("if the program takes up claimed records again after a time, shorten that time")
WRITE_AGAIN = build_cure("after an error that can pass, write the result again or let the program end")
SAME_PARTITIONER = build_cure("give all producers the same partitioner")
MURMUR2 = build_cure("use a partitioner with Java's hash, murmur2")
"""For each producer that follows another hash. A profile names the partitioner of its library."""

# --- topics ------------------------------------------------------------------------------------

DURABLE = build_cure(
    Step("set {settings} for the producer", (Setting.ACKS_ALL,), then=", and "),
    Step("{settings} for the topic", (Setting.TWO_IN_SYNC,)),
    point=Setting.ACKS_ALL,
    otherwise=build_cure(Step("set {settings} for the topic", (Setting.TWO_IN_SYNC,))),
)
REPLICATE = build_cure(
    Step("create the topic with replication factor 3", then=" and "), Step("{settings}", (Setting.TWO_IN_SYNC,))
)
TWO_IN_SYNC = build_cure(Step("set {settings} for the topic with the results", (Setting.TWO_IN_SYNC,)))
CLEAN_ELECTIONS = build_cure(
    Step("set {settings} for the topic with the results", (Setting.CLEAN_ELECTIONS, Setting.TWO_IN_SYNC))
)
AWAIT_COMPLETE_REPLICA = build_cure(
    "wait for a replica that has all records, instead of requesting an unclean election"
)
MORE_REPLICAS = build_cure("keep more replicas than can fail together")
LONGER_RETENTION = build_cure("keep records for longer than the group can lag")
LONGER_OFFSET_RETENTION = build_cure("raise offsets.retention.minutes above the longest downtime of the group")
PARTITIONS_FIRST = build_cure(
    "create the topic with all its partitions, or let the consumers catch up before you add some"
)
TOPIC_FIRST = build_cure("create the topic with all its partitions before the consumer starts")

# --- commits -----------------------------------------------------------------------------------

COMMIT_ONLY_AFTER = Step("commit only after {results_stored}", then=": ")
COMMIT_AFTER = build_cure(
    COMMIT_ONLY_AFTER, set_step(Setting.MANUAL_COMMITS, then=", "), "wait for {outcome}, and retry or exit if it failed"
)
"""Requests do not show whether a program commits too early or has ignored an error. This cures each such mistake."""
ACKS_AND_COMMIT_AFTER = build_cure(set_step(Setting.ACKS_ALL), COMMIT_AFTER)
COMMIT_STORED = build_cure(
    Step("commit only records whose results are stored", then=": "),
    "check {outcome}, write again after a timeout, and read discarded records again",
)
COMMIT_NEXT_OFFSET = build_cure("commit the offset of the last processed record plus 1, each in its own partition")
"""Safe for a program that forgets to commit, commits one too low, or fails on a record: it passes no unprocessed record."""
COMMIT_UP_TO_UNPROCESSED = build_cure("commit only up to the first record that is not processed yet")
COMMIT_UP_TO_UNSTORED = build_cure("commit only up to the first record whose result is not stored")
COMMIT_IN_ORDER = build_cure("commit only for partitions that are still assigned, and never below an earlier commit")
COMMIT_AFTER_OWN_TOPIC = build_cure("in the consumer of that topic, too, commit only after the result is written")
FLUSH = build_cure(
    "before the program ends, flush the producer, and then commit only the records whose results are stored"
)
FINISH_RECEIVED = build_cure("before a rebalance or a seek, finish the received records and commit them")
FINISH_RETRIES = build_cure(
    Step("commit the offsets of that topic before a rebalance or an exit", then=", and "),
    Step("write to it with {settings}", (Setting.IDEMPOTENCE,)),
)
FINISH_ON_SIGTERM = build_cure(
    "on SIGTERM, finish the running writes, commit their offsets, and then close the consumer"
)

# --- transactions ------------------------------------------------------------------------------

TRANSACTION = build_cure(
    Step("write the result and the offset in one transaction", (Setting.OFFSETS_IN_TRANSACTION,), then=", and "),
    Step("read with {settings}", (Setting.READ_COMMITTED,)),
    point=Setting.OFFSETS_IN_TRANSACTION,
)
SEND_OFFSETS = Step(
    "commit the offsets in the transaction of the results, with {settings}", (Setting.OFFSETS_IN_TRANSACTION,)
)
OFFSETS_IN_TRANSACTION = build_cure(
    SEND_OFFSETS,
    Step("remove every other commit", then=", and "),
    set_step(Setting.MANUAL_COMMITS),
    point=Setting.OFFSETS_IN_TRANSACTION,
)
READ_COMMITTED = build_cure(set_step(Setting.READ_COMMITTED), point=Setting.READ_COMMITTED)
ABORT_AFTER_ERROR = build_cure("wait for the result of each send inside the transaction, and abort it after an error")
REWIND_AFTER_ABORT = build_cure(
    "after an abort, seek each assigned partition back to its committed offset, or let the program exit"
)
REWIND_AFTER_FAILURE = build_cure(
    "after a failed transaction, seek back to the committed offsets or let the program end"
)

# --- where a consumer starts -------------------------------------------------------------------

EARLIEST = build_cure(set_step(Setting.EARLIEST), point=Setting.EARLIEST)
GROUP = build_cure(
    Step("read as a group with a fixed {settings}", (Setting.FIXED_GROUP, Setting.EARLIEST)),
    COMMIT_AFTER,
    point=Setting.FIXED_GROUP,
    otherwise=build_cure(set_step(Setting.EARLIEST), COMMIT_AFTER),
)
"""A group alone would trade the loss for another one, because most clients then commit by a timer."""
DO_NOT_SEEK = build_cure("wait for the committed offset, and do not seek after a restart or a rebalance")
START_AT_COMMITTED = build_cure("start each partition at the group's committed offset, and not at its beginning or end")
READ_FROM_BEGINNING = build_cure("read the topic from its beginning at each start")

# --- members of a group ------------------------------------------------------------------------

RAISE_POLL_INTERVAL = build_cure("raise {poll_interval}, or take fewer records in one poll")
RAISE_REBALANCE_TIMEOUT = build_cure("raise {rebalance_timeout}, or finish the records of one poll sooner")
RAISE_SESSION_TIMEOUT = build_cure("raise {session_timeout}")
LOWER_SESSION_TIMEOUT = build_cure("lower {session_timeout}, so that the group replaces a dead member sooner")
KEEP_HEARTBEATS = build_cure(
    Step("if a slow handler blocks the heartbeats, send them from the handler", then=", or "), RAISE_SESSION_TIMEOUT
)
GROUP_PER_SUBSCRIPTION = build_cure(
    Step("give consumers with different subscriptions different groups", then=", and "), set_step(Setting.EARLIEST)
)
"""A new group has no offsets, so without `EARLIEST` it would skip the records that are waiting."""
OWN_CLIENT_ID = build_cure("give each consumer its own client.id")

# --- handlers and their results ----------------------------------------------------------------

IDEMPOTENT_HANDLER = build_cure("make the handler idempotent")
"""The only cure for a member that died. Closing the consumer after an error can commit the record that has failed."""
KEYS = build_cure("let readers of the result ignore repeated keys")
DROP_REPEATS = build_cure("give each record an id, and let the consumers drop repeats")
MARK_WITH_RESULT = build_cure("mark a record as processed only together with its result, or after it")
STORE_BEFORE_COMMIT = build_cure("store the results before the commit")
STORE_OFFSET_WITH_TOTAL = build_cure(
    "store the offset or the id of each record together with the total, and skip known ones"
)
RESTORE_STATE = build_cure(
    "commit a record only after its change of the state is stored, retry or exit if that write fails, "
    "and restore any state in memory when partitions are assigned"
)
EXIT_ON_ERROR = build_cure("let the program end on an error, so that it is started again")
LIMIT_ATTEMPTS = build_cure(
    "limit the attempts for a record", "after the last one, write it to a topic for dead letters and commit it"
)
CATCH_BAD_RECORD = build_cure("catch the error for each record, and write only that record to a topic for dead letters")
CHOOSE_BY_CONTENT = build_cure(
    "if the program drops records on purpose, make it choose them by their content, or keep them all for the check"
)
WRITE_WHOLE_BATCH = build_cure(
    "write the result of every fetched record before you commit, whatever the size of the batch"
)

# --- options of `minikafka check` --------------------------------------------------------------

LATE_UNFINISHED = build_cure(
    "if the program takes up unfinished records after a longer time, add --late SECONDS", is_option=True
)
LATE_RESULT = build_cure("if the result only takes longer, add --late SECONDS", is_option=True)
LATE_RETRY = build_cure("if that consumer waits before it tries again, add --late SECONDS", is_option=True)
NAME_DEAD_LETTERS = build_cure("if records may end in that topic, name it with --dead-letters", is_option=True)

# --- experiments -------------------------------------------------------------------------------

IDEMPOTENT_PROCESSING = build_cure("make the processing idempotent")
IDEMPOTENT_NOT_FREQUENT = build_cure(IDEMPOTENT_PROCESSING, "more frequent commits only reduce the repeats")
SMALLER_BATCHES = build_cure("lower max.poll.records, or raise {poll_interval}")
COMMIT_EACH = build_cure('commit after the work, for example with commit = "each"', is_option=True)
FLUSH_EACH_RECORD = build_cure("with flush.messages=1, a replica keeps its records through a power loss")
IDEMPOTENCE_IN_SOME_CLIENTS = build_cure("in Java or librdkafka, enable.idempotence=true is enough")
LEAVE_RETRIES = build_cure(
    "if the program sends a record again after a timeout or an error, leave the retries to the client"
)

# --- cures with values -------------------------------------------------------------------------


def skip_record(group: str, topic: str, partition: int, offset: int) -> Cure:
    """Return the cure that gives up the record at an offset, and moves no other partition."""
    # A name that begins with a dash would be read as an option.
    options = [f"--topic={topic}"] if topic.startswith("-") else ["--topic", topic]
    options += ["--partition", str(partition), "--to", str(offset + 1)]
    arguments = [*options, "--", group] if group.startswith("-") else [group, *options]
    step = Step("give the record up: stop the consumers and run: minikafka groups reset {arguments}")
    return Cure((step,), values=frozendict(arguments=shlex.join(arguments)))


def set_configs(configs: Mapping[str, object]) -> Cure:
    """Return the cure that sets configs whose values a tool has worked out. They keep Kafka's spelling."""
    names = format_list(f"{name}={value}" for name, value in configs.items())
    return Cure((Step("set {configs}"),), values=frozendict(configs=names))


def enable_idempotence(spelling: str = Setting.IDEMPOTENCE, *, lacks_acks: bool) -> Cure:
    """Return the cure for a producer of an experiment, whose value of `acks` is known."""
    step = Step("set {idempotence}" + (", which needs acks=all" if lacks_acks else ""))
    return Cure((step,), values=frozendict(idempotence=spelling))


def raise_delivery_timeout(name: str, timeout_ms: int) -> Cure:
    """Return the cure for records that have timed out in a producer, by the program's name for that timeout."""
    step = Step("raise {name} above the longest pause of writes, for example to {timeout_ms}")
    return Cure((step,), values=frozendict(name=name, timeout_ms=str(timeout_ms)))
