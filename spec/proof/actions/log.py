"""The transitions of the proof's model of Raft that change a log, or record an arriving message.

Each public function without arguments returns a `ProofAction`, or a formula for one. It describes
one step of ``SERVER`` from the cluster's state ``PRE``. The new log is arbitrary here (`NEW_LOG`):
only the rules, which `action` adds as guards, say what it may be. A *whole* log includes the
entries that a snapshot has replaced, and *evidence* is the record of the messages that a server has
received.
"""

from dataclasses import replace

from spec.proof import discarded
from spec.proof.actions.action import (
    MESSAGE,
    SERVER,
    ProofAction,
    raised,
    step_to,
    updated,
    was_no_leader,
)
from spec.proof.logic.formulas import (
    FALSE,
    And,
    Equal,
    Expr,
    ForAll,
    FunctionSymbol,
    If,
    Implies,
    Not,
    Or,
    constant,
    expr_of,
)
from spec.proof.state import PRE, ClusterState
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    APPEND_ENTRIES_REPLY,
    INSTALL_SNAPSHOT,
    LEADER,
    SymbolicLog,
    is_acknowledgement,
    is_vote,
    kind,
    last_included_index,
    last_included_term,
    last_new_index,
    leader_commit,
    match_index,
    message_round,
    message_term,
    prev_log_index,
    source,
)

NEW_LOG = SymbolicLog(constant("new_length", "Int"), FunctionSymbol("new_entry", "Entry", 1))
"""The whole log after an action that changes entries."""


def step_to_log(base: Expr, base_term: Expr) -> SymbolicStep:
    """The step in which the log changes to `NEW_LOG`, with this base."""
    log = replace(NEW_LOG, base=base, base_term=base_term)
    changed = step_to(replace(PRE.server(SERVER), log=log))
    return replace(changed, first_removed=constant("first_removed", "Int"), keeps_log=FALSE)


def with_new_log(state: ClusterState) -> ClusterState:
    """A state in which `SERVER` has `NEW_LOG`."""
    return replace(
        state,
        log_entry=lambda n, i: If(Equal(n, SERVER), NEW_LOG.at(i), state.log_entry(n, i)),
        log_length=updated(state.log_length, NEW_LOG.length),
    )


def log_definitions(step: SymbolicStep) -> dict[str, Expr]:
    """The side conditions of every action that changes entries."""
    log = step.after.log
    return {
        "log-definitions": And(log.base <= log.length, step.definitions),
        "discarded-are-kept": discarded.are_kept(step),
    }


def leader_has_known() -> dict[str, Expr]:
    """The lemma that lets a server pass over the part of a request that its snapshot covers: the
    leader of its term has all entries that it knows to be committed."""
    term = PRE.current_term(SERVER)
    known = PRE.known_index(SERVER)
    has_them = PRE.leader_log(term).has_prefix(PRE.log(SERVER), known)
    has_base = PRE.log_base(SERVER) <= known
    return {"leader-has-known-entries": And(has_base, Implies(PRE.has_leader(term), has_them))}


def append() -> ProofAction:
    """The log of a non-leader changes, by an AppendEntries."""
    step = step_to_log(PRE.log_base(SERVER), PRE.log_base_term(SERVER))
    return ProofAction(
        "append",
        "changes its log as a non-leader",
        step,
        with_new_log(PRE),
        _is_append,
        lemmas=leader_has_known() | _append_lemmas(step),
        lemma_layer="commit",
    )


def _is_append(step: SymbolicStep) -> dict[str, Expr]:
    return {**was_no_leader(step), "keeps-base": step.keeps_base, **log_definitions(step)}


def _append_lemmas(step: SymbolicStep) -> dict[str, Expr]:
    """Up to each entry, the new log is the old log, or the log of the leader that sent it."""
    old = step.before.log.whole
    leader = PRE.leader_log(message_term(MESSAGE))

    def is_old(i: Expr) -> Expr:
        return And(i < step.first_removed, i <= old.length, Equal(NEW_LOG.at(i), old.at(i)))

    def is_sent(i: Expr) -> Expr:
        return And(
            prev_log_index(MESSAGE) < i,
            i <= last_new_index(MESSAGE),
            i <= leader.length,
            Equal(NEW_LOG.at(i), leader.at(i)),
        )

    def precedes_sent(i: Expr, j: Expr) -> Expr:
        is_new = And(NEW_LOG.covers(i), Not(is_old(i)))
        is_before = And(expr_of(1) <= j, j <= prev_log_index(MESSAGE))
        is_same = And(j < step.first_removed, j <= old.length, Equal(old.at(j), leader.at(j)))
        return Implies(And(is_new, is_before), is_same)

    def is_old_or_leaders(i: Expr, j: Expr) -> Expr:
        return Implies(
            And(NEW_LOG.covers(i), expr_of(1) <= j, j <= i),
            Or(is_old(i), And(i <= leader.length, Equal(NEW_LOG.at(j), leader.at(j)))),
        )

    return {
        "log-matches-before-sent-entries": ForAll(("Int", "Int"), precedes_sent),
        "entries-are-old-or-sent": ForAll(
            ("Int",), lambda i: Implies(NEW_LOG.covers(i), Or(is_old(i), is_sent(i)))
        ),
        "prefixes-are-old-or-leaders": ForAll(("Int", "Int"), is_old_or_leaders),
    }


