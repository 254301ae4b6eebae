"""A producer stops for good after a broker has throttled it for a millisecond.

Source: https://github.com/tulios/kafkajs/pull/1532
Fails: kafkajs 2.2.3, with `no result after 60 s, in: for`
Passes: kafkajs 2.2.4
"""

import pytest

from minikafka import FaultRule

SEND = 'await producer.send({topic: "orders", messages: [{value: "coffee"}]})'

# The bug needs the throttle to end between two readings of the clock. They are so close together
# that this can take thousands of requests, so the test makes each reading last 50 microseconds.
SLOW_CLOCK_READINGS = """
const now = Date.now;
Date.now = () => {
    const end = performance.now() + 0.05;
    while (performance.now() < end);
    return now();
};
"""


@pytest.mark.kafka(brokers=1, topics=["orders"])
def test_producer_continues_after_each_throttle(kafka, kafkajs):
    """Lesson: A client just above its quota gets very short throttles. Test the smallest value
    of a fault, too.
    """
    kafkajs(SLOW_CLOCK_READINGS)
    kafkajs(f"producer = kafka.producer(); await producer.connect(); {SEND}")

    kafka.faults.add(FaultRule("Produce", throttle=0.001))
    for _ in range(10):
        kafkajs(f"for (let n = 0; n < 100; n++) {SEND}")

    assert len(kafka.records("orders")) == 1001
