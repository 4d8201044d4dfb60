"""Actions on term, vote and role."""

from __future__ import annotations

from dataclasses import replace

from spec.proof.actions import election
from spec.proof.actions.action import MESSAGE, SERVER, SkolemConstants, updated
from spec.proof.extended.actions.action import ExtendedAction, extended
from spec.proof.extended.consequences import (
    basis,
    holds_basis,
    is_position,
    last_change,
    term_at,
    voters,
)
from spec.proof.extended.invariants.election import is_candidacy_durable
from spec.proof.extended.lemma import Lemma, LemmaProof, lemma, plain
from spec.proof.extended.state import PRE
from spec.proof.extended.step import ExtendedStep
from spec.proof.extended.vocabulary import CHANGES_MEMBERS, holds, intersect, is_quorum_of
from spec.proof.logic.formulas import (
    And,
    Equal,
    Expr,
    ForAll,
    If,
    Implies,
    Not,
    Or,
    constant,
    expr_of,
)
from spec.proof.vocabulary import (
    CANDIDATE,
    FOLLOWER,
    common_member,
    entry_term,
    is_member,
    is_up_to_date,
    source,
)

_TERM, _LOG = PRE.current_term(SERVER), PRE.log(SERVER)
_VOTERS = constant("voters", "Quorum")


def enter_term() -> ExtendedAction:
    """The term changes. A candidacy begins only here, with the server's own vote."""
    action = extended(election.enter_term(), "TERM-MONOTONIC", "RESTART-TERM")
    after = action.step.after
    stands = Equal(after.role, CANDIDATE)

    def is_own_vote(n: Expr, t: Expr, c: Expr) -> Expr:
        return And(stands, Equal(n, SERVER), Equal(t, after.current_term), Equal(c, SERVER))

    return replace(
        action,
        does="enters a new term, as a follower without a vote or as a candidate",
        step=replace(action.step, after=replace(after, has_voted=stands, voted_for=SERVER)),
        post=replace(
            action.post,
            has_voted=updated(PRE.has_voted, stands),
            voted_for=updated(PRE.voted_for, SERVER),
            voted=lambda n, t, c: Or(PRE.voted(n, t, c), is_own_vote(n, t, c)),
        ),
        side_conditions=_enters,
        lemmas=plain({"log-ends-before-term": _LOG.last_term < after.current_term}),
    )


def _enters(step: ExtendedStep) -> dict[str, Expr]:
    after = step.after
    stands = Equal(after.role, CANDIDATE)
    return {
        "changes-term": Not(step.keeps_term),
        "no-leader": Or(Equal(after.role, FOLLOWER), stands),
        "own-vote": And(Equal(after.has_voted, stands), Equal(after.voted_for, step.server)),
    }


def vote() -> ExtendedAction:
    """The vote changes, within the term; or stays absent."""
    rules = "VOTE-ONCE", "VOTE-REQUESTED", "VOTE-UP-TO-DATE", "RESTART-VOTE"
    action = extended(election.vote(), *rules)
    candidate = source(MESSAGE)
    log = PRE.log(candidate)

    @lemma("Int", "Int")
    def candidate_has_entries(term: Expr, index: Expr) -> LemmaProof:
        """The argument of §5.4.1: a log that is as up-to-date has what is not overruled."""
        return LemmaProof(
            given=And(
                action.step.votes_for_another,
                PRE.stands(candidate),
                Equal(PRE.current_term(candidate), _TERM),
                holds(_LOG, term, index),
                Not(PRE.overruled(term, index)),
            ),
            steps={
                "is-created": PRE.is_created(term, index),
                "own-is-later": is_up_to_date(_LOG.last_term, _LOG.length, term, index),
                "own-last-term": Equal(action.step.before.log.last_term, _LOG.last_term),
                "is-later": is_up_to_date(log.last_term, log.length, term, index),
                "has-last": And(expr_of(0) < log.length, PRE.is_created(log.last_term, log.length)),
                "leader-has": And(
                    index <= log.length, holds(PRE.leader_log(log.last_term), term, index)
                ),
            },
            shows=holds(log, term, index),
        )

    after = action.step.after
    is_known = Or(
        PRE.voted(SERVER, _TERM, after.voted_for),
        Equal(after.voted_for, SERVER),
        is_candidacy_durable(PRE, after.voted_for, _TERM),
    )
    is_safe = plain({"candidate-is-durable": Implies(after.has_voted, is_known)})
    return replace(action, lemmas=(*is_safe, candidate_has_entries))


