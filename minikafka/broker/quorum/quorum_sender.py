"""Sends the quorum machine's messages to other voters, and passes the responses back.

The quorum has its own channel to each voter, since a Fetch that waits must not delay a vote.
Counterpart: org.apache.kafka.raft.KafkaNetworkChannel.
"""

from collections.abc import Callable
from typing import Any

from minikafka.broker.net.channel import Channel, ChannelClosed
from minikafka.broker.purgatory import Condition
from minikafka.broker.quorum import quorum_messages as messages
from minikafka.broker.services import BrokerServices
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import BrokerId
from minikafka.core.quorum.effects import Effect, SendBeginEpoch, SendEndEpoch, SendVote
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.voters import Voter
from minikafka.core.wire.versions import ApiKey


class QuorumSender:
    """Sends the messages that the machine requests.

    Args:
        execute_effects: called with the effects of each response.

    Attributes:
        answered: wakes when a BeginQuorumEpoch or EndQuorumEpoch has its response or has
            failed.
    """

    def __init__(
        self, services: BrokerServices, machine: QuorumMachine, execute_effects: Callable[[list[Effect]], None]
    ) -> None:
        self._services = services
        self._machine = machine
        self._execute_effects = execute_effects
        self._under_way = 0
        self.answered = Condition(self)

    def send(self, effect: SendVote | SendBeginEpoch | SendEndEpoch) -> None:
        """Send one message; it fails after controller.quorum.request.timeout.ms."""
        cluster_id = self._services.cluster_id
        own_id = self._services.node_id
        voter = self._voter(effect.target)
        if isinstance(effect, SendVote):
            request = messages.build_vote_request(cluster_id, voter, effect.request)
            answer = self._channel_to(effect.target).request(ApiKey.VOTE, messages.VOTE_VERSION, request)
            answer.on_done(lambda done: self._on_vote_response(effect, done))
            return
        if isinstance(effect, SendBeginEpoch):
            request = messages.build_begin_epoch_request(cluster_id, voter, own_id, effect.epoch)
            key = ApiKey.BEGIN_QUORUM_EPOCH
            version = messages.BEGIN_EPOCH_VERSION
        else:
            preferred = [self._voter(voter_id) for voter_id in effect.preferred]
            request = messages.build_end_epoch_request(cluster_id, own_id, effect.epoch, preferred)
            key = ApiKey.END_QUORUM_EPOCH
            version = messages.END_EPOCH_VERSION
        self._under_way += 1
        self._channel_to(effect.target).request(key, version, request).on_done(self._on_epoch_response)

    @property
    def are_epoch_requests_done(self) -> bool:
        """True if no BeginQuorumEpoch or EndQuorumEpoch waits for a response."""
        return not self._under_way

    def _voter(self, voter_id: BrokerId) -> Voter:
        return self._machine.voter_set.get(voter_id) or Voter(voter_id)

    def _channel_to(self, target: BrokerId) -> Channel:
        timeout_ms = self._services.config.controller_quorum_request_timeout_ms
        return self._services.channels.to_broker(target, "quorum", timeout_ms)

    def _on_vote_response(self, effect: SendVote, done: Deferred[Any]) -> None:
        machine = self._machine
        clock = self._services.clock
        try:
            answer = messages.parse_vote_response(done.result())
        except ChannelClosed, KafkaError:
            machine.on_vote_unanswered(effect.target, effect.request, clock.unadvanced_monotonic_ms())
            self._execute_effects([])
            return
        self._execute_effects(
            machine.on_vote_answer(
                effect.target, effect.request, answer, clock.unadvanced_monotonic_ms(), clock.wall_ms()
            )
        )

    def _on_epoch_response(self, done: Deferred[Any]) -> None:
        """Pass the leader and epoch of a response to the machine, which handles retries."""
        self._under_way -= 1
        self.answered.notify_watchers()
        try:
            leader_id, epoch = messages.parse_leader_and_epoch(done.result())
        except ChannelClosed, KafkaError:
            leader_id = -1
            epoch = -1
        now_ms = self._services.clock.unadvanced_monotonic_ms()
        self._execute_effects(self._machine.on_leader_announced(leader_id, epoch, now_ms))
