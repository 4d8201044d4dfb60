"""The client behind an operator's commands to a live cluster, such as ``raft-ref cluster status``.

`Admin` asks the servers for their state, and gives the leader *orders*: to add, promote or remove a
member, or to transfer the leadership.

It connects to the port for servers, and authenticates as they do: by the cluster's secret, by a
server's certificate, or both. It finds the leader by itself.
"""

import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import BinaryIO, Literal

import msgspec

from raft_ref.cluster.io.admin_protocol import (
    MAX_ANSWER,
    AdminRequest,
    AdminResponse,
    ServerStatus,
    StatusRequest,
    decode_response,
)
from raft_ref.cluster.io.handshake import MAX_HANDSHAKE, Connecting, Invitation, Refused, Stage
from raft_ref.cluster.io.secret import read_secret
from raft_ref.cluster.io.settings import Address, Settings, parse_address
from raft_ref.cluster.io.tls import contexts, is_refusal, name_of, problem_of
from raft_ref.cluster.io.wire import LENGTH_SIZE, decode_length, with_length
from raft_ref.cluster.server.administration import PATIENCE
from raft_ref.cluster.server.frames import Malformed
from raft_ref.cluster.server.orders import (
    AddServer,
    AdminAnswer,
    AdminOrder,
    PromoteServer,
    RemoveServer,
    TransferLeadership,
)
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import NodeId

CONNECT_TIMEOUT: Seconds = 2.0
"""For each step of reaching a server, and for its status."""

_PAUSE: Seconds = 0.1


class AdminError(Exception):
    """An order was not carried out, or that is not known. The message is one line."""

    def __init__(self, text: str, outcome: Literal["refused", "unknown"] = "refused") -> None:
        super().__init__(text)
        self.outcome = outcome
        """``refused``: nothing was changed. ``unknown``: the order may yet take effect."""


class _NoAnswer(Exception):
    """One server has not answered."""

    def __init__(self, text: str, *, is_denied: bool = False) -> None:
        super().__init__(text)
        self.is_denied = is_denied
        """Whether it runs, and trying again will not help."""


