"""Chooses the episodes that fit a program and the options, and explains what is left out."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import product

from minikafka import system
from minikafka.broker.requests.protocol_names import did_you_mean
from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import FAULTS, CheckOptions
from minikafka.check.episode import (
    FATES,
    NAMED,
    POSITIONS,
    REBALANCE_AFTER_FETCH,
    SECOND_EVENTS,
    SLOW_COORDINATOR,
    STEADY_INPUT,
    Episode,
    SinkName,
    build_write_fault_episode,
)
from minikafka.check.input.input_records import CheckInput, find_record_ids
from minikafka.check.judging.findings import Finding
from minikafka.check.observation.application_run import RARE_READ, RecordStatement
from minikafka.check.observation.results import COMMAND, RECEIVER
from minikafka.check.process.protocols.messages import COMMIT
from minikafka.check.process.relay import sink_name_for_server
from minikafka.check.process.relay_advice import suggest_database_proxy_option
from minikafka.check.process.sqlite_sink import SQLITE
from minikafka.core.base.words import format_count, format_list

STATEMENTS_MAX = 8
"""The default check fails this many of a record's statements at each server."""
LARGE_BACKLOG_MIN = 100
POLL_RECORDS = 500
"""The default of `max.poll.records`. The verdict says if the largest backlog fits into one poll."""

_ONCE = ("abort-input", "bad-record", "rolling-restart", "pause", "power", "refuse-commit")
"""Faults that take long, or whose moment hardly matters. Only the first seeds have them."""
_STILL_KEPT = (AnomalyCause.SAVED_ONLY, AnomalyCause.LOST_ON_THE_WAY)
"""The record is in the program's own database or topic, where it may wait behind one that cannot be parsed."""
_CHEAP_FATES = ("error", "hold", "lose-response", "cut", "slow")
_CHEAP_EVENTS = ("refuse-commit", "rebalance", "error")
_COSTLY_DEFAULTS = (
    "error-start",
    "hold-start+rebalance",
    "error-middle+stop",
    "hold-response-middle+stop",
    "hold-middle+leader-change",
    "error-backlog",
    "outage-middle+fallback-error",
)
"""A part that needs a start of the program or a replicated cluster meets only one or two fates."""
_DEFAULT_AT: Mapping[str, tuple[str, ...]] = {
    "topic": ("outage-middle",),
    "receiver": (),
    "relay": ("error-first", "errors-first", "errors-first+fallback-error", "hold-middle+kill"),
    "sqlite": ("hold-first+rebalance", "hold-first+leader-change", "slow-first+kill", "outage-first+fallback-error"),
}
"""The combinations that make up for what the other episodes cannot do at a kind of sink."""


