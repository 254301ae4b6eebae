"""The profiles from which random trials are generated."""

from random import Random

from minikafka.core.config.values import BrokerConfig
from minikafka.sim import chaos
from tests.trials.mutations.mutation import Mutation
from tests.trials.profiles import PROFILES, add_random_consumer_groups, draw_fault_kinds, draw_trial_setup


def test_random_cluster_setups_have_valid_configs_and_replication_factors() -> None:
    sizes = set()
    for seed in range(200):
        shape = draw_trial_setup(PROFILES["swarm"], Random(seed), None)
        BrokerConfig.parse(1, dict(shape.config))
        factor = int(shape.config["default.replication.factor"])
        assert 1 <= int(shape.config["min.insync.replicas"]) <= factor <= shape.brokers
        assert 1 <= shape.down_at_once < shape.brokers
        sizes.add((shape.brokers, factor))
    assert len(sizes) == 12


def test_config_and_faults_required_by_a_planted_bug_replace_the_random_ones() -> None:
    mutation = Mutation("", (), list, kinds=("kill",), config={"min.insync.replicas": 3}, acks=1)
    draws = Random(1)
    shape = draw_trial_setup(PROFILES["default"], draws, mutation)
    assert shape.config["min.insync.replicas"] == 3
    assert shape.acks == (1, 1)
    assert draw_fault_kinds(PROFILES["default"], draws, mutation) == (chaos.kill,)


def test_adding_random_consumer_groups_keeps_the_generated_brokers_topics_and_acks() -> None:
    found = []
    for seed in range(100):
        shape = draw_trial_setup(PROFILES["swarm"], Random(seed), None)
        drawn = add_random_consumer_groups(PROFILES["swarm"], seed, None, shape)
        assert (drawn.topics, drawn.acks, drawn.brokers) == (shape.topics, shape.acks, shape.brokers)
        BrokerConfig.parse(1, dict(drawn.config))
        found.append(len(drawn.groups))
    assert sorted(dict.fromkeys(found)) == [0, 1]
    assert 30 < sum(found) < 70


def test_groups_profile_always_has_groups_and_default_profile_has_none() -> None:
    for seed in range(30):
        shape = draw_trial_setup(PROFILES["default"], Random(seed), None)
        assert add_random_consumer_groups(PROFILES["default"], seed, None, shape) is shape
        assert add_random_consumer_groups(PROFILES["groups"], seed, None, shape).groups


def test_run_for_a_planted_bug_has_consumer_groups_only_if_the_bug_needs_them() -> None:
    """This keeps the recorded seeds of other bugs valid."""
    shape = draw_trial_setup(PROFILES["groups"], Random(1), None)
    other, meant = Mutation("", (), list), Mutation("", (), list, groups=True)
    assert add_random_consumer_groups(PROFILES["groups"], 1, other, shape).groups == ()
    assert add_random_consumer_groups(PROFILES["groups"], 1, meant, shape).groups


def test_generated_groups_are_classic_except_the_last_whose_protocol_is_random() -> None:
    protocols: dict[str, int] = {}
    for seed in range(100):
        shape = draw_trial_setup(PROFILES["groups"], Random(seed), None)
        drawn = add_random_consumer_groups(PROFILES["groups"], seed, None, shape)
        BrokerConfig.parse(1, dict(drawn.config))
        *others, last = drawn.groups
        assert all(plan.protocol == "classic" for plan in others)
        protocols[last.protocol] = protocols.get(last.protocol, 0) + 1
        if last.protocol != "classic":
            assert last.by_hand == (last.protocol == "consumer")
            assert last.assignor in ("uniform", "range")
    assert sorted(protocols) == ["classic", "consumer", "share"]
    assert min(protocols.values()) > 10


def test_generated_group_uses_the_protocol_that_the_planted_bug_requires() -> None:
    shape = draw_trial_setup(PROFILES["groups"], Random(1), None)
    for seed in range(20):
        classic = Mutation("", (), list, groups=True)
        drawn = add_random_consumer_groups(PROFILES["groups"], seed, classic, shape)
        assert {plan.protocol for plan in drawn.groups} == {"classic"}
        other = Mutation("", (), list, groups=True, protocol="consumer")
        drawn = add_random_consumer_groups(PROFILES["groups"], seed, other, shape)
        assert drawn.groups[-1].protocol == "consumer"
