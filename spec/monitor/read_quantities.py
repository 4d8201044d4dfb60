"""Facts about the reads that a server answers in a step, for libraries that confirm reads
differently.

A library's *profile* allows its safe deviations from the rules under conditions that name these
facts; `quantities` registers them. A *round* is a numbered heartbeat, whose answers confirm a read.
"""

from collections.abc import Iterable, Iterator

from raft_ref.messages import AppendEntries, AppendEntriesReply, ReadIndexReply
from raft_ref.types import Index, Members, NodeId, NodeState
from spec.observation.monitor_state import updated_evidence
from spec.observation.observed_step import ObservedStep
from spec.observation.sequences import id_of, places_of, term_of


def inherited_index(state: NodeState) -> Index:
    """The last index of the log without its entries of the current term."""
    own = map(state.current_term.__le__, map(term_of, state.log.entries))
    return state.log.last_index - sum(own)


def is_half(members: Members, servers: Iterable[NodeId]) -> bool:
    """Whether every quorum includes one of ``servers``."""
    return not members.is_quorum((members.voters | members.outgoing).difference(servers))


def reads_are_on_half(step: ObservedStep) -> Iterator[bool]:
    """For each answered read, whether at least half of the servers have confirmed it."""
    own = step.after
    reads = step.after.evidence.reads
    for _, read in step.answered_reads:
        answered = reads.answered.items() if reads and step.leads else ()
        servers = [peer for peer, number in answered if number > read.round]
        yield read.is_confirmed or (step.leads and is_half(own.members, [own.id, *servers]))


def reads_are_confirmed_as_begun(step: ObservedStep) -> Iterator[bool]:
    """For each answered read, whether the term, voters and index of its beginning justify it."""
    answers = [answer for answer, _ in step.answered_reads]
    if not answers:
        return
    # The evidence after the step has already dropped the reads.
    begun = updated_evidence(step.before, step.event, step.after.state).begun_reads or ()
    known = {begun[it].id: begun[it] for it in places_of(begun, {*map(id_of, answers)})}
    yield from (each.id in known and known[each.id].allows(each) for each in answers)


def reads_are_of_leader(step: ObservedStep) -> Iterator[bool]:
    """For each answered read, whether the server has confirmed it as the leader."""
    return (read.is_confirmed for _, read in step.answered_reads)


def reads_reflect_applied(step: ObservedStep) -> Iterator[bool]:
    """For each answered read, whether it reflects all that the server has applied before."""
    applied = step.before.evidence.highest_applied
    return (answer.index >= applied for answer, _ in step.answered_reads)


def rounds_are_stale(step: ObservedStep) -> Iterator[bool]:
    """For each answer to a round, whether it has an earlier term, and goes to the leader whose
    request of the current term has just arrived."""
    request = step.received(AppendEntries)
    term = step.after.state.current_term
    leader = request.source if request is not None and request.term == term else None
    for each in step.sent(AppendEntriesReply):
        if each.round:
            yield each.term < term and each.destination == leader


def received_read_index(step: ObservedStep) -> Iterator[Index]:
    """The index in a ReadIndexReply of the current term that has just arrived."""
    reply = step.received(ReadIndexReply)
    if reply is not None and reply.term == step.after.state.current_term:
        yield reply.index


def read_indexes_are_committed(step: ObservedStep) -> Iterator[bool]:
    """For each ReadIndexReply sent, whether it has the sender's term and a committed index."""
    state = step.after.state
    for each in step.sent(ReadIndexReply):
        yield each.term == state.current_term and each.index <= state.commit_index
