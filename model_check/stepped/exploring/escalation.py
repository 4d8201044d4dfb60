"""Searches for the harm that a broken rule can do in the Raft under test.

A finding may show only that a server breaks a rule, such as by voting twice. A run that ends with
two leaders is more convincing, but is often beyond the bounds of the first search. So `exploration`
and played runs call `escalation`, which looks for one by `model_check.simulator.consequences`.
"""

from contextlib import closing

from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.simulator.consequences.guides import ClusterShape, guide_of, known_guides
from model_check.simulator.consequences.search import ConsequenceSearch
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.shorten import shortened
from model_check.stepped.confirming.finding import ReplayedViolation, monitored_steps
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from spec.rule_forms import Rule
from spec.rules import SAFETY_RULES

STEPS = 30_000
FURTHER_STEPS = 2_000
"""The steps left after a first violation, to reach the violation that the rule's mutants show."""


def escalation(
    rule: Rule, found: AdapterReplay, setup: AdapterSetup, deadline: Deadline
) -> ReplayedViolation | None:
    """Search for a run in which the servers that were ``found`` to break ``rule`` violate a
    property, without breaking another safety rule. Return the confirmed finding, if any.

    Raises:
        AdapterFailed: if the adapter is at fault.
        OutOfTime: if the deadline passes, or an interrupt comes, before a run is found.
    """
    if rule.serves_liveness:
        return None
    guide = guide_of(found, monitored_steps(found))
    own = frozenset({rule.id})
    known = known_guides(own, setup.features)
    others = frozenset(each.id for each in SAFETY_RULES) - own
    with (
        deadline.phase(f"looking for a run in which breaking {rule.id} violates a property"),
        closing(AdapterServers(setup)) as servers,
    ):

        def servers_of(shape: ClusterShape) -> AdapterServers | None:
            return servers if shape.servers <= guide.shape.servers else None

        search = ConsequenceSearch(
            servers_of,
            [guide],
            known,
            bug_rules=own,
            forbidden=others,
            seed=rule.id,
            before_each=deadline.check,
        )
        # A stall or a crash does not count as an escalation.
        search.unwanted = {PROGRESS, TOTALITY}
        search.takes_any_damage = False
        if (run := _typical(search, {each.violates for each in known})) is None:
            return None
        shortest = shortened(run, deadline)
    with deadline.finishing():
        finding = confirmed(setup, shortest)
        has_other_cause = finding.breach is None or finding.breach.rule.id in others
        return confirmed(setup, run) if has_other_cause else finding


def _typical[MessageT: RoutedMessage](
    search: ConsequenceSearch[MessageT], properties: set[str]
) -> Run[MessageT] | None:
    """The first run that violates one of these ``properties``, or else the first of all."""
    first: Run[MessageT] | None = None
    for run in search.violating_runs(STEPS):
        if run.violated in properties or not properties:
            return run
        first = first or run
        search.unwanted.add(run.label)
        search.end_within(FURTHER_STEPS)
    return first
