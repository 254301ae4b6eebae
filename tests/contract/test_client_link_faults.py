"""Compares the faults of a client's link with a packet filter in front of Apache Kafka."""

import asyncio

import pytest

from minikafka.system import IS_WINDOWS
from tests.contract import client_links
from tests.contract.client_links import CLIENT, TOPIC
from tests.contract.modes import MODES, Layout
from tests.contract.packet_filter import missing_requirement, run_behind_packet_filter
from tests.contract.stage import Stage
from tests.histories.recording import prepare_java

pytestmark = pytest.mark.realtime

ENDS = client_links.client_ends_behind_a_cut
RESTARTS = client_links.broker_restarts_behind_a_cut

OUTCOMES = {
    "close": (ENDS, ("both", "close", 1, 1), ([], [0])),
    "close-requests": (ENDS, ("requests", "close", 1, 1), ([], [0])),
    "close-responses": (ENDS, ("responses", "close", 1, 1), ([0], [0])),
    "close-acks-0": (ENDS, ("both", "close", 0, 5), ([], [0, 1, 2, 3, 4])),
    "close-acks-1": (ENDS, ("both", "close", 1, 5), ([], [0, 1])),
    "close-acks-all": (ENDS, ("requests", "close", -1, 5), ([], [0, 1])),
    "kill": (ENDS, ("both", "kill", 1, 1), ([], [0])),
    "reset": (ENDS, ("both", "reset", 1, 1), ([], [])),
    "reset-requests": (ENDS, ("requests", "reset", 1, 1), ([], [])),
    "reset-responses": (ENDS, ("responses", "reset", 1, 1), ([0], [0])),
    "connect": (client_links.client_connects_during_a_cut, ("both",), []),
    "connect-requests": (client_links.client_connects_during_a_cut, ("requests",), []),
    "connect-responses": (client_links.client_connects_during_a_cut, ("responses",), []),
    "slow": (client_links.client_closes_a_slow_link, (), [0]),
    "waiting": (client_links.client_closes_behind_a_waiting_request, (), [0]),
    "broker-kill": (RESTARTS, ("both", "kill"), (["heal", "end"], [])),
    "broker-stop": (RESTARTS, ("both", "stop"), (["heal", "end"], [])),
    "broker-kill-requests": (RESTARTS, ("requests", "kill"), (["end", "heal"], [])),
    "broker-kill-responses": (RESTARTS, ("responses", "kill"), (["heal", "response", "end"], [0])),
    "broker-kill-refuses": (RESTARTS, ("responses", "kill", True), (["heal", "end"], [0])),
    "broker-stop-responses": (RESTARTS, ("responses", "stop"), (["heal", "response", "end"], [0])),
}
"""The scenario, its arguments, and its outcome with a packet filter in front of Apache Kafka."""


EXCEPTIONS_OF_SIMULATOR = {name: ([], [0, 1, 2, 3, 4]) for name in ("close-acks-1", "close-acks-all")}
"""A simulated broker needs no time, so it handles all requests before the client's reset can return."""


class ClusterLink:
    """The link of `cluster.network`. See `client_links.Link` for the methods."""

    def __init__(self, nodes):
        self._network = nodes.cluster.network
        self._simulation = nodes.simulation
        if self._simulation is not None:
            self._simulation.network.retransmission_max_s = 1  # bounds the wait in `heal`

    async def open_streams(self, host, port):
        opening = asyncio.open_connection(host, port)
        return await (opening if self._simulation is None else self._simulation.host(CLIENT).spawn(opening))

    def cut(self, direction):
        ends = (1, CLIENT) if direction == "responses" else (CLIENT, 1)
        self._network.partition(*ends, oneway=direction != "both")

    def limit_bandwidth(self, bytes_per_s):
        self._network.set_link(CLIENT, 1, bandwidth=bytes_per_s, oneway=True)

    async def heal(self):
        self._network.heal()
        if self._simulation is not None:
            await asyncio.sleep(2)


def check_outcome(name, mode, packet_filter=None):
    scenario, arguments, expected = OUTCOMES[name]
    if mode == "simulator":
        expected = EXCEPTIONS_OF_SIMULATOR.get(name, expected)

    async def play(nodes):
        stage = Stage(nodes)
        await stage.prepare()
        await stage.create_topic(TOPIC, [1])
        await stage.wait_for_writes(1, TOPIC)
        assert await scenario(stage, packet_filter or ClusterLink(nodes), *arguments) == expected

    MODES[mode](play, Layout(1))


@pytest.mark.wide
@pytest.mark.parametrize("name", OUTCOMES)
def test_link_on_sockets_has_the_outcome_of_a_packet_filter(name):
    if name == "kill" and IS_WINDOWS:
        pytest.skip("Windows cannot pass a socket by its descriptor")
    check_outcome(name, "fixture")


@pytest.mark.wide
@pytest.mark.parametrize("name", [name for name in OUTCOMES if name != "kill"])
def test_simulated_link_has_the_outcome_of_a_packet_filter(name):
    """A simulated host has no real process to kill, and closes its sockets in the same way if it crashes."""
    check_outcome(name, "simulator")


@pytest.mark.conformance
@pytest.mark.filterwarnings("ignore::ResourceWarning")  # the relay between the nodes ends with its loop
@pytest.mark.parametrize("name", OUTCOMES)
def test_packet_filter_in_front_of_apache_kafka_has_the_listed_outcome(name):
    if requirement := missing_requirement():
        pytest.skip(f"a packet filter needs {requirement}")
    prepare_java()  # Maven needs the machine's own network
    run_behind_packet_filter(lambda packet_filter: check_outcome(name, "apache-kafka", packet_filter))
