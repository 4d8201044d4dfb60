"""Finite models of three servers, found by z3: why a proof fails, and that actions are possible.

If an invariant or a rule is left out, and an obligation is no longer proved, a *counterexample to
induction* shows why: a state in which all hypotheses hold, and an action after which the goal does
not (`find_counterexample`). The state need not be reachable.

From contradictory hypotheses, everything would be proved. So for each action, there must be a model
in which all invariants hold and the action is taken (`is_possible`).
"""

import math
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import product
from time import monotonic

from model_check.proof.prove import unsat_core
from model_check.proof.solvers import Z3Model, model
from spec.proof.actions.action import EVENT, SERVER, ProofAction
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.extended.vocabulary import CHANGES_MEMBERS, HAS_ASYNCHRONOUS_DISKS, ON_APPLY
from spec.proof.finite_domains import FiniteDomains
from spec.proof.induction import Obligation
from spec.proof.invariants import INVARIANTS
from spec.proof.logic.formulas import And, Equal, Expr, Implies, Not, is_number, subexpressions
from spec.proof.obligations import Theory
from spec.proof.state import PRE
from spec.proof.step import ANY_STEP
from spec.proof.vocabulary import (
    ASSUMPTIONS,
    FOLLOWER,
    LEADER,
    destination,
    entry_term,
    message_term,
    source,
)

type AnyTheory = Theory | ExtendedTheory

DOMAINS = (
    FiniteDomains(max_number=1, entries=1, messages=1),
    FiniteDomains(max_number=2, entries=1, messages=1),
    FiniteDomains(max_number=2, entries=2, messages=1),
    FiniteDomains(max_number=2, entries=2, messages=2),
    FiniteDomains(max_number=2, entries=1, messages=1, min_number=-1),
    FiniteDomains(max_number=3, entries=2, messages=2),
    FiniteDomains(max_number=3, entries=3, messages=4),
)
"""The bounds of models, searched in this order. Terms, indexes and roles are all numbers, so the
first has no leaders: their role is 2."""
_KINDS = ("initiation", "consecution", "property", "lemma", "decomposition")
"""The kinds of obligations, the one whose counterexamples explain most first."""


@dataclass(frozen=True, slots=True)
class CounterexampleToInduction:
    """A model in which the hypotheses of an obligation hold, and its goal does not."""

    obligation: Obligation
    domains: FiniteDomains
    model: Z3Model


def counterexample(
    obligation: Obligation, domains: FiniteDomains, milliseconds: int = 10_000
) -> CounterexampleToInduction | None:
    """A counterexample to an obligation over these domains, if one is found."""
    formulas = [*obligation.hypotheses.values(), Not(obligation.goal)]
    found = model(domains.script(formulas, {}), milliseconds)
    return None if found is None else CounterexampleToInduction(obligation, domains, found)


def made_small(found: CounterexampleToInduction, theory: AnyTheory) -> CounterexampleToInduction:
    """A counterexample to the same claim with as few terms, votes and entries as z3 finds.

    It may break another part of the same invariant, and use the number 2 although 1 suffices: that
    avoids oddities which the invariants allow, such as an entry of term 0."""
    own = found.obligation
    goal = found.obligation.goal
    if own.kind == "consecution":
        claim = own.kind, own.action, own.about
        goal = And(
            *(it.goal for it in theory.obligations() if (it.kind, it.action, it.about) == claim)
        )
    roomy = replace(found.domains, max_number=max(found.domains.max_number, 2))
    for domains, broken in ((roomy, goal), (found.domains, own.goal)):
        wishes = {
            f"wish{at}": it for at, it in enumerate(_wishes(replace(own, goal=broken), domains))
        }
        if small := model(domains.script([*own.hypotheses.values(), Not(broken)], wishes), 8_000):
            small.prefer([*wishes])
            return CounterexampleToInduction(own, domains, small)
    return found