class FaultEpisodeSelector:
    """The episodes that fit a program.

    Args:
        is_single: True if two instances of the program cannot run at once.

    Attributes:
        named: the fitting entries of `NAMED`, in the order of the seeds.
        generated: all fitting combinations of parts, the most revealing first.
        left_out: why a fault is missing that the program might not survive, by its words.
    """

    def __init__(self, options: CheckOptions, check_input: CheckInput, baseline: Baseline, *, is_single: bool) -> None:
        self._options = options
        self._baseline = baseline
        self._sinks = list(_program_sinks(baseline))
        self._backlog_max = len(set(baseline.row_keys.values()) or check_input.records)
        self._reasons = dict(_inapplicable_faults(options, check_input, baseline, is_single=is_single))
        self.left_out: dict[str, str] = {}
        self.named = [episode for episode in NAMED if self._accept_episode_or_record_skip(episode)]
        self.generated = list(self._generate_fault_combinations())
        if self.named and (advice := self._suggest_proxy_for_external_store()) and "store-down" in options.faults:
            # Even if the fault has other sinks, the verdict must name the one that it lacks.
            is_mentioned = advice in self.left_out.values()
            if not is_mentioned:
                self.left_out["faults of another store"] = advice
        for sink in self._sinks:
            if not self._can_inject_error_response(sink) and "store-error" in options.faults:
                self.left_out[f"an error from {sink.name}"] = (
                    "the relay supports this only for PostgreSQL, Redis and HTTP/1 without TLS"
                )
        if "store-error" in options.fault and all(s.kind != "relay" for s in self._sinks):
            self.left_out[FAULTS["store-error"]] = "it needs {via:HOST:PORT}"
        if self.generated and (options.runs, options.seed, options.episode) == (None,) * 3:
            self.left_out |= self._limits_of_default_episodes()

    @property
    def _needs_rebalance(self) -> bool:
        usage = self._baseline.usage
        is_member = usage.has_classic_group or bool(usage.groups)  # `groups` omits ids that change with each run
        return "second-instance" in self._options.faults and is_member and bool(self._baseline.topics)

    def _limits_of_default_episodes(self) -> Iterator[tuple[str, str]]:
        baseline = self._baseline
        if self._needs_rebalance and not baseline.usage.has_classic_group:
            yield REBALANCE_AFTER_FETCH.description, "it needs group.protocol=classic"
        if baseline.topics and self._backlog_max <= POLL_RECORDS:
            why = "it needs more keys" if baseline.row_keys else "it needs more records with results of their own"
            yield f"a backlog of more than {format_count(self._backlog_max, 'record')}", why
        for name in baseline.usage.known_protocols if "store-error" in self._options.faults else ():
            yield from _statements_left_out(name, baseline.usage.statements.get(name, []))
            if not (baseline.topics or self._options.request):
                yield f"an error for each statement at {name}, including COMMIT", "it needs input records"

    def _accept_episode_or_record_skip(self, episode: Episode) -> bool:
        """Return True if an episode fits. Otherwise, add it to `left_out` if that matters."""
        if episode.first_fault_name not in self._options.faults:
            return False
        why = self._reasons.get(episode.first_fault_name, self._reasons.get(episode.step_targeted_by_kill))
        if why is None and NAMED[episode] and not self._sinks_episode_can_target(episode):
            why = self._explain_missing_sink(episode)
        if why or (why == "" and episode.first_fault_name in self._options.fault and not episode.step_targeted_by_kill):
            self.left_out[episode.description] = why or "the program has no step for it"
        return why is None

    def _sinks_episode_can_target(self, episode: Episode) -> list[SinkName]:
        kinds = FATES[episode.fate] if episode.is_generated else NAMED[episode]
        sinks = [sink for sink in self._sinks if sink.kind in kinds]
        if episode.fate == "slow":  # which needs several partitions of a topic
            others = [sink for sink in sinks if sink.kind != "topic"]
            return others + [
                sink for sink in sinks if sink.name in self._baseline.output_topics_allowing_more_partitions
            ]
        return sinks

    def _can_inject_error_response(self, sink: SinkName) -> bool:
        return sink.kind != "relay" or sink.name in self._baseline.usage.known_protocols

    def _suggest_proxy_for_external_store(self) -> str:
        """Return advice if the program writes to a store that the check cannot disturb."""
        options = self._options
        usage = self._baseline.usage
        for host, port in options.proxied_servers.values():
            if sink_name_for_server(host, port) not in usage.stores:
                return f"the program sent nothing through {{via:{host}:{port}}} for its records"
        if COMMAND in self._baseline.sinks and not usage.stores and not usage.in_memory:
            return f"the check cannot disturb the store of the results; {suggest_database_proxy_option(options)}"
        if usage.servers:
            return f"the program also uses {format_list(usage.servers)}; {suggest_database_proxy_option(options)}"
        return ""

    def _explain_missing_sink(self, episode: Episode) -> str | None:
        """Return why a fault without a sink is left out, or None if it takes place nevertheless."""
        is_log = self._baseline.has_only_log_sinks
        if episode.name == "stop" or (episode.name == "kill-after-result" and is_log):
            return None
        if "relay" in NAMED[episode] and self._suggest_proxy_for_external_store():
            return self._suggest_proxy_for_external_store()
        if episode.step_targeted_by_kill and not is_log:
            return "the check cannot see when the program writes one"
        return ""

    # --- seeds -----------------------------------------------------------------------------------

    @property
    def _episodes_repeated_after_first_cycle(self) -> list[Episode]:
        """The episodes of the seeds after the first cycle."""
        chosen = self._options.fault
        return [e for e in self.named if e.name not in _ONCE or chosen] or self.named

    def episode_for_seed(self, seed: int) -> Episode:
        """Return the episode of a seed. The seeds with one fault take its sinks in turn."""
        if not self.named:
            return self.generated[seed % len(self.generated)]._replace(seed=seed)
        if 0 <= seed < len(self.named):
            return self._vary_episode_for_repetition(self.named[seed], 0)._replace(seed=seed)
        cycles, index = divmod(seed - len(self.named), len(self._episodes_repeated_after_first_cycle))
        return self._vary_episode_for_repetition(
            self._episodes_repeated_after_first_cycle[index], abs(cycles + 1)
        )._replace(seed=seed)

    def _vary_episode_for_repetition(self, episode: Episode, cycle: int) -> Episode:
        name = f"{episode.name}.{cycle + 1}" if cycle else episode.name
        sinks = self._sinks_episode_can_target(episode)
        if not sinks:
            return episode._replace(name=name, turn=cycle, fate="")
        turn, index = divmod(cycle, len(sinks))
        # A program that retries outlasts a single refusal.
        fate = "outage" if episode.name == "refuse" and turn else episode.fate
        return episode._replace(name=name, fate=fate, sink=sinks[index], turn=turn)

    def _choose_episode_for_later_repetition(self, episode: Episode, cycle: int) -> Episode:
        repeated = self._episodes_repeated_after_first_cycle
        seed = len(self.named) + (cycle - 1) * len(repeated) + repeated.index(episode)
        return self.episode_for_seed(seed)

    # --- combinations ----------------------------------------------------------------------------

    def _generate_fault_combinations(self) -> Iterator[Episode]:
        if "kill" in self._options.faults and self._baseline.can_detect_early_commits:
            yield STEADY_INPUT
        if "kill" in self._options.faults and self._baseline.usage.commits:
            yield SLOW_COORDINATOR
        if self._needs_rebalance and self._baseline.usage.has_classic_group:
            yield REBALANCE_AFTER_FETCH
        seeds = {e.first_fault_name: seed for seed, e in reversed(list(enumerate(self.named)))}
        for position, event, fate in product(POSITIONS, ("", *SECOND_EVENTS), FATES):
            parts = build_write_fault_episode(fate, position, event)
            for cycle in range(len(self._sinks_episode_can_target(parts))):
                episode = self._vary_episode_for_repetition(parts, cycle)
                if self._is_applicable(episode):
                    episode = episode._replace(seed=seeds.get(episode.first_fault_name, 0))
                    yield episode
                    if parts.name == "error-first":
                        yield from self._aim_at_each_statement(episode)

    def _aim_at_each_statement(self, episode: Episode) -> Iterator[Episode]:
        assert episode.sink is not None
        statements = self._baseline.usage.statements.get(episode.sink.name, [])
        chosen = _statements_to_fail(statements)
        if len(chosen) > 1 or any(statement.kind.startswith(COMMIT) for statement in chosen):
            for number, statement in enumerate(chosen, 1):
                yield episode._replace(name=f"{episode.name}@{number}", statement=statement)

    def _has_position_and_event(self, episode: Episode, sink: SinkName) -> bool:
        baseline = self._baseline
        if episode.event == "fallback-error" and not (
            episode.fate in ("error", "errors", "cut", "outage") and error_path_sinks(self._options, baseline)
        ):
            return False
        if episode.position == "backlog":
            return bool(baseline.topics) and self._backlog_max >= LARGE_BACKLOG_MIN
        if sink.kind == "sqlite" and episode.position != "first":
            return False  # a lock cannot count writes
        return episode.position != "start" or bool(baseline.usage.commits)

    def _is_applicable(self, episode: Episode) -> bool:
        sink = episode.sink
        assert sink is not None
        faults = {episode.first_fault_name}
        if episode.event == "error":
            if episode.fate in ("hold", "hold-response", "outage", "errors") or sink.kind == "sqlite":
                return False  # no further write gets through
            faults.add(FATES["error"][sink.kind])
        elif episode.event:
            faults.add(SECOND_EVENTS[episode.event][0])
        if "store-error" in faults and not self._can_inject_error_response(sink):
            return False
        if not self._has_position_and_event(episode, sink):
            return False
        obstacles = self._reasons.keys() & faults
        if episode.event == "leader-change" and not self._baseline.topics:
            obstacles.add(episode.event)
        if self._baseline.usage.has_classic_group and self._baseline.topics:
            obstacles -= {"second-instance"}  # a heartbeat can start the rebalance
        return not obstacles and faults <= set(self._options.faults)

    def _runs_by_default(self, episode: Episode) -> bool:
        """Return True if a generated episode runs by default."""
        if episode.sink is None or episode.statement is not None:
            return True
        name, _, further_sink = episode.name.partition(".")
        if name in _DEFAULT_AT[episode.sink.kind]:
            return True
        if further_sink:
            return name == "error-middle"
        if name == "hold-backlog":
            return all(other.name != "error-backlog" for other in self.generated)
        # Among the parts that cost no restart, the position and the event vary one at a time.
        if episode.fate in _CHEAP_FATES and episode.event in ("", *_CHEAP_EVENTS):
            is_varied = episode.position == "last" and not episode.event
            if is_varied or episode.position == "middle":
                return True
        return name in _COSTLY_DEFAULTS

    # --- the episodes of a check -----------------------------------------------------------------

    def default_episodes(self) -> list[Episode]:
        """Return the episodes of a check without `--runs`, the most important first."""
        first_cycle = range(len(self.named))
        episodes = list(map(self.episode_for_seed, first_cycle))
        episodes += [
            self._choose_episode_for_later_repetition(episode, cycle)
            for episode in self._episodes_repeated_after_first_cycle
            for cycle in range(1, len(self._sinks_episode_can_target(episode)))
        ]
        # Most programs handle errors least well, and a kill tells more than a hold alone.
        generated = filter(self._runs_by_default, self.generated)
        episodes += sorted(generated, key=lambda e: (e.event != "kill" and e.fate != "outage", e.fate != "error"))
        if self._options.fault and self.named:
            episodes += map(self.episode_for_seed, self._options.seeds)
        return list(dict.fromkeys(episodes))

    def episode_named(self, name: str) -> Episode:
        """Return the episode of `--episode`.

        Raises:
            CheckImpossible: no episode with that name fits the program.
        """
        fitting = [*map(self.episode_for_seed, range(len(self.named))), *self.generated]
        base, _, number = name.partition(".")
        if number.isdecimal() and int(number) > 1:
            later = (episode for episode in self._episodes_repeated_after_first_cycle if episode.name == base)
            fitting += [self._choose_episode_for_later_repetition(episode, int(number) - 1) for episode in later]
        by_name = {episode.name: episode for episode in fitting}
        if name not in by_name:
            raise CheckImpossible(
                f"no episode {name!r} fits this program and the chosen faults"
                + (did_you_mean(name, list(by_name)) or "; copy the name from a line `Again:`")
            )
        return by_name[name]

    def findings_that_count(self, episode: Episode, findings: Sequence[Finding]) -> list[Finding]:
        """Return the findings of an episode that are more than a remark.

        A program may stop at a record that it cannot parse, but it must not lose the good ones.
        """
        if self.must_survive(episode):
            return list(findings)
        losses = [finding for finding in findings if finding.kind == "lost" and finding.cause not in _STILL_KEPT]
        return losses if episode.first_fault_name == "bad-record" else []

    def must_survive(self, episode: Episode) -> bool:
        """Return True if every finding in the episode counts."""
        if self._options.is_fault_requested(episode.first_fault_name):
            return True
        if episode.first_fault_name == "abort-input":
            return self._baseline.usage.transactional
        return episode.first_fault_name != "bad-record"


