"""The figures and causes of an experiment agree with what the simulator saw happen."""

import pytest
from hypothesis import HealthCheck, Phase, assume, given, seed, settings

pytest.importorskip("aiokafka")

from minikafka.bench.experiment import ExperimentFailed
from minikafka.bench.run import availability, causes, log_reading
from minikafka.cluster.client.admin_client import AdminClient
from tests.judges.experiments.truth import Truth, experiment_of, failed_cures
from tests.support.experiment_files import experiment_files

# A killed client is never closed.
pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::ResourceWarning")]

LOAD = """
[[producers]]
topic = "orders"
rate = 5
config.acks = 1
"""
CUT = f"""seconds = 6
topics.orders.config."min.insync.replicas" = 2
faults = [{{ at = 1, do = "isolate", broker = "leader of orders-0", seconds = 4 }}]{LOAD}"""
FAILOVER = CUT.replace("seconds = 6", "seconds = 14").replace("seconds = 4", "seconds = 12")
POWER = f"""seconds = 4
topics.orders.replication_factor = 1
faults = [{{ at = 3, do = "crash", mode = "power", broker = "leader of orders-0" }}]{LOAD}"""
UNCLEAN = f"""seconds = 18
cluster = {{ brokers = 4, voters = 1, config."replica.lag.time.max.ms" = 2000 }}
topics.orders = {{ brokers = [2, 3], config."unclean.leader.election.enable" = true }}
faults = [
    {{ at = 1, do = "partition", a = 2, b = 3 }},
    {{ at = 6, do = "crash", broker = 2 }},
]{LOAD}"""
IN_TRANSIT = f"""seconds = 3
topics.orders = {{}}
faults = [{{ do = "set_link", a = "leader of orders-0", b = "producer-1", latency = 2 }}]
{LOAD.replace("acks = 1", "acks = 0")}"""
HELD_BACK = f"""seconds = 17
topics.orders = {{}}
faults = [{{ at = 3, do = "partition", a = "leader of orders-0", b = "producer-1" }}]
{LOAD}config."request.timeout.ms" = 2000"""
RESTARTED = f"""seconds = 28
topics.orders = {{}}
faults = [
    {{ at = 0.5, do = "partition", a = "leader of orders-0", b = "producer-1" }},
    {{ at = 4.8, do = "stop", client = "producer-1", seconds = 12 }},
]{LOAD}config."request.timeout.ms" = 5000"""
RETENTION = f"""seconds = 16
cluster.config = {{ "log.retention.check.interval.ms" = 1000, "log.initial.task.delay.ms" = 0 }}
topics.orders.config = {{ "retention.ms" = 2000, "segment.ms" = 1000 }}
consumers = [{{ topic = "orders", group = "billing" }}]
faults = [{{ at = 2, do = "stop", client = "billing-1", seconds = 8 }}]{LOAD}"""
KILLED = f"""seconds = 14
topics.orders = {{ records = 30 }}
faults = [{{ at = 1, do = "crash", client = "billing-1", seconds = 1 }}]
[[consumers]]
topic = "orders"
group = "billing"
commit = "COMMIT"
work_ms = 100
config = {{ "max.poll.records" = 20, "session.timeout.ms" = 6000 }}{LOAD}"""
SKIPS, REPEATS = (KILLED.replace("COMMIT", commit) for commit in ("auto-300", "every-20"))
EXPIRED = f"""seconds = 75
topics.orders = {{}}
consumers = [{{ topic = "orders", group = "billing" }}]
faults = [{{ at = 6, do = "stop", client = "billing-1", seconds = 64 }}]
[cluster]
brokers = 1
config = {{ "offsets.retention.minutes" = 1, "offsets.retention.check.interval.ms" = 1000 }}{LOAD}"""
TWO_LEADERS = """seconds = 30
cluster = { brokers = 3, voters = 1 }
faults = [
    { at = 2, do = "stop", broker = 3, seconds = 12 },
    { at = 10, do = "stop", broker = 2 },
]
[topics.orders]
brokers = [2, 3]
records = 200
config."unclean.leader.election.enable" = true
"""
TRANSACTIONS = """seconds = 9
cluster.config = { "log.retention.check.interval.ms" = 1000, "log.initial.task.delay.ms" = 0 }
topics.orders.config = { "retention.ms" = 1000, "segment.ms" = 300 }
producers = [{ topic = "orders", rate = 5, transaction_records = 20 }]
faults = [
    { at = 0.5, do = "fail_next", api = "Produce", error = "NOT_ENOUGH_REPLICAS" },
    { at = 3, do = "crash", client = "producer-1", seconds = 0.5 },
]"""
DELETED_MARKER = """seconds = 16
cluster.config = { "log.retention.check.interval.ms" = 1000, "log.initial.task.delay.ms" = 0 }
producers = [{ topic = "orders", rate = 3, transaction_records = 4 }]
faults = [{ at = 2.2, do = "stop", broker = 2, seconds = 10 }]
[topics.orders]
partitions = 2
replication_factor = 1
brokers = [2, 3]
config = { "retention.ms" = 1000, "segment.ms" = 300 }"""


