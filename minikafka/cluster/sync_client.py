"""`SyncClient`: `Client` for synchronous code."""

from __future__ import annotations

from minikafka.cluster.client.single_requests import Client
from minikafka.cluster.forwarding import Blocking, blocking
from minikafka.cluster.runtime.loop_thread import LoopThread


class SyncClient(Blocking):
    """The client of a `Cluster`: the methods of `Client`, which block until the response comes."""

    def __init__(self, client: Client, thread: LoopThread) -> None:
        super().__init__(client, thread)

    produce = blocking(Client.produce)
    fetch = blocking(Client.fetch)
    call = blocking(Client.call)
    list_offsets = blocking(Client.list_offsets)
    init_producer_id = blocking(Client.init_producer_id)
