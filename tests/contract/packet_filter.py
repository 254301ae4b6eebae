"""A real link for one client: two network namespaces, a veth pair and a packet filter. It needs root on Linux."""

import asyncio
import ctypes
import os
import shutil
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

from tests.contract.stage import eventually

_CLONE_NEWNET = 0x40000000
_DEVICE = "link0"
_BROKERS_ADDRESS = "192.0.2.1"
_CLIENT_ADDRESS = "192.0.2.2"


def missing_requirement():
    """Name the first thing that this machine lacks for a packet filter, or return None."""
    if sys.platform != "linux" or os.geteuid() != 0:
        return "root on Linux"
    return next((tool for tool in ("ip", "nft", "tc", "ss", "sysctl") if shutil.which(tool) is None), None)


def _call_libc(name, *arguments):
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments):
        raise OSError(ctypes.get_errno(), f"{name} failed")


def _run(command):
    return subprocess.run(command.split(), check=True, capture_output=True, text=True).stdout


def _enter_new_namespace(stack):
    _call_libc("unshare", _CLONE_NEWNET)
    descriptor = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    stack.callback(os.close, descriptor)
    return descriptor


def _configure_device(address):
    _run(f"ip address add {address}/24 dev {_DEVICE}")
    _run(f"ip link set {_DEVICE} up")
    # The brokers listen on 127.0.0.1, so that address must be routable over the link.
    _run(f"sysctl -w net.ipv4.conf.{_DEVICE}.route_localnet=1")
    _run("nft add table ip faults")
    _run("nft add chain ip faults input { type filter hook input priority 0 ; }")


class PacketFilter:
    """Moves the calling thread into a new namespace for the brokers. See `client_links.Link` for the methods."""

    def __init__(self, stack):
        self._client = _enter_new_namespace(stack)
        self._brokers = _enter_new_namespace(stack)
        _run("ip link set lo up")
        _run(f"ip link add {_DEVICE} type veth peer name {_DEVICE} netns /proc/{os.getpid()}/fd/{self._client}")
        _configure_device(_BROKERS_ADDRESS)
        with self._at_client():
            _configure_device(_CLIENT_ADDRESS)
            _run(f"ip route add 127.0.0.1 via {_BROKERS_ADDRESS}")

    @contextmanager
    def _at_client(self):
        _call_libc("setns", self._client, _CLONE_NEWNET)
        try:
            yield
        finally:
            _call_libc("setns", self._brokers, _CLONE_NEWNET)

    async def open_streams(self, host, port):
        with self._at_client():
            client = socket.socket()
        client.setblocking(False)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            await asyncio.get_running_loop().sock_connect(client, (host, port))
        except BaseException:
            client.close()
            raise
        return await asyncio.open_connection(sock=client)

    def cut(self, direction):
        # The receiver drops the packets, because a sender's kernel would notice its own filter.
        drop = f"nft add rule ip faults input iifname {_DEVICE} drop"
        if direction != "responses":
            _run(drop)
        if direction != "requests":
            with self._at_client():
                _run(drop)

    def limit_bandwidth(self, bytes_per_s):
        with self._at_client():
            _run(f"tc qdisc add dev {_DEVICE} root tbf rate {bytes_per_s}bps burst 2000 limit 1000000")

    async def heal(self):
        flush = "nft flush chain ip faults input"
        with self._at_client():
            _run(flush)
        _run(flush)

        async def has_sent_everything():
            with self._at_client():
                sockets = _run("ss --tcp --numeric --no-header").splitlines()
            return all(line.split()[2] == "0" for line in sockets)

        await eventually(has_sent_everything, "the client's kernel has nothing left to send")


def run_behind_packet_filter(function):
    """Call a function with a `PacketFilter`, in a thread whose namespaces end with it."""

    def run():
        with ExitStack() as stack:
            function(PacketFilter(stack))

    with ThreadPoolExecutor(1) as pool:
        pool.submit(run).result()
