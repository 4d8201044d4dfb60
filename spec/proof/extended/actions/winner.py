"""The heart of the proof with membership changes: a new leader has all committed entries, and is
the only leader of its term.

With fixed members, both follow because any two majorities intersect. Here, two quorums may belong
to different configurations, and that they intersect must be derived from the rules on changes.
These *lemmas* do so, in small steps that solvers prove in turn, for a candidate ``SERVER`` that
wins in the cluster's state ``PRE``. `election.win_election` uses them.

An entry is *counted* once its own leader has committed it by a quorum, and *overruled* once a later
leader is elected without it. "On append" and "on apply" say when a configuration takes effect.

A *position* is the log of a term's leader up to an index. Its *basis* is the last entry that was
known to be committed when its last change of the voters was appended. For the winner, `AS_OF` is
the index whose voters are in force, `EFFECTIVE` is that index on apply, and `SETTLED` is a counted
entry that covers all that it knows to be committed.
"""

from spec.proof.actions.action import SERVER
from spec.proof.extended.consequences import (
    basis,
    holds_basis,
    is_position,
    last_change,
    term_at,
    voters,
)
from spec.proof.extended.in_force import AS_OF, SETTLED, own_voters
from spec.proof.extended.invariants.members import is_settled
from spec.proof.extended.own_step import EFFECTIVE
from spec.proof.extended.state import PRE
from spec.proof.extended.vocabulary import (
    CHANGES_MEMBERS,
    ON_APPLY,
    are_close,
    holds,
    intersect,
    is_quorum_of,
)
from spec.proof.lemma import Lemma, LemmaProof, lemma, plain
from spec.proof.logic.formulas import (
    And,
    Equal,
    Expr,
    ForAll,
    Implies,
    Min,
    Not,
    Or,
    constant,
    expr_of,
)
from spec.proof.vocabulary import common_member, entry_term, is_member

_TERM = PRE.current_term(SERVER)
_LOG = PRE.log(SERVER)
VOTERS = constant("voters", "Quorum")
"""The quorum that elects it."""
_LAST = _LOG.last_term
_LENGTH = _LOG.length
"""The winner's log, as a position."""


