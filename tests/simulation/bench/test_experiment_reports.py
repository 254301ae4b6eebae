"""An experiment explains each fault that a file can name, and says nothing that the cluster's events contradict."""

import pytest

pytest.importorskip("aiokafka")

from minikafka.bench.fault_kinds import CLIENT_FAULTS, FAULT_KINDS
from minikafka.bench.figures import unmet_expectations
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.bench.run.row_run import run_virtually
from minikafka.faults import BrokerFault, LinkFault
from minikafka.faults.effect import CLIENTS, Effect, Links
from tests.judges.experiments.event_truth import PHASES, EventTruth, explained_seconds
from tests.judges.experiments.truth import Truth, experiment_of
from tests.support.experiment_table import BROKER_ROLES, CLIENT_KINDS, CLIENT_ROLES, ROWS, ROWS_BY_NAME, Row, file_of

# A killed client is never closed.
pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::ResourceWarning")]

SHORT = {"fault_s": 14, "seconds": 24}


def run(text):
    """Return the row of a file, after the cluster's events have confirmed it."""
    experiment = experiment_of(text)
    with EventTruth(experiment).watching() as truth:
        row = run_virtually(experiment, lambda _: None)
    assert truth.differences(row) == []
    return row


def steps(*steps, **cluster):
    return [Row("", "", list(steps), cluster)]


def test_each_kind_of_fault_has_a_row_in_the_table():
    assert {*row.kinds for row in ROWS} == {*FAULT_KINDS, "wait", "join"}
    of_clients = {step["do"] for row in ROWS for step in row.steps if "client" in step}
    assert of_clients >= set(CLIENT_FAULTS)
    assert {row.victim for row in ROWS} >= {*BROKER_ROLES, *CLIENT_ROLES}


@pytest.mark.nightly
@pytest.mark.parametrize("kind", CLIENT_KINDS)
@pytest.mark.parametrize("row", [row for row in ROWS if not row.needs_sockets], ids=lambda row: row.name)
def test_report_of_each_row_agrees_with_the_events(row, kind):
    assert run(file_of([row], kind)).acknowledged


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "kind", "cause"),
    [
        ("cut from the leader / producer", "plain", "shop could not reach the leader, broker 4"),
        ("cut from its coordinator / producer", "transactional", "shop could not reach the transaction coordinator"),
        ("cut from its coordinator / member", "idempotent", "billing-1 could not reach the group coordinator"),
        ("pause / leader", "idempotent", "its requests to broker 4 had to time out first"),
        (
            "isolate / transaction coordinator",
            "transactional",
            "broker 2 had been replaced as the transaction coordinator",
        ),
        ("slow links / follower", "plain", "the leader waited for broker 5 over a slow link"),
        ("lost vote / both coordinators", "plain", "broker 2 got an empty disk, and so lost its vote"),
        ("disconnect (silent) / producer", "plain", "shop waited on a dead connection"),
        ("quota / producer", "plain", "shop was throttled by its quota"),
        ("refused requests / producer", "plain", "shop had to repeat requests"),
    ],
)
@pytest.mark.sampled(5)
def test_pause_names_the_fault_of_the_file_that_caused_it(name, kind, cause):
    row = run(file_of([ROWS_BY_NAME[name]], kind, **SHORT))
    assert cause in " ".join(stall.cause for stall in row.stalls)
    explained_s, paused_s = explained_seconds([stall for stall in row.stalls if stall.to_s - stall.from_s > 0.5])
    assert explained_s > 0.85 * paused_s


class CutClients(LinkFault, frozen=True):
    """A fault of links that `bench` does not know."""

    name = "cut_clients"
    repair = "heal"
    broker: int

    def apply(self, target):
        return target.network.partition(self.broker, "shop")

    def effect(self):
        return Effect(cuts=Links((self.broker,), (CLIENTS,)))

    def describe(self, controllers=()):
        return f"broker {self.broker} lost its clients"


class Unplug(BrokerFault, frozen=True):
    """A fault of a machine that `bench` does not know."""

    name = "unplug"
    repair = "restart"

    def apply(self, target):
        return target.crash(self.broker, "power")

    def effect(self):
        return Effect(stops=(self.broker,), is_silent=True, loses_unflushed_data=True)

    def describe(self, controllers=()):
        return f"broker {self.broker} was unplugged"


@pytest.mark.long
@pytest.mark.parametrize(
    ("kind", "known"),
    [
        (CutClients, 'do = "partition", a = 1, b = "shop"'),
        (Unplug, 'do = "crash", broker = 1, mode = "power"'),
    ],
    ids=["links", "machine"],
)
def test_new_fault_is_explained_like_a_known_one_with_the_same_effect(monkeypatch, kind, known):
    monkeypatch.setitem(FAULT_KINDS, kind.name, kind)
    text = """seconds = 15
topics.orders = { brokers = [1, 2, 3] }
producers = [{ name = "shop", topic = "orders", rate = 5 }]
faults = [{ at = 1, seconds = 12, FAULT }]
"""
    new, old = (run(text.replace("FAULT", fault)) for fault in (f'do = "{kind.name}", broker = 1', known))
    explained_s, paused_s = explained_seconds(new.stalls)
    assert explained_s > 0.9 * paused_s > 7
    assert str(kind(1)) in new.sentence
    assert new.sentence.replace(new.faults[0].text, old.faults[0].text) == old.sentence
    assert (new.new_leader_s, new.faults[0].drops_data) == (old.new_leader_s, old.faults[0].drops_data)


