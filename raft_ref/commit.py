"""Committing and applying entries (§5.3, §5.4.2).

An entry of a leader's current term is committed once the leader has replicated it on a majority;
all entries before it are committed with it. A leader learns this by counting acknowledgements, a
follower from the leader's ``leaderCommit``. Both apply committed entries in log order.
"""

from bisect import bisect_left
from dataclasses import replace

from raft_ref.config import Config
from raft_ref.events import Apply, Transition
from raft_ref.members import members
from raft_ref.types import Index, Leader, NodeState


def has_majority(config: Config, state: NodeState, leader: Leader, index: Index) -> bool:
    """Whether a majority, including the leader, is known to hold the leader's log to ``index``."""
    holders = frozenset(
        peer for peer, match_index in leader.match_index.items() if match_index >= index
    )
    return members(config, state).is_quorum(holders | {config.id})


def may_commit_by_counting(config: Config, state: NodeState, leader: Leader, index: Index) -> bool:
    """Figure 2, Leaders, last rule: a majority of ``matchIndex[i] >= N`` and
    ``log[N].term == currentTerm`` (§5.3, §5.4.2).

    Without the condition on the term, an entry on a majority of servers could still be overwritten
    after it was considered committed (Figure 8).
    """
    return state.log.term_at(index) == state.current_term and has_majority(
        config, state, leader, index
    )


def leader_commit_index(config: Config, state: NodeState, leader: Leader) -> Index:
    """The highest index that the leader may consider committed; never below its ``commit_index``.

    Found by bisection, since thousands of entries may be uncommitted: a server that holds an entry
    holds all entries before it, so the entries that a majority holds are a prefix of the log. If
    the last entry of that prefix is of an older term, so are all before it, and none of them may be
    committed by counting.
    """
    uncommitted = range(state.commit_index + 1, state.log.last_index + 1)
    held = bisect_left(
        uncommitted, True, key=lambda index: not has_majority(config, state, leader, index)
    )
    highest = state.commit_index + held
    if held and may_commit_by_counting(config, state, leader, highest):
        return highest
    return state.commit_index


def follower_commit_index(state: NodeState, leader_commit: Index, confirmed: Index) -> Index:
    """Figure 2, AppendEntries receiver rule 5: ``min(leaderCommit, index of last new entry)``.

    ``confirmed`` is the index of that last new entry, or ``prev_log_index`` if the request has no
    entries. The log may be longer, but its later entries are not known to be the leader's. The
    result is never below ``commit_index``: a delayed request may confirm less than an earlier one.
    """
    return max(state.commit_index, min(leader_commit, confirmed))


def advance_commit(state: NodeState, commit_index: Index) -> Transition:
    """Raise ``commit_index``, then apply the entries that are now committed."""
    return apply_committed(replace(state, commit_index=commit_index))


def apply_committed(state: NodeState) -> Transition:
    """Figure 2, All servers: while ``commitIndex > lastApplied``, apply the next entry (§5.3)."""
    entries = state.log.between(state.last_applied, state.commit_index)
    if not entries:  # as in most steps, which then need no copy of the state
        return Transition(state)
    first = state.last_applied + 1
    return Transition(
        replace(state, last_applied=state.last_applied + len(entries)),
        tuple(Apply(index, entry) for index, entry in enumerate(entries, start=first)),
    )