def propose() -> ProofAction:
    """The log of a leader changes, by commands of clients."""
    step = step_to_log(PRE.log_base(SERVER), PRE.log_base_term(SERVER))
    own = step.before

    def is_matched(n: Expr, t: Expr, i: Expr) -> Expr:
        return And(Equal(n, SERVER), Equal(t, own.current_term), NEW_LOG.covers(i))

    post = replace(
        with_new_log(PRE),
        leader_entry=lambda t, i: If(
            Equal(t, own.current_term), NEW_LOG.at(i), PRE.leader_entry(t, i)
        ),
        leader_length=lambda t: If(
            Equal(t, own.current_term), NEW_LOG.length, PRE.leader_length(t)
        ),
        matched=lambda n, t, i: Or(PRE.matched(n, t, i), is_matched(n, t, i)),
    )
    only_appends = ForAll(
        ("Int",),
        lambda i: Implies(
            own.log.whole.covers(i),
            And(i <= NEW_LOG.length, Equal(NEW_LOG.at(i), own.log.at(i))),
        ),
    )
    does = "changes its log as a leader"
    lemmas = {"only-appends": only_appends}
    return ProofAction("propose", does, step, post, _is_proposal, lemmas=lemmas)


def _is_proposal(step: SymbolicStep) -> dict[str, Expr]:
    is_leader = Equal(step.before.role, LEADER)
    return {"leader": is_leader, "keeps-base": step.keeps_base, **log_definitions(step)}


def receive() -> ProofAction:
    """A message of the current term is recorded as evidence, as in
    `spec.observation.evidence.updated_evidence`. A snapshot counts as a heartbeat."""
    own = PRE.server(SERVER)
    is_append = Equal(kind(MESSAGE), APPEND_ENTRIES)
    is_reply = Equal(kind(MESSAGE), APPEND_ENTRIES_REPLY)
    is_snapshot = Equal(kind(MESSAGE), INSTALL_SNAPSHOT)
    included = last_included_index(MESSAGE)
    confirms = Or(
        And(is_append, own.log.contains(MESSAGE)),
        And(is_snapshot, own.log.accepts(included, last_included_term(MESSAGE))),
    )
    # How far the message confirms the log, and how far it says that the log is committed.
    confirmed = If(is_append, last_new_index(MESSAGE), included)
    claimed = If(is_append, leader_commit(MESSAGE), included)
    sender = source(MESSAGE)
    number = message_round(MESSAGE)

    def is_from(n: Expr, m: Expr) -> Expr:
        return And(Equal(n, SERVER), Equal(m, sender))

    def is_matched(n: Expr, t: Expr, i: Expr) -> Expr:
        return And(
            confirms,
            Equal(n, SERVER),
            Equal(t, own.current_term),
            expr_of(1) <= i,
            i <= confirmed,
        )

    post = replace(
        PRE,
        votes_granted=lambda n, m: Or(
            PRE.votes_granted(n, m), And(is_vote(MESSAGE), is_from(n, m))
        ),
        acknowledged_index=raised(
            PRE.acknowledged_index,
            is_acknowledgement(MESSAGE),
            match_index(MESSAGE),
            SERVER,
            sender,
        ),
        confirmed_index=raised(PRE.confirmed_index, confirms, confirmed, SERVER),
        received_leader_commit=raised(PRE.received_leader_commit, confirms, claimed, SERVER),
        received_round=raised(PRE.received_round, is_append, number, SERVER),
        acknowledged_round=raised(PRE.acknowledged_round, is_reply, number, SERVER, sender),
        matched=lambda n, t, i: Or(PRE.matched(n, t, i), is_matched(n, t, i)),
    )
    does = "records a message of its term as evidence"
    return ProofAction(
        "receive",
        does,
        step_to(own),
        post,
        _is_current_message,
        lemmas=leader_has_known(),
        lemma_layer="commit",
    )


def _is_current_message(step: SymbolicStep) -> dict[str, Expr]:
    is_current = Equal(message_term(step.event.message), step.before.current_term)
    return {"message-of-current-term": And(step.event.is_receipt, is_current)}
