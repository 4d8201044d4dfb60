"""The transitions in which a server commits, makes a message or confirms a read, in the extended
proof.

Each builds on an action of `spec.proof.actions`, for ``SERVER`` in the cluster's state ``PRE``,
with *lemmas*: small claims that solvers prove first, and then use. An entry is *counted* once its
own leader has committed it by a quorum, and *overruled* once a later leader is elected without it.
The hard part is to show that no overruled entry is counted.

A server has *secured* an entry if it has matched it and holds it on disk. It *backs* the entry if
it has secured it, or if the entry was overruled without its vote. No log has an entry at
`NO_INDEX`, so that is overruled as soon as any later leader is elected.
"""

from dataclasses import replace

from spec.proof.actions import output, read
from spec.proof.actions.action import READ, SERVER
from spec.proof.extended.actions.action import ExtendedAction, extended
from spec.proof.extended.in_force import AS_OF, SETTLED, leader_has_voters
from spec.proof.extended.invariants.disk import backs
from spec.proof.extended.invariants.read import NO_INDEX
from spec.proof.extended.own_step import UNCHANGED
from spec.proof.extended.state import PRE
from spec.proof.extended.step import ExtendedStep
from spec.proof.extended.vocabulary import ON_APPLY, holds, intersect, is_quorum_of
from spec.proof.lemma import Lemma, LemmaProof, lemma, plain
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, If, Implies, Not, expr_of
from spec.proof.state import StateSymbol
from spec.proof.vocabulary import common_member, is_member

_TERM = PRE.current_term(SERVER)
_LOG = PRE.log(SERVER)
_VOTERS = PRE.leader_voters(_TERM, AS_OF)
"""The voters in force, if the server leads."""
_HAS_VOTERS = leader_has_voters.proof().shows


def discarded_is_committed() -> tuple[Lemma, ...]:
    """The lemma that an entry of the current term is discarded only once it is counted."""

    def is_committed(i: Expr) -> Expr:
        is_discarded = And(i <= PRE.log_base(SERVER), holds(_LOG, _TERM, i))
        return Implies(is_discarded, i <= PRE.committed_index(_TERM))

    return plain({"discarded-is-committed": ForAll(("Int",), is_committed)})


def disk_has_discarded() -> tuple[Lemma, ...]:
    """The lemma that the entries which the disk has discarded are those of the server."""
    log = PRE.durable(SERVER).log
    has_them = And(log.base <= log.length, _LOG.has_prefix(log.whole, log.base))
    has_base = log.whole.has_term(log.base, log.base_term)
    return plain({"disk-has-discarded": And(has_them, has_base)})


def commit() -> ExtendedAction:
    """The commit index changes. A leader records how it has counted each entry."""
    rules = "COMMIT-QUORUM", "COMMIT-CURRENT-TERM", "COMMIT-CONFIRMED", "COMMIT-CLAIMED"
    action = extended(output.commit(), *rules, "COMMIT-MONOTONIC", "synchronous-is-durable")
    step = action.step
    replicas = output.counted_replicas(action.step)
    replicated, quorum = replicas.constants

    def is_new(t: Expr, i: Expr) -> Expr:
        return And(Equal(t, _TERM), step.commits_as_leader, PRE.committed_index(t) < i)

    has_counted = And(
        replicas.condition(replicated, quorum),
        is_quorum_of(quorum, _VOTERS),
        PRE.is_created(_TERM, replicated),
        Equal(_LOG.length, PRE.leader_length(_TERM)),
    )
    return replace(
        action.requiring("may-count", lambda it: Implies(it.commits_as_leader, it.may_count)),
        post=replace(
            action.post,
            counted_as_of=lambda t, i: If(is_new(t, i), AS_OF, PRE.counted_as_of(t, i)),
            counted_settled=lambda t, i: If(is_new(t, i), SETTLED, PRE.counted_settled(t, i)),
            counted_quorum=lambda t, i: If(is_new(t, i), quorum, PRE.counted_quorum(t, i)),
        ),
        conditions={"replicas": replicas.axiom},
        lemmas=(
            *action.lemmas,
            *discarded_is_committed(),
            *disk_has_discarded(),
            *plain({"has-voters": Implies(step.commits_as_leader, _HAS_VOTERS)}),
            *plain({"has-counted": Implies(step.commits_as_leader, has_counted)}),
            _counts_secured_entries(step, replicated, quorum),
        ),
    )


