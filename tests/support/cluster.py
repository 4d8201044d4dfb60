"""A cluster that a test drives one step at a time, for scenarios like those in the paper.

Servers are numbered from 1. Their messages stay in ``in_transit`` until the scenario delivers them,
once or more often, or loses them.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Any

from raft_ref import (
    Appended,
    AppendEntries,
    AppendEntriesReply,
    Apply,
    ChangeRefused,
    ClientRequest,
    Command,
    Config,
    ElectionTimeout,
    Entry,
    Event,
    HeartbeatTimeout,
    Index,
    Leader,
    Log,
    Message,
    NodeId,
    NodeState,
    NotLeader,
    Output,
    PersistentState,
    ReadLost,
    ReadReady,
    Receive,
    RequestVote,
    RequestVoteReply,
    ResetElectionTimer,
    Restart,
    Restore,
    Send,
    Term,
    Window,
    step,
)

type Outputs = tuple[Output, ...]


def entries_of(*terms: Term, after: int = 0) -> tuple[Entry, ...]:
    """Entries of these terms, after index ``after``. Index and term determine the command."""
    return tuple(
        Entry(term, f"index {index}, term {term}")
        for index, term in enumerate(terms, start=after + 1)
    )


class Cluster:
    """Servers, and the messages in transit between them.

    >>> cluster = Cluster([1, 1, 2], [1, 1], [1])  # three servers, the terms in their logs
    >>> cluster.elect(1, voters=[2])
    >>> cluster.settle()
    >>> cluster.terms(3)
    [1, 1, 2]
    """

    def __init__(
        self,
        *logs: Sequence[Term],
        max_entries_per_append: int = 64,
        conflict_hints: bool = False,
        pipelining: Window | None = None,
    ) -> None:
        """Followers with these logs, all in the highest term that occurs in any log."""
        servers = frozenset(range(1, len(logs) + 1))
        term = max((term for log in logs for term in log), default=0)
        self.configs = {
            server: Config(
                id=server,
                servers=servers,
                max_entries_per_append=max_entries_per_append,
                conflict_hints=conflict_hints,
                pipelining=pipelining,
            )
            for server in servers
        }
        self.states = {
            server: NodeState(PersistentState(current_term=term, log=Log(entries_of(*log))))
            for server, log in enumerate(logs, start=1)
        }
        self.in_transit: list[Message] = []
        self.applied: dict[NodeId, list[Apply]] = {server: [] for server in servers}

    def using(self, *features: str) -> Cluster:
        """Turn these features on at all servers."""
        on: dict[str, Any] = dict.fromkeys(features, True)
        self.configs = {server: replace(each, **on) for server, each in self.configs.items()}
        return self

    # --- state -----------------------------------------------------------------------------

    def __getitem__(self, server: NodeId) -> NodeState:
        return self.states[server]

    def leader(self, server: NodeId) -> Leader:
        """The volatile state of a server that is a leader."""
        role = self[server].role
        assert isinstance(role, Leader), f"server {server} is not leader but {role}"
        return role

    def terms(self, server: NodeId) -> list[Term]:
        """The terms in a server's log, as in the paper's figures."""
        return [entry.term for entry in self[server].log.entries]

    def commands_applied(self, server: NodeId) -> list[Command]:
        """The commands that a server has applied since it (re)started."""
        return [
            each.entry.payload for each in self.applied[server] if each.entry.payload is not None
        ]

    # --- events ----------------------------------------------------------------------------

    def timeout(self, server: NodeId) -> Outputs:
        """The server's election timeout elapses."""
        return self.occur(server, ElectionTimeout())

    def heartbeat(self, server: NodeId) -> Outputs:
        """The server's heartbeat interval passes."""
        return self.occur(server, HeartbeatTimeout())

    def request(self, server: NodeId, command: Command) -> Outputs:
        """A client sends a command to the server."""
        return self.occur(server, ClientRequest(command))

    def restart(self, server: NodeId) -> Outputs:
        """The server crashes and restarts, with an empty state machine."""
        self.applied[server].clear()
        return self.occur(server, Restart())

    def receive(self, *messages: Message) -> Outputs:
        """These messages arrive, whether they were in transit or not."""
        outputs: Outputs = ()
        for message in messages:
            outputs += self.occur(message.destination, Receive(message))
        return outputs

    def occur(self, server: NodeId, event: Event) -> Outputs:
        """Any event happens at the server."""
        transition = step(self.configs[server], self[server], event)
        self.states[server] = transition.state
        for output in transition.outputs:
            match output:
                case Send(message):
                    self.in_transit.append(message)
                case Apply():
                    self.applied[server].append(output)
                case Appended() | NotLeader() | ResetElectionTimer():
                    pass
                case Restore() | ReadReady() | ReadLost() | ChangeRefused():
                    pass
        return transition.outputs

    # --- the network -----------------------------------------------------------------------

    def take[M: Message](
        self, kind: type[M], *, source: NodeId | None = None, to: NodeId | None = None
    ) -> list[M]:
        """Remove and return messages in transit: they are lost, or the test delivers them later."""
        taken: list[M] = [
            message
            for message in self.in_transit
            if isinstance(message, kind)
            and source in (None, message.source)
            and to in (None, message.destination)
        ]
        self.in_transit = [other for other in self.in_transit if other not in taken]
        return taken

    def deliver(
        self,
        kind: type[Message],
        *,
        source: NodeId | None = None,
        to: NodeId | None = None,
        times: int = 1,
    ) -> Outputs:
        """Deliver messages in transit, in the order sent. Those sent in reply stay in transit."""
        outputs: Outputs = ()
        for message in self.take(kind, source=source, to=to):
            outputs += self.receive(*[message] * times)
        return outputs

    def lose(self) -> None:
        """Lose all messages in transit."""
        self.in_transit.clear()

    def settle(self, among: Collection[NodeId] | None = None) -> None:
        """Deliver all messages, in the order sent, until there are none.

        ``among`` are the servers that are up and connected. Messages from or to others are lost.
        """
        connected = self.states.keys() if among is None else among
        for _ in range(1000):
            if not self.in_transit:
                return
            message = self.in_transit.pop(0)
            if message.source in connected and message.destination in connected:
                self.receive(message)
        raise AssertionError("the messages never end")

    # --- several steps ---------------------------------------------------------------------

    def elect(self, server: NodeId, *, voters: Sequence[NodeId], term: Term | None = None) -> None:
        """Make ``server`` leader of ``term`` (by default its next one), with the votes of
        ``voters``.

        All other vote requests are lost. Its first heartbeats are in transit afterwards.
        """
        term = self[server].current_term + 1 if term is None else term
        for _ in range(term - self[server].current_term):
            self.take(RequestVote, source=server)
            self.timeout(server)
        for voter in voters:
            self.deliver(RequestVote, source=server, to=voter)
            self.deliver(RequestVoteReply, source=voter, to=server)
        self.take(RequestVote, source=server)
        self.leader(server)
        assert self[server].current_term == term

    def compact(self, server: NodeId, index: int) -> None:
        """The server applies its log up to ``index``, and replaces it by a snapshot (§7)."""
        state = self[server]
        term = state.log.term_at(index)
        assert term is not None
        rest = state.log.between(index, state.log.last_index)
        self.states[server] = replace(
            state,
            persistent=replace(state.persistent, log=Log(rest, index, term)),
            commit_index=max(state.commit_index, index),
            last_applied=max(state.last_applied, index),
        )


def sent(outputs: Outputs) -> list[Message]:
    """The messages among some outputs."""
    return [output.message for output in outputs if isinstance(output, Send)]


def appends(outputs: Outputs) -> list[AppendEntries]:
    """The AppendEntries among some outputs."""
    return [message for message in sent(outputs) if isinstance(message, AppendEntries)]


def established(
    *logs: list[Term],
    max_entries_per_append: int = 64,
    conflict_hints: bool = False,
    pipelining: Window | None = None,
) -> Cluster:
    """A cluster with leader 1, elected by the next servers; its first heartbeats are lost."""
    cluster = Cluster(
        *logs,
        max_entries_per_append=max_entries_per_append,
        conflict_hints=conflict_hints,
        pipelining=pipelining,
    )
    cluster.elect(1, voters=range(2, len(logs) // 2 + 2))
    cluster.lose()
    return cluster


def acknowledgement(source: int, *, term: Term, match_index: Index) -> AppendEntriesReply:
    """The reply of ``source`` to server 1 that it holds all entries up to ``match_index``."""
    return AppendEntriesReply(
        source=source, destination=1, term=term, success=True, match_index=match_index
    )
