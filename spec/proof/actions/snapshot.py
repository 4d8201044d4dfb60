"""The transitions of the proof's model of Raft in which a server takes or installs a snapshot (§7).

Both move the *base* of its log, the last entry that a snapshot has replaced. The model keeps those
entries as ghosts, so the invariants can still speak of the *whole* log. Each function returns a
`ProofAction` (`action`): one step of ``SERVER`` from the cluster's state ``PRE``.
"""

from dataclasses import replace

from spec.proof import discarded
from spec.proof.actions.action import SERVER, ProofAction, raised, step_to, updated
from spec.proof.actions.log import (
    NEW_LOG,
    leader_has_known,
    log_definitions,
    step_to_log,
    with_new_log,
)
from spec.proof.logic.formulas import FALSE, And, Equal, Expr, If, Implies, Max, Not, constant
from spec.proof.state import PRE, ClusterState
from spec.proof.step import SymbolicStep

_BASE = constant("new_base", "Int")
_BASE_TERM = constant("new_base_term", "Int")


def _with_new_base(step: SymbolicStep) -> ClusterState:
    """A server that installs a snapshot learns from its leader that the entries are committed."""
    learns = And(step.installs, PRE.known_index(SERVER) < _BASE)
    in_term = PRE.leader_commit_term(PRE.current_term(SERVER))
    return replace(
        PRE,
        log_base=updated(PRE.log_base, _BASE),
        log_base_term=updated(PRE.log_base_term, _BASE_TERM),
        known_index=raised(PRE.known_index, step.installs, _BASE, SERVER),
        commit_term=updated(PRE.commit_term, If(learns, in_term, PRE.commit_term(SERVER))),
        highest_commit=lambda: Max(PRE.highest_commit(), _BASE),
    )


def compact() -> ProofAction:
    """The base advances to an entry of the log, by a snapshot of the server's own or one that it
    has received (Figure 13, receiver rule 6). The whole log stays the same."""
    own = PRE.server(SERVER)
    log = replace(own.log, base=_BASE, base_term=_BASE_TERM)
    step = replace(step_to(replace(own, log=log)), keeps_log=FALSE)
    is_leaders = log.whole.has_prefix(PRE.leader_log(own.current_term), _BASE)
    return ProofAction(
        "compact",
        "discards a prefix of its log",
        step,
        _with_new_base(step),
        _is_compaction,
        lemmas={"received-prefix-is-leaders": Implies(step.installs, is_leaders)},
    )


def _is_compaction(step: SymbolicStep) -> dict[str, Expr]:
    return {
        "shortens-log": step.shortens_log,
        "keeps-whole-log": And(step.keeps_entries, discarded.are_kept(step)),
    }


def replace_log() -> ProofAction:
    """The base changes in any other way. The rules allow only that a snapshot from the leader
    replaces the log (Figure 13, receiver rule 7)."""
    step = step_to_log(_BASE, _BASE_TERM)
    term = PRE.current_term(SERVER)
    old = PRE.log(SERVER)
    leader = PRE.leader_log(term)
    is_leaders = And(
        step.installs,
        PRE.has_leader(term),
        Equal(NEW_LOG.length, _BASE),
        leader.covers(_BASE),
        leader.has_prefix(NEW_LOG, _BASE),
    )
    return ProofAction(
        "replace-log",
        "replaces its log by a snapshot",
        step,
        with_new_log(_with_new_base(step)),
        _is_replacement,
        lemmas={
            **leader_has_known(),
            "new-log-is-leaders": is_leaders,
            "old-log-lacks-base": Not(old.has(_BASE, leader.at(_BASE))),
        },
        lemma_layer="commit",
        definitions={"discarded-are-received": discarded.are_received(step, leader)},
    )


def _is_replacement(step: SymbolicStep) -> dict[str, Expr]:
    is_other = And(Not(step.keeps_base), Not(step.shortens_log))
    return {"moves-base-otherwise": is_other, **log_definitions(step)}
