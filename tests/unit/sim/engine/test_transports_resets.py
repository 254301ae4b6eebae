"""Connections end by a reset, and writers find out.

A kernel sends RST, not FIN, for a socket that is closed with something unread; asyncio's own
`abort()` only drops what it has not handed to the kernel.
"""

import asyncio

import pytest

from tests.unit.sim.engine.tcp_support import (
    BIG,
    End,
    Recorder,
    Run,
    connected,
    in_both_worlds,
    meanwhile,
    settle,
    streams,
)

pytestmark = [pytest.mark.realtime, in_both_worlds]

GONE = (ConnectionResetError, BrokenPipeError)


async def reset(end: Recorder, peer: Recorder) -> None:
    """Let `end` reset the connection: it goes away with something of its peer's unread."""
    end.transport.pause_reading()
    peer.transport.write(b"unread")
    await meanwhile()
    end.transport.abort()
    await end.lost()
    await meanwhile()


async def reset_stream(end: End, peer: End) -> None:
    """As `reset`, for streams."""
    end.writer.transport.pause_reading()
    peer.writer.write(b"unread")
    await meanwhile()
    end.writer.transport.abort()
    await meanwhile()


# --- by a reset ---------------------------------------------------------------------------


@pytest.mark.parametrize("how", ["close", "abort"])
def test_closing_with_unread_data_resets_the_peer(run: Run, how: str) -> None:
    async def main() -> None:
        near, far = Recorder(), Recorder()
        async with connected(near, far):
            near.transport.pause_reading()
            far.transport.write(b"unread")
            await meanwhile()
            getattr(near.transport, how)()
            assert isinstance(await far.lost(), ConnectionResetError)
            assert await near.lost() is None
        assert far.calls == ["connection_made", "connection_lost"]

    run(main)


def test_reset_delivers_a_prefix_of_the_data_and_no_eof(run: Run) -> None:
    async def main() -> None:
        near, far = Recorder(), Recorder()
        async with connected(near, far):
            far.transport.pause_reading()
            near.transport.write(BIG)
            await reset(near, far)
            far.transport.resume_reading()
            assert isinstance(await far.lost(), ConnectionResetError)
        assert BIG.startswith(far.received)
        assert len(far.received) < len(BIG)
        assert "eof_received" not in far.calls

    run(main)


def test_reset_makes_reads_fail(run: Run) -> None:
    """The pending read and all later ones are a ConnectionResetError, as is closing."""

    async def main() -> None:
        async with streams() as (near, far):
            reading = asyncio.create_task(near.reader.read(100))
            await reset_stream(far, near)
            with pytest.raises(ConnectionResetError):
                await reading
            with pytest.raises(ConnectionResetError):
                await near.reader.readexactly(1)
            with pytest.raises(ConnectionResetError):
                await near.writer.drain()
            near.writer.close()
            with pytest.raises(ConnectionResetError):
                await near.writer.wait_closed()

    run(main)


def test_reset_fails_a_pending_drain(run: Run) -> None:
    async def main() -> None:
        async with streams() as (near, far):
            near.writer.write(BIG)
            drained = asyncio.create_task(near.writer.drain())
            await settle()
            await reset_stream(far, near)
            with pytest.raises(GONE):
                await drained
            assert near.writer.transport.get_write_buffer_size() == 0

    run(main)


def test_reset_fails_a_connection_that_is_flushing_before_close(run: Run) -> None:
    async def main() -> None:
        near, far = Recorder(), Recorder()
        async with connected(near, far):
            near.transport.write(BIG)
            near.transport.close()
            far.transport.pause_reading()
            await meanwhile()
            far.transport.abort()
            assert isinstance(await near.lost(), GONE)

    run(main)


def test_reset_is_not_noticed_while_reading_is_paused(run: Run) -> None:
    """A paused transport notices a reset when it resumes reading."""

    async def main() -> None:
        near, far = Recorder(), Recorder()
        async with connected(near, far):
            near.transport.pause_reading()
            await reset(far, near)
            assert near.calls == ["connection_made"]
            near.transport.resume_reading()
            assert isinstance(await near.lost(), ConnectionResetError)

    run(main)


def test_writer_notices_a_reset_though_it_does_not_read(run: Run) -> None:
    """Writes that wait for room find out, whether or not reading is paused."""

    async def main() -> None:
        near, far = Recorder(), Recorder()
        async with connected(near, far):
            near.transport.pause_reading()
            near.transport.write(BIG)
            far.transport.pause_reading()
            await meanwhile()
            far.transport.abort()
            assert isinstance(await near.lost(), GONE)

    run(main)


# --- writing to nobody --------------------------------------------------------------------


@pytest.mark.parametrize("how", ["close", "abort"])
def test_write_after_close_is_ignored(run: Run, how: str) -> None:
    async def main() -> None:
        near, far = Recorder(), Recorder()
        async with connected(near, far):
            near.transport.write(b"before")
            getattr(near.transport, how)()
            near.transport.write(b"after")
            await near.lost()
            near.transport.write(b"long after")
            assert await far.lost() is None
            assert near.transport.get_write_buffer_size() == 0
        assert far.received == b"before"

    run(main)


def test_writing_to_a_closed_peer_eventually_fails(run: Run) -> None:
    async def main() -> None:
        near, far = Recorder(keeps_open=True), Recorder()
        async with connected(near, far):
            far.transport.close()
            await near.saw("eof_received")
            await far.lost()
            await meanwhile()
            assert "connection_lost" not in near.calls
            while "connection_lost" not in near.calls:
                near.transport.write(b"anybody there?")
                await meanwhile()
            assert isinstance(near.error, GONE)

    run(main)


def test_reset_after_eof_is_noticed_by_the_next_write(run: Run) -> None:
    """The transport stops reading at EOF, so only a write can detect the reset."""

    async def main() -> None:
        near, far = Recorder(keeps_open=True), Recorder()
        async with connected(near, far):
            far.transport.close()
            await near.saw("eof_received")
            await far.lost()
            near.transport.write(b"the first")
            await meanwhile()
            assert "connection_lost" not in near.calls
            near.transport.write(b"the second")
            assert isinstance(await near.lost(), GONE)

    run(main)


def test_drain_on_a_lost_connection_fails(run: Run) -> None:
    """After the connection was lost, also by one's own close, `drain` is a ConnectionResetError."""

    async def main() -> None:
        async with streams() as (near, _):
            near.writer.close()
            await near.writer.wait_closed()
            with pytest.raises(ConnectionResetError):
                await near.writer.drain()

    run(main)


def test_peer_closing_during_a_large_write_fails_the_writer(run: Run) -> None:
    class Leaving(Recorder):
        def data_received(self, data: bytes) -> None:
            super().data_received(data)
            if len(self.received) >= 2**20:
                self.transport.close()

    async def main() -> None:
        near, far = Recorder(), Leaving()
        async with connected(near, far):
            near.transport.write(BIG)
            assert isinstance(await near.lost(), GONE)
            await far.lost()
        assert BIG.startswith(far.received)
        assert len(far.received) < len(BIG)

    run(main)
