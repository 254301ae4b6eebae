"""With shortcuts, the response before a first FindCoordinator waits for it, so that librdkafka gets both."""

import pytest

from minikafka import Cluster
from tests.conformance.raw_client import NoAnswerError, RawClient, build, decode_response, encode_request, frame
from tests.support.patience import PATIENCE_S

METADATA, FIND_COORDINATOR = 3, 10


def pipeline(key_type):
    requests = [
        build(METADATA, 4, topics=[], allow_auto_topic_creation=False),
        build(FIND_COORDINATOR, 2, key="billing", key_type=key_type),
    ]
    return b"".join(frame(encode_request(each)) for each in requests)


@pytest.mark.parametrize(
    ("shortcuts", "key_type", "has_topic", "waits"),
    [(True, 0, False, True), (True, 0, True, False), (True, 1, False, False), (False, 0, False, False)],
)
def test_earlier_response_waits_only_while_the_offsets_topic_is_being_created(shortcuts, key_type, has_topic, waits):
    with Cluster(brokers=1, controllers=1, config={"shortcuts.enable": shortcuts}) as kafka:
        if has_topic:
            kafka.coordinator(group="billing")
        controller = kafka.controller()
        kafka.pause(controller)  # the topic cannot be created meanwhile
        with RawClient.to(kafka.bootstrap_server, 0.3 if waits else PATIENCE_S) as client:
            client.write(pipeline(key_type))
            if waits:
                with pytest.raises(NoAnswerError):
                    client.read()
            else:
                assert client.read()
        kafka.resume(controller)


def test_both_responses_arrive_in_their_order_once_the_topic_exists():
    with Cluster() as kafka, RawClient.to(kafka.bootstrap_server, PATIENCE_S) as client:
        client.write(pipeline(key_type=0))
        assert len(decode_response(METADATA, 4, client.read()).brokers) == 3
        assert decode_response(FIND_COORDINATOR, 2, client.read()).error_code == 0
