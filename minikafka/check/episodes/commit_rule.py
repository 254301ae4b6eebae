"""The rule that is tested at every commit: each record below the offset has its durable result."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.check.observation.application_run import Position
from minikafka.check.process.program_run import POLL_S, ProgramRun
from minikafka.core.base.errors import KafkaError

READING_MAX_S = 0.1
"""If reading the results takes longer, commits do not wait for it, and are tested afterwards."""
HELD_COMMITS_MAX = 100
"""The same holds for further commits of an episode, because each reading covers all results."""


class EarlyCommitDetector:
    """Finds the committed records of an episode that have no result.

    Attributes:
        on_commit: awaited while the response to a commit is held, before the rule is tested.
    """

    def __init__(self, run: ProgramRun) -> None:
        assert run.plan.baseline is not None
        self._run = run
        self._baseline = run.plan.baseline
        self._earlier = set(run.recorder.inputs)
        self._offsets: dict[tuple[str, int], int] = {}
        self.on_commit: Callable[[], Awaitable[None]] | None = None

    def ignore_records_written_so_far(self) -> None:
        """Apply the rule only to records that are written from now on."""
        self._earlier = set(self._run.recorder.inputs)

    def committed_records_lacking_results(self) -> list[str]:
        """Return the committed records that had no result at the last reading.

        If results have no ids, these are all committed records of the episode.
        """
        inputs = self._run.recorder.inputs
        progress = self._run.progress
        waiting = progress.records_lacking_results() if self._baseline.compare == "ids" else inputs
        new = (name for name in waiting if name not in self._earlier)
        committed = [name for name in new if self._is_committed(inputs[name])]
        if not committed:
            return []
        in_retry_topic = self._baseline.record_ids_in(progress.uncommitted_intermediate_topic_records())
        return [name for name in committed if name not in in_retry_topic]

    def _is_committed(self, position: Position) -> bool:
        # A program may accept a request long before it writes the result of that request.
        return position.partition >= 0 and (
            self._offsets.get(position[:2], 0) > position.offset or self._run.recorder.is_committed(position)
        )

    async def has_commit_without_result(self) -> bool:
        """Return True if a committed record still has no result after the results are read again."""
        suspects = set(self.committed_records_lacking_results())
        if suspects:
            await self._run.results.refresh_from_sources()
        return not suspects.isdisjoint(self.committed_records_lacking_results())

    async def watch_for_early_commit(
        self, should_check: Callable[[], bool], on_early_commit: Callable[[], None]
    ) -> None:
        """Test the rule at each commit until it is broken.

        The response to the commit waits, so that the program cannot outrun `on_early_commit`.
        """
        run = self._run
        arrived = asyncio.Event()
        held = 0
        pause_s = READING_MAX_S

        def should_hold_response() -> bool:
            is_affordable = held < HELD_COMMITS_MAX and run.results.quickest_s < READING_MAX_S
            if should_check() and is_affordable:
                arrived.set()
            return arrived.is_set()

        rule = FaultRule("OffsetCommit", hold=True, after=True, when=should_hold_response)
        while True:
            arrived.clear()
            with run.cluster.faults.add(rule) as hold:
                with suppress(TimeoutError):  # a commit that was not held is tested now
                    async with asyncio.timeout(pause_s):
                        await arrived.wait()
                began_s = run.recorder.now()
                if arrived.is_set():
                    held += 1
                    end_s = began_s + READING_MAX_S
                    while not hold.on_release and run.recorder.now() < end_s:  # noqa: ASYNC110
                        await asyncio.sleep(POLL_S / 20)  # the commit has not taken effect yet
                    self._refresh_committed_offsets()
                    if self.on_commit is not None:
                        await self.on_commit()
                if should_check() and await self.has_commit_without_result() and should_check():
                    on_early_commit()
                    return
                pause_s = max(READING_MAX_S, run.recorder.now() - began_s)

    def _refresh_committed_offsets(self) -> None:
        """Read the offsets from the coordinator, because a commit is only recorded with its response."""
        for group in self._baseline.usage.groups:
            with suppress(KafkaError):  # the steps will show the commit
                self._offsets.update(self._run.cluster.group(group).committed.items())
