"""What really happened to each record of a virtual experiment, to compare with its row.

The truth comes from the simulator's model of the logs and from the client library's calls. It keeps
single records in plain sets, and shares no code with the ledger.
"""

import asyncio
from collections import Counter, defaultdict
from contextlib import ExitStack
from pathlib import Path
from unittest import mock

from aiokafka import AIOKafkaProducer

from minikafka.bench.clients import consuming
from minikafka.bench.clients.client_configs import acks_of, resets_offset_to_latest
from minikafka.bench.file.sweep import parse_and_expand_sweep
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.bench.run.row_run import run_virtually
from minikafka.core.records.record_parser import decode_records
from minikafka.core.wire.versions import ApiKey
from tests.judges.experiments.event_truth import EventTruth
from tests.judges.experiments.group_truth import GroupTruth, overcounted_causes
from tests.judges.experiments.pause_truth import PauseTruth

QUIET_S = 15
"""How long the cluster runs on after the count. A record that appears then was not lost."""


def experiment_of(text, changes=None, *, is_virtual=True):
    """Return the only experiment of a file's text."""
    (row,) = parse_and_expand_sweep(text, Path("a.toml"), changes or {}, is_virtual=is_virtual)
    return row.experiment


def record_name(offset, key, headers):
    """Return producer and number as text, such as `0-17`."""
    mark = dict(headers or ()).get("bench", key)
    return bytes(mark).decode().removeprefix("bench-") if mark else f"-1-{offset}"


