"""A run fails if a scheduled call has failed, or if a fault or a check has done nothing."""

import pytest

from minikafka import KafkaError, faults, sim
from minikafka.sim.engine.sim_errors import IdleFault
from minikafka.sim.situations import situations_declared_in

pytestmark = pytest.mark.slow


def play(act, **options):
    async def scenario(s):
        act(s)
        await s.sleep(3)

    return sim.run(scenario, seed=1, brokers=1, **options)


def test_scheduled_check_that_fails_ends_the_run():
    def has_invoices(s):
        return "there is no invoice"

    assert play(lambda s: s.at(1, s.check, has_invoices)).violations == ["has_invoices"]


def refuse():
    raise RuntimeError("the deployment has failed")


@pytest.mark.parametrize(
    ("act", "cause"),
    [
        (lambda s: s.at(1, s.wait_until, lambda: False, 1), TimeoutError),
        (lambda s: s.at(1, s.records, "unknown"), KafkaError),
        (lambda s: s.at(1, refuse), RuntimeError),
        (lambda s: s.at(1, s.cluster.freeze_metadata, 9), RuntimeError),
    ],
)
def test_error_of_a_scheduled_call_ends_the_run(act, cause):
    error = play(act).error
    assert str(error).startswith("s.at(1, ")
    assert isinstance(error.__cause__, cause)


def test_impossible_fault_is_only_a_note_in_each_of_its_forms():
    def act(s):
        s.at(1, faults.Restart(1))
        s.at(1, s.broker(1).restart)
        s.at(1, s.cluster.restart, 1)
        s.at(2, s.broker(1).crash)
        s.at(2.5, s.cluster.freeze_metadata, 1)

    result = play(act)
    assert (result.error, result.timeline(2000).count("has no effect")) == (None, 4)


def test_call_that_is_due_during_the_shutdown_is_not_made():
    async def scenario(s):
        s.at(s.now + 0.0005, refuse)

    assert sim.run(scenario, seed=1, brokers=1).error is None


@pytest.mark.parametrize(
    "act",
    [
        lambda s: s.network.partition("shpo", 1),
        lambda s: s.network.reconnect(1, ["driver", "shpo"]),
        lambda s: s.network.set_link(1, "shpo", latency=1),
        lambda s: s.network.reset("shpo"),
        lambda s: s.network.refuse("shpo"),
        lambda s: s.network.disconnect("shpo"),
        lambda s: s.at(1, faults.NetworkPartition(("shpo",), (1,))),
        lambda s: [s.at(1, faults.Crash("shpo")), s.at(2, faults.Restart("shpo"))],
    ],
)
def test_fault_on_a_host_that_never_existed_fails_the_run_unless_it_is_shrunk(act):
    error = play(act).error
    assert isinstance(error, IdleFault)
    assert "'shpo', which never existed" in str(error)
    assert play(act, random_faults=False).error is None


@pytest.mark.parametrize(
    ("act", "call"),
    [
        (lambda s: s.cluster.fail_next("Produce", 6, topic="order"), "fail_next('Produce', error='NOT_LEADER_OR_"),
        (lambda s: s.at(1, s.cluster.lose_response, "Fetch"), "lose_response('Fetch', times=1) never fired"),
    ],
)
def test_request_fault_that_never_fired_fails_the_run_unless_it_is_shrunk(act, call):
    error = play(act).error
    assert isinstance(error, IdleFault)
    assert str(error).startswith(call)
    assert play(act, random_faults=False).error is None


def limit_to_a_block(s):
    with s.cluster.fail_next("Produce", 6) as fault:
        return fault


