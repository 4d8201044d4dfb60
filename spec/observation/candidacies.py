"""Remembers a Raft server's earlier candidacies, in case a crash returns it to one.

With an asynchronous disk, a crash may undo a later term, or a leadership. A Raft that stores its
role then restarts as the candidate that it was before. To decide whether that is safe, the monitor
of the rules needs the last entry with which the server has *stood*, that is, asked for votes. These
functions keep that in the *evidence*, the monitor's own record of a server's past.
"""

from raft_ref.messages import RequestVote, RequestVoteReply
from raft_ref.types import Leader, NodeState, Term
from spec.observation.changed import changed
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import Released
from spec.observation.extensions.elections import EarlierCandidacy


def with_earlier(
    evidence: Evidence, term: Term, left: tuple[int, ...] | None, stored: Term
) -> Evidence:
    """The evidence with the candidacies that the server has left, from the term ``stored`` on.
    If it now leaves a candidacy in ``term``, ``left`` is the last entry with which it stood."""
    known = evidence.earlier_candidacies
    if left:
        known += (EarlierCandidacy(term, left),)
    if not known:
        return evidence
    return changed(evidence, earlier_candidacies=tuple(it for it in known if it.term >= stored))


def resumed(evidence: Evidence, term: Term) -> Evidence:
    """The evidence with the candidacy of ``term``, to which a crash has returned the server."""
    by_term = {it.term: it.last_entry for it in evidence.earlier_candidacies}
    stood = by_term.get(term, evidence.candidacy)
    return changed(evidence, candidacy=stood, earlier_candidacies=())


def leads_without_effect(before: NodeState, after: NodeState, released: Released | None) -> bool:
    """Whether a leader commits nothing in a step, and only messages of the election leave it.

    No other server can tell it from a candidate, and a crash may make it a candidate again.
    """
    return (
        released is not None
        and isinstance(after.role, Leader)
        and after.commit_index == before.commit_index
        and all(isinstance(each, RequestVote | RequestVoteReply) for each in released.messages)
    )
