"""Finite models of three servers, found by z3: why a proof fails, and that actions are possible.

If an invariant or a rule is left out, and an obligation is no longer proved, a *counterexample to
induction* shows why: a state in which all hypotheses hold, and an action after which the goal does
not (`find_counterexample`). The state need not be reachable. For a run from the initial state, see
``raft-ref rules necessary``.

From contradictory hypotheses, everything would be proved. So for each action, there must be a model
in which all invariants hold and the action is taken (`is_possible`).
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import product
from time import monotonic
from typing import get_args

from model_check.proof.replay import action_named
from model_check.proof.solvers import model
from raft_ref import RoleName
from spec.proof.actions.action import SERVER, ProofAction
from spec.proof.finite_domains import FiniteDomains
from spec.proof.induction import Obligation
from spec.proof.invariants import INVARIANTS
from spec.proof.logic.formulas import Expr, Not, expr_of
from spec.proof.obligations import Theory
from spec.proof.state import PRE
from spec.proof.step import ANY_STEP, SymbolicServer
from spec.proof.vocabulary import ASSUMPTIONS, entry_term

DOMAINS = (
    FiniteDomains(1, 1, 1),
    FiniteDomains(2, 1, 1),
    FiniteDomains(2, 2, 2),
    FiniteDomains(2, 1, 1, min_number=-1),
    FiniteDomains(3, 2, 2),
    FiniteDomains(3, 3, 4),
)
"""Searched in this order. (The first has no leaders: their role is the number 2.)"""

_ROLES = {str(number): name for number, name in enumerate(get_args(RoleName))}


@dataclass(frozen=True, slots=True)
class CounterexampleToInduction:
    """A model in which the hypotheses of an obligation hold, and its goal does not."""

    obligation: Obligation
    domains: FiniteDomains
    values: Mapping[str, str]
    """By the names of `_shown`."""

    @property
    def lines(self) -> Iterator[str]:
        """A description: what happens, and each server before and after it."""
        yield f"{self._title}:"
        for number in range(len(_servers(self.obligation, self.domains)["before"])):
            before, after = (self._server(moment, number) for moment in ("before", "after"))
            is_changed = after is not None and after != before
            name = _name(self.values["acts"]) if self._is_of_step else f"S{number + 1}"
            yield f"  {name}  {before}" + (f"  ->  {after}" if is_changed else "")

    @property
    def _is_of_step(self) -> bool:
        return self.obligation.kind == "decomposition"

    @property
    def _title(self) -> str:
        about, action = self.obligation.about, self.obligation.action
        if not action:
            return f"All invariants hold, but {about} does not"
        if self._is_of_step:
            return f"The action '{action}' breaks {about}, in a step that obeys all other rules"
        does = f"{_name(self.values['acts'])} {action_named(action).does}"
        return f"{does}; then {about} does not hold"

    def _server(self, moment: str, number: int) -> str | None:
        def value(part: str) -> str:
            return self.values[f"{moment}_{number}_{part}"]

        if f"{moment}_{number}_current_term" not in self.values:
            return None
        base, last = max(int(value("base")), 0), int(value("length"))
        snapshot = f"snapshot up to index {base} of term {value('base_term')}, " if base else ""
        terms = " ".join(value(f"entry_{index}") for index in range(base + 1, last + 1))
        has_voted = value("has_voted") == "True"
        vote = f"voted for {_name(value('voted_for'))}" if has_voted else "has not voted"
        return (
            f"{_ROLES.get(value('role'), value('role'))} in term {value('current_term')}, {vote}, "
            f"{snapshot}entries of terms [{terms}], commit index {value('commit_index')}"
        )


def counterexample(
    obligation: Obligation, domains: FiniteDomains, milliseconds: int = 10_000
) -> CounterexampleToInduction | None:
    """A counterexample to an obligation over these domains, if one is found."""
    formulas = [*obligation.hypotheses.values(), Not(obligation.goal)]
    shown = _shown(obligation, domains)
    values = model(domains.script(formulas, shown), milliseconds)
    if values is None:
        return None
    nodes = {values.get(f"Node_{number}", ""): f"Node_{number}" for number in range(1, 4)}
    named = {name: nodes.get(values[name], values[name]) for name in shown}
    return CounterexampleToInduction(obligation, domains, named)


def find_counterexample(
    theory: Theory, unknown: Collection[str], seconds: float = 60
) -> CounterexampleToInduction | None:
    """A counterexample that explains why obligations of these names are not proved, in the smallest
    domains; None if none is found in time."""
    deadline = monotonic() + seconds
    for domains, obligation in product(DOMAINS, list(_candidates(theory, unknown))):
        left = deadline - monotonic()
        if left <= 0:
            return None
        found = counterexample(obligation, domains, min(2_000, math.ceil(1000 * left)))
        if found is not None:
            return found
    return None


def _candidates(theory: Theory, unknown: Collection[str]) -> Iterator[Obligation]:
    """The obligations that may have a counterexample, the most instructive first.

    An invariant that is not preserved says more than a lemma that does not follow. So where a lemma
    is not proved, those of its action are not assumed, and invariants are tried without them. A
    step that cannot be decomposed says least."""
    lost = [each for each in theory.obligations() if each.name in unknown]
    yield from (each for each in lost if each.kind in ("initiation", "consecution"))
    actions = frozenset(each.action for each in lost if each.kind == "lemma" and each.action)
    for each in replace(theory, without_lemmas=actions).obligations() if actions else ():
        if each.kind == "consecution" and each.action in actions:
            yield each
    yield from (each for each in lost if each.kind in ("lemma", "property", "decomposition"))


def is_possible(action: ProofAction, milliseconds: int = 60_000) -> bool:
    """Whether a model is found in which all invariants hold and a server takes an action."""
    invariants = [each.formula(PRE) for each in INVARIANTS]
    formulas = [*ASSUMPTIONS.values(), *invariants, *action.hypotheses().values()]
    return any(model(each.script(formulas, {}), milliseconds) is not None for each in DOMAINS)


def _servers(
    obligation: Obligation, domains: FiniteDomains
) -> Mapping[str, tuple[SymbolicServer, ...]]:
    """The servers that are shown: before, and after an action if one is taken."""
    if obligation.kind == "decomposition":
        return {"before": (ANY_STEP.before,), "after": (ANY_STEP.after,)}
    nodes = domains.values("Node")
    before = {"before": tuple(map(PRE.server, nodes))}
    if not obligation.action:
        return before
    return {**before, "after": tuple(map(action_named(obligation.action).post.server, nodes))}


def _shown(obligation: Obligation, domains: FiniteDomains) -> dict[str, Expr]:
    """The expressions whose values are shown, by name."""
    shown = {"acts": ANY_STEP.server if obligation.kind == "decomposition" else SERVER}
    for moment, servers in _servers(obligation, domains).items():
        for number, server in enumerate(servers):
            prefix = f"{moment}_{number}"
            for part in ("current_term", "has_voted", "voted_for", "role", "commit_index"):
                shown[f"{prefix}_{part}"] = getattr(server, part)
            shown[f"{prefix}_length"] = server.log.length
            shown[f"{prefix}_base"] = server.log.base
            shown[f"{prefix}_base_term"] = server.log.base_term
            for index in range(1, domains.max_number + 1):
                shown[f"{prefix}_entry_{index}"] = entry_term(server.log.at(expr_of(index)))
    return shown


def _name(node: str) -> str:
    return f"S{node.rpartition('_')[2]}"