@pytest.mark.long
def test_quota_is_not_blamed_for_a_pause_that_a_replaced_leader_causes():
    rows = [ROWS_BY_NAME["cut outbound / leader"], ROWS_BY_NAME["quota / producer"]]
    row = run(file_of(rows, "plain", gap_s=4, seconds=26))
    assert "had been replaced as the leader" in next(stall for stall in row.stalls if stall.group is None).cause


@pytest.mark.long
@pytest.mark.costly
def test_restored_vote_keeps_the_quorum_through_the_next_crash():
    row = run(file_of([ROWS_BY_NAME["restored vote / both coordinators"]], "plain", fault_s=14, seconds=30))
    assert "broker 2 was added to the voters" in [fault.text for fault in row.faults]
    assert 5 < row.new_leader_s < 14
    assert "quorum" not in row.sentence


@pytest.mark.long
@pytest.mark.costly
def test_requested_unclean_election_is_the_cause_of_its_loss_and_no_violation():
    row = run(file_of([ROWS_BY_NAME["unclean election / leader"]], "plain", seconds=30))
    (cause,) = (cause for cause in row.causes if cause.of == "lost")
    assert (cause.kind, row.violations) == ("stale_leader", [])
    assert "instead of requesting an unclean election" in cause.cure


def findings(row):
    """Return what must not depend on how a file words its faults."""
    causes = [[claim for _, claim in PHASES.findall(stall.cause)] for stall in row.stalls]
    faults = [(fault.text, fault.brokers, fault.led_s, fault.in_sync_s) for fault in row.faults]
    return causes, faults, row.new_leader_s, row.new_controller_s, row.next_write_s, row.causes


@pytest.mark.long
@pytest.mark.parametrize(
    ("a", "b", "same_a", "cluster"),
    [
        ("controller", "leader of orders-0", 6, {"controllers": 1}),
        ("leader of orders-0", 5, 4, {}),
        ("transaction coordinator of shop", "shop", 2, {}),
    ],
)
@pytest.mark.costly
def test_report_is_the_same_with_swapped_sides_and_with_an_id_in_place_of_a_role(a, b, same_a, cluster):
    first, *others = (
        findings(
            run(
                file_of(
                    steps({"do": "partition", "a": one, "b": other, "seconds": 14}, **cluster),
                    "transactional",
                    seconds=20,
                )
            )
        )
        for one, other in ((a, b), (b, same_a))
    )
    assert any(first[0])
    assert others == [first]


@pytest.mark.long
@pytest.mark.parametrize(
    "step",
    [
        pytest.param({"do": "crash", "broker": 5}, id="the victim leads nothing"),
        pytest.param({"do": "pause", "broker": 4, "seconds": 2}, id="the leader returns in time"),
        pytest.param({"do": "partition", "a": 5, "b": 4}, id="the leader keeps its office"),
    ],
)
def test_failover_times_are_null_without_an_election_and_fail_their_expectations(step):
    text = f"{file_of(steps(step), 'plain', seconds=16)}expect = {{ new_leader_s = 60, new_controller_s = 60 }}"
    row = run(text)
    assert (row.new_leader_s, row.new_controller_s) == (None, None)
    assert len(unmet_expectations(experiment_of(text), row)) == 2


@pytest.mark.long
def test_short_election_does_not_hide_a_longer_wait_for_one_that_never_came():
    faults = steps({"do": "stop", "broker": 4, "seconds": 1}, {"do": "pause", "broker": [5, 1, 2], "seconds": 4})
    row = run(file_of(faults, "plain", seconds=20))
    assert row.faults[2].led_s is not None
    assert row.new_leader_s is None


@pytest.mark.long
def test_time_until_a_new_controller_is_missing_if_the_brokers_name_it_long_after_it_has_acted(monkeypatch):
    poll = ClusterMonitor._poll_quorum

    async def poll_as_with_a_frozen_controller_of_kafka(monitor, client, broker):
        if not (monitor.struck and monitor.now_s() < 19):
            await poll(monitor, client, broker)

    monkeypatch.setattr(ClusterMonitor, "_poll_quorum", poll_as_with_a_frozen_controller_of_kafka)
    text = file_of(steps({"do": "pause", "broker": ["controller", 4]}), "plain", seconds=22)
    row = run_virtually(experiment_of(text), lambda _: None)
    assert row.new_leader_s < 15 < row.faults[2].controlled_s
    assert row.new_controller_s is None