@pytest.mark.long
@pytest.mark.parametrize(
    ("text", "kinds"),
    [
        pytest.param(CUT, [], id="records above the watermark are not lost"),
        pytest.param(IN_TRANSIT, [], id="records on a slow link are not lost"),
        pytest.param(HELD_BACK, ["overtaken"], id="a failed request arrives after the cut"),
        pytest.param(RESTARTED, ["overtaken"], id="idempotence does not order two processes"),
        pytest.param(FAILOVER, ["failover"], id="failover"),
        pytest.param(POWER, ["unflushed"], id="power loss"),
        pytest.param(UNCLEAN, ["stale_leader"], id="unclean election"),
        pytest.param(RETENTION, ["retention"], id="retention overtakes a group"),
        pytest.param(SKIPS, ["auto-commit"], id="a kill after an automatic commit"),
        pytest.param(REPEATS, ["killed"], id="a kill before the commit"),
        pytest.param(EXPIRED, ["expired"], id="committed offsets expire"),
        pytest.param(TRANSACTIONS, [], id="refused and aborted transactions"),
        pytest.param(DELETED_MARKER, [], id="retention deletes a marker before another is written"),
    ],
)
@pytest.mark.sampled(5)
def test_experiment_reports_why_records_were_lost_or_duplicated_and_a_fix_that_works(text, kinds):
    truth = Truth(experiment_of(text))
    assert [*truth.differences(), *failed_cures(text, truth.row)] == []
    assert [each.kind for each in truth.row.causes] == kinds
    assert truth.row.acknowledged >= 10


@pytest.mark.long
def test_acks_1_writes_lost_on_a_stale_leader_are_not_blamed_on_a_later_power_loss():
    text = f"""seconds = 22
cluster = {{ brokers = 3, voters = 1, config."broker.session.timeout.ms" = 3000 }}
topics.orders.brokers = [2, 3]
faults = [
    {{ at = 0.2, do = "isolate", broker = 2, seconds = 9 }},
    {{ at = 15, do = "crash", mode = "power", broker = [2, 3], seconds = 1 }},
]{LOAD}"""
    truth = Truth(experiment_of(text))
    assert truth.differences() == []
    assert "unflushed" in {cause.kind for cause in truth.row.causes}


@pytest.mark.long
def test_experiment_accepts_topic_already_exists_after_a_lost_create_topics_response(monkeypatch):
    create_topic = AdminClient.create_topic

    async def create_topic_without_response(*arguments):
        await create_topic(*arguments)
        raise ConnectionResetError

    monkeypatch.setattr(AdminClient, "create_topic", create_topic_without_response)
    assert Truth(experiment_of(f"seconds = 2\ntopics.orders = {{}}{LOAD}")).row.acknowledged == 10


def test_new_leader_keeps_a_transaction_whose_first_batches_have_expired():
    text = f"""seconds = 8
cluster.config = {{ "log.retention.check.interval.ms" = 300, "log.initial.task.delay.ms" = 0 }}
topics.orders.config = {{ "retention.ms" = 2000, "segment.ms" = 300 }}
faults = [{{ at = 5.5, do = "stop", broker = "leader of orders-0" }}]
[[producers]]
topic = "orders"
rate = 1
transaction_records = 8{LOAD}"""
    assert Truth(experiment_of(text)).differences() == []


