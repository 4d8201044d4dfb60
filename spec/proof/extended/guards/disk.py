"""The rules on an asynchronous disk as formulas (*guards*), such as "a vote leaves only once
durable".

Each function takes a symbolic step, and has the name of its rule in `spec.extensions.disk.rules`,
whose docstring states it. The proof assumes these of every step. The last three are further
assumptions, which no rule demands.
"""

from spec.proof.extended.step import ExtendedStep
from spec.proof.extended.vocabulary import HAS_ASYNCHRONOUS_DISKS, holds_base, is_active
from spec.proof.logic.formulas import And, Distinct, Equal, Expr, If, Implies, Max, Not, Or
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    INSTALL_SNAPSHOT,
    REQUEST_VOTE,
    destination,
    is_acknowledgement,
    is_vote,
    kind,
    match_index,
    message_term,
    source,
)


def vote_durable(step: ExtendedStep) -> Expr:
    reply = step.leaving.message
    is_kept = step.durable.keeps_vote(message_term(reply), destination(reply))
    return Implies(And(_leaves(step), is_vote(reply)), is_kept)


def vote_request_durable(step: ExtendedStep) -> Expr:
    leaving = step.leaving
    durable = step.durable
    request = leaving.message
    term = message_term(leaving.message)
    abstains = And(Not(leaving.made_in.has_vote_for(step.server)), leaving.was_no_voter)
    is_kept = Or(
        And(abstains, term <= durable.current_term), durable.keeps_vote(term, source(request))
    )
    replicates = Or(Equal(kind(request), APPEND_ENTRIES), Equal(kind(request), INSTALL_SNAPSHOT))
    is_of_leader = And(replicates, leaving.made_in.has_vote_for(step.server))
    return And(
        Implies(And(_leaves(step), Equal(kind(request), REQUEST_VOTE)), is_kept),
        Implies(And(_leaves(step), is_of_leader), durable.keeps_vote(term, step.server)),
    )


def ack_durable(step: ExtendedStep) -> Expr:
    leaving = step.leaving
    reply = step.leaving.message
    term = message_term(step.leaving.message)
    made = leaving.made_in.log
    durable = step.durable.log
    log = step.after.log
    # ``made`` is the log with which the reply was made. Its entries need not be durable if the disk
    # has a later leader's log, or if the server has since replaced them in memory.
    is_superseded = Or(Not(holds_base(made, durable)), term < durable.last_term)
    first = first_promised(step)
    is_same = If(made.covers(first), log.has(first, made.at(first)), Not(log.covers(first)))
    is_held = Or(first <= log.base, is_same)
    is_replaced = And(Not(made.covers(first)), term < leaving.made_in.current_term)
    has_entries = Or(is_superseded, match_index(reply) < first, Not(is_held), is_replaced)
    acknowledges = And(_leaves(step), is_acknowledgement(reply), Distinct(match_index(reply), 0))
    return Implies(acknowledges, And(term <= step.durable.current_term, has_entries))


def first_promised(step: ExtendedStep) -> Expr:
    """The first index of an acknowledgement's log that is neither durable nor known to be committed
    in its term."""
    leaving = step.leaving
    made = step.leaving.made_in.log
    written = If(holds_base(step.durable.log, made), leaving.first_unwritten - 1, made.base)
    is_current = Equal(message_term(leaving.message), step.after.current_term)
    committed = If(is_current, Max(step.after.log.base, step.evidence.leader_commit), 0)
    return Max(written, committed) + 1


def vote_stored_with_term(step: ExtendedStep) -> Expr:
    write = step.write
    previous = step.write.previous
    after = step.after

    def is_vote_of(has_voted: Expr, candidate: Expr) -> Expr:
        is_same = Implies(has_voted, Equal(write.voted_for, candidate))
        return And(Equal(write.has_voted, has_voted), is_same)

    is_unchanged = If(
        Equal(write.term, previous.current_term),
        is_vote_of(previous.has_voted, previous.voted_for),
        Not(write.has_voted),
    )
    is_current = And(
        Equal(write.term, after.current_term), is_vote_of(after.has_voted, after.voted_for)
    )
    is_allowed = And(previous.current_term <= write.term, Or(is_unchanged, is_current))
    return Implies(write.is_submitted, is_allowed)


def candidate_new_term(step: ExtendedStep) -> Expr:
    stays = And(HAS_ASYNCHRONOUS_DISKS, step.keeps_term, Not(is_active(step.before.role)))
    return Implies(stays, Not(is_active(step.after.role)))


def _leaves(step: ExtendedStep) -> Expr:
    return And(HAS_ASYNCHRONOUS_DISKS, step.leaving.is_leaving)


# --- assumptions ---------------------------------------------------------------------------------


def synchronous_is_durable(step: ExtendedStep) -> Expr:
    """A synchronous disk has stored a step before its outputs leave."""
    return Or(HAS_ASYNCHRONOUS_DISKS, step.is_durable)


def log_is_stored_with_term(step: ExtendedStep) -> Expr:
    """A write stores no term that the server has not reached, and a log only with its term."""
    write = step.write
    term = step.after.current_term
    is_allowed = And(write.term <= term, Implies(write.stores_log, Equal(write.term, term)))
    return Implies(write.is_submitted, is_allowed)


def sole_voter_waits(step: ExtendedStep) -> Expr:
    """A server that is a quorum by itself becomes leader only once its own vote is durable."""
    is_durable = And(
        step.after.has_vote_for(step.server),
        Equal(step.durable.current_term, step.after.current_term),
        step.durable.has_vote_for(step.server),
    )
    return Implies(And(HAS_ASYNCHRONOUS_DISKS, step.becomes_leader, step.is_alone), is_durable)