def change_role() -> ExtendedAction:
    """The role changes, but not to leader."""
    return extended(election.change_role(), "CANDIDATE-NEW-TERM", "MEMBERS-CANDIDATE")


def win_election() -> ExtendedAction:
    """A candidate becomes leader, and overrules all entries of earlier terms that it lacks."""
    rules = "ELECT-QUORUM", "sole-voter-waits", "synchronous-is-durable"
    action = extended(election.win_election(), *rules)
    is_first = Not(PRE.has_leader(_TERM))

    def is_new(t: Expr) -> Expr:
        return And(is_first, Equal(t, _TERM))

    def overrules(t: Expr, i: Expr) -> Expr:
        return And(is_first, t < _TERM, Not(holds(_LOG, t, i)))

    post = replace(
        action.post,
        election_quorum=lambda t: If(is_new(t), _VOTERS, PRE.election_quorum(t)),
        elected_length=lambda t: If(is_new(t), _LOG.length, PRE.elected_length(t)),
        overruled=lambda t, i: Or(PRE.overruled(t, i), overrules(t, i)),
        overruled_in=lambda t, i: If(PRE.overruled(t, i), PRE.overruled_in(t, i), _TERM),
    )
    elected = SkolemConstants(("Quorum",), action.step.is_elected_by, (_VOTERS,))
    return replace(
        action,
        post=post,
        side_conditions=lambda step: {"candidate": Equal(step.before.role, CANDIDATE)},
        conditions={**action.conditions, "voters": elected.axiom},
        lemmas=_election_lemmas(),
    )


# --- why a winner has what is committed, and is the only one -------------------------------------

_LAST, _LENGTH = _LOG.last_term, _LOG.length
"""The winner's log, as a position."""


def _election_lemmas() -> tuple[Lemma, ...]:
    durable, recorded = PRE.durable(SERVER), PRE.leader_log(_TERM)

    def of_voters(claim: Expr, m: Expr) -> Expr:
        return Implies(is_member(m, _VOTERS), claim)

    def is_leaders(i: Expr) -> Expr:
        return Implies(_LOG.covers(i), Equal(_LOG.at(i), PRE.leader_entry(_LAST, i)))

    def is_earlier(i: Expr) -> Expr:
        return Implies(And(PRE.stands(SERVER), _LOG.covers(i)), entry_term(_LOG.at(i)) < _TERM)

    is_recorded = And(Equal(_LENGTH, recorded.length), _LOG.has_prefix(recorded, _LENGTH))
    return (
        *plain(
            {
                "log-is-position": And(is_position(_LAST, _LENGTH), ForAll(("Int",), is_leaders)),
                "entries-are-earlier": ForAll(("Int",), is_earlier),
                "voters-are-quorum": is_quorum_of(_VOTERS, voters(_LAST, _LENGTH)),
                "own-vote-is-durable": And(
                    Equal(durable.current_term, _TERM), durable.has_vote_for(SERVER)
                ),
                "votes-are-durable": ForAll(
                    ("Node",), lambda m: of_voters(PRE.is_vote_durable(m, _TERM, SERVER), m)
                ),
            }
        ),
        _has_entries_before_last_term,
        _has_counted_entries,
        _no_other_leader,
        *plain({"log-is-recorded": Implies(PRE.has_leader(_TERM), is_recorded)}),
    )


@lemma("Int", "Int")
def _has_entries_before_last_term(term: Expr, index: Expr) -> LemmaProof:
    """A log has every entry of a term before its last one, unless that is overruled."""
    return LemmaProof(
        given=And(expr_of(0) < _LENGTH, term < _LAST, Not(PRE.overruled(term, index))),
        steps={"has-last": PRE.is_created(_LAST, _LENGTH)},
        shows=holds(_LOG, term, index),
    )


