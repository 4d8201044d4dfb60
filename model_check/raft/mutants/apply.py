"""Planted bugs (mutants) in applying committed entries (§5.3) and in redirecting clients (§8).

A server must apply each entry once, in order, and only after its commit. The checks of this project
are tested by whether they find these bugs; see `mutant.Mutant`.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import mutant
from raft_ref import (
    Apply,
    Config,
    Event,
    NodeId,
    NodeState,
    Restart,
    Transition,
    commit,
    node,
    replication,
)

APPLYING = "All servers: if commitIndex > lastApplied, apply log[lastApplied] (§5.3)"
TWO_AT_ONCE = Bounds(max_log=2, values=1, max_entries=2)

_STEP = node.step
_APPLY_COMMITTED = commit.apply_committed

wrong_order = partial(
    mutant, rule=APPLYING, breaks="APPLY-ORDER", bounds=TWO_AT_ONCE, expected="StateMachineOrder"
)
too_early = partial(
    mutant, rule=APPLYING, breaks="APPLY-COMMITTED", expected="StateMachineSafety", eager=True
)


@wrong_order(commit.apply_committed, bounds=Bounds(max_log=2, values=1))
def last_entry_applied_again(state: NodeState) -> Transition:
    """A server applies its last applied entry again, together with the next ones.

    A command that is not idempotent takes effect twice, and the state machines diverge.
    """
    if state.commit_index <= state.last_applied:
        return Transition(state)
    return _APPLY_COMMITTED(replace(state, last_applied=max(state.last_applied - 1, 0)))


@wrong_order(commit.apply_committed)
def only_newest_entry_applied(state: NodeState) -> Transition:
    """A server applies only the last of several entries that are committed at once.

    A server that learns of two commits at once skips one entry, and the state machines diverge.
    """
    applied = _APPLY_COMMITTED(state)
    return replace(applied, outputs=applied.outputs[-1:])


@wrong_order(commit.apply_committed)
def newest_entry_applied_first(state: NodeState) -> Transition:
    """A server applies entries that are committed at once in reverse order.

    Commands that do not commute lead to different states.
    """
    applied = _APPLY_COMMITTED(state)
    return replace(applied, outputs=applied.outputs[::-1])


@too_early(node.step, bounds=Bounds(max_term=2, values=1, restarts=True, max_restarts=1))
def log_applied_in_restart(config: Config, state: NodeState, event: Event) -> Transition:
    """A server that restarts applies all entries of its log, committed or not.

    An uncommitted entry may still be overwritten, but the state machine keeps its effect.
    """
    transition = _STEP(config, state, event)
    if not isinstance(event, Restart):
        return transition
    entries = enumerate(state.log.entries, start=state.log.snapshot_index + 1)
    restarted = replace(transition.state, last_applied=state.log.last_index)
    return Transition(restarted, tuple(Apply(index, entry) for index, entry in entries))


@too_early(commit.apply_committed, bounds=Bounds(max_term=2, values=1))
def applied_before_committed(state: NodeState) -> Transition:
    """A server applies entries as soon as they are in its log, committed or not.

    If another leader overwrites an entry, the other servers apply a different one at the same
    index.
    """
    entries = state.log.between(state.last_applied, state.log.last_index)
    first = state.last_applied + 1
    return Transition(
        replace(state, last_applied=state.last_applied + len(entries)),
        tuple(Apply(index, entry) for index, entry in enumerate(entries, start=first)),
    )


@mutant(
    replication.known_leader,
    rule="Client interaction: the server supplies the most recent leader it has heard from (§8)",
    breaks="REDIRECT-LEADER",
    bounds=Bounds(max_log=0, redirects=True),
    expected="ClientRedirection",
)
def vote_named_as_leader(state: NodeState) -> NodeId | None:
    """A server redirects clients to the candidate that it has voted for.

    That candidate may never become leader.
    """
    return state.voted_for