def election_lemmas() -> tuple[Lemma, ...]:
    """The lemmas of the action ``win-election``, in the order of their proofs."""
    durable = PRE.durable(SERVER)
    recorded = PRE.leader_log(_TERM)

    def of_voters(claim: Expr, m: Expr) -> Expr:
        return Implies(is_member(m, VOTERS), claim)

    def is_leaders(i: Expr) -> Expr:
        return Implies(_LOG.covers(i), Equal(_LOG.at(i), PRE.leader_entry(_LAST, i)))

    def is_earlier(i: Expr) -> Expr:
        return Implies(And(PRE.stands(SERVER), _LOG.covers(i)), entry_term(_LOG.at(i)) < _TERM)

    def is_close(i: Expr) -> Expr:
        is_later = And(ON_APPLY, i >= EFFECTIVE, i <= _LENGTH)
        return Implies(is_later, are_close(own_voters(EFFECTIVE), own_voters(i)))

    is_recorded = And(Equal(_LENGTH, recorded.length), _LOG.has_prefix(recorded, _LENGTH))
    return (
        *plain(
            {
                "log-is-position": And(is_position(_LAST, _LENGTH), ForAll(("Int",), is_leaders)),
                "entries-are-earlier": ForAll(("Int",), is_earlier),
                "voters-are-in-log": And(
                    PRE.log_base(SERVER) <= AS_OF,
                    AS_OF <= _LENGTH,
                    is_position(_LAST, AS_OF),
                    Equal(own_voters(AS_OF), voters(_LAST, AS_OF)),
                ),
                "voters-are-quorum": is_quorum_of(VOTERS, own_voters(AS_OF)),
                "voters-stay-close": ForAll(("Int",), is_close),
                "own-vote-is-durable": And(
                    Equal(durable.current_term, _TERM), durable.has_vote_for(SERVER)
                ),
                "votes-are-durable": ForAll(
                    ("Node",), lambda m: of_voters(PRE.is_vote_durable(m, _TERM, SERVER), m)
                ),
            }
        ),
        _has_entries_before_last_term,
        _voters_are_committed,
        _meets_quorum_on_append,
        _meets_quorum_on_apply,
        _has_counted_entries,
        _has_settled_entry,
        _meets_electors_on_apply,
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


_COMMIT_TERM = PRE.commit_term(SERVER)


@lemma()
def _voters_are_committed() -> LemmaProof:
    """On apply, the winner's log is committed up to the voters in force."""
    return LemmaProof(
        given=And(ON_APPLY, expr_of(0) < EFFECTIVE),
        shows=And(
            EFFECTIVE <= SETTLED,
            _COMMIT_TERM <= _TERM,
            Equal(SETTLED, PRE.committed_index(_COMMIT_TERM)),
            PRE.is_counted(_COMMIT_TERM, SETTLED),
            _LOG.has_prefix(PRE.leader_log(_COMMIT_TERM), EFFECTIVE),
        ),
    )


def _is_needed(term: Expr, index: Expr) -> Expr:
    """Whether the winner must have an entry: it was counted in an earlier term."""
    return And(PRE.stands(SERVER), PRE.is_counted(term, index), term < _TERM)


def _first_lacks(term: Expr, index: Expr) -> Expr:
    """Whether an entry is a counted one of the lowest index that the winner lacks."""

    def lacks(t: Expr, i: Expr) -> Expr:
        return And(_is_needed(t, i), Not(holds(_LOG, t, i)))

    has_earlier = ForAll(("Int", "Int"), lambda t, i: Implies(i < index, Not(lacks(t, i))))
    return And(lacks(term, index), has_earlier)


def _was_counted(term: Expr, index: Expr) -> Expr:
    as_of = PRE.counted_as_of(term, index)
    return And(
        Not(PRE.overruled(term, index)),
        is_position(term, as_of),
        is_quorum_of(PRE.counted_quorum(term, index), voters(term, as_of)),
    )


def _shares(term: Expr, index: Expr) -> Expr:
    """Whether the winner and the leader of a term have the same entry at an index, or it is 0."""
    is_held = And(holds(_LOG, term_at(term, index), index), index <= PRE.leader_length(term))
    return Or(Equal(index, 0), is_held)


@lemma("Int", "Int")
def _meets_quorum_on_append(term: Expr, index: Expr) -> LemmaProof:
    """The winner has the basis of the log by which that entry was counted, since the basis has a
    lower index."""
    length = PRE.counted_as_of(term, index)
    theirs = basis(term, length)
    own = basis(_LAST, _LENGTH)
    change = last_change(term, length)
    return LemmaProof(
        given=And(Not(ON_APPLY), _is_needed(term, index)),
        supposing=_first_lacks(term, index),
        steps={
            "was-counted": And(_was_counted(term, index), index <= length),
            "ends-early": Implies(expr_of(0) < _LENGTH, term >= _LAST),
            "ends-before": Implies(Equal(_LAST, term), index > _LENGTH),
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
            "they-hold-basis": holds_basis(term, length, _LAST, _LENGTH),
        },
        shows=intersect(PRE.counted_quorum(term, index), VOTERS),
    )


@lemma("Int", "Int")
def _meets_quorum_on_apply(term: Expr, index: Expr) -> LemmaProof:
    """The winner holds the voters by which that entry was counted, since they were committed with
    a lower index. Its own voters are committed, so they precede the entry in that leader's log."""
    theirs = PRE.counted_as_of(term, index)
    settled = PRE.counted_settled(term, index)
    first = Min(index, EFFECTIVE)
    return LemmaProof(
        given=And(ON_APPLY, _is_needed(term, index)),
        supposing=_first_lacks(term, index),
        steps={
            "was-counted": _was_counted(term, index),
            "theirs-are-settled": And(is_settled(PRE, term, theirs, settled), settled < index),
            "holds-settled": _shares(term, settled),
            "holds-their-voters": _shares(term, theirs),
            "commits-agree": Implies(
                expr_of(0) < first, Equal(term_at(term, first), term_at(_COMMIT_TERM, first))
            ),
            "they-hold-voters": And(index > EFFECTIVE, _shares(term, EFFECTIVE)),
            "are-close": are_close(voters(term, theirs), own_voters(EFFECTIVE)),
        },
        shows=intersect(PRE.counted_quorum(term, index), VOTERS),
    )


@lemma("Int", "Int", by_induction=True)
def _has_counted_entries(index: Expr, term: Expr) -> LemmaProof:
    """Leader Completeness. If the winner lacked a counted entry, take the one of the lowest index.
    Its quorum shares a server with the winner's, which would not have voted for it."""
    quorum = PRE.counted_quorum(term, index)
    lacks = Not(holds(_LOG, term, index))
    shared = common_member(quorum, VOTERS)
    return LemmaProof(
        given=_is_needed(term, index),
        steps={
            "was-counted": _was_counted(term, index),
            "intersect": Implies(lacks, intersect(quorum, VOTERS)),
            "shared-has-matched": Implies(
                lacks, And(PRE.matched(shared, term, index), PRE.voted(shared, _TERM, SERVER))
            ),
        },
        shows=holds(_LOG, term, index),
    )


@lemma()
def _has_settled_entry() -> LemmaProof:
    """The first winner of a term has the entry with which its log was committed."""
    is_held = And(PRE.is_counted(_COMMIT_TERM, SETTLED), holds(_LOG, _COMMIT_TERM, SETTLED))
    return LemmaProof(given=Not(PRE.has_leader(_TERM)), shows=Or(Equal(SETTLED, 0), is_held))


@lemma()
def _meets_electors_on_apply() -> LemmaProof:
    """Each of two winners of a term holds the other's voters, since these are committed."""
    theirs = PRE.elected_as_of(_TERM)
    settled = PRE.elected_settled(_TERM)
    elected = PRE.elected_length(_TERM)
    steps = {
        "theirs-are-settled": And(
            expr_of(0) <= theirs, is_settled(PRE, _TERM, theirs, settled), settled <= elected
        ),
        "holds-settled": _shares(_TERM, settled),
        "holds-their-voters": _shares(_TERM, theirs),
        "they-hold-voters": _shares(_TERM, EFFECTIVE),
        "they-held-voters": elected >= EFFECTIVE,
        "are-close": are_close(voters(_TERM, theirs), own_voters(EFFECTIVE)),
    }
    return LemmaProof(
        given=ON_APPLY,
        supposing=PRE.has_leader(_TERM),
        steps=steps,
        shows=intersect(PRE.election_quorum(_TERM), VOTERS),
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
    elected = PRE.elected_length(_TERM)
    electors = PRE.election_quorum(_TERM)
    theirs = basis(_TERM, elected)
    own = basis(_LAST, _LENGTH)
    counted = term_at(_TERM, theirs)
    return LemmaProof(
        given=PRE.has_leader(_TERM),
        steps={
            "was-elected": And(
                is_position(_TERM, elected),
                Or(ON_APPLY, is_quorum_of(electors, voters(_TERM, elected))),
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
            "intersect-if-changing": Implies(CHANGES_MEMBERS, intersect(electors, VOTERS)),
            "intersect": intersect(electors, VOTERS),
        },
        shows=And(PRE.was_leader(SERVER, _TERM), Equal(PRE.leader(_TERM), SERVER)),
    )
