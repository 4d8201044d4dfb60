"""Lemmas on the voters by which a Raft server counts, for the proof with membership changes.

These are the voters *in force* at `SERVER`, an arbitrary server. A configuration takes effect
either when it is appended or when it is applied. Two sets of voters are *adjacent* if one legal
change leads from one to the other, so that their quorums intersect.

On append, they are the last ones in its log. On apply, they are committed, and at most one change
behind its log (`ExtendedStep.may_count`). So if that log holds the voters in force at another
server, and these are no earlier, the two are equal or adjacent. No entry of the leader's own term
is needed, since uncommitted voters never count.
"""

from spec.proof.actions.action import SERVER
from spec.proof.extended.consequences import (
    OF_POSITIONS,
    are_quorums,
    defines_last_change,
    has_basis,
    holds_basis,
    is_position,
    last_change,
    term_at,
    voters,
)
from spec.proof.extended.invariants.members import is_settled, stay_close
from spec.proof.extended.own_step import EFFECTIVE, UNCHANGED
from spec.proof.extended.state import PRE
from spec.proof.extended.vocabulary import ON_APPLY, are_close, intersect, is_quorum_of, voters_of
from spec.proof.lemma import Lemma, LemmaProof, lemma
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, If, Implies, Not, Or, expr_of
from spec.proof.vocabulary import LEADER

_TERM = PRE.current_term(SERVER)
_LOG = PRE.log(SERVER)

AS_OF = UNCHANGED.index_in_force
"""The index as of which the voters are in force."""
SETTLED = If(expr_of(0) < PRE.known_index(SERVER), PRE.committed_index(PRE.commit_term(SERVER)), 0)
"""The last entry of the term in which the server knows its log to be committed."""
_COUNTS_AS_LEADER = And(Equal(PRE.role(SERVER), LEADER), UNCHANGED.may_count)


def own_voters(index: Expr) -> Expr:
    """The voters as of an index of the server's whole log."""
    return voters_of(PRE.members_in(_LOG, index))


@lemma("Int")
def later_voters_are_close(index: Expr) -> LemmaProof:
    """On apply, all later voters in the log are equal or adjacent to those in force."""
    term = _LOG.last_term
    change = last_change(term, index)
    is_later = change > EFFECTIVE

    def are_leaders(i: Expr) -> Expr:
        is_held = And(PRE.log_base(SERVER) <= i, i <= _LOG.length)
        own = UNCHANGED.voters_at(i), own_voters(i)
        return Implies(is_held, And(*(Equal(each, voters(term, i)) for each in own)))

    def changes_at(i: Expr) -> Expr:
        return Implies(And(is_later, i > EFFECTIVE), UNCHANGED.changes_voters(i))

    earlier = last_change(term, change - 1)
    return LemmaProof(
        given=And(ON_APPLY, UNCHANGED.may_count, index >= EFFECTIVE, index <= _LOG.length),
        steps={
            "is-position": And(expr_of(0) <= PRE.log_base(SERVER), is_position(term, index)),
            "are-leaders": ForAll(("Int",), are_leaders),
            "is-last-change": defines_last_change(term, index),
            "is-earlier-change": defines_last_change(term, change - 1),
            "are-changes": And(changes_at(change), changes_at(earlier)),
            "is-only-change": Implies(is_later, earlier <= EFFECTIVE),
            "has-basis": has_basis(term, index),
            "is-adjacent": Implies(
                is_later, are_close(voters(term, change - 1), voters(term, index))
            ),
            "are-close": are_close(voters(term, EFFECTIVE), voters(term, index)),
        },
        shows=are_close(own_voters(EFFECTIVE), own_voters(index)),
    )


@lemma()
def leader_has_voters() -> LemmaProof:
    """A leader counts by the voters of the log that is recorded for its term."""
    log = PRE.leader_log(_TERM)
    is_recorded = And(PRE.has_leader(_TERM), Equal(_LOG.length, log.length))
    are_recent = And(
        is_settled(PRE, _TERM, EFFECTIVE, SETTLED), stay_close(PRE, _TERM, EFFECTIVE, log.length)
    )
    return LemmaProof(
        given=_COUNTS_AS_LEADER,
        steps={
            "is-recorded": And(is_recorded, _LOG.has_prefix(log, log.length)),
            "is-in-log": And(
                expr_of(0) <= PRE.log_base(SERVER),
                PRE.log_base(SERVER) <= AS_OF,
                _LOG.length >= AS_OF,
            ),
            "is-settled": is_settled(PRE, _TERM, PRE.known_index(SERVER), SETTLED),
        },
        shows=And(
            is_recorded,
            is_position(_TERM, AS_OF),
            Equal(UNCHANGED.voters_at(AS_OF), voters(_TERM, AS_OF)),
            Implies(ON_APPLY, are_recent),
        ),
    )


@lemma("Int", "Quorum")
def overruling_quorums_meet_leader(index: Expr, quorum: Expr) -> LemmaProof:
    """Every quorum of a leader's voters has a server that elected the first leader to overrule an
    entry of its term. So that entry will never be counted."""
    later = PRE.overruled_in(_TERM, index)
    elected = PRE.elected_length(later)
    electors = PRE.election_quorum(later)
    theirs = PRE.elected_as_of(later)
    settled = PRE.elected_settled(later)
    length = PRE.leader_length(_TERM)

    def share(last: Expr, *ends: Expr) -> Expr:
        is_same = Implies(expr_of(0) < last, Equal(term_at(later, last), term_at(_TERM, last)))
        return Implies(ON_APPLY, And(is_same, *(last <= each for each in ends)))

    return LemmaProof(
        given=And(
            _COUNTS_AS_LEADER,
            PRE.overruled(_TERM, index),
            is_quorum_of(quorum, voters(_TERM, AS_OF)),
        ),
        steps={
            "has-voters": leader_has_voters.proof().shows,
            "is-later": And(
                PRE.has_leader(later),
                later > _TERM,
                is_position(later, elected),
                Or(Equal(elected, 0), term_at(later, elected) <= _TERM),
            ),
            "are-quorums": And(
                are_quorums(_TERM, AS_OF, quorum, later, theirs, electors),
                Or(ON_APPLY, Equal(theirs, elected)),
            ),
            "later-holds-basis": holds_basis(later, elected, _TERM, length),
            "earlier-holds-basis": holds_basis(_TERM, length, later, elected),
            "intersect-on-append": Implies(Not(ON_APPLY), intersect(quorum, electors)),
            "theirs-are-settled": Implies(
                ON_APPLY, And(is_settled(PRE, later, theirs, settled), settled <= elected)
            ),
            "later-holds-settled": share(SETTLED, elected),
            "earlier-holds-settled": share(settled, length),
            "later-holds-voters": share(EFFECTIVE),
            "earlier-holds-voters": share(theirs),
            "are-close": Implies(
                ON_APPLY, are_close(voters(_TERM, EFFECTIVE), voters(later, theirs))
            ),
        },
        shows=intersect(quorum, electors),
    )


EXTENDED_CONSEQUENCES: tuple[Lemma, ...] = (
    *OF_POSITIONS,
    later_voters_are_close,
    leader_has_voters,
    overruling_quorums_meet_leader,
)
"""Each is proved from the invariants and the consequences before it."""