@lemma("Int", "Int", by_induction=True)
def _has_counted_entries(index: Expr, term: Expr) -> LemmaProof:
    """Leader Completeness. If the winner lacked a counted entry, take the one of the lowest index.
    The winner has the basis of the log by which it was counted, since that has a lower index. So
    its quorum shares a server with the one that was counted, which would not have voted for it."""
    length, quorum = PRE.counted_length(term, index), PRE.counted_quorum(term, index)
    lacks, shared = Not(holds(_LOG, term, index)), common_member(quorum, _VOTERS)
    theirs, own = basis(term, length), basis(_LAST, _LENGTH)
    change = last_change(term, length)
    return LemmaProof(
        given=And(PRE.stands(SERVER), PRE.is_counted(term, index), term < _TERM),
        steps={
            "was-counted": And(
                Not(PRE.overruled(term, index)),
                index <= length,
                is_position(term, length),
                is_quorum_of(quorum, voters(term, length)),
            ),
            "ends-early": Implies(And(lacks, expr_of(0) < _LENGTH), term >= _LAST),
            "ends-before": Implies(And(lacks, Equal(_LAST, term)), index > _LENGTH),
            "inherited-is-before": PRE.elected_length(term) < index,
            "own-change": Implies(
                And(index <= change, change <= length), PRE.is_created(term, change)
            ),
            "basis-is-before": theirs < index,
            "basis-is-counted": Or(
                Equal(theirs, 0),
                And(PRE.is_counted(term_at(term, theirs), theirs), term_at(term, theirs) <= term),
            ),
            "holds-their-basis": holds_basis(_LAST, _LENGTH, term, length),
            "own-basis-is-counted": _is_counted_before(own, _LAST),
            "they-hold-basis": Implies(lacks, holds_basis(term, length, _LAST, _LENGTH)),
            "intersect": Implies(lacks, intersect(quorum, _VOTERS)),
            "shared-has-matched": Implies(
                lacks, And(PRE.matched(shared, term, index), PRE.voted(shared, _TERM, SERVER))
            ),
        },
        shows=holds(_LOG, term, index),
    )


def _is_counted_before(index: Expr, term: Expr) -> Expr:
    """Whether an index is 0, or that of a counted entry before the end of the winner's log."""
    counted = term_at(_LAST, index)
    is_counted = And(index < _LENGTH, counted <= term, PRE.is_counted(counted, index))
    return Or(Equal(index, 0), is_counted)


@lemma()
def _no_other_leader() -> LemmaProof:
    """Election Safety. An earlier winner of the term has all counted entries, too, so their quorums
    share a server, which has only one vote."""
    elected, electors = PRE.elected_length(_TERM), PRE.election_quorum(_TERM)
    theirs, own = basis(_TERM, elected), basis(_LAST, _LENGTH)
    counted = term_at(_TERM, theirs)
    return LemmaProof(
        given=PRE.has_leader(_TERM),
        steps={
            "was-elected": And(
                is_position(_TERM, elected), is_quorum_of(electors, voters(_TERM, elected))
            ),
            "basis-is-counted": Or(
                Equal(theirs, 0), And(PRE.is_counted(counted, theirs), counted < _TERM)
            ),
            "own-basis-is-counted": _is_counted_before(own, _LAST),
            "hold-bases": Implies(
                CHANGES_MEMBERS,
                And(
                    holds_basis(_LAST, _LENGTH, _TERM, elected),
                    holds_basis(_TERM, elected, _LAST, _LENGTH),
                ),
            ),
            "intersect-if-changing": Implies(CHANGES_MEMBERS, intersect(electors, _VOTERS)),
            "intersect": intersect(electors, _VOTERS),
        },
        shows=And(PRE.was_leader(SERVER, _TERM), Equal(PRE.leader(_TERM), SERVER)),
    )
