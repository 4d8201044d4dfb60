"""The TCP proxy that records the Raft messages between the members of an etcd cluster.

It listens on one port for each member, and copies each connection's bytes to and from that member.
A connection that cannot be decoded is still relayed, and the wire gets a gap.

The *wire* is the recording, which ``raft-ref wire`` checks later. A *gap* in it says that messages
may be missing from there on.
"""

import asyncio
import os
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing, suppress
from functools import cache, partial
from pathlib import Path

from model_check.wire.proxy.members import MemberProcess, ProxiedMember, connect, member_at, watch
from model_check.wire.proxy.output import CUT_OFF, RecordingFailed, WireFile
from model_check.wire.proxy.rafthttp import ConnectionTap
from model_check.wire.proxy.raftpb import Undecodable
from model_check.wire.proxy.recorder import EtcdRecorder, RecordedCounts

_READ_SIZE = 1 << 16
_TLS_RECORDS = (b"\x15\x03", b"\x16\x03")
"""The first bytes of a TLS alert and of a TLS handshake."""
NO_TLS = "TLS cannot be recorded: give the members http:// peer URLs, and no --peer-* flags for TLS"


async def record(
    members: Sequence[ProxiedMember],
    path: Path,
    stop: asyncio.Event,
    *,
    on_listening: Callable[[], None],
    warn: Callable[[str], None],
) -> RecordedCounts:
    """Run the proxy until ``stop`` is set. Each warning is given once.

    Raises:
        RecordingFailed: if a port or the file cannot be used.
    """
    # The cache drops a repeated call with the same text.
    warn = cache(warn)

    def accept(
        member: ProxiedMember, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        relay = _Connection(member, members, recorder, warn).relay(reader, writer)
        try:
            tasks.create_task(relay).add_done_callback(lambda _: writer.close())
        except RuntimeError:  # the proxy is stopping
            relay.close()
            writer.close()

    with ExitStack() as stack:
        # Bind the ports before creating the file, so that a busy port leaves no empty file behind.
        servers = [
            stack.enter_context(closing(await _bind(member, partial(accept, member))))
            for member in members
        ]
        file = stack.enter_context(closing(WireFile(path, warn)))
        recorder = EtcdRecorder(members, file, warn)
        try:
            async with asyncio.TaskGroup() as tasks:
                for member, server in zip(members, servers, strict=True):
                    tasks.create_task(watch(member, recorder.death))
                    await server.start_serving()
                on_listening()
                await stop.wait()
                raise _Stopped
        except* _Stopped:
            pass
        except* RecordingFailed as failures:
            raise RecordingFailed(_first_text(failures)) from None
    if file.is_cut_off:
        recorder.counts.gaps.add(CUT_OFF)
    return recorder.counts


class _Stopped(Exception):
    """Ends all tasks of the proxy."""


def _first_text(error: BaseException) -> str:
    return _first_text(error.exceptions[0]) if isinstance(error, BaseExceptionGroup) else str(error)


async def _bind(
    member: ProxiedMember, accept: Callable[[asyncio.StreamReader, asyncio.StreamWriter], None]
) -> asyncio.Server:
    try:
        return await asyncio.start_server(accept, *member.proxy, start_serving=False)
    except OSError as error:
        cause = os.strerror(error.errno) if error.errno else error
        raise RecordingFailed(
            f"cannot listen on {member.proxy} for {member.name}: {cause}; choose another address"
        ) from None


class _Connection:
    """A connection from a caller, through the proxy, to a member: the callee."""

    def __init__(
        self,
        member: ProxiedMember,
        members: Sequence[ProxiedMember],
        recorder: EtcdRecorder,
        warn: Callable[[str], None],
    ) -> None:
        self._member = member
        self._recorder = recorder
        self._warn = warn
        self._tap: ConnectionTap | None = ConnectionTap()
        """Decodes the bytes; None once that has failed, after which they are only relayed."""
        # A connection belongs to the processes that ran when it was opened.
        self._processes = {peer: peer.process for peer in members}
        self._callee = member.process
        self._caller: MemberProcess | None = None

    async def relay(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Copy both directions, until both have ended or one fails."""
        with ExitStack() as stack, suppress(OSError):
            callee_reader, callee_writer = await connect(self._member.peer)
            stack.callback(callee_writer.close)
            async with asyncio.TaskGroup() as tasks:
                writers = writer, callee_writer
                tasks.create_task(self._copy(reader, *reversed(writers), is_caller=True))
                tasks.create_task(self._copy(callee_reader, *writers, is_caller=False))

    async def _copy(
        self,
        source: asyncio.StreamReader,
        target: asyncio.StreamWriter,
        back: asyncio.StreamWriter,
        *,
        is_caller: bool,
    ) -> None:
        """Record and copy one direction until it ends. ``back`` writes to the peer of ``source``,
        and ``is_caller`` says whether that peer is the caller."""
        if not is_caller:  # the caller's connection is counted once the caller is identified
            self._callee.connections += 1
        try:
            data = await source.read(_READ_SIZE)
            if data.startswith(_TLS_RECORDS):
                self._warn(f"a connection to {self._member.name} is refused. {NO_TLS}")
                raise ConnectionAbortedError
            while data:
                await self._record(data, is_caller=is_caller)
                target.write(data)
                await target.drain()
                data = await source.read(_READ_SIZE)
            target.write_eof()
        except OSError:
            # Closing both writers also ends the task that copies the other direction.
            target.close()
            back.close()
        finally:
            process = self._caller if is_caller else self._callee
            if process:
                process.connections -= 1

    async def _record(self, data: bytes, *, is_caller: bool) -> None:
        """Write the messages that these bytes complete.

        Raises:
            ConnectionAbortedError: if the bytes must not be passed on.
        """
        if (tap := self._tap) is None:
            return
        try:
            for transit in tap.from_caller(data) if is_caller else tap.from_callee(data):
                caller = self._caller or self._identify_caller(tap)
                if caller is None:
                    raise Undecodable("a member advertises a peer URL that is not the proxy's")
                ends = (caller, self._callee) if is_caller else (self._callee, caller)
                if not await self._recorder.message(transit, *ends):
                    raise ConnectionAbortedError
            if is_caller and self._caller is None:
                self._identify_caller(tap)
        except Undecodable as problem:
            self._tap = None
            self._recorder.gap(f"at the port for {self._member.name}, {problem}")

    def _identify_caller(self, tap: ConnectionTap) -> MemberProcess | None:
        """Find the caller's process by the peer URLs in its requests. Count the connection for it,
        since a process with open connections is not taken for dead."""
        if member := member_at(self._processes, tap.caller_urls):
            self._caller = self._processes[member]
            self._caller.connections += 1
        return self._caller
