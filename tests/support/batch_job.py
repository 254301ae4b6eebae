"""A correct program that exits at the end of its input, and whose results contain no record ids."""

import base64
import sys
import time

from confluent_kafka import Consumer, Producer

servers = {"bootstrap.servers": sys.argv[1]}
settings = {"group.id": "job", "auto.offset.reset": "earliest", "enable.auto.commit": False}
consumer = Consumer({**servers, **settings, "enable.partition.eof": True})
producer = Producer({**servers, "enable.idempotence": True})
consumer.subscribe(["orders"])
while not (record := consumer.poll()).error():
    if b"order-2" in record.value():
        time.sleep(2)  # longer than a restart takes
    producer.produce("encoded", base64.b64encode(record.value()))
    producer.flush()
    consumer.commit(record, asynchronous=False)
consumer.close()
