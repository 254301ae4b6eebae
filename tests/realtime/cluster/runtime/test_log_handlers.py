"""The brokers never run a log handler, filter or warning hook of the application, or wait for its locks."""

import logging
import threading
import time
import warnings

import pytest
from confluent_kafka import Producer

from minikafka import AsyncCluster, Cluster
from minikafka.cluster.runtime.log_relay import BACKLOG_MAX
from minikafka.cluster.runtime.loop_thread import LoopThread, warn_caller
from minikafka.cluster.sync import async_cluster_and_thread_of
from minikafka.core.base.logs import BrokerLogger
from tests.support.logs import own_records

pytestmark = pytest.mark.client

LOGGER = BrokerLogger("minikafka.events")


class Handler(logging.Handler):
    def __init__(self):
        super().__init__()
        self.messages = []
        self.threads = set()
        self.action = lambda record: None

    def emit(self, record):
        self.threads.add(threading.get_ident())
        self.action(record)
        self.messages.append(record.getMessage())


@pytest.fixture
def handler(caplog):
    caplog.set_level(logging.INFO, "minikafka")
    added = Handler()
    logging.root.addHandler(added)
    yield added
    logging.root.removeHandler(added)


def in_brokers_thread(cluster, function, *arguments):
    return async_cluster_and_thread_of(cluster)[1].call(function, *arguments)


def test_slow_handler_has_the_records_of_a_method_when_it_returns(handler, caplog, kafka):
    handler.action = lambda record: time.sleep(0.05)
    kafka.crash(2)
    assert any("broker 2 was killed" in message for message in handler.messages)
    assert "broker 2 was killed" in caplog.text
    assert in_brokers_thread(kafka, threading.get_ident) not in handler.threads


async def test_methods_of_an_async_cluster_wait_for_a_handler_that_runs_outside_the_loop(handler):
    handler.action = lambda record: time.sleep(0.05)
    async with AsyncCluster() as cluster:
        cluster.pause(3)
        assert any("broker 3 was paused" in message for message in handler.messages)
        await cluster.crash(2)
        assert any("broker 2 was killed" in message for message in handler.messages)
    assert threading.get_ident() not in handler.threads


@pytest.mark.long
def test_handler_that_writes_to_the_only_broker_does_not_block_its_crash_and_restart(handler):
    with Cluster(brokers=1, topics=["logs"]) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
        handler.action = lambda record: (producer.produce("logs", record.getMessage()), producer.flush())
        cluster.crash(1)
        cluster.restart(1)
        cluster.wait_for_records("logs", 1, timeout=120, where=lambda record: b"was killed" in record.value)
        handler.action = lambda record: None
        producer.flush()


async def test_handler_that_writes_to_an_async_cluster_gets_its_acknowledgement(handler):
    async with AsyncCluster(topics=["logs"]) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
        handler.action = lambda record: (producer.produce("logs", record.getMessage()), producer.flush())
        await cluster.crash(cluster.leader("logs", 0))
        await cluster.wait_for_records("logs", 1, timeout=120, where=lambda record: b"was killed" in record.value)
        handler.action = lambda record: None


def test_handler_may_call_the_methods_of_the_cluster(handler, kafka):
    kafka.create_topic("logs", replication_factor=1)
    other = next(broker for broker in kafka.brokers if broker not in (kafka.leader("logs", 0), kafka.controller()))
    handler.action = lambda record: kafka.produce("logs", record.getMessage())
    kafka.crash(other)
    kafka.wait_for_records("logs", 1, timeout=120, where=lambda record: b"was killed" in record.value)
    handler.action = lambda record: None


def test_filters_and_record_factories_run_outside_the_brokers_thread(caplog, kafka):
    caplog.set_level(logging.INFO, "minikafka")
    threads = []

    def note_thread(*arguments, **options):
        threads.append(threading.get_ident())
        return logging.LogRecord(*arguments, **options) if len(arguments) > 1 else True

    events = logging.getLogger("minikafka.events")
    for install, remove in [
        (events.addFilter, events.removeFilter),
        (caplog.handler.addFilter, caplog.handler.removeFilter),
        (logging.setLogRecordFactory, lambda _: logging.setLogRecordFactory(logging.LogRecord)),
    ]:
        threads.clear()
        install(note_thread)
        try:
            in_brokers_thread(kafka, LOGGER.info, "an event")
        finally:
            remove(note_thread)
        assert threads
        assert in_brokers_thread(kafka, threading.get_ident) not in threads


def test_brokers_log_while_the_application_holds_the_lock_of_logging(handler, kafka):
    """`dictConfig` holds it while it creates the handlers, which may connect to Kafka."""
    with logging._lock:
        logging.root.manager._clear_cache()
        kafka.crash(2)
        in_brokers_thread(kafka, BrokerLogger, "minikafka.imported_late")
        kafka.create_topic("orders", replication_factor=1)
    kafka.wait_until(lambda: any("broker 2 was killed" in message for message in handler.messages), timeout=120)


def test_caplog_has_a_record_at_once_if_the_application_has_no_handler(caplog, kafka):
    def log_and_look():
        LOGGER.warning("%d records", 7)
        return [(record.getMessage(), record.funcName) for record in own_records(caplog)]

    assert in_brokers_thread(kafka, log_and_look) == [("7 records", "log_and_look")]


@pytest.mark.long
@pytest.mark.costly
def test_entries_beyond_the_backlog_of_a_blocked_handler_are_dropped_and_counted(handler, kafka, monkeypatch):
    monkeypatch.setattr(logging.root, "handlers", [handler])  # pytest would keep all records
    free = threading.Event()
    handler.action = lambda record: free.wait()
    in_brokers_thread(kafka, lambda: [LOGGER.info("entry %d", number) for number in range(BACKLOG_MAX + 15)])
    free.set()
    kafka.wait_until(lambda: len(handler.messages) == BACKLOG_MAX + 1, timeout=120)
    assert handler.messages[-2:] == [
        f"entry {BACKLOG_MAX - 1}",
        "dropped 15 log records, because a log handler was blocked",
    ]


def test_error_of_a_handler_is_reported_and_later_records_are_handled(handler, kafka, monkeypatch):
    errors = []
    monkeypatch.setattr(threading, "excepthook", lambda details: errors.append(details.exc_type))
    handler.action = lambda record: 1 / (record.getMessage() != "first")
    in_brokers_thread(kafka, lambda: [LOGGER.info("first"), LOGGER.info("second")])
    assert (errors, handler.messages) == ([ZeroDivisionError], ["second"])


def test_warning_of_a_method_is_issued_in_the_callers_thread():
    async def nothing():
        pass

    threads = []
    thread = LoopThread(nothing, nothing)
    thread.start()
    with warnings.catch_warnings():
        warnings.simplefilter("always")
        warnings.showwarning = lambda message, *_: threads.append((str(message), threading.get_ident()))
        thread.call(warn_caller, "a group is gone")
    thread.close()
    assert threads == [("a group is gone", threading.get_ident())]


@pytest.mark.kafka(topics=["orders", "copies"])
def test_values_to_produce_are_computed_in_the_callers_thread(kafka):
    def copies():
        yield from kafka.records("orders")

    kafka.produce("orders", b"one coffee")
    kafka.produce("copies", copies())
    kafka.client().produce("copies", 0, records=copies())
    assert [record.value for record in kafka.records("copies")] == [b"one coffee"] * 2