ALL_ACKS = LOAD.replace("acks = 1", 'acks = "all"')
APART = """seconds = 20
cluster = { brokers = 4, voters = 1, config."replica.lag.time.max.ms" = 8000 }
topics.orders.brokers = [2, 3, 4]
"""
PAUSES = {
    "quorum had no majority": f"""seconds = 12
topics.orders = {{}}
faults = [{{ at = 1, do = "crash", broker = [2, 3] }}]{ALL_ACKS}""",
    "waited for its ISR to shrink": f"""{APART}
faults = [{{ at = 1, do = "partition", a = 2, b = [3, 4] }}]{ALL_ACKS}""",
    "no new leader had been elected": f"""{APART}
faults = [{{ at = 1, do = "isolate", broker = 2, seconds = 7 }}]{ALL_ACKS}""",
    "broker 2 had been replaced": f"""{APART}
faults = [{{ at = 1, do = "partition", a = 1, b = 2 }}]{ALL_ACKS}""",
    "backlog of producer-1": f"""{APART}
faults = [{{ at = 1, do = "set_link", a = 2, b = 3, latency = 0.9 }}]
{ALL_ACKS.replace("rate = 5", "rate = 2")}config."max.batch.size" = 200""",
    "smaller than min.insync.replicas=3": f"""{APART}
faults = [
    {{ at = 1, do = "stop", broker = 4 }},
    {{ at = 9, do = "set_config", topic = "orders", config.min.insync.replicas = 3 }},
]{ALL_ACKS}""",
}


@pytest.mark.long
@pytest.mark.parametrize("state", PAUSES)
@pytest.mark.sampled(5)
def test_experiment_report_names_the_cluster_state_that_stalled_client_traffic(state):
    truth = Truth(experiment_of(PAUSES[state]))
    assert truth.differences() == []
    causes = " ".join(stall.cause for stall in truth.row.stalls)
    assert min((other for other in PAUSES if other in causes), key=causes.index) == state
    assert ("built up a backlog" in truth.row.sentence) == ("backlog" in state)


ALONE = """seconds = 16
cluster = { brokers = 3, voters = 1, config."min.insync.replicas" = 2 }
topics.orders.config."min.insync.replicas" = 1
faults = [{ at = 2, do = "stop", broker = [2, 3], seconds = 10 }]
"""
ONE_OFFLINE = """seconds = 14
cluster = { brokers = 4, voters = 1 }
faults = [{ at = 2, do = "stop", broker = 4, seconds = 10 }]
"""
BILLING = """
[[consumers]]
topic = "orders"
group = "billing"
"""
NEEDS = {
    "transaction coordinator needed __transaction_state-": f"{ALONE}{ALL_ACKS}transaction_records = 5",
    "group coordinator needed __consumer_offsets-": f'{ALONE}{ALL_ACKS}{BILLING}commit = "each"',
    "the transaction also needed orders-": f"""{ONE_OFFLINE}
topics.orders = {{ partitions = 2, replication_factor = 1, brokers = [3, 4] }}
{ALL_ACKS}transaction_records = 4""",
    "its results needed invoices-0": f"""{ONE_OFFLINE}
topics = {{ orders.brokers = [1, 2], invoices.brokers = [4] }}
{ALL_ACKS}{BILLING}writes_to = "invoices"
""",
    "the writes of producer-1 failed with": f'{TWO_LEADERS}{ALL_ACKS}config."enable.idempotence" = true',
    "the polls of billing-1 failed with": f"""seconds = 6
topics.orders = {{}}{ALL_ACKS}{BILLING}config."auto.offset.reset" = "none"
""",
    "billing-1 was processing a record": f"""seconds = 6
topics.orders = {{}}{ALL_ACKS}{BILLING}work_ms = 3000""",
    "billing-1 reached the leader, broker": f"""seconds = 8
topics.orders = {{}}
faults = [{{ do = "set_link", a = "billing-1", b = "all", latency = 1 }}]
{ALL_ACKS}{BILLING}commit = "each"
""",
    "producer-1 was paused": f"""seconds = 8
topics.orders = {{}}
faults = [{{ at = 1, do = "pause", client = "producer-1", seconds = 5 }}]{ALL_ACKS}""",
    "producer-1 could not reach the leader": HELD_BACK.replace("2000", "40000"),
    "producer-1 was filling its transaction of 10": f"seconds = 6\ntopics.orders = {{}}{ALL_ACKS}transaction_records = 10",
    "held its batch back for linger.ms=2000": f'seconds = 6\ntopics.orders = {{}}{ALL_ACKS}config."linger.ms" = 2000',
}


@pytest.mark.long
@pytest.mark.parametrize("state", NEEDS)
@pytest.mark.sampled(5)
def test_pause_of_a_working_partition_is_explained_by_what_else_its_client_needed(state):
    truth = Truth(experiment_of(NEEDS[state]))
    assert truth.differences() == []
    assert state in " ".join(stall.cause for stall in truth.row.stalls)