class Truth:
    """Runs an experiment, and watches the brokers and the clients."""

    def __init__(self, experiment):
        self.experiment = experiment
        self.sent, self.acked = {}, set()  # of (topic, partition, name)
        self.processed = defaultdict(list)
        self.batches = {}
        self.elections = defaultdict(list)
        self.partition_states = {}
        self.next_to_append = Counter()  # by topic, partition and producer
        self.pauses = PauseTruth(self)
        self.power_losses = []
        self.generations = defaultdict(dict)
        self.ever_committed = set()
        self.starts = []
        self.groups = GroupTruth(self)
        with ExitStack() as stack:
            self._spy_on_clients(stack)
            self.groups.spy(stack)
            self.events = stack.enter_context(EventTruth(experiment).watching())
            self.row = run_virtually(experiment, self._progress, self._observe)

    # --- observing ---------------------------------------------------------------------------

    def _spy_on_clients(self, stack):
        send, commit = AIOKafkaProducer.send, AIOKafkaProducer.commit_transaction
        process, runs, begin = (
            consuming.ConsumingMember._process_records,
            consuming._build_processed_range_events,
            ClusterMonitor.mark_load_start,
        )
        open_records, members = defaultdict(list), {}

        async def spied_send(producer, topic, value, key, partition, timestamp, headers):
            record = (topic, partition, record_name(0, key, headers))
            self.sent[record] = self.simulation.now
            future = await send(producer, topic, value, key, partition, timestamp, headers)
            if producer._txn_manager is not None and producer._txn_manager.transactional_id:
                open_records[producer].append(record)
            else:
                future.add_done_callback(lambda done: done.cancelled() or done.exception() or self.acked.add(record))
            return future

        async def spied_commit(producer):
            await commit(producer)
            self.acked.update(open_records.pop(producer, ()))

        async def spied_process(member, records):
            members[asyncio.current_task()] = member
            await process(member, records)

        def spied_runs(records, at_s):
            plan = (member := members[asyncio.current_task()])._plan
            self.groups.on_processed(member, records)
            self.processed[plan.group] += [(plan.topic, p, f"{of}-{n}") for p, _, of, n in records]
            return runs(records, at_s)

        def spied_begin(watch):
            self.zero_s = self.simulation.now
            self.pauses.sample()
            begin(watch)

        for owner, name, spy in (
            (AIOKafkaProducer, "send", spied_send),
            (AIOKafkaProducer, "commit_transaction", spied_commit),
            (consuming.ConsumingMember, "_process_records", spied_process),
            (consuming, "_build_processed_range_events", spied_runs),
            (ClusterMonitor, "mark_load_start", spied_begin),
        ):
            stack.enter_context(mock.patch.object(owner, name, spy))

    def _observe(self, simulation):
        self.simulation, end = simulation, simulation.end
        self.models = {}
        for hook in ("appended", "led", "applied", "watermark"):
            simulation.invariants.add_check("truth", hook, getattr(self, f"_on_{hook}"))
        simulation.invariants.on_answer.append(self._on_answer)
        simulation.invariants.on_answer.append(self.groups.on_answer)
        simulation.on_fault.append(self._on_fault)

        async def look_and_end():
            self.pauses.stop()
            self._progress("counting the records")
            self.commits = {
                (group.name, *place): each.committed
                for broker in simulation.cluster.overview(with_topics=False).brokers
                if broker.condition != "down"
                for group in simulation.cluster.groups(broker.id)
                for place, each in group.offsets.items()
            }
            await simulation.sleep(QUIET_S)
            self.logs = {place: list(self._log(place)) for place in self.models}
            await end()

        simulation.end = look_and_end

    def _progress(self, news):
        if news == "counting the records":
            self.starts.append(
                {
                    place: model.chains[self.elections[place][-1][1]].log.log_start_offset
                    for place, model in self.models.items()
                }
            )

    def _on_appended(self, event):
        place = tuple(event.log.partition)
        if place[0] in self.experiment.topics:
            for batch in (b for segment in event.log.segments[-2:] for b in segment.batches[-len(event.entries) :]):
                if (key := (place, batch.base_offset, batch.leader_epoch)) not in self.batches:
                    self.batches[key] = batch
                    for _, (*_, name) in self._records(key):
                        producer, _, number = name.rpartition("-")
                        self.next_to_append[*place, int(producer)] = int(number) + 1

    def _on_watermark(self, event):
        place = tuple(event.log.partition)
        if place in self.models and event.epoch >= 0:
            passed = event.chain.entries_between(event.before, event.log.high_watermark)
            self.ever_committed |= {(place, each.base_offset, each.epoch) for each in passed}

    def _on_led(self, event):
        place = tuple(event.log.partition)
        if place[0] in self.experiment.topics:
            self.models[place] = event.expected
            held = {(place, each.base_offset, each.epoch) for each in event.chain.entries}
            self.elections[place].append((event.epoch, event.broker, self.simulation.now, held))

    def _on_applied(self, event):
        for place in event.delta.partitions_changed if event.newest else ():
            state = event.image.topics[place.topic].partitions[place.partition]
            if place.topic in self.experiment.topics:
                self.partition_states[place] = state

    def _on_answer(self, answer):
        if answer.api_key == ApiKey.SYNC_GROUP and not answer.response["error_code"]:
            request = answer.request
            self.generations[request.group_id].setdefault(request.generation_id, self.simulation.now)

    def _on_fault(self, fault):
        if getattr(fault, "mode", None) == "power":
            self.power_losses.append((fault.broker, self.simulation.now))

    def _records(self, key):
        batch = self.batches[key]
        records = () if batch.is_control else decode_records(batch)
        return [(r.offset, (*key[0], record_name(r.offset, r.key, r.headers))) for r in records]

    def _log(self, place):
        """Yield offset and record of all that is committed, also if retention has deleted it."""
        open_transactions = defaultdict(list)
        for entry in self.models[place].committed:
            batch = self.batches[key := (place, entry.base_offset, entry.epoch)]
            if batch.is_control:
                records = open_transactions.pop(batch.producer_id, ())
                (marker,) = decode_records(batch)
                yield from records if marker.key[3] == 1 else ()
            elif batch.is_transactional:
                open_transactions[batch.producer_id] += self._records(key)
            else:
                yield from self._records(key)

    # --- comparing ---------------------------------------------------------------------------

    def differences(self):
        """Return a line for each count or cause of the row that contradicts the truth."""
        self.log = sorted((place, *each) for place, log in self.logs.items() for each in log)
        self.stored = Counter(record for _, _, record in self.log)
        found = []
        for index, plan in enumerate(self.experiment.producers):
            found += self._of_producer(index, plan)
        for plan in self.experiment.consumers:
            found += min((list(self._of_group(plan, starts)) for starts in self.starts), key=len)
        return [
            *found,
            *self._of_losses(),
            *self._of_sums(),
            *self.pauses.differences(),
            *self.events.differences(self.row),
        ]

    def _of_sums(self):
        """Yield a line for each outcome whose causes do not add up to its count."""
        row = self.row
        totals = {(of, None): getattr(row, of) for of in ("lost", "duplicated", "reordered")}
        for name, figures in row.groups.items():
            totals |= {(of, name): getattr(figures, of) for of in ("skipped", "repeated")}
        for key, total in totals.items():
            counted = sum(cause.records for cause in row.causes if (cause.of, cause.group) == key)
            if counted != (total or 0):
                yield f"{key} is {total}, but its causes have {counted} records"

    def _of_producer(self, index, plan):
        def own(records):
            return [r for r in records if r[0] == plan.topic and r[2].startswith(f"{index}-")]

        figures = self.row.producers[plan.name]
        sent, acked, stored = (set(own(each)) for each in (self.sent, self.acked, self.stored))
        highest, reordered = {}, 0
        for _, partition, name in dict.fromkeys(own(record for _, _, record in self.log)):
            number = int(name.rpartition("-")[2])
            reordered += number < highest.get(partition, 0)
            highest[partition] = max(number, highest.get(partition, 0))
        yield from _unequal(plan.name, figures, {"acknowledged": len(acked)})
        if figures.sent < len(sent):
            yield f"{plan.name}: sent is {figures.sent}, but the client got {len(sent)}"
        if sum(figures.states.values()) != figures.planned:
            yield f"{plan.name}: the states {figures.states} do not add up to {figures.planned}"
        if not plan.transaction_records:  # a failed transaction does not reach the client in full
            yield from _unequal(plan.name, figures, {"sent": len(sent)})
        counts = {"kept": len(acked & stored), "lost": len(acked - stored), "failed_but_stored": len(stored - acked)}
        yield from _outside(plan.name, figures.states, counts, figures.unknown)
        if not figures.unknown and not self._has_unread_records():
            copies = sum(self.stored[record] - 1 for record in stored)
            yield from _unequal(plan.name, figures, {"duplicated": copies, "reordered": reordered})

    def _has_unread_records(self):
        return any(note.startswith("Retention deleted") for note in self.row.notes)

    def _of_group(self, plan, starts):
        figures, processed = self.row.groups[plan.group], self.processed[plan.group]
        stored, ahead = {record for record in self.stored if record[0] == plan.topic}, set()
        for place, offset, record in self.log:
            position = self.commits.get((plan.group, *place))
            end = self.models[place].surviving_committed_end
            if position is None or not starts[place] <= position <= end:
                position = end if resets_offset_to_latest(plan) else starts[place]
            if offset >= position:
                ahead.add(record)
        rest = stored - set(processed)
        counts = {"processed": len(processed), "repeated": len(processed) - len(set(processed))}
        yield from _unequal(plan.group, figures, counts)
        yield from _unequal(plan.group, figures, self.groups.revocations())
        yield from self.groups.of_repeats(plan)
        yield from self.groups.of_skips(plan, rest - ahead, starts)
        counts = {"skipped": len(rest - ahead), "pending": len(rest & ahead)}
        yield from _outside(plan.group, figures.states, counts, figures.unknown)
        if not self.row.unknown and not self._has_unread_records():
            yield from _unequal(plan.group, figures, {"dirty": len(set(processed) - stored)})
            total = self.experiment.topics[plan.topic].records + sum(
                self.row.producers[p.name].planned for p in self.experiment.producers if p.topic == plan.topic
            )
            if sum(figures.states.values()) != total and self.experiment.consumers[0] is plan:
                yield f"{plan.group}: the states {figures.states} do not add up to {total}"
            if plan.writes_to:
                results = {r: self.stored[plan.writes_to, *r[1:]] for r in {*stored, *processed}}
                counts = {
                    "results_missing": sum(not results[record] for record in stored - ahead),
                    "results_duplicated": sum(max(0, n - 1) for n in results.values()),
                }
                yield from _unequal(plan.group, figures, counts)
        end_s = self.zero_s + self.row.seconds
        begun = [at_s for at_s in self.generations[plan.group].values() if self.zero_s < at_s < end_s]
        # A member that has a fault may never get the response that the coordinator has sent.
        if not len(begun) - len(self.row.faults) <= figures.rebalances <= len(begun):
            yield f"{plan.group}: rebalances is {figures.rebalances}, not {len(begun)}"

    def _of_losses(self):
        claimed = {cause.kind for cause in self.row.causes if cause.of == "lost"}
        topics = {plan.topic for plan in self.experiment.producers}
        lost = {record for record in self.acked if record not in self.stored and record[0] in topics}
        truths = {record: set() for record in lost}
        for key in self.batches:
            for _, record in self._records(key):
                if record in lost:
                    truths[record] |= self._true_causes(key, self.sent[record])
        for record, kinds in truths.items():
            if acks_of(self.experiment.producers[int(record[2].split("-")[0])]) == 0:
                kinds.add("unconfirmed")
            if not (self.row.unknown or "unknown" in claimed or kinds & claimed):
                yield f"{record} was lost by {kinds}, but the row names {claimed}"
                return
        yield from overcounted_causes(self.row, "lost", truths)

    def _true_causes(self, key, sent_s):
        """Return what is true of the first leader that lacked a batch."""
        place, _, epoch = key
        later = (e for e in sorted(self.elections[place], key=lambda e: e[:3]) if e[0] >= epoch)
        culprit = next((e for e in later if key not in e[3] and e[0] > epoch), None)
        if culprit is None:
            return set()
        new_epoch, broker, at_s, _ = culprit
        unclean = self.models[place].unclean_elections
        facts = {
            "stale_leader": any(epoch < each <= new_epoch for each in unclean),
            "unflushed": any(of == broker and sent_s <= t <= at_s for of, t in self.power_losses),
            "failover": key not in self.ever_committed,
        }
        return {kind for kind, is_true in facts.items() if is_true}


def _unequal(name, figures, counts):
    for figure, count in counts.items():
        if getattr(figures, figure) != count:
            yield f"{name}: {figure} is {getattr(figures, figure)}, not {count}"


def _outside(name, states, counts, unknown):
    """Each count must be exact, unless the row says that it does not know some records."""
    for state, count in counts.items():
        if not states.get(state, 0) <= count <= states.get(state, 0) + unknown:
            yield f"{name}: {state} is {states.get(state, 0)} with {unknown} unknown, not {count}"


def failed_cures(text, row):
    """Yield a line for each cure with which the same file still has the anomaly."""
    for cause in (each for each in row.causes if each.settings):
        owner = {"acks": "producers", "enable.idempotence": "producers"}
        changes = {f"{owner.get(k, 'topics')}.config.{k}": v for k, v in cause.settings.items()}
        cured = run_virtually(experiment_of(text, changes), lambda _: None)
        # The cure is named for one partition, so another one may still lose records otherwise.
        others = [each for each in row.causes if each.of == cause.of and each.settings != cause.settings]
        if getattr(cured, cause.of) and not others:
            yield f"with {cause.settings}, {cause.of} is still {getattr(cured, cause.of)}"
