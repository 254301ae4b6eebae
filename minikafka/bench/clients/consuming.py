"""A member of a consumer group: it polls, processes, writes its results and commits."""

import asyncio
from typing import Any

from minikafka.bench.clients.client_configs import CommitPolicy, client_setting_value, is_transactional
from minikafka.bench.clients.events import (
    COMMITTING,
    PROCESSING,
    BusyClient,
    ClientControl,
    ClientEvent,
    ClientReady,
    FailedWork,
    Overdue,
    ProcessedRun,
    Rewound,
    describe_error,
)
from minikafka.bench.clients.readers import READERS, PolledRecords
from minikafka.bench.clients.senders import BatchWriter
from minikafka.bench.clients.wait_meter import BUSY_S, WaitMeter
from minikafka.bench.experiment import ConsumerPlan

_POLL_MAX = 500
_RETRY_S = 0.05


class ConsumingMember:
    """One member, from its subscription to its last commit.

    A record counts as processed when it is reported.

    Args:
        config: the arguments of the library's consumer.
        writer_config: the arguments of the producer for `writes_to`.
        first_batch_records: the number of records before the first commit, in place of that of `plan.commit`.
    """

    def __init__(
        self,
        plan: ConsumerPlan,
        config: dict[str, Any],
        writer_config: dict[str, Any],
        control: ClientControl,
        first_batch_records: int | None = None,
    ) -> None:
        self._plan = plan
        self._config = config
        self._control = control
        self._commits = CommitPolicy.parse(plan.commit)
        self._batch_size = client_setting_value(plan, "max.poll.records")
        self._batch_limit_s = client_setting_value(plan, "max.poll.interval.ms", 300_000) / 1000
        self._is_transactional = is_transactional(plan)
        self._writer = None
        if plan.writes_to is not None:
            self._writer = BatchWriter(plan, writer_config, plan.writes_to, lambda *_: None)
        self._uncommitted = 0
        self._commit_after = first_batch_records or self._commits.every
        self._must_rewind = False
        self._waits = WaitMeter(control)

    async def run(self) -> None:
        """Work until `control.end_s`."""
        plan = self._plan
        control = self._control
        if plan.start:
            control.report([ClientReady()])
            while control.now_s() < min(plan.start, control.end_s):  # noqa: ASYNC110 - a thread sets the zero
                await asyncio.sleep(_RETRY_S)
        if self._writer is not None:
            await self._writer.start()
        await self._subscribe()
        while control.now_s() < control.end_s:
            try:
                if self._must_rewind:  # as a service does that exits and is started again
                    await self._reader.close()
                    control.report([Rewound()])
                    await self._subscribe()
                await self._poll_and_process_records()
            except Exception as error:  # noqa: BLE001 - an application goes on, too
                control.report_error(error)
                from_s = control.now_s()
                await asyncio.sleep(_RETRY_S)
                control.report([FailedWork(None, from_s, control.now_s(), describe_error(error))])
        if self._uncommitted:
            await self._commit_results_and_offsets(synchronous=True)
        self._waits.flush()
        await self._reader.close()

    async def _subscribe(self) -> None:
        plan = self._plan
        self._reader = READERS[plan.client](self._config, plan.topic, self._control.report)
        await self._reader.start()
        self._must_rewind = False

    async def _poll_and_process_records(self) -> None:
        """Process one batch. Unless the file sets its size, it is what one step can process."""
        control = self._control
        every = self._commits.every
        records = await self._reader.poll(self._batch_size or min(self._max_records_before_wait_or_commit(), _POLL_MAX))
        overdue_s = control.now_s() + self._batch_limit_s
        is_idle = not records
        while records and not self._must_rewind:
            count = self._max_records_before_wait_or_commit()
            await self._process_records(records[:count])
            del records[:count]
            if every and self._uncommitted == self._commit_after:
                await self._commit_results_and_offsets(synchronous=self._commits.waits)
            if control.now_s() > overdue_s:
                control.report([Overdue()])
                overdue_s = float("inf")
        # An open transaction would hold up the readers of the results until more records arrive.
        if self._uncommitted and (not every or (is_idle and self._is_transactional)):
            await self._commit_results_and_offsets(synchronous=True)

    def _max_records_before_wait_or_commit(self) -> int:
        """Return how many records the member can process before it has to wait or commit."""
        if self._plan.work_ms:
            return 1
        return self._commit_after - self._uncommitted if self._commits.every else _POLL_MAX

    async def _process_records(self, records: PolledRecords) -> None:
        if work_s := self._plan.work_ms / 1000:
            if work_s >= BUSY_S:
                now_s = self._control.now_s()
                self._control.report([BusyClient(PROCESSING, now_s, now_s + work_s)])
            await asyncio.sleep(work_s)
        self._control.report(_build_processed_range_events(records, max(0.0, self._control.now_s())))
        if self._writer is not None:
            for partition, _, producer, number in records:
                key = b"bench-%d-%d" % (producer, number)
                await self._writer.send(partition, number, key, b"result")
        self._reader.store_offsets({partition: offset + 1 for partition, offset, _, _ in records})
        self._uncommitted += len(records)

    async def _commit_results_and_offsets(self, *, synchronous: bool) -> None:
        """Wait for the results, and then commit the offsets unless the client does that itself."""
        self._uncommitted = 0
        self._commit_after = self._commits.every
        from_s = self._control.now_s()
        if self._writer is not None:
            offsets = self._reader.pop_offsets_for_transaction() if self._is_transactional else ()
            if (error := await self._writer.commit_batch(offsets)) is not None:
                self._control.report_error(error)
                self._must_rewind = True
        if not self._commits.every or self._must_rewind:
            return
        if not self._is_transactional:
            from_s = self._control.now_s()  # the wait for the results is not part of this commit
            try:
                await self._reader.commit(synchronous=synchronous)
            except Exception as failure:  # noqa: BLE001 - the next owner repeats these records
                self._control.report_error(failure)
        if synchronous or self._is_transactional:
            self._waits.add(BusyClient(COMMITTING, from_s, self._control.now_s()))


def _build_processed_range_events(records: PolledRecords, at_s: float) -> list[ClientEvent]:
    events: list[ClientEvent] = []
    runs: dict[int, ProcessedRun] = {}
    for partition, offset, producer, number in records:
        run = runs.get(partition)
        if run is not None and (run.producer, run.first + run.count) == (producer, number):
            run.count += 1
            run.position = offset + 1
        else:
            run = ProcessedRun(partition, producer, number, 1, at_s, offset + 1, offset)
            runs[partition] = run
            events.append(run)
    return events
