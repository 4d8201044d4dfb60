"""The property that Raft tells clients the truth about their writes (§8; dissertation §6.1).

For example, a write that was reported as committed must never be lost. This class only states the
property, and gives it the interface that checks call (`spec.property_forms.HistoryProperty`).
`history.WriteHistory` remembers the requests, answers and commits of the run, and compares them.
"""

from raft_ref.events import (
    Appended,
    Apply,
    ChangeRefused,
    ChangeRequest,
    ClientRequest,
    Event,
    NotLeader,
    Output,
    Restart,
)
from raft_ref.types import NodeState
from spec.observation.answers import ClientAnswer
from spec.properties.answers.history import WriteHistory
from spec.properties.figure_3 import RaftStep
from spec.property_forms import HistoryProperty

_EMPTY = WriteHistory()
_EVENTS = ClientRequest, ChangeRequest, Restart
_OUTPUTS = Apply, Appended, NotLeader, ChangeRefused, ClientAnswer


class ClientAnswers(HistoryProperty[NodeState, Event, Output, RaftStep, WriteHistory]):
    """If a server accepts a write at some index and term, the write is applied as that entry or not
    at all. A write reported as committed is not lost, no write takes effect twice, a refused write
    is never applied, and two commands never share an entry (§8).

    A write is a command or a change of the members. No answer is always allowed. Only runs check
    this property, not explorations: each refusal would be a new state.
    """

    exercised_by = (frozenset({"commit"}),)
    observes = frozenset({"answers", "log", "commit_index"})
    observes_instead = frozenset({"answers", "applied"})

    def initial(self) -> WriteHistory:
        return _EMPTY

    def fact(self, step: RaftStep) -> RaftStep | None:
        matters = step.after.commit_index > step.before.commit_index
        matters = matters or isinstance(step.event, _EVENTS)
        return step if matters or any(isinstance(it, _OUTPUTS) for it in step.outputs) else None

    def remember(self, memory: WriteHistory, fact: RaftStep) -> WriteHistory:
        return memory.after(fact)

    def violation(self, memory: WriteHistory) -> str | None:
        return memory.broken

    def harm(self, memory: WriteHistory) -> str:
        return memory.harm