class Admin:
    """The administration of the cluster that the settings of any of its servers describe.

    Each order returns the leader's answer as a sentence, and raises `AdminError`. It looks for a
    leader for ``timeout`` seconds.

    Raises:
        SettingsError: if the secret or the certificates cannot be used.
    """

    def __init__(self, settings: Settings, timeout: Seconds = 15.0) -> None:
        self._settings = settings
        self._timeout = timeout
        self._secret = None if settings.secret is None else read_secret(settings.secret)
        certificates = settings.certificates
        self._tls = None if certificates is None else contexts(certificates).connecting
        self.addresses = dict(settings.servers)
        """Those in the settings, and those that servers have named since."""

    def add(self, server: NodeId, address: Address | str, *, promote: bool = True) -> str:
        """Add a server as a learner. With ``promote``, it gets a vote once it has caught up."""
        return self._order(AddServer(server, str(address), promote))

    def promote(self, server: NodeId) -> str:
        """Give a learner that has caught up a vote."""
        return self._order(PromoteServer(server))

    def remove(self, server: NodeId) -> str:
        """Remove a server. It stops, and its number cannot be used again."""
        return self._order(RemoveServer(server))

    def transfer(self, server: NodeId | None = None) -> str:
        """Make a voter the leader; by default, the follower whose log is longest."""
        return self._order(TransferLeadership(server))

    def status(self) -> dict[NodeId, ServerStatus | str]:
        """By server: its status, or why it gives none. Raises `AdminError` if none does."""
        found: dict[NodeId, ServerStatus | _NoAnswer] = {}
        with ThreadPoolExecutor() as pool:
            while new := [each for each in self.addresses if each not in found]:
                found |= zip(new, pool.map(self._status_or_problem, new), strict=True)
        problems = {server: each for server, each in found.items() if isinstance(each, _NoAnswer)}
        if len(problems) == len(found):
            raise AdminError(self._nobody_answers(problems))
        return {
            server: each if isinstance(each, ServerStatus) else str(each)
            for server, each in sorted(found.items())
        }

    def founders(self) -> tuple[NodeId, ...]:
        """For a server that joins: the first members, from any other that is established."""
        problems: dict[NodeId, _NoAnswer] = {}
        for server in self._settings.config.peers:
            try:
                with self._connected(server) as (_, _, invitation):
                    if invitation.stage is Stage.ESTABLISHED:
                        return invitation.founders
                problems[server] = _NoAnswer("it has never had a leader")
            except _NoAnswer as problem:
                problems[server] = problem
        raise AdminError(self._nobody_answers(problems))

    def _order(self, order: AdminOrder) -> str:
        end = time.monotonic() + self._timeout
        was_sent = False
        while True:
            problems: dict[NodeId, _NoAnswer] = {}
            for server in list(self.addresses):
                try:
                    leader = self._status_of(server).leader
                    if leader is None or leader not in self.addresses:
                        continue
                    # From here on, a failure leaves the outcome unknown.
                    was_sent, before = True, was_sent
                    answer = self._ask(leader, order)
                    assert isinstance(answer, AdminAnswer)
                except _NoAnswer as problem:
                    problems[server] = problem
                    continue
                if answer.outcome == "done":
                    return answer.text
                if answer.outcome != "elsewhere":
                    raise AdminError(answer.text, answer.outcome)
                # The server does not lead. It may have appended a change before it lost its
                # leadership, but a transfer leaves nothing behind.
                was_sent = before or not isinstance(order, TransferLeadership)
            is_silent = len(problems) == len(self.addresses)
            is_denied = is_silent and any(each.is_denied for each in problems.values())
            if is_denied or time.monotonic() >= end:
                text = f"no leader has answered in {self._timeout:g} s: a majority must be running"
                text = self._nobody_answers(problems) if is_silent else text
                raise AdminError(text, "unknown" if was_sent else "refused")
            time.sleep(_PAUSE)

    def _status_or_problem(self, server: NodeId) -> ServerStatus | _NoAnswer:
        try:
            return self._status_of(server)
        except _NoAnswer as problem:
            return problem

    def _status_of(self, server: NodeId) -> ServerStatus:
        status = self._ask(server, StatusRequest())
        assert isinstance(status, ServerStatus)
        for member in status.members:
            with suppress(ValueError):
                self.addresses.setdefault(member.server, parse_address(member.address or ""))
        return status

    def _ask(self, server: NodeId, request: AdminRequest) -> AdminResponse:
        expected = ServerStatus if isinstance(request, StatusRequest) else AdminAnswer
        with self._connected(server) as (connection, reader, _):
            if expected is AdminAnswer:
                longest = 2 * PATIENCE * self._settings.timing.election_timeout
                connection.settimeout(longest + CONNECT_TIMEOUT)
            connection.sendall(with_length(msgspec.json.encode(request)))
            response = decode_response(_read_frame(reader, MAX_ANSWER))
            if not isinstance(response, expected):
                raise Malformed("its answer is not that to the request")
            return response

    @contextmanager
    def _connected(self, server: NodeId) -> Iterator[tuple[socket.socket, BinaryIO, Invitation]]:
        connecting = Connecting(self._settings.identity, server, self._secret, is_operator=True)
        try:
            with self._socket(server) as connection, connection.makefile("rb") as reader:
                content: bytes | None = connecting.hello
                while content is not None:
                    connection.sendall(with_length(content))
                    content = connecting.receive(_read_frame(reader, MAX_HANDSHAKE))
                assert connecting.invitation is not None
                yield connection, reader, connecting.invitation
        except (Malformed, Refused) as error:
            raise _NoAnswer(str(error), is_denied=True) from None
        except EOFError:
            raise _NoAnswer("it has closed the connection") from None
        except OSError as error:
            text = problem_of(error) if is_refusal(error) else error.strerror or "no answer in time"
            raise _NoAnswer(text, is_denied=is_refusal(error)) from None

    def _socket(self, server: NodeId) -> socket.socket:
        plain = socket.create_connection(self.addresses[server], CONNECT_TIMEOUT)
        if self._tls is None:
            return plain
        return self._tls.wrap_socket(plain, server_hostname=name_of(server))

    def _nobody_answers(self, problems: dict[NodeId, _NoAnswer]) -> str:
        by_problem: dict[str, list[str]] = {}
        for server, problem in problems.items():
            by_problem.setdefault(str(problem), []).append(f"S{server} at {self.addresses[server]}")
        listed = (f"{', '.join(servers)}: {text}" for text, servers in by_problem.items())
        return f"no server can be asked: {'; '.join(listed)}"


def leader_status(found: dict[NodeId, ServerStatus | str]) -> ServerStatus:
    """The leader's status in the result of `Admin.status`, or else the most recent one."""
    statuses = (each for each in found.values() if isinstance(each, ServerStatus))
    return max(statuses, key=lambda each: (each.term, each.role == "leader", each.commit_index))


def leader_in(found: dict[NodeId, ServerStatus | str]) -> NodeId | None:
    """The leader in the result of `Admin.status`, if there is one."""
    latest = leader_status(found)
    return latest.server if latest.role == "leader" else None


def _read_frame(reader: BinaryIO, most: int) -> bytes:
    prefix = reader.read(LENGTH_SIZE)
    if len(prefix) == LENGTH_SIZE:
        length = decode_length(prefix, most)
        if len(content := reader.read(length)) == length:
            return content
    raise EOFError
