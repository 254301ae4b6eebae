"""A fault has one name, describes itself, and applies itself to clusters and simulations."""

import struct
from contextlib import suppress
from math import inf, nan

import pytest

from minikafka import Cluster, faults, sim
from minikafka.cli import main
from minikafka.core.wire.versions import ApiKey
from minikafka.http.routes.route_table import ROUTES
from minikafka.sim.engine.sim_network import SimNetwork
from minikafka.sim.simulation import BrokerHost
from tests.conformance.raw_client import RawClient
from tests.support.patience import PATIENCE_S

KINDS = [
    kind
    for kind in map(vars(faults).get, faults.__all__)
    if isinstance(kind, type) and issubclass(kind, faults.Fault) and hasattr(kind, "name")
]


@pytest.mark.parametrize(
    ("fault", "words"),
    [
        (faults.Crash(2, "power"), "broker 2 lost power"),
        (faults.Crash(0), "broker 0 was killed"),
        (faults.Restart("shop"), "shop was started again"),
        (faults.Pause(1, 1.5), "broker 1 was paused for 1.5 s"),
        (faults.ClockSkew(1, -60.0), "the clock of broker 1 was set 60 s back"),
        (faults.ClockSkew(1, 0.0), "the clock of broker 1 was set right"),
        (faults.NetworkPartition((1, 2), (3,)), "broker 3 was cut off from brokers 1 and 2"),
        (
            faults.NetworkPartition((1, 2), (3,), oneway=True),
            "the link from brokers 1 and 2 to broker 3 was cut in that direction",
        ),
        (
            faults.NetworkPartition((3,), (1, 2), oneway=True),
            "the link from broker 3 to brokers 1 and 2 was cut in that direction",
        ),
        (
            faults.SetLink((1,), ("shop",), (0.01, 0.25), 0.05),
            "the link between broker 1 and shop got a delay of 0.01 s to 0.25 s and a loss of 5 %",
        ),
        (faults.Refuse(1, refuse=False), "broker 1 accepted new connections again"),
        (faults.Exit(1), "broker 1 shut down"),
        (faults.Reassign("orders", 0, (1, 2)), "orders-0 was reassigned to brokers 1 and 2"),
    ],
)
def test_str_of_a_fault_describes_it_in_words(fault, words):
    """Brokers have their ids, and a cut in one direction keeps its direction."""
    assert str(fault) == words


def test_each_fault_of_a_cluster_declares_an_effect_unless_it_harms_no_process_or_link():
    """Experiments explain pauses by these effects."""
    undeclared = {kind for kind in faults.cluster_faults() if kind.effect is faults.Fault.effect}
    harmless = {faults.Resume, faults.ThawMetadata, faults.MoveLeader, faults.MoveCoordinator}
    assert undeclared == harmless | set(faults.RegistryFault.__subclasses__())


def test_each_fault_has_a_unique_name_and_a_description():
    assert len({kind.name for kind in KINDS}) == len(KINDS) > 20
    assert all("describe" in vars(kind) for kind in KINDS)


@pytest.mark.wide
@pytest.mark.parametrize("kind", faults.cluster_faults(), ids=lambda kind: kind.name)
def test_fault_has_the_same_name_in_python_http_and_cli(kind, capsys):
    verb = kind.name.replace("_", "-")
    cluster = Cluster()
    is_link = issubclass(kind, faults.LinkFault)
    assert callable(getattr(cluster.network if is_link else cluster, kind.name))
    path = f"{kind.path}/{verb}"
    assert path in [route.path for route in ROUTES]
    assert main([verb, "--help"]) == 0
    assert kind.summary()[:20] in capsys.readouterr().out
    offered = {field.name for field, _ in kind.arguments()}
    assert set(kind.__struct_fields__) - offered <= {"loss"}  # only simulated


STEPS = [
    faults.NetworkPartition((1,), (2, 3), oneway=True),
    faults.SetLink((2,), (3,), 0.001, bandwidth=1e6, jitter=0.001),
    faults.Heal(),
    faults.Pause(2),
    faults.Resume(2),
    faults.Crash(3, "power"),
    faults.ReplaceDisk(3),
    faults.Restart(3),
    faults.Stop(2),
]


@pytest.mark.realtime
def test_faults_applied_to_a_cluster_are_published_as_events():
    """The values that a cluster publishes equal those that were applied."""
    seen = []
    with Cluster() as cluster:
        cluster.on_fault.append(seen.append)
        for fault in STEPS[:-1]:
            fault.apply(cluster)
        assert seen == STEPS[:-1]


@pytest.mark.long
@pytest.mark.parametrize("target", ["s", "s.cluster"])
def test_faults_applied_to_a_simulation_are_published_as_events(target):
    """A simulation and its cluster take the same values."""
    seen = []

    async def scenario(s):
        s.on_fault.append(seen.append)
        for fault in STEPS:
            result = fault.apply(s if target == "s" else s.cluster)
            if result is not None:
                await result
        s.on_fault.clear()

    assert sim.run(scenario, seed=1, brokers=5, voters=1).error is None
    assert seen == [*STEPS, faults.Exit(2)]


@pytest.mark.parametrize("network", ["s.network", "s.cluster.network"])
def test_heal_removes_both_partitions_and_delays(network):

    async def scenario(s):
        links = s.network if network == "s.network" else s.cluster.network
        links.set_link(1, 2, latency=5)
        links.partition(1, 3)
        links.heal()
        delay_ns = s.network.arrival_ns(("b1", "b2"), 0, 0)
        return delay_ns < 10**7, s.network.is_cut("b1", "b3")

    assert sim.run(scenario, seed=1).value == (True, False)


