"""Sends the records of a producer on its schedule, and reports their acknowledgements.

The schedule does not wait for responses, so a stall of the cluster delays no later record's
planned time.
"""

import asyncio
import threading
from collections import deque
from functools import partial
from typing import Any

from minikafka.bench.clients.events import (
    ID_HEADER,
    QUEUEING,
    AckedRun,
    BusyClient,
    ClientControl,
    ClientEvent,
    ClientReady,
    ClientTask,
    FailedWork,
    LateRun,
    ProducerStatus,
    SentRun,
    describe_error,
)
from minikafka.bench.clients.record_values import value_source
from minikafka.bench.clients.schedule import SendSchedule
from minikafka.bench.clients.senders import ANY_PARTITION, SENDERS, BatchWriter
from minikafka.bench.clients.wait_meter import WaitMeter

FLUSH_S = 60.0
"""The time after the load in which the last records can be acknowledged."""
LATE_S = 0.1  # twice the longest wait of the loop, which therefore makes no record late
UNSETTLED_RECORDS_MAX = 100_000
UNSETTLED_BYTES_MAX = 256 << 20
_CHUNK = 200
_REPORT_S = 0.05
_SAME_TIME_S = 0.0005  # acknowledgements this close share one event, and so one time


class ScheduledProducer:
    """One producer, from its connection to its last acknowledgement.

    Args:
        config: the arguments of the library's producer.
    """

    def __init__(self, task: ClientTask, config: dict[str, Any], control: ClientControl) -> None:
        plan = task.producer
        index = task.index
        assert plan is not None
        self._task = task
        self._plan = plan
        self._control = control
        self._schedule = SendSchedule(plan)
        self._time = asyncio.get_running_loop().time
        self._deliveries: deque[tuple[int, int, int | None, object, float]] = deque()
        kind = BatchWriter if plan.transaction_records else SENDERS[plan.client]
        self._sender = kind(plan, config, plan.topic, self._on_delivery)
        if isinstance(self._sender, BatchWriter) and task.first_batch_records:
            self._sender.records_in_next_transaction = task.first_batch_records
        self._sender.on_wait = self._on_wait
        self._waits = WaitMeter(control)
        self._reporting = threading.Lock()
        self._id = b"bench-%d-%%d" % index
        value_bytes = plan.record_bytes if plan.value is None else len(plan.value.encode())
        self._room = min(UNSETTLED_RECORDS_MAX, UNSETTLED_BYTES_MAX // (value_bytes + 1))
        self._sent = self._reported = self._done = 0
        self._late: LateRun | None = None
        self._is_held = False
        # A producer can be killed by a fault, or at the end of the run if its commit never returns.
        self._reports_at_once = task.is_target or plan.transaction_records is not None

    async def run(self) -> None:
        """Work until `control.end_s`, and then until all records have an outcome."""
        control = self._control
        sender = self._sender
        await sender.start()
        control.report([ClientReady()])
        while control.zero_s is None:
            await sender.wait_for_deliveries(0.01)
        if self._task.is_restart:
            self._sent = self._reported = self._done = self._schedule.count_records_due(control.now_s())
        self._value_of = value_source(self._plan, self._task.index, self._sent)
        cpu_s = control.cpu_s()
        try:
            await self._follow_schedule(control.zero_s)
        finally:  # a fatal error of the library must not hide earlier acknowledgements
            self._report_progress()
            self._report_lateness()
            self._waits.flush()
        control.report([ProducerStatus((control.cpu_s() - cpu_s) / max(control.now_s(), 1.0))])
        await sender.close()

    async def _follow_schedule(self, load_start_s: float) -> None:
        control = self._control
        schedule = self._schedule
        sender = self._sender
        reported_s = 0.0
        while (now_s := self._time() - load_start_s) < control.end_s + FLUSH_S:
            due = schedule.count_records_due(min(now_s, control.end_s))
            if now_s >= control.end_s and self._sent >= due:
                await sender.commit_batch()
                if self._done >= self._sent:
                    break
            if now_s - reported_s >= _REPORT_S:
                self._report_progress()
                reported_s = now_s
            count = min(due - self._sent, _CHUNK, self._room - self._sent + self._done)
            if count > 0:
                await self._send_due_records(count, now_s, load_start_s)
                await sender.wait_for_deliveries(0)
            else:
                self._is_held |= due > self._sent
                rest_s = schedule.planned_send_time_s(self._sent) - now_s
                is_over = rest_s < 0 and due <= self._sent
                await sender.wait_for_deliveries(_REPORT_S if is_over else min(max(rest_s, 0.001), _REPORT_S))
                if due > self._sent:
                    limit = f"an experiment keeps at most {self._room:,} records without a response"
                    self._on_wait(QUEUEING, control.now_s() - now_s, limit)

    def _on_wait(self, activity: str, length_s: float, limit: str) -> None:
        """Count a wait, unless the producer is keeping its schedule in spite of it."""
        now_s = self._control.now_s()
        if length_s >= LATE_S or now_s - self._schedule.planned_send_time_s(self._sent - 1) >= LATE_S:
            self._waits.add(BusyClient(activity, now_s - length_s, now_s, limit))

    def _report_lateness(self) -> None:
        if self._late is not None:
            self._control.report([self._late])
            self._late = None

    async def _send_due_records(self, count: int, now_s: float, load_start_s: float) -> None:
        due_s = self._schedule.planned_send_time_s(self._sent)
        if now_s - due_s < LATE_S:
            self._is_held = False
            self._report_lateness()
        elif not self._is_held:
            self._late = self._late or LateRun(due_s, 0, 0.0)
            self._late.count += count
            self._late.late_max_s = max(self._late.late_max_s, now_s - due_s)
        partition_and_number = self._schedule.partition_and_record_number
        send = self._sender.send
        value_of = self._value_of
        keys = self._plan.keys
        # The client may block for the rest of the run.
        overdue = asyncio.get_running_loop().call_later(LATE_S, self._report_progress)
        for index in range(self._sent, self._sent + count):
            partition, number = partition_and_number(index)
            filled = value_of(index)
            self._sent += 1
            if self._reports_at_once:
                self._report_progress()
            if self._plan.partitioner is not None:
                key = None if keys is None else b"key-%d" % (index % keys)
                await send(ANY_PARTITION, number, key, filled, [(ID_HEADER, self._id % number)])
            elif keys is None:
                await send(partition, number, self._id % number, filled)
            else:
                headers = [(ID_HEADER, self._id % number)]
                await send(partition, number, b"key-%d" % (index % keys), filled, headers)
        overdue.cancel()
        # The client blocked, for example on a full buffer. The backlog is the cluster's.
        self._is_held |= self._time() - load_start_s - now_s > LATE_S

    def _on_delivery(self, partition: int, record_number: int, offset: int | None, error: object) -> None:
        self._deliveries.append((partition, record_number, offset, error, self._time()))
        if self._reports_at_once:
            self._report_progress()

    def _report_progress(self) -> None:
        with self._reporting:  # kafka-python runs delivery callbacks on a thread of its own
            sent = range(self._reported, self._sent)
            self._reported = sent.stop
            events: list[ClientEvent] = [SentRun(sent.start, len(sent))] if sent else []
            if events := events + self._drain_delivery_events():
                self._control.report(events)

    def _drain_delivery_events(self) -> list[ClientEvent]:
        events: list[ClientEvent] = []
        runs: dict[int, AckedRun] = {}
        failures: dict[int, FailedWork] = {}
        count = len(self._deliveries)
        zero_s = self._control.zero_s or 0.0
        self._done += count
        for _ in range(count):
            partition, number, reported_offset, error, time_s = self._deliveries.popleft()
            if error is not None:
                self._control.report_error(error)
                due_s = partial(self._schedule.planned_send_time_in_partition_s, partition)
                if partition not in failures:
                    known = None if partition == ANY_PARTITION else partition
                    failures[partition] = FailedWork(known, due_s(number), 0, describe_error(error))
                    events.append(failures[partition])
                failures[partition].to_s = due_s(number + 1)
                continue
            failures.pop(partition, None)
            run = runs.get(partition)
            at_s = time_s - zero_s
            offset = -1 if reported_offset is None or reported_offset < 0 else reported_offset
            if (
                run is not None
                and number == run.first + run.count
                and at_s - run.at_s < _SAME_TIME_S
                and offset == (-1 if run.offset < 0 else run.offset + run.count)
            ):
                run.count += 1
            else:
                runs[partition] = run = AckedRun(partition, number, 1, at_s, offset)
                events.append(run)
        return events