def _wishes(obligation: Obligation, domains: FiniteDomains) -> Iterator[Expr]:
    """Formulas that make a counterexample easy to read, the most important first."""
    nodes = domains.values("Node")
    of_step = is_of_step(obligation)
    servers = [ANY_STEP.before, ANY_STEP.after] if of_step else [*map(PRE.server, nodes)]
    event, acting = (ANY_STEP.event, ANY_STEP.server) if of_step else (EVENT, SERVER)
    yield from (entry_term(each) > 0 for each in domains.values("Entry"))
    yield from (Not(Equal(source(it), destination(it))) for it in domains.values("Message"))
    yield from (message_term(each) > 0 for each in domains.values("Message"))
    for it, node in zip(servers, [acting] * 2 if of_step else nodes, strict=True):
        yield And(it.role >= FOLLOWER, it.role <= LEADER, it.commit_index <= it.log.length)
        yield Implies(it.has_voted, it.current_term > 0)
        yield Implies(it.role > FOLLOWER, it.has_vote_for(node))
    yield from map(Not, (ON_APPLY, CHANGES_MEMBERS, HAS_ASYNCHRONOUS_DISKS))
    yield from (Equal(acting, nodes[0]), Not(event.is_restart), Not(event.is_receipt))
    numbers = []
    for it in reversed(servers):
        numbers += [it.log.base, it.current_term, it.role, it.log.length, it.commit_index]
    leaves = (it for it in subexpressions(obligation.goal) if it.sort == "Int" and not it.arguments)
    for number in dict.fromkeys([*numbers, *(it for it in leaves if not is_number(it))]):
        yield from (And(number >= 0, number <= most) for most in range(domains.max_number))
    yield from (Not(event.is_timeout), *(Not(it.has_voted) for it in servers))


def is_of_step(obligation: Obligation) -> bool:
    """Whether an obligation is about a whole step of one server, and not about the cluster."""
    return obligation.kind == "decomposition" or "single-event" in obligation.hypotheses


def has_lost_hypothesis(obligation: Obligation) -> bool:
    """Whether the stored proof of an obligation needs a hypothesis that is left out."""
    return any(name not in obligation.hypotheses for name in unsat_core(obligation))


def find_counterexample(
    theory: AnyTheory,
    unknown: Collection[str],
    seconds: float = 60,
    properties: Collection[str] | None = None,
) -> CounterexampleToInduction | None:
    """A counterexample that explains why obligations of these names are not proved, in the smallest
    domains; None if none is found in time.

    An invariant that is not preserved says more than a lemma that does not follow. So if a lemma of
    an action is refuted, the invariants that need it are tried without it."""
    deadline = monotonic() + seconds
    induction = theory.induction()

    def first(
        tries: Iterable[tuple[FiniteDomains, Obligation]],
    ) -> CounterexampleToInduction | None:
        for domains, obligation in tries:
            if (left := deadline - monotonic()) <= 0:
                break
            if found := counterexample(obligation, domains, min(6_000, math.ceil(1000 * left))):
                return found
        return None

    lost = [each for each in induction.obligations(properties) if each.name in unknown]
    found = first(product(DOMAINS, sorted(lost, key=lambda each: _KINDS.index(each.kind))))
    if not found or found.obligation.kind != "lemma" or not (action := found.obligation.action):
        return found
    # The lemmas may have brought in invariants of higher layers, which must still hold.
    kept = {each.name: induction.known[each.name] for each in induction.invariants}
    unaided = (
        replace(each, hypotheses=kept | each.hypotheses)
        for each in replace(induction, without_lemmas=frozenset({action})).obligations(properties)
        if (each.kind, each.action) == ("consecution", action) and has_lost_hypothesis(each)
    )
    return first(product([max(found.domains, DOMAINS[2], key=DOMAINS.index)], unaided)) or found


def is_possible(action: ProofAction, milliseconds: int = 60_000) -> bool:
    """Whether a model is found in which all invariants hold and a server takes an action."""
    invariants = [each.formula(PRE) for each in INVARIANTS]
    formulas = [*ASSUMPTIONS.values(), *invariants, *action.hypotheses().values()]
    return any(model(each.script(formulas, {}), milliseconds) is not None for each in DOMAINS)
