"""Runs a user's `Program.decode_messages` for one run:
``python -m raft_ref.program.decoder DIR ADAPTER``.

Users do not run this. The *world*, the Go program that simulates the cluster, starts it, and waits
for its answer to each *piece* that a server writes to another; see the world's ``decoder.go``.

The user's method reads a connection as a file. So each direction has a thread, which runs from the
arrival of a piece until it needs the next. Only one thread runs at a time.
"""

import json
import os
import signal
import struct
import sys
from collections.abc import Buffer, Generator, Mapping
from contextlib import suppress
from io import RawIOBase
from queue import SimpleQueue
from threading import Thread
from typing import Any, NoReturn

from raft_ref.program import Program, Traffic
from raft_ref.program.messages import read_message
from raft_ref.program.mistakes import described
from raft_ref.program.settings import configured, load_program
from raft_ref.program.values import AdapterMistake, require

_FROM_WORLD = 3
_TO_WORLD = 4
_HEADER = struct.Struct("=xxI")
"""The beginning of a record of the Go package ``link``, with the length of its data."""
_PATIENCE = 30
"""The seconds after which the user's method is taken to hang."""


class _Ended(BaseException):
    """Ends the user's method with its connection, which may be amid a message."""


class _Direction(RawIOBase):
    """The bytes of a datagram or of one direction of a connection, and their messages."""

    def __init__(self, adapter: Program, piece: Mapping[str, Any]) -> None:
        self._adapter = adapter
        self._traffic = traffic = Traffic(self)
        traffic.sender = piece["Sender"]
        traffic.receiver = piece["Receiver"]
        traffic.port = piece["Port"]
        traffic.is_datagram = self._is_datagram = piece["IsDatagram"]
        traffic.is_reply = piece["IsReply"]
        self._unread = memoryview(b"")
        self._pieces = SimpleQueue[bytes | None]()
        self._pauses = SimpleQueue[BaseException | None]()
        """Gets an item when the thread needs the next piece, or has ended."""
        self._messages = list[dict[str, object]]()
        self._has_messages = False
        self._has_returned = False
        if not self._is_datagram:
            Thread(target=self._run, daemon=True).start()

    def take(self, data: bytes) -> dict[str, object]:
        """Return the ``messages.Decoded`` for a piece."""
        require(
            not self._has_returned,
            "decode_messages returns after a message of Raft, but the connection has more bytes: "
            "read in a loop",
        )
        self._messages = []
        if self._is_datagram:
            self._unread = memoryview(data)
            self._decode()
        else:
            self._pieces.put(data)
            if error := self._pauses.get():
                raise error
        is_ignored = self._has_returned and not self._has_messages
        return {"Messages": self._messages, "IsIgnored": is_ignored}

    def end(self) -> None:
        """End the thread."""
        self._pieces.put(None)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Buffer, /) -> int:
        while not (self._unread or self._is_datagram):
            self._pauses.put(None)
            self._await_piece()
        target = memoryview(buffer)
        size = min(len(target), len(self._unread))
        target[:size] = self._unread[:size]
        self._unread = self._unread[size:]
        return size

    def readall(self) -> bytes:
        require(self._is_datagram, "a read without a size never ends on a connection: give one")
        return super().readall()

    def _await_piece(self) -> None:
        if (data := self._pieces.get()) is None:
            raise _Ended
        self._unread = memoryview(data)

    def _run(self) -> None:
        try:
            self._await_piece()
            self._decode()
        except _Ended:
            return
        except BaseException as error:
            self._pauses.put(error)
        else:
            self._pauses.put(None)

    def _decode(self) -> None:
        messages = self._adapter.decode_messages(self._traffic)
        if not isinstance(messages, Generator):
            raise AdapterMistake(
                f"decode_messages returns {messages!r:.60}: let it yield each message"
            )
        for given in messages:
            try:
                self._messages.append(read_message(given))
            except AdapterMistake as mistake:
                messages.throw(mistake)  # which adds the line of the yield
                raise
            self._has_messages = True
        self._has_returned = True


class Decoder:
    """Hands each piece to its direction."""

    def __init__(self, adapter: Program) -> None:
        self._adapter = adapter
        self._directions = dict[tuple[int, bool], _Direction]()

    def take(self, piece: Mapping[str, Any], data: bytes) -> dict[str, object]:
        """Return the ``messages.Decoded`` for a ``messages.Piece``, or raise the user's error."""
        if piece["IsEnd"]:
            for is_reply in False, True:
                with suppress(KeyError):
                    self._directions.pop((piece["Stream"], is_reply)).end()
            return {}
        if piece["IsDatagram"]:
            return _Direction(self._adapter, piece).take(data)
        key = piece["Stream"], piece["IsReply"]
        if key not in self._directions:
            self._directions[key] = _Direction(self._adapter, piece)
        return self._directions[key].take(data)


def _give_up_waiting(*_: object) -> NoReturn:
    raise AdapterMistake(
        f"decode_messages has spent {_PATIENCE} s on one message: look for an endless loop"
    )


def main(directory: str, path: str) -> None:
    """Answer the world's questions until it ends. The first is a ``protocol.Setup``."""
    os.chdir(directory)
    # Nobody reads what the adapter prints here.
    sys.stdout = sys.stderr = open(os.devnull, "w")  # noqa: SIM115 - until the process ends
    signal.signal(signal.SIGALRM, _give_up_waiting)
    decoder = None
    with open(_FROM_WORLD, "rb") as questions, open(_TO_WORLD, "wb") as answers:
        while header := questions.read(_HEADER.size):
            line, _, data = questions.read(*_HEADER.unpack(header)).partition(b"\n")
            answer = dict[str, object]()
            signal.alarm(_PATIENCE)
            try:
                if decoder:
                    answer = decoder.take(json.loads(line), data)
                else:
                    decoder = Decoder(configured(load_program(path), json.loads(line)))
            except BaseException as error:
                answer = {"Problem": described(error)}
            signal.alarm(0)
            text = json.dumps(answer).encode()
            answers.write(_HEADER.pack(len(text)) + text)
            answers.flush()


if __name__ == "__main__":
    main(*sys.argv[1:])
