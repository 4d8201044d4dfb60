"""What a server tells a client about a write, in one form for all implementations.

A *write* is a command, or a change of the members. raft-ref's own Raft (the *core*) answers by
outputs such as `Appended`, and other Rafts through their adapters. `answers_in` gives both as
`ClientAnswer` values, which `spec.properties.answers` compares with what is later committed.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from raft_ref.events import (
    Appended,
    ChangeRefused,
    ChangeRequest,
    ClientRequest,
    NotLeader,
    ReadLost,
    ReadRequest,
    TransferRequest,
)
from raft_ref.types import Command, Index, Members, NodeState, Term
from spec.describe import members_text
from spec.observation.extensions.disk import ReportedState, disk_of

type ClientWrite = Command | Members
type WriteOutcome = Literal["accepted", "committed", "refused", "unknown"]
"""`accepted`: the write is appended at an index, and may be lost with its term. `committed`: it is
at an index for good. `refused`: it is never applied. `unknown` promises nothing."""

_ANSWERS = Appended, NotLeader, ChangeRefused


@dataclass(frozen=True, slots=True)
class ClientAnswer:
    """An observation among the outputs of a step: a client is told the outcome of its write."""

    outcome: WriteOutcome
    command: Command | None = None
    members: Members | None = None
    index: Index | None = None
    term: Term | None = None

    @property
    def write(self) -> ClientWrite | None:
        """The write; None if the answer does not name it, like the outputs of a core."""
        return self.members if self.command is None else self.command

    def __str__(self) -> str:
        if self.outcome == "unknown":
            return f"the outcome of {write_text(self.write)} is unknown"
        index = "" if self.index is None else f" at index {self.index}"
        term = "" if self.term is None else f" in term {self.term}"
        return f"{write_text(self.write)} is {self.outcome}{index}{term}"


def write_text(write: ClientWrite | None) -> str:
    """A command or a change in words."""
    if isinstance(write, Members):
        return f"the change to ({members_text(write)})"
    return "a write" if write is None else repr(write)


def requested_write(event: object) -> ClientWrite | None:
    """The write that ``event`` asks for, if any."""
    if isinstance(event, ClientRequest):
        return event.command
    return event.members if isinstance(event, ChangeRequest) else None


def accepts_before_writing(state: NodeState) -> bool:
    """Whether the acceptance of a write may be observed before its entry is durable."""
    return disk_of(state) is not None


def answers_in(event: object, state: object, outputs: Sequence[object]) -> list[ClientAnswer]:
    """The answers to writes in a step of any server. The redirect of an adapter is no refusal: its
    server may have forwarded the command."""
    if isinstance(state, ReportedState):
        return [each for each in outputs if isinstance(each, ClientAnswer)]
    return answers_of_core(event, outputs)


def answers_of_core(event: object, outputs: Sequence[object]) -> list[ClientAnswer]:
    """The answers to writes among the outputs of a core."""
    if not (found := [each for each in outputs if isinstance(each, _ANSWERS)]):
        return []
    accepted = [each for each in found if isinstance(each, Appended)]
    answers = [ClientAnswer("accepted", None, None, each.index, each.term) for each in accepted]
    if refusals := len(found) - len(accepted):
        # A core may also name the leader to those whose read or transfer it turns down.
        others = sum(isinstance(each, ReadLost) for each in outputs)
        others = max(others, isinstance(event, ReadRequest | TransferRequest))
        answers += [ClientAnswer("refused")] * (refusals - others)
    return answers
