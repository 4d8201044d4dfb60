"""Runs the nodes under test as child processes that speak the protocol of Jepsen's Maelstrom.

Each line of a node's standard input and output is a JSON message. One thread serves all pipes
without blocking. If a node exits or writes anything else, `NodeFailed` tells the user what to fix.
"""

import os
import selectors
import signal
import subprocess
import time
from codecs import BOM_UTF8
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

import msgspec

from model_check.building.processes import kill_group
from model_check.maelstrom.protocol import NodeFailed, NodeGroup, NodeMessage
from model_check.stepped.protocol.process import STDERR_LINES, cannot_start
from raft_ref.support.limits import MAX_LINE, MAX_NESTING, is_too_deep, size
from raft_ref.support.text import shortened

_ONLY_MESSAGES = (
    "standard output must have only messages, one JSON object a line: print everything else to "
    "standard error"
)
_ONE_WRITE = "write each message with its line feed at once, under a lock if there are threads"
_CHUNK = 1 << 16


@dataclass(slots=True)
class _NodeProcess:
    """A node's process, with its pending input and its unfinished line of output."""

    name: str
    process: subprocess.Popen[bytes]
    stdin: int
    unwritten: bytearray = field(default_factory=bytearray)
    unread: bytearray = field(default_factory=bytearray)


@contextmanager
def started(command: Sequence[str], names: Sequence[str], directory: Path) -> Iterator[NodeGroup]:
    """Start a process for each name, and kill them when the context ends. Their standard error goes
    to files in ``directory``.

    Raises:
        NodeFailed: if the command cannot be started.
    """
    with ExitStack() as stack:
        selector = stack.enter_context(selectors.DefaultSelector())
        nodes = []
        for name in names:
            with _stderr_of(name, directory).open("wb") as errors:
                try:
                    process = subprocess.Popen(  # noqa: S603 - the user's command
                        command,
                        stdin=subprocess.PIPE,
                        stdout=subprocess.PIPE,
                        stderr=errors,
                        bufsize=0,
                        start_new_session=True,
                    )
                except OSError as error:
                    raise NodeFailed(name, cannot_start(command, error)) from None
            stack.enter_context(process)
            stack.callback(kill_group, process)  # the command is often a script
            assert process.stdin and process.stdout  # noqa: PT018
            os.set_blocking(process.stdin.fileno(), False)
            nodes.append(_NodeProcess(name, process, process.stdin.fileno()))
            selector.register(process.stdout, selectors.EVENT_READ, nodes[-1])
        yield _NodeProcesses(nodes, selector)


def last_errors(node: str, directory: Path) -> list[str]:
    """The last lines that a node has written to standard error."""
    with suppress(FileNotFoundError), _stderr_of(node, directory).open("rb") as file:
        file.seek(max(file.seek(0, os.SEEK_END) - _CHUNK, 0))
        lines = file.read().decode(errors="replace").splitlines()
        return [line[:300] for line in lines if line.strip()][-STDERR_LINES:]
    return []


def _stderr_of(node: str, directory: Path) -> Path:
    return directory / f"{node}.log"


class _NodeProcesses:
    """The `NodeGroup` of real processes, on the real clock."""

    def __init__(self, nodes: Sequence[_NodeProcess], selector: selectors.BaseSelector) -> None:
        self._nodes = {node.name: node for node in nodes}
        self._selector = selector
        self.names: Sequence[str] = list(self._nodes)
        self._start = time.monotonic()

    def now(self) -> float:
        return time.monotonic() - self._start

    def write(self, node: str, message: NodeMessage) -> None:
        receiver = self._nodes[node]
        if not receiver.unwritten:
            self._selector.register(receiver.stdin, selectors.EVENT_WRITE, receiver)
        receiver.unwritten += msgspec.json.encode(message) + b"\n"
        self._flush(receiver)
        if len(receiver.unwritten) > 2 * MAX_LINE:
            raise NodeFailed(node, f"{node} no longer reads its standard input")

    def read(self, until: float) -> Iterator[tuple[str, NodeMessage]]:
        for key, events in self._selector.select(max(until - self.now(), 0)):
            node: _NodeProcess = key.data
            if events & selectors.EVENT_WRITE:
                self._flush(node)
                continue
            chunk = os.read(key.fd, _CHUNK)
            node.unread += chunk or b"\n"  # the end of the output also ends its last line
            if b"\n" in chunk or not chunk:
                *lines, node.unread = node.unread.split(b"\n")
                for line in filter(bytearray.strip, lines):
                    yield node.name, _parse_message(node.name, bytes(line).removeprefix(BOM_UTF8))
            if not chunk:
                raise NodeFailed(node.name, f"{node.name} {self._how_it_ended(node)}")
            if len(node.unread) > MAX_LINE:
                reason = f"{node.name} wrote a line of more than {size(MAX_LINE)}; {_ONLY_MESSAGES}"
                raise NodeFailed(node.name, reason, _excerpt(node.unread))

    def unfinished_line(self, node: str) -> str:
        return _excerpt(self._nodes[node].unread)

    def _flush(self, node: _NodeProcess) -> None:
        """Write as much of a node's pending input as its pipe takes."""
        if not node.unwritten:
            return
        try:
            del node.unwritten[: os.write(node.stdin, node.unwritten)]
        except BlockingIOError:
            pass
        except OSError:  # the node's failure is reported when its output ends
            node.unwritten.clear()
        if not node.unwritten:
            self._selector.unregister(node.stdin)

    def _how_it_ended(self, node: _NodeProcess) -> str:
        when = f"after {self.now():.1f} s"
        try:
            code = node.process.wait(2)
        except subprocess.TimeoutExpired:
            return f"closed its standard output {when}"
        if code < 0:
            return f"was killed by signal {-code} ({signal.strsignal(-code)}) {when}"
        return f"ended with exit code {code} {when}; a node must run until it is stopped"


def _parse_message(node: str, line: bytes) -> NodeMessage:
    """Parse a line of a node's output, or raise `NodeFailed` with the likely mistake."""
    problem = f"is nested more than {MAX_NESTING - 2} deep"
    if not is_too_deep(line, MAX_NESTING - 2):  # recordings nest a message two levels deeper
        try:
            found = msgspec.json.decode(line)
        except msgspec.DecodeError, UnicodeError:
            is_mixed = line.startswith(b"{") and b"}{" in line
            problem = f"is no JSON; {_ONE_WRITE if is_mixed else _ONLY_MESSAGES}"
        else:
            if isinstance(found, dict) and isinstance(found.get("body"), dict) and "dest" in found:
                return found
            problem = f'lacks "dest" or the object "body"; {_ONLY_MESSAGES}'
    raise NodeFailed(node, f"{node} wrote a line that {problem}", _excerpt(line))


def _excerpt(line: bytes | bytearray) -> str:
    return shortened(line[:2000].decode(errors="replace"), 500)
