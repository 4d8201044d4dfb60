"""The transitions on term, vote and role, in the proof with disks and membership changes.

Each function takes the action of the same name from `spec.proof.actions.election`, and names the
rules that it relies on. It also updates further *ghost variables*, which record history for the
invariants. For example, a new leader *overrules* the earlier entries that it lacks: they can never
be committed. `winner` proves that no committed entry is among them.
"""

from dataclasses import replace

from spec.proof.actions import election
from spec.proof.actions.action import MESSAGE, SERVER, SkolemConstants, updated
from spec.proof.extended.actions.action import ExtendedAction, extended
from spec.proof.extended.actions.winner import VOTERS, election_lemmas
from spec.proof.extended.in_force import AS_OF, SETTLED
from spec.proof.extended.invariants.election import is_candidacy_durable
from spec.proof.extended.state import PRE
from spec.proof.extended.step import ExtendedStep
from spec.proof.extended.vocabulary import holds
from spec.proof.lemma import LemmaProof, lemma, plain
from spec.proof.logic.formulas import And, Equal, Expr, If, Implies, Not, Or, expr_of
from spec.proof.vocabulary import CANDIDATE, FOLLOWER, is_up_to_date, source

_TERM = PRE.current_term(SERVER)
_LOG = PRE.log(SERVER)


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
        election_quorum=lambda t: If(is_new(t), VOTERS, PRE.election_quorum(t)),
        elected_length=lambda t: If(is_new(t), _LOG.length, PRE.elected_length(t)),
        elected_as_of=lambda t: If(is_new(t), AS_OF, PRE.elected_as_of(t)),
        elected_settled=lambda t: If(is_new(t), SETTLED, PRE.elected_settled(t)),
        overruled=lambda t, i: Or(PRE.overruled(t, i), overrules(t, i)),
        overruled_in=lambda t, i: If(PRE.overruled(t, i), PRE.overruled_in(t, i), _TERM),
    )
    elected = SkolemConstants(("Quorum",), action.step.is_elected_by, (VOTERS,))
    return replace(
        action,
        post=post,
        side_conditions=lambda step: {
            "candidate": Equal(step.before.role, CANDIDATE),
            "may-count": step.may_count,
        },
        conditions={**action.conditions, "voters": elected.axiom},
        lemmas=election_lemmas(),
    )
