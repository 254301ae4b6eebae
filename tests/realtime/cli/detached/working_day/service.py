"""A web service that takes orders on port 8080, and bills them from Kafka on localhost:9092.

An order for an item that the file `menu` lacks becomes a dead letter.
"""

import signal
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from confluent_kafka import Consumer, Producer

KAFKA = {"bootstrap.servers": "localhost:9092"}


def main() -> None:
    producer = Producer(KAFKA)

    class Orders(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            _, customer, item = self.path.split("/")
            producer.produce("orders", item, customer, headers={"source": "web"})
            producer.flush()
            self.send_response(204)
            self.end_headers()

    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    server = HTTPServer(("127.0.0.1", 8080), Orders)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with Consumer(KAFKA | {"group.id": "billing", "auto.offset.reset": "earliest"}) as consumer:
        consumer.subscribe(["orders"])
        while not stopping.is_set():
            if (order := consumer.poll(0.1)) is not None:
                topic = "bills" if order.value() in Path("menu").read_bytes().split() else "dead"
                producer.produce(topic, order.value(), order.key(), headers=order.headers())
                producer.flush()
                consumer.commit(order, asynchronous=False)


if __name__ == "__main__":
    main()
