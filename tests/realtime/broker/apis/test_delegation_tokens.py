"""Delegation tokens over a listener with SASL."""

from minikafka import Cluster
from tests.support.token_conversation import ANSWERS, CONFIG, USERS, conversation


def test_delegation_token_responses_match_apache_kafka() -> None:
    config = {**CONFIG, "connection.failed.authentication.delay.ms": 1}
    with Cluster(2, config, security="sasl_plaintext", users=USERS) as cluster:
        other = 2 if cluster.controller() == 1 else 1
        address = cluster.bootstrap_servers.split(",")[other - 1]
        assert conversation(address) == ANSWERS