def error_path_sinks(options: CheckOptions, baseline: Baseline) -> list[str]:
    """Return the names of the sinks to which the program may turn after a failed write."""
    servers = dict.fromkeys(sink_name_for_server(*server) for server in options.proxied_servers.values())
    unused = [name for name in servers if name not in baseline.usage.stores]
    return [*baseline.error_path_topics, *unused]


def _statements_to_fail(statements: Sequence[RecordStatement]) -> list[RecordStatement]:
    """Return the first statements of a record, and beyond these one COMMIT of each kind."""
    of_record = [statement for statement in statements if statement.number != RARE_READ]
    commits = [each for each in of_record[STATEMENTS_MAX:] if each.kind.startswith(COMMIT) and not each.number]
    return [*of_record[:STATEMENTS_MAX], *commits]


def _statements_left_out(server: str, statements: Sequence[RecordStatement]) -> Iterator[tuple[str, str]]:
    """Yield the statements at which no episode aims, with the reason."""
    rare = [statement for statement in statements if statement.number == RARE_READ]
    for statement in rare:
        why = "it looks like a read, contains no id, and was sent for less than half of the records"
        yield f"an error for {statement.kind} at {server}", why
    chosen = len(_statements_to_fail(statements))
    if chosen < (count := len(statements) - len(rare)):
        yield f"further errors from {server}", f"only {chosen} of a record's {count} statements fail"


