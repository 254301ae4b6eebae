"""The axes along which generated services differ, and the designs that can be built."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

DATABASES = ("sqlite", "postgres", "redis")


class Design(NamedTuple):
    """How a service turns orders into results. The defaults describe a right service.

    Args:
        commit: `after` the results are written, or `before`; both also without waiting for the
            response (`-async`). `timer` commits the finished orders every two seconds. `auto` is
            the client's auto-commit. `transaction` commits the offset together with the result,
            and `after-transaction` only after the transaction of the result. `between` commits after the first of
            two results.
        results: an order has `one` result, or two: in `two-topics`, or in `one-topic`.
        write: `upsert` is idempotent, and `append` is not. `latest` keeps one row for each
            customer, with the last order. `function` appends with `SELECT pay(...)`.
        reads: the service reads from its database `after` each write, or not at all (`none`).
        batching: a poll returns a `single` order or a `batch`. A `buffer` collects several polls. A poll
            can also wait for up to 100 orders, of which the service handles all (`large`) or only 45 (`capped`).
        concurrency: the orders are handled one after the other (`none`), or at the same time. The
            service then waits for the whole batch (`joined`), or polls on and takes as finished
            the orders before the first running one (`ordered`), each order that has ended
            (`unordered`), or each order that has started (`detached`).
        errors: after a failed write, the service ends (`crash`), tries until it succeeds (`retry`),
            drops the order at once (`ignore`) or after three attempts (`give-up`), or writes it to
            a topic, which the check is told about (`dead-letter`) or not (`park`). It can
            also commit the finished orders and go back to the failed one: always (`rewind`), only if
            that commit succeeds (`rewind-after-commit`), or only at the start of a batch
            (`rewind-at-start`). `background` retries in a thread and goes on. `ignore-replies` drops
            the order if the server answers with an error, and ends if the connection fails. `ignore-commit`
            drops it only if COMMIT fails. `print` and `print-retry` are `ignore` and `retry` for a service that
            prints nothing but the message of the error. `reroute` sends the order to the retry topic. `abort` aborts
            the transaction and goes back to the committed offsets, and `abort-only` does not go back.
        retry_topic: every fifth order takes a detour through a second topic. The consumer of that
            topic works like the first (`careful`), `commits-first` or `ignores-errors`.
        declines: with `dead-letters`, every tenth order fails in the retry topic, too, and becomes a dead letter
            after three attempts.
        state: `remembers` skips the ids that the process has seen. `marks-first` stores the id
            before the result, and skips known ids. `running-total` adds a total from memory to each
            result. `counter` adds to a total in the database, and `guarded-counter` stores the id
            in the same transaction. `outbox` saves the result in a file, from which a thread writes it.
        shutdown: SIGTERM kills the service (`abrupt`), or lets it finish its work (`drains`).
            `commits` commits all polled orders in a `finally` block. `closes` closes the consumer there.
        expiry: when its session has expired, the service `rejoins` its group, `exits`, or closes its consumer and
            lives on (`idles`).
        speed: if it is `cold`, the first write takes 14 seconds in the second and third process of a check.
            If it is `stuck`, one order takes longer than `max.poll.interval.ms`.
        start: the value of `auto.offset.reset`.
        acks: of the producer.
        repeats: the check runs with `--at-least-once` (`accepted`), with `--repeats unavoidable`
            (`unavoidable`), or without either (`forbidden`).
    """

    client: str = "confluent-kafka"
    sink: str = "topic"
    commit: str = "after"
    results: str = "one"
    write: str = "append"
    reads: str = "none"
    batching: str = "single"
    concurrency: str = "none"
    errors: str = "crash"
    retry_topic: str = "none"
    declines: str = "none"
    state: str = "none"
    shutdown: str = "abrupt"
    expiry: str = "rejoins"
    speed: str = "steady"
    start: str = "earliest"
    acks: str = "all"
    repeats: str = "accepted"

    @property
    def has_totals(self) -> bool:
        """True if the results are a total for each customer, without the ids of orders."""
        return self.state in ("counter", "guarded-counter")

    @property
    def has_transactions(self) -> bool:
        """True if the service writes its results in transactions."""
        return self.commit in ("transaction", "after-transaction")

    @property
    def polls_during_work(self) -> bool:
        """True if the service can poll while an earlier order has no result yet."""
        return self.batching == "buffer" or self.concurrency not in ("none", "joined")


_KAFKAJS: Mapping[str, tuple[str, ...]] = {
    "sink": ("topic", "http", "redis"),
    "commit": ("after", "before", "auto"),
    "results": ("one",),
    "write": ("append", "upsert"),
    "reads": ("none",),
    "batching": ("single", "batch"),
    "concurrency": ("none", "joined", "detached"),
    "errors": ("crash", "retry", "ignore", "give-up", "dead-letter", "park"),
    "retry_topic": ("none",),
    "state": ("none",),
    "shutdown": ("abrupt", "drains"),
    "speed": ("steady",),
}
"""The values that service.cjs implements."""


def is_buildable(design: Design) -> bool:
    """Return True if the values of the axes fit together."""
    return all(then for condition, then in _requirements(design) if condition)


def _requirements(d: Design) -> Iterator[tuple[bool, bool]]:
    """Yield pairs of a condition and of what it requires."""
    is_plain = (d.concurrency, d.retry_topic) == ("none", "none")
    yield d.client == "kafkajs", all(getattr(d, a) in values for a, values in _KAFKAJS.items())
    yield d.write != "append", d.sink in DATABASES and d.state == "none"
    # Orders that overtake each other would leave a stale row, which is another mistake.
    yield d.write == "latest", is_plain and d.errors != "background"
    yield d.reads == "after", d.sink in DATABASES and not d.has_totals
    yield d.has_totals, d.sink in DATABASES and d.retry_topic == "none"
    yield d.state in ("running-total", "remembers", "marks-first"), is_plain
    yield d.state == "running-total", d.errors in ("crash", "retry")
    is_serial = is_plain and (d.commit, d.state) == ("after", "none")
    yield d.errors.startswith("rewind"), is_serial and d.batching == "batch"
    # A lock can neither fail a chosen write nor tell an error reply from a lost connection.
    yield d.errors.startswith(("rewind-", "ignore-")), d.sink != "sqlite"
    yield d.errors == "ignore-replies", d.sink != "topic"
    yield d.errors == "background", is_serial
    yield d.state == "outbox", is_plain and d == d._replace(commit="after", errors="retry")
    yield d.state == "outbox", d.sink != "sqlite" and d.shutdown == "abrupt"
    yield d.concurrency == "joined", d.batching != "single"
    yield d.write == "function", d.sink == "postgres"
    yield d.errors == "ignore-commit", d.write == "function" and d.reads == "none"
    # SQLite's message does not look like an error, and a timer is the other suspect for the loss.
    yield d.errors.startswith("print"), (d.sink, d.commit) == ("sqlite", "timer")
    yield d.batching in ("large", "capped"), is_serial and d.write != "latest"
    yield d.expiry != "rejoins", d.client == "confluent-kafka"
    yield d.shutdown == "closes", is_plain and (d.errors, d.state) == ("crash", "none") and d.sink != "topic"
    yield d.acks == "1", d.sink == "topic"
    yield d.retry_topic != "none", d.start == "earliest" and not d.polls_during_work
    yield d.retry_topic == "commits-first", d.commit != "auto"
    yield d.shutdown == "commits", is_plain and d.commit != "auto"
    yield d.results != "one", d.sink == "topic" and d.state == "none"
    yield d.commit == "between", d.results != "one" and is_plain and d.batching == "single"
    yield d.declines != "none", d.retry_topic != "none"
    yield d.errors == "reroute", d.declines != "none"
    yield d.speed == "stuck", d.client == "confluent-kafka" and is_serial and d.batching == "single"
    yield d.errors.startswith("abort"), d.commit == "transaction"
    yield d.commit == "after-transaction", d.repeats == "unavoidable"
    yield d.has_transactions, d.errors in ("crash", "abort", "abort-only") and d == plain_transactions(d)


def plain_transactions(design: Design) -> Design:
    """Return a design with only those values that a service with transactions can vary."""
    return Design(**{axis: getattr(design, axis) for axis in ("commit", "results", "errors", "start", "repeats")})
