"""The rule on well-formed messages as a formula, for the proof of safety.

This *guard* says that a symbolic step obeys the rule of the same name in `spec.rules.message`.
"""

from spec.proof.logic.formulas import And, Distinct, Equal, Expr, ForAll, Implies, Not, Or, expr_of
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    APPEND_ENTRIES_REPLY,
    INSTALL_SNAPSHOT,
    PRE_VOTE,
    PRE_VOTE_REPLY,
    REQUEST_VOTE,
    REQUEST_VOTE_REPLY,
    destination,
    entry_term,
    has_entry_for,
    kind,
    last_included_index,
    last_included_term,
    last_log_index,
    last_log_term,
    last_new_index,
    leader_commit,
    match_index,
    message_round,
    message_term,
    prev_log_index,
    prev_log_term,
    sent_entry,
    source,
    success,
    vote_granted,
)


def message_well_formed(step: SymbolicStep) -> Expr:
    message = step.output.message
    is_about_vote = Or(*(Equal(kind(message), it) for it in (PRE_VOTE_REPLY, REQUEST_VOTE_REPLY)))
    is_refusal = Or(
        And(is_about_vote, Not(vote_granted(message))),
        And(Equal(kind(message), APPEND_ENTRIES_REPLY), Not(success(message))),
    )
    is_routed = And(
        Equal(source(message), step.server),
        Distinct(destination(message), step.server),
        Or(
            expr_of(1) <= message_term(message),
            And(is_refusal, Equal(message_term(message), 0)),
        ),
    )
    contents = (
        _is_position(REQUEST_VOTE, message, last_log_index(message), last_log_term(message)),
        _is_position(PRE_VOTE, message, last_log_index(message), last_log_term(message)),
        _is_position(APPEND_ENTRIES, message, prev_log_index(message), prev_log_term(message)),
        Implies(Equal(kind(message), APPEND_ENTRIES), _is_ordered(message)),
        Implies(
            Equal(kind(message), APPEND_ENTRIES_REPLY),
            And(
                expr_of(0) <= match_index(message),
                expr_of(0) <= message_round(message),
                Or(success(message), Equal(match_index(message), 0)),
            ),
        ),
        _is_position(
            INSTALL_SNAPSHOT, message, last_included_index(message), last_included_term(message)
        ),
        Implies(Equal(kind(message), INSTALL_SNAPSHOT), expr_of(1) <= last_included_index(message)),
    )
    return Implies(step.output.is_send, And(is_routed, *contents))


def _is_position(of_kind: Expr, message: Expr, index: Expr, term: Expr) -> Expr:
    """Whether ``index`` and ``term`` may be those of an entry, or are both 0, if a message is of a
    kind."""
    is_entry = And(expr_of(1) <= index, expr_of(1) <= term, term <= message_term(message))
    is_beginning = And(Equal(index, 0), Equal(term, 0))
    return Implies(Equal(kind(message), of_kind), Or(is_beginning, is_entry))


def _is_ordered(request: Expr) -> Expr:
    """Whether the terms of an AppendEntries never decrease: from ``prev_log_term`` over those of
    its entries to its own."""

    def follows(index: Expr) -> Expr:
        term = entry_term(sent_entry(request, index))
        previous = entry_term(sent_entry(request, index - 1))
        is_first = Equal(index, prev_log_index(request) + 1)
        return And(
            Implies(is_first, And(prev_log_term(request) <= term, expr_of(1) <= term)),
            Implies(Not(is_first), previous <= term),
            term <= message_term(request),
        )

    are_ordered = ForAll(("Int",), lambda i: Implies(has_entry_for(request, i), follows(i)))
    return And(
        prev_log_index(request) <= last_new_index(request),
        expr_of(0) <= leader_commit(request),
        expr_of(0) <= message_round(request),
        are_ordered,
    )