BAD_NUMBERS = (-1, nan, "1", True, [1, 2])
WRONG_CALLS = {
    "partition": [*({"a": end, "b": 2} for end in (9, None, [1, 9])), {"a": 1, "b": 9}],
    "set_link": [
        {"a": 1, "b": 2},
        {"a": 1, "b": 2, "oneway": True},
        {"a": 1, "b": 9, "latency": 1},
        *(
            {"a": 1, "b": 2, name: amount}
            for name, amounts in {
                "latency": (inf, (), (1,), (1, 2, 3), (-1, 1), (0, inf), (None, 1)),
                "jitter": (inf,),
                "loss": (1,),
                "bandwidth": (0,),
            }.items()
            for amount in (*amounts, *BAD_NUMBERS)
        ),
    ],
    "disconnect": [
        *({"client": client} for client in ("typo", 1, None)),
        *({"client": "shop", "broker": broker} for broker in (9, "typo", 1.5)),
        *({"client": "shop", "how": how} for how in ("rest", None)),
    ],
    "drop_idle": [{"after": after} for after in (0, None, *BAD_NUMBERS)],
    "drop_connects": [{"broker": broker} for broker in (9, "typo", None, 3)],  # 3 is down
    "heal": [],
}
RIGHT_CALLS = [
    ("set_link", {"a": 1, "b": [2], "latency": 0, "jitter": 0}),
    ("set_link", {"a": 1, "b": "shop", "latency": (0, 0.001), "bandwidth": inf}),
    ("disconnect", {"client": "shop", "broker": 1, "how": "RESET"}),
    ("drop_idle", {"after": inf}),
    ("partition", {"a": "shop", "b": []}),
]


RIGHT_ONLY_IN_SIMULATION = [
    ("set_link", {"a": 1, "b": 2, "bandwidth": 0}),
    ("disconnect", {"client": "typo"}),
    ("disconnect", {"client": "shop", "broker": 9}),
    ("drop_idle", {"after": 0}),
]
"""In a simulation, 0 lifts a limit or applies at once, and a host can be created after its fault."""


def check_link_calls(network, on_fault, allowed=()):
    """Check that the wrong calls raise an error and have no effect, and that the others work."""
    seen, accepted = [], []
    on_fault.append(seen.append)
    for name, calls in WRONG_CALLS.items():
        for arguments in (call for call in calls if (name, call) not in allowed):
            with suppress(TypeError, ValueError, RuntimeError):
                getattr(network, name)(**arguments)
                accepted.append((name, arguments))
    assert accepted == seen == []
    for name, arguments in RIGHT_CALLS:
        getattr(network, name)(**arguments)
    assert [fault.name for fault in seen] == [name for name, _ in RIGHT_CALLS]
    assert faults.Disconnect("shop", 1, "reset") in seen


def test_invalid_argument_test_cases_cover_every_link_fault():
    """A new fault takes part in the next two tests."""
    kinds = [kind for kind in faults.cluster_faults() if issubclass(kind, faults.LinkFault)]
    assert {kind.name for kind in kinds} == WRONG_CALLS.keys()


@pytest.mark.realtime
def test_real_cluster_rejects_invalid_link_faults():
    with Cluster(3, voters=1) as cluster:
        with RawClient.to(cluster.bootstrap_servers, PATIENCE_S) as client:
            client.exchange(struct.pack(">hhih4s", ApiKey.API_VERSIONS, 0, 1, 4, b"shop"))
        cluster.crash(3)
        check_link_calls(cluster.network, cluster.on_fault)
        with pytest.raises(ValueError, match="no packet loss: use a simulation"):
            cluster.network.set_link(1, 2, loss=0.1)


@pytest.mark.parametrize("network", ["s.network", "s.cluster.network"])
def test_simulation_rejects_invalid_link_faults(network):
    """A test can move between sockets and the simulator without losing a check."""

    async def scenario(s):
        s.host("shop")
        s.broker(3).crash()
        if network == "s.network":
            check_link_calls(s.network, s.on_fault, RIGHT_ONLY_IN_SIMULATION)
        else:
            check_link_calls(s.cluster.network, s.on_fault)

    assert sim.run(scenario, seed=1, voters=1).error is None


def test_simulation_can_drop_idle_connections_at_once():
    async def scenario(s):
        s.network.drop_idle(after=0)
        return s.network.drop_idle_ns

    assert sim.run(scenario, seed=1).value == 1


def test_simulation_can_partition_a_host_not_yet_created_and_lift_a_bandwidth_limit():

    async def scenario(s):
        s.network.partition("later", 1)
        s.network.set_link(1, 2, bandwidth=1)
        s.network.set_link(1, 2, bandwidth=0)
        delay_ns = s.network.arrival_ns(("b1", "b2"), 1_000, 0)
        return s.network.is_cut(s.host("later"), "b1"), delay_ns < 10**7

    assert sim.run(scenario, seed=1).value == (True, True)


@pytest.mark.parametrize("owner", [SimNetwork, BrokerHost])
def test_simulator_has_a_method_for_each_fault(owner):
    """A fault that only sockets carry out would fail in a simulation with AttributeError."""
    base = faults.LinkFault if owner is SimNetwork else faults.BrokerFault
    names = [kind.name for kind in faults.cluster_faults() if issubclass(kind, base)]
    assert [name for name in names if not hasattr(owner, name)] == []
