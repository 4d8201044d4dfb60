"""Computes which mutants a check could expose with the fields and events of an adapter.

The recorded run of each bug is taken on its mutant, and checked with only the properties, rules and
events that the adapter provides. This is an estimate: another run may expose more, and a
search may never find the run.

A *mutant* is raft-ref's own Raft with a planted bug, and an *adapter* runs the user's Raft. A rule
``observes`` some fields, and can be checked only if the adapter provides them all.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace
from functools import cache
from typing import get_args

from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.counterexample import replay
from model_check.raft.check import RaftReplay, Setup
from model_check.raft.monitored import core_steps
from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.catalogue import harmful_mutants
from model_check.raft.runs.stored import recorded_runs
from model_check.stepped.message_rules import core_kinds, kinds_read_by
from model_check.stepped.protocol.declarations import (
    BASIC_EVENTS,
    BASIC_NAMES,
    EVENT_TYPES,
    OptionalName,
)
from model_check.stepped.self_test.checks import SelfTest
from model_check.stepped.setup import JUDGED_AS_RULES, judgeable
from raft_ref.tracing import kind_name
from spec.monitor.run import RuleViolation, rule_violations
from spec.observation.key_value import KEY_VALUE
from spec.properties import ALL_PROPERTIES
from spec.rules import RULES_BY_ID


@dataclass(frozen=True, kw_only=True)
class Visibility:
    """The mutants that stay hidden because of what an adapter does not provide."""

    known: int
    """The number of mutants."""
    invisible: tuple[str, ...]
    """The ids of the mutants whose recorded runs show nothing through this adapter."""
    costs: dict[str, tuple[str, ...]]
    """For each missing field, event, kind of message or size of cluster: the mutants that it alone
    would hide."""


def visibility(provided: Collection[str], features: Collection[str] = ()) -> Visibility:
    """Return which mutants of these ``features`` are hidden from an adapter that has only the
    ``provided`` fields and events."""
    bugs = harmful_mutants(features)
    if KEY_VALUE in provided:  # its state machine is checked by its contents
        provided = {*provided, "applied"}
    lacking = BASIC_NAMES.union(get_args(OptionalName)).difference(provided)
    return Visibility(
        known=len(bugs),
        invisible=_invisible(bugs, lacking | (EVENT_TYPES.keys() - provided)),
        costs={name: _invisible(bugs, frozenset({name})) for name in sorted(lacking)},
    )


def visibility_after(tested: SelfTest) -> Visibility | None:
    """Like `visibility`, but also hide the mutants that need a kind of message that the ``tested``
    adapter never sent, or more servers than it supports. None if the self-test has failed."""
    if tested.init is None or tested.failure:
        return None
    declared = visibility(tested.init.provided, tested.init.features)
    sent = core_kinds(tested.kinds)
    costs = {**declared.costs}
    invisible = []
    for bug in harmful_mutants(tested.init.features):
        lacks = [f"the message {kind}" for kind in _unsent_kinds(bug, sent)]
        if tested.lacks_five and MUTANTS[bug].bounds.servers > tested.adapter.servers:
            lacks.append("a larger cluster")
        for lack in lacks:
            costs[lack] = (*costs.get(lack, ()), bug)
        if lacks or bug in declared.invisible:
            invisible.append(bug)
    return replace(declared, invisible=tuple(invisible), costs=costs)


def _unsent_kinds(bug: str, sent: frozenset[str]) -> list[str]:
    """The kinds that were not ``sent``, but that the run of ``bug`` delivers or its rule reads."""
    run = recorded_runs().get(bug, ())
    rule = MUTANTS[bug].breaks
    needed = {kind_name(type(action.message)) for action in run if isinstance(action, Deliver)}
    if rule and sent.isdisjoint(read := kinds_read_by(rule)):
        needed.update(read[:1])
    return sorted(needed - sent)


def _invisible(bugs: Collection[str], lacking: frozenset[str]) -> tuple[str, ...]:
    return tuple(bug for bug in bugs if not _is_visible(bug, lacking))


def _is_visible(bug: str, lacking: frozenset[str]) -> bool:
    bounds = MUTANTS[bug].bounds
    needs = {
        "compact": bounds.snapshots,
        "read": bounds.reads != "none",
        "lease_expired": bounds.reads == "lease",
        "change": bounds.membership != "none",
    }
    if any(needs.get(name) for name in lacking):
        return False
    if MUTANTS[bug].is_of_disk:  # recorded runs have no writes: go by the rule that it breaks
        return lacking.isdisjoint(
            {"disk", *BASIC_EVENTS, *RULES_BY_ID[MUTANTS[bug].breaks or ""].observes}
        )
    unsupported = tuple(kind for name, kind in EVENT_TYPES.items() if name in lacking)
    is_possible = [
        not (isinstance(action, Occur) and isinstance(action.event, unsupported))
        for action in recorded_runs()[bug]
    ]
    rule = RULES_BY_ID.get(MUTANTS[bug].breaks or "")
    if rule is not None and all(is_possible) and lacking.isdisjoint(rule.observes):
        return True  # the run breaks that rule, and taking all runs costs a second
    # Otherwise the bug shows by any visible breach before the first unsupported event, or by a
    # visible property at the end of the run.
    run, breaches = _checked_run(bug)
    if any(
        all(is_possible[: breach.action]) and not breach.rule.observes & lacking
        for breach in breaches
    ):
        return True
    judged, _ = judgeable(ALL_PROPERTIES, lacking | {"last_applied"})
    names = {prop.name for prop in judged} - JUDGED_AS_RULES
    return all(is_possible) and run.violation is not None and run.violation.property in names


@cache
def _checked_run(bug: str) -> tuple[RaftReplay, tuple[RuleViolation, ...]]:
    mutant = MUTANTS[bug]
    setup = Setup(bounds=mutant.bounds, properties=mutant.violable, mutant=bug)
    run = replay(setup.system(), recorded_runs()[bug])
    return run, tuple(rule_violations(run.initial, core_steps(run.moments), mutant.bounds.checker))
