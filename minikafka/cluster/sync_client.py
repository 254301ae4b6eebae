"""`SyncClient`: `Client` for synchronous code."""

from typing import override

from minikafka.cluster.client.single_requests import Client
from minikafka.cluster.client.values import encoding_in_caller
from minikafka.cluster.forwarding import Blocking, as_blocking_method
from minikafka.cluster.runtime.loop_thread import LoopThread
from minikafka.cluster.short_repr import wrapper_repr


class SyncClient(Blocking):
    """The client of a `Cluster`: the methods of `Client`, which block until the response comes."""

    def __init__(self, client: Client, thread: LoopThread) -> None:
        super().__init__(client, thread)

    @override
    def __repr__(self) -> str:
        return wrapper_repr(self, "_wrapped")

    produce = encoding_in_caller(as_blocking_method(Client.produce), "records")
    fetch = as_blocking_method(Client.fetch)
    call = as_blocking_method(Client.call)
    list_offsets = as_blocking_method(Client.list_offsets)
    init_producer_id = as_blocking_method(Client.init_producer_id)