@pytest.mark.long
@pytest.mark.costly
def test_member_that_returns_from_a_cut_repeats_the_work_of_its_successor():
    text = """seconds = 40
topics.orders = { partitions = 2 }
producers = [{ topic = "orders", rate = 10 }]
consumers = [{ topic = "orders", group = "billing", members = 2, commit = "auto-500" }]
faults = [{ at = 3, do = "partition", a = "billing-1", b = "TARGET", seconds = 20 }]
"""
    kinds = set()
    for target in ("all", "coordinator of billing"):
        truth = Truth(experiment_of(text.replace("TARGET", target)))
        assert truth.differences() == []
        repeats = [cause for cause in truth.row.causes if cause.of == "repeated"]
        assert repeats
        assert all("billing-1 was cut off" in cause.evidence for cause in repeats)
        kinds |= {cause.kind for cause in repeats}
    assert kinds == {"former-owner", "unreachable"}


@pytest.mark.long
@pytest.mark.costly
def test_each_repeat_has_a_cause_if_members_finish_their_batches_during_rebalances():
    text = """seconds = 45
topics.orders = { partitions = 2 }
producers = [{ topic = "orders", rate = 10 }]
faults = [{ at = 5.1, do = "pause", client = "billing-2", seconds = 20 }]
[[consumers]]
topic = "orders"
group = "billing"
members = 2
commit = "every-10"
work_ms = 100
config."max.poll.records" = 10
"""
    truth = Truth(experiment_of(text))
    assert truth.differences() == []
    assert (
        {"silent", "former-owner"}
        <= {cause.kind for cause in truth.row.causes}
        <= {"silent", "former-owner", "rebalance"}
    )


@pytest.mark.long
def test_latency_without_a_pause_names_the_slow_link_only_for_writes_that_wait_for_it():
    text = """seconds = 3
topics.orders = {}
producers = [{ name = "safe", topic = "orders", rate = 5, config.acks = "all" }, { name = "quick", topic = "orders", rate = 5 }]
faults = [{ do = "set_link", a = "follower of orders-0", b = "others", latency = 0.03 }]
"""
    row = run(text)
    assert row.stalls == []
    assert "The writes of safe waited for a slow link" in row.sentence
    assert "writes of quick" not in row.sentence


@pytest.mark.long
def test_dedicated_controller_is_called_a_controller_and_stops_without_a_note_about_brokers():
    row = run(file_of(steps({"do": "stop", "broker": "controller"}, controllers=1), "plain", seconds=5))
    assert (row.faults[-1].text, row.controllers) == ("controller 6 began to shut down", [6])
    assert not any("five minutes" in note for note in row.notes)


PARTITIONED = """seconds = 24
topics.orders = { partitions = 2, replication_factor = 1, brokers = [2, 3] }
consumers = [{ topic = "orders", group = "billing" }]
faults = [{ at = 4, do = "stop", broker = 3, seconds = 15 }]
[[producers]]
topic = "orders"
rate = 10
config = { "request.timeout.ms" = 2000, "metadata.max.age.ms" = 1000 }
"""


@pytest.mark.long
@pytest.mark.costly
def test_records_without_a_key_avoid_a_dead_broker_only_if_the_client_chooses_their_partition():
    named, chosen, keyed = (
        run(PARTITIONED + more) for more in ("", 'partitioner = "client"', 'partitioner = "client"\nkeys = 20')
    )
    assert chosen.failed < 10 < 40 < min(named.failed, keyed.failed)
    assert keyed.longest_pause_s == pytest.approx(named.longest_pause_s, abs=1)
    for row in (chosen, keyed):
        assert row.planned == sum(row.states.values()) == sum(row.groups["billing"].states.values()) == 240
        assert (row.lost, row.reordered, row.groups["billing"].skipped) == (0, 0, 0)
        assert row.stored == row.acknowledged + row.states["failed_but_stored"] == row.groups["billing"].processed


@pytest.mark.long
def test_records_that_the_client_partitioned_are_counted_as_lost():
    text = """seconds = 14
topics.orders = { partitions = 3 }
producers = [{ topic = "orders", rate = 10, partitioner = "client" }]
faults = [{ at = 1, do = "isolate", broker = "leader of orders-1", seconds = 12 }]
"""
    row = run(text)
    assert row.lost == row.acknowledged - row.stored > 10
    assert {cause.kind for cause in row.causes} == {"failover"}


@pytest.mark.long
def test_defaults_of_the_fixture_make_a_failover_short_and_are_noted():
    text = file_of([ROWS_BY_NAME["kill / leader"]], "plain", seconds=8, cluster={"defaults": "minikafka"})
    row = run(text)
    assert row.new_leader_s < 1.5
    assert any("Failovers are faster" in condition for condition in row.conditions)


@pytest.mark.parametrize("defaults", [{}, {"defaults": "minikafka"}])
def test_timeouts_that_the_file_has_chosen_are_not_noted(defaults):
    cluster = {**defaults, "config": {"broker.session.timeout.ms": 3000, "replica.lag.time.max.ms": 10_000}}
    row = run(file_of([ROWS_BY_NAME["kill / leader"]], "plain", seconds=4, cluster=cluster))
    assert "short-timeouts" not in [each.kind for each in row.explanations]