@pytest.mark.long
def test_pause_is_not_blamed_on_the_coordinator_of_another_producer():
    cut = '{ at = 1, do = "partition", a = "all", b = "producer-1", seconds = 11 }, '
    text = f"{ALONE}{ALL_ACKS}{ALL_ACKS}transaction_records = 5".replace("faults = [", f"faults = [{cut}")
    stalls = Truth(experiment_of(text)).row.stalls
    assert {stall.producer for stall in stalls} == {"producer-1", "producer-2"}
    assert {stall.producer for stall in stalls if "coordinator" in stall.cause} == {"producer-2"}


@pytest.mark.long
def test_pause_is_explained_by_the_minimum_isr_of_the_emulated_release():
    text = f"""seconds = 3
cluster.version = "3.6"
topics.orders = {{ replication_factor = 1, config."min.insync.replicas" = 2 }}
{ALL_ACKS}config."request.timeout.ms" = 1000"""
    row = Truth(experiment_of(text)).row
    assert "the ISR was smaller than min.insync.replicas=2" in row.sentence
    assert not any("counts as" in condition for condition in row.conditions)


@pytest.mark.long
def test_skipped_records_are_counted_separately_for_each_cause():
    text = f'{TWO_LEADERS}{ALL_ACKS}{BILLING}config."auto.offset.reset" = "latest"'
    truth = Truth(experiment_of(text))
    assert truth.differences() == []
    skips = {cause.kind: cause.records for cause in truth.row.causes if cause.of == "skipped"}
    assert skips["latest"] == 200 < truth.row.groups["billing"].skipped
    assert "200 because the group had no valid offset" in truth.row.sentence


@pytest.mark.long
@pytest.mark.parametrize(
    ("state", "wrong"),
    [
        ("waited for its ISR to shrink", "no new leader had been elected"),
        ("waited for its ISR to shrink", "quorum had no majority"),
        ("waited for its ISR to shrink", "broker 2 had been replaced"),
        ("broker 2 had been replaced", "waited for its ISR to shrink"),
    ],
)
@pytest.mark.sampled(4)
def test_simulator_detects_an_experiment_misreporting_why_client_traffic_stalled(monkeypatch, state, wrong):
    monkeypatch.setattr(availability.Availability, "explain_missing_leader", lambda *_, **__: wrong)
    assert any(wrong in line for line in Truth(experiment_of(PAUSES[state])).differences())


@pytest.mark.long
def test_simulator_detects_an_experiment_misreporting_still_replicating_records_as_lost(monkeypatch):
    """This planted bug reports records above the high watermark as lost."""

    async def settle(self):
        pass

    monkeypatch.setattr(log_reading.LogReader, "wait_until_logs_stop_changing", settle)
    assert any("lost is" in line for line in Truth(experiment_of(CUT)).differences())


@pytest.mark.long
def test_simulator_detects_an_experiment_misreporting_why_records_were_lost(monkeypatch):
    """This planted bug blames an unclean election for every change of the leader."""
    election = causes.LeaderChange
    monkeypatch.setattr(causes, "LeaderChange", lambda a, b, _, *c: election(a, b, "stale_leader", *c))
    (difference,) = Truth(experiment_of(FAILOVER)).differences()
    assert difference.endswith("was lost by {'failover'}, but the row names {'stale_leader'}")


@pytest.mark.long
@pytest.mark.parametrize(("text", "wrong"), [(SKIPS, "retention"), (REPEATS, "silent")])
def test_simulator_detects_a_misreported_cause_of_skipped_or_repeated_records(monkeypatch, text, wrong):
    real = causes._single_cause_or_unknown
    monkeypatch.setattr(
        causes, "_single_cause_or_unknown", lambda *of: real(*of[:2], {wrong: causes.Event("why")}, of[3])
    )
    (difference,) = Truth(experiment_of(text)).differences()
    assert difference.endswith(f"but the row names {{'{wrong}'}}")


@pytest.mark.parametrize(
    "block",
    [
        pytest.param(0, marks=pytest.mark.long),
        *(pytest.param(block, marks=pytest.mark.nightly) for block in range(1, 21)),
    ],
)
def test_random_experiments_report_what_the_simulator_observed(block):
    """The gate runs 6 files, and the nightly tests 500 others."""

    @seed(block)
    @settings(
        max_examples=25 if block else 6,
        phases=[Phase.generate],
        database=None,
        deadline=None,
        suppress_health_check=list(HealthCheck),
    )
    @given(experiment_files())
    def agrees(text):
        try:
            truth = Truth(experiment_of(text))
            assert [*truth.differences(), *failed_cures(text, truth.row)] == []
        except ExperimentFailed as error:
            assume(" is impossible: " not in str(error))  # two faults can exclude each other
            raise

    agrees()