def _counts_secured_entries(step: ExtendedStep, replicated: Expr, quorum: Expr) -> Lemma:
    @lemma("Int")
    def counts_secured_entries(index: Expr) -> LemmaProof:
        """An entry that a quorum backs is not overruled, so all of these servers have it."""
        electors = PRE.election_quorum(PRE.overruled_in(_TERM, index))
        is_overruled = PRE.overruled(_TERM, index)

        def of_counted(claim: Expr, m: Expr) -> Expr:
            return Implies(is_member(m, quorum), claim)

        is_written = holds(PRE.durable(SERVER).log.whole, _TERM, index)
        is_acknowledged = replicated <= PRE.acknowledged_index(SERVER, SERVER)
        return LemmaProof(
            given=And(
                step.commits_as_leader,
                PRE.is_created(_TERM, index),
                PRE.committed_index(_TERM) < index,
                index <= replicated,
            ),
            steps={
                "has-entry": And(holds(_LOG, _TERM, index), PRE.matched(SERVER, _TERM, index)),
                "is-not-discarded": PRE.log_base(SERVER) < index,
                "has-written": Implies(Not(is_acknowledged), of_counted(is_written, SERVER)),
                "all-back": ForAll(("Node",), lambda m: of_counted(backs(PRE, m, _TERM, index), m)),
                "intersect": Implies(is_overruled, intersect(quorum, electors)),
            },
            shows=And(
                Not(is_overruled),
                Implies(ON_APPLY, index > SETTLED),
                ForAll(("Node",), lambda m: of_counted(PRE.is_secured(m, _TERM, index), m)),
            ),
        )

    return counts_secured_entries


def send() -> ExtendedAction:
    """One message is made. It waits until it is released, with the state in which it was made."""
    action = extended(
        output.send(),
        "VOTE-TRUTHFUL",
        "VOTE-GRANT-TERM",
        "VOTE-REQUEST-TRUTHFUL",
        "APPEND-LEADER",
        "APPEND-TRUTHFUL",
        "APPEND-COMMIT",
        "ACK-TERM",
        "ACK-CONFIRMED",
        "MESSAGE-WELL-FORMED",
        "SNAPSHOT-TRUTHFUL",
        "READ-ROUND",
    )
    message = action.step.output.message

    def made(name: str) -> StateSymbol:
        own = getattr(PRE, name)
        old = getattr(PRE, f"made_{name}")
        return lambda m, *index: If(Equal(m, message), own(SERVER, *index), old(m, *index))

    names = ("current_term", "has_voted", "voted_for")
    of_log = ("log_entry", "log_length", "log_base", "log_base_term")
    post = replace(action.post, **{f"made_{name}": made(name) for name in (*names, *of_log)})
    return replace(
        action,
        does="makes a message",
        post=post,
        lemmas=discarded_is_committed(),
        read_lemmas=(_voters_have_moved_on,),
    )


@lemma("Node", "Int", "Int")
def _voters_have_moved_on(node: Expr, read: Expr, term: Expr) -> LemmaProof:
    """A server that elected a later leader than that of a term is no longer in that term."""
    is_open = And(PRE.read_is_pending(node, read), Not(PRE.read_is_confirmed(node, read)))
    return LemmaProof(
        given=And(
            is_open,
            expr_of(0) < PRE.required_index(node, read),
            term < PRE.required_term(node, read),
            PRE.has_overruled(SERVER, term, NO_INDEX),
        ),
        steps={"is-overruled": PRE.overruled(term, NO_INDEX)},
        shows=term < _TERM,
    )


def check_read() -> ExtendedAction:
    """The server leads while a read is unconfirmed, and counts the answers of its members."""
    basic = read.check_read(UNCHANGED.is_quorum)
    action = extended(basic)
    confirmers = basic.skolem_constants["confirmers"]
    (quorum,) = confirmers.constants
    electors = PRE.election_quorum(PRE.overruled_in(_TERM, NO_INDEX))
    shared = common_member(quorum, electors)

    @lemma()
    def deposed_leader_is_not_confirmed() -> LemmaProof:
        """A server of its quorum has elected a later leader before the read began."""
        return LemmaProof(
            given=And(
                expr_of(0) < PRE.required_index(SERVER, READ),
                PRE.required_term(SERVER, READ) > _TERM,
                is_quorum_of(quorum, _VOTERS),
            ),
            steps={
                "is-overruled": And(PRE.has_leader(_TERM), PRE.overruled(_TERM, NO_INDEX)),
                "intersect": intersect(quorum, electors),
                "has-moved-on": PRE.current_term(shared) > _TERM,
                "is-silent": PRE.acknowledged_round(SERVER, shared) <= PRE.read_round(SERVER, READ),
            },
            shows=Not(confirmers.condition(quorum)),
        )

    has_voters = plain({"has-voters": _HAS_VOTERS})
    lemmas = (*has_voters, deposed_leader_is_not_confirmed, *action.read_lemmas)
    # Every leader satisfies this: see `spec.proof.extended.step_lemmas.leaders_may_count`.
    conditions = {**action.conditions, "may-count": UNCHANGED.may_count}
    return replace(action, conditions=conditions, read_lemmas=lemmas)
