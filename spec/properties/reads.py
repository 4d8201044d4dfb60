"""The property that reads which bypass Raft's log are linearizable (§8; dissertation §6.4).

A read is answered with the log index whose state it returns. A check takes a *fact* from each step,
here its reads and commits, and adds it to the property's *memory*
(`spec.property_forms.HistoryProperty`).

A write takes effect when its entry is first committed. A read is then linearizable if its index was
the highest committed one at some moment between its request and its answer. So no history of
clients is needed: one number for each pending read is enough.
"""

from collections.abc import Set
from dataclasses import dataclass, replace
from operator import itemgetter

from raft_ref.events import Apply, Event, Output, ReadLost, ReadReady, ReadRequest, Restart
from raft_ref.types import Index, NodeId, NodeState, ReadId
from spec.properties.figure_3 import RaftStep
from spec.properties.sorted_sets import SetKey
from spec.property_forms import HistoryProperty, Renaming


@dataclass(frozen=True, slots=True)
class ReadFact:
    """The part of a step that concerns reads."""

    server: NodeId
    event: ReadRequest | Restart | None
    committed_before: Index
    committed_after: Index
    answers: tuple[ReadReady | ReadLost, ...]


@dataclass(frozen=True, slots=True)
class ReadHistory:
    """The memory of `LinearizableReads`."""

    committed: Index = 0
    """The highest index that any server has committed."""
    pending: Set[tuple[NodeId, ReadId, Index]] = frozenset()
    """The pending reads, each with the value of ``committed`` when it began."""
    problem: str | None = None


_PENDING = SetKey[tuple[NodeId, ReadId, Index]](itemgetter(0, 1))


class LinearizableReads(HistoryProperty[NodeState, Event, Output, ReadFact, ReadHistory]):
    """The answer to a read reflects all entries that any server had committed when the read began,
    and no entry that is not committed (§8)."""

    exercised_by = (frozenset({"read"}),)
    observes = frozenset({"commit_index", "read"})

    def initial(self) -> ReadHistory:
        return ReadHistory()

    def fact(self, step: RaftStep) -> ReadFact | None:
        event = step.event if isinstance(step.event, (ReadRequest, Restart)) else None
        answers = tuple(each for each in step.outputs if isinstance(each, (ReadReady, ReadLost)))
        before, after = (
            max(each.commit_index, each.log.snapshot_index) for each in (step.before, step.after)
        )
        if event is None and not answers and after <= before:
            return None
        return ReadFact(step.node, event, before, after, answers)

    def remember(self, memory: ReadHistory, fact: ReadFact) -> ReadHistory:
        pending = memory.pending
        server = fact.server
        committed = max(memory.committed, fact.committed_before)
        if isinstance(fact.event, Restart):
            lost = _PENDING.between(pending, (server,), (server + 1,))
            pending = _PENDING.updated(pending, (), lost)
        elif fact.event is not None and not _PENDING.at(pending, (server, fact.event.id)):
            pending = _PENDING.updated(pending, [(server, fact.event.id, committed)])
        committed = max(committed, fact.committed_after)
        problem = memory.problem
        ended = {each for it in fact.answers for each in _PENDING.at(pending, (server, it.id))}
        own = {read: least for _, read, least in ended}
        for answer in fact.answers:
            least = own.pop(answer.id, 0)
            if isinstance(answer, ReadReady):
                problem = problem or _problem(answer.index, least, committed)
        return ReadHistory(committed, _PENDING.updated(pending, (), ended), problem)

    def violation(self, memory: ReadHistory) -> str | None:
        return memory.problem

    def rename(self, memory: ReadHistory, renaming: Renaming) -> ReadHistory:
        pending = ((renaming.node(server), read, least) for server, read, least in memory.pending)
        return replace(memory, pending=frozenset(pending))


class ReadsOfAppliedWrites(LinearizableReads):
    """The answer to a read reflects all entries that a client could know of when the read began:
    those applied by a server that voted for itself in their term or has left that term, and those
    that an earlier answer reflects."""

    # Only the leader that appended an entry answers its client, and it is such a server. The upper
    # bound needs no check here: READ-APPLIED and State Machine Safety give it.
    def fact(self, step: RaftStep) -> ReadFact | None:
        event = step.event if isinstance(step.event, (ReadRequest, Restart)) else None
        answers = tuple(each for each in step.outputs if isinstance(each, (ReadReady, ReadLost)))
        state = step.after
        known = [each.index for each in answers if isinstance(each, ReadReady)]
        known += (
            each.index
            for each in step.outputs
            if isinstance(each, Apply)
            and (state.voted_for == step.node or each.entry.term < state.current_term)
        )
        if event is None and not answers and not known:
            return None
        return ReadFact(step.node, event, 0, max(known, default=0), answers)


def _problem(index: Index, least: Index, most: Index) -> str | None:
    answered = f"a read was answered with the entries up to index {index}"
    if index < least:
        return f"{answered}, but entry {least} was committed before the read began"
    return f"{answered}, but entry {most + 1} was not committed" if index > most else None
