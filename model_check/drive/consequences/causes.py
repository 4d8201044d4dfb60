"""Which rules are to blame for a finding, and which findings have one cause.

A rule is about one server, so one bug breaks rules at the same server, often in the same step.
A rule that is broken even in an undisturbed run is *routine*: that a run breaks it says little.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from model_check.drive.consequences.monitor import ConsequenceChecker
from model_check.drive.goals import GoalDriver, RunEnded
from model_check.drive.run import Run, RunMove
from model_check.drive.run_checker import RunChecker
from model_check.drive.servers import Checks, M, Servers
from model_check.findings.cost import ANSWERS, DAMAGE, HARM, SAFETY, rank
from model_check.kernel.monitor import TOTALITY
from raft_ref import ClientRequest, NodeState, ReadRequest, Restart
from spec.monitor.checker import RuleChecker
from spec.monitor.run import MonitoredStep, RuleViolation
from spec.properties import PROPERTIES
from spec.rules import RULES_BY_ID


def routine_rules(servers: Servers[M], before_each: Callable[[], None]) -> frozenset[str]:
    """The rules that are broken while a leader is elected, commits a command and answers a read."""
    run = Run(servers).resume()
    checks = replace(servers.checks, baseline=())
    judge = run.judge = ConsequenceChecker(checks, servers.initial, frozenset(RULES_BY_ID))

    def take(move: RunMove[M]) -> None:
        before_each()
        run.take(move)
        if run.violated == TOTALITY:
            raise RunEnded
        run.violated = None

    driver = GoalDriver(run, take)
    with suppress(RunEnded):
        driver.stand(1, driver.others(1), 0)
        driver.ask(1, driver.others(1))
        for event in (ClientRequest("v1"), ReadRequest(0)):
            driver.occur(1, event)
            for follower in driver.others(1):
                driver.talk(1, follower, lambda: False)
    return judge.broken


def earlier_harm(
    initial: tuple[NodeState, ...], steps: Sequence[MonitoredStep | None], checker: RuleChecker
) -> tuple[int, str] | None:
    """The number of the action and the property, if a run does `HARM` before its last step. Even a
    routine rule may be to blame for what follows."""
    without_rules = replace(checker, ignored=frozenset(RULES_BY_ID))
    properties = tuple(each for each in PROPERTIES if each.name in HARM)
    judge = RunChecker(Checks(checker=without_rules, properties=properties, milestones=()), initial)
    states = [*initial]
    for number, step in enumerate(steps[:-1], start=1):
        if step is not None:
            states[step.node - 1] = step.after
            if name := judge.violated(step, states):
                return number, name
    return None


def effective(
    breaches: Sequence[RuleViolation], steps: Sequence[MonitoredStep | None]
) -> list[RuleViolation]:
    """The breaches that can explain the end of a run. A message that leaves ahead of its write
    explains nothing unless its server crashes later."""
    numbered = enumerate(steps, start=1)
    crashes = {it.node: at for at, it in numbered if it and isinstance(it.event, Restart)}
    return [
        each
        for each in breaches
        if not each.rule.id.endswith("-DURABLE") or each.action <= crashes.get(each.node, 0)
    ]


def blamed(
    name: str,
    breaches: Sequence[RuleViolation],
    routine: Collection[str],
    elsewhere: Sequence[frozenset[str]] = (),
    *,
    after_harm: bool = False,
) -> tuple[str, ...]:
    """The rules that are to blame if a run with these ``breaches`` violates ``name`` at its end.

    ``elsewhere`` has the rules that other runs had broken before they violated it. A rule that is
    broken ``after_harm`` may follow from any earlier breach; a failure or a stall then has the
    culprits of that harm.
    """
    routine = () if after_harm else routine
    occurs_alone = any(all(_is_incidental(rule, routine) for rule in each) for each in elsewhere)
    if own := [each for each in breaches if each.rule.id == name]:
        last = own[-1]
        earlier = [
            each
            for each in breaches
            if each.action < own[0].action and each.rule.id not in routine
            if after_harm or each.node == last.node
        ]
        always = frozenset.intersection(*elsewhere) if elsewhere else frozenset[str]()
        sources = [each for each in earlier if each.rule.id in always]
        if not sources and not occurs_alone:
            sources = [each for each in earlier if not each.rule.serves_liveness]
        # It follows from one rule at most, so that it joins no two causes.
        found = (
            [sources[0], last] if sources else [it for it in breaches if it.action == last.action]
        )
    elif name in SAFETY or (after_harm and not occurs_alone):
        of_safety = [each for each in breaches if not each.rule.serves_liveness]
        found = [each for each in of_safety if each.rule.id not in routine]
        found = found if found or name == ANSWERS else of_safety
        if name == "LinearizableReads":  # a broken rule on reads explains it alone
            found = [each for each in found if each.rule.group == "read"] or found
    else:  # a healing phase, or the way to a crash, may break the rules of other causes, too
        found = [each for each in breaches if each.rule.id not in routine][:1]
        found = [] if occurs_alone and not serve_liveness(it.rule.id for it in found) else found
    return tuple(dict.fromkeys(each.rule.id for each in found))


def precursors(breaches: Sequence[RuleViolation], routine: Collection[str]) -> tuple[str, ...]:
    """The rules of liveness that a server breaks before it breaks one of safety. A server that
    counts by the wrong members shows that first in a way that does no harm."""
    last = {each.node: each.action for each in breaches if not each.rule.serves_liveness}
    early = (each.rule for each in breaches if each.action <= last.get(each.node, 0))
    return tuple(
        dict.fromkeys(it.id for it in early if it.serves_liveness and it.id not in routine)
    )


def _is_incidental(rule: str, routine: Collection[str]) -> bool:
    """Whether breaking it explains no later breach."""
    return serve_liveness([rule]) or rule in routine


def serve_liveness(names: Iterable[str]) -> bool:
    """Whether all ``names`` are those of rules on which no property depends."""
    return all(each in RULES_BY_ID and RULES_BY_ID[each].serves_liveness for each in names)


def grouped(blames: Iterable[Collection[str]]) -> list[list[int]]:
    """The places of the findings of each cause: those whose ``blames`` share a name, also through
    other findings. All are in the order of the findings."""
    groups: list[tuple[set[str], list[int]]] = []
    for place, names in enumerate(blames):
        joined = [each for each in groups if not each[0].isdisjoint(names)]
        groups = [each for each in groups if each not in joined]
        places = sorted([place, *(at for _, some in joined for at in some)])
        groups.append((set(names).union(*(each for each, _ in joined)), places))
    return sorted(places for _, places in groups)


class Blame(NamedTuple):
    """A finding: what it violates, and the rules to blame; without any, its label."""

    name: str
    culprits: tuple[str, ...]


class SharedCause(NamedTuple):
    """The culprits of one cause, and the places of its findings."""

    names: tuple[str, ...]
    places: list[int]


def single_causes(blames: Sequence[Blame]) -> list[SharedCause]:
    """The causes, each with the findings that need no other cause.

    Only the findings of rules join rules. The run to a property may use several bugs.
    """
    links = [each.culprits for each in blames if each.name in RULES_BY_ID]
    for _, culprits in blames:
        placed = [each for each in culprits if any(each in link for link in links)]
        links.append((*placed[:1], *(each for each in culprits if each not in placed)))
    order = dict.fromkeys(name for each in blames for name in each.culprits)
    causes = []
    for places in grouped(links):
        names = {name for place in places for name in links[place]}
        own = [place for place, each in enumerate(blames) if names.issuperset(each.culprits)]
        causes.append(SharedCause(tuple(filter(names.__contains__, order)), own))
    return causes


def all_causes(blames: Sequence[Blame]) -> list[SharedCause]:
    """`single_causes`, with the findings that use several. Such a finding goes to one that does as
    much harm alone. If none does, they do it together, and become one cause."""

    def harm(places: Iterable[int]) -> int:
        names = [blames[place].name for place in places] or [""]
        return min(0 if name in DAMAGE else rank(name) for name in names)

    causes = single_causes(blames)
    joint = {*range(len(blames))}.difference(*(each.places for each in causes))
    for place in sorted(joint, key=lambda it: (harm([it]), it)):
        used = [each for each in causes if {*each.names} & {*blames[place].culprits}]
        worst = min(used, key=lambda each: harm(each.places))
        used = [worst] if harm(worst.places) <= harm([place]) else used
        names = tuple(name for each in used for name in each.names)
        places = sorted([place, *(at for each in used for at in each.places)])
        causes = [*(each for each in causes if each not in used), SharedCause(names, places)]
    return sorted(causes, key=lambda each: each.places)