def _program_sinks(baseline: Baseline) -> Iterator[SinkName]:
    """Yield the sinks of a program, those with its results first."""
    usage = baseline.usage
    yield from (SinkName("topic", topic) for topic in baseline.output_topics)
    if RECEIVER in baseline.sinks:
        yield SinkName("receiver", RECEIVER)
    yield from (SinkName("relay", name) for name in usage.stores if name != SQLITE)
    if SQLITE in usage.stores and COMMAND in baseline.sinks:
        yield SinkName("sqlite", SQLITE)
    for topic in baseline.intermediate_topics:
        if topic in usage.written and topic not in usage.changelogs:
            yield SinkName("topic", topic)
    yield from (SinkName("topic", topic) for topic in baseline.counted_topics if topic not in usage.fetched)


def _inapplicable_faults(
    options: CheckOptions, check_input: CheckInput, baseline: Baseline, *, is_single: bool
) -> Iterator[tuple[str, str]]:
    """Yield the faults and steps that do not fit, with the reason; "" if it needs no mention."""
    usage = baseline.usage
    if baseline.output_topics and (lone := _format_unreplicated_topics(usage.created, usage.written)):
        yield "power", f"the program creates {lone} with one replica, which it would lose"
    if not usage.commits:
        why = "the program did not commit in time" if usage.groups and check_input.topics else ""
        yield from ((name, why) for name in ("commit", "refuse-commit"))
    if not usage.keeps_files:
        yield "lost-disk", "the program keeps no file in {dir}" if usage.changelogs else ""
    elif "lost-disk" not in options.fault and COMMAND in baseline.sinks:
        yield "lost-disk", ""  # its files may be its results
    elif "lost-disk" not in options.fault and not usage.changelogs:
        yield "lost-disk", "no changelog restores its files; to try it, add --fault lost-disk"
    if not system.HAS_SIGTERM:
        yield "stop", "this system has no SIGTERM"
    yield from _faults_inapplicable_to_input(check_input, baseline)
    if not (usage.groups and check_input.topics):
        yield from ((name, "") for name in ("second-instance", "pause"))
    elif is_single or usage.in_memory:
        yield "second-instance", "two instances cannot share its port or its state"


def _faults_inapplicable_to_input(check_input: CheckInput, baseline: Baseline) -> Iterator[tuple[str, str]]:
    if not (check_input.records and check_input.topics):
        yield from ((name, "") for name in ("fetch", "abort-input", "bad-record"))
    elif baseline.row_keys:
        yield "abort-input", "later records would overwrite its result"
    elif baseline.compare != "ids" or not any(
        find_record_ids(check_input.topics, repr((record.key, record.value))) for record in check_input.spare[:1]
    ):
        yield "abort-input", "it needs a template, and results with ids"


def _format_unreplicated_topics(created: Mapping[str, Mapping[str, str]], written: Sequence[str]) -> str:
    return format_list(name for name in written if created.get(name, {}).get("replication.factor") == "1")