@pytest.mark.parametrize(
    ("act", "problem"),
    [
        (limit_to_a_block, "fail_next('Produce', error='NOT_LEADER_OR_FOLLOWER', times=1) never fired"),
        (lambda s: s.at(1, faults.MoveLeader("order", 0, 1)), "the topic 'order', which never existed"),
        (lambda s: s.host("shpo").crash(), "the host 'shpo', which never ran anything"),
        (lambda s: s.at(1, s.host("shpo").pause, 1), "the host 'shpo', which never ran anything"),
        (lambda s: s.at(2, s.chaos, sim.kill, until=1), "chaos(until=1) at second 2.000 ended before its first fault"),
        (lambda s: s.chaos(sim.kill, every=(5, 6), until=2), "ended before its first fault"),
    ],
)
def test_fault_that_cannot_have_acted_fails_the_run_unless_it_is_shrunk(act, problem):
    error = play(act, topics={"orders": 1}).error
    assert isinstance(error, IdleFault)
    assert problem in str(error)
    assert play(act, topics={"orders": 1}, random_faults=False).error is None


@pytest.mark.parametrize("check_invariants", [True, False])
@pytest.mark.parametrize(
    "act",
    [
        lambda s: limit_to_a_block(s).remove(),
        lambda s: limit_to_a_block(s).fired,
        lambda s: [limit_to_a_block(s), s.cluster.faults.clear()],
        lambda s: [s.at(1, faults.MoveLeader("later", 0, 1)), s.at(2, s.cluster.create_topic, "later")],
        lambda s: [s.at(1, s.cluster.delete_topic, "orders"), s.at(2, faults.MoveLeader("orders", 0, 1))],
        lambda s: [s.host("shop").pause(1), s.at(2, lambda: s.host("shop").start(lambda: s.sleep(9)))],
        lambda s: [s.host("spare"), s.cluster.isolate(1), s.chaos(until=0)],
    ],
)
def test_waived_fault_and_fault_with_a_real_target_do_not_fail_the_run(act, check_invariants):
    assert play(act, topics={"orders": 1}, check_invariants=check_invariants).error is None


def test_acked_has_every_acknowledged_record_and_never_mistakes_an_unknown_for_none():
    async def scenario(s):
        for acks in (1, "all"):
            await s.cluster.produce("orders", str(acks), acks=acks)
        with pytest.raises(KafkaError, match="there is no topic 'order'"):
            s.acked("order")
        return [[record.value for record in s.acked("orders", **options)] for options in ({}, {"acks": -1})]

    assert sim.run(scenario, seed=1, brokers=1, topics={"orders": 1}).value == [[b"1", b"all"], [b"all"]]
    error = play(lambda s: s.acked("orders"), topics={"orders": 1}, check_invariants=False).error
    assert "check_invariants=False" in str(error)


def test_converged_fails_and_names_the_option_if_check_invariants_is_off():
    async def scenario(s):
        await s.converged()

    assert "check_invariants=False" in str(sim.run(scenario, seed=1, brokers=1, check_invariants=False).error)


@pytest.mark.parametrize("check_invariants", [True, False])
def test_run_with_a_loss_passes_although_its_acknowledged_records_are_unknown_at_the_end(check_invariants):
    async def scenario(s):
        s.cluster.isolate(s.cluster.leader("orders", 0))
        await s.cluster.produce("orders", "tea", acks=1)
        await s.cluster.wait_for_leader("orders")
        s.network.heal()
        await s.wait_until(lambda: s.lost_records("orders"))
        if check_invariants:
            await s.cluster.delete_topic("orders")

    assert sim.run(scenario, seed=1, topics={"orders": 1}, check_invariants=check_invariants).error is None


def test_link_without_values_is_refused():
    assert "set_link changes nothing" in str(play(lambda s: s.network.set_link("driver", 1)).error)


def test_check_without_invariants_is_refused():
    error = play(lambda s: s.check(sim.no_acked_lost), check_invariants=False).error
    assert "check_invariants=False" in str(error)


def test_situation_with_a_keyword_argument_must_be_reached_too():
    async def scenario(s):
        sim.sometimes(s.now > 1, situation="a late start")

    assert situations_declared_in(scenario) == ["a late start"]
