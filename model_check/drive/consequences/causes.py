"""Heuristics that blame each finding on broken rules, and group the findings that one bug causes.

A *finding* is a run that ends in a broken rule, a violated safety property, a crash (`TOTALITY`) or
a stall (a lack of progress). A *rule* is a condition on one step of one server, and a *breach* is a
step that breaks it. A *liveness rule* is a rule that safety does not need. The ``action`` of a
breach is the number of its step in the run, from 1.

One bug often gives several findings: it breaks several rules at the same server, often in the same
step, and later violates a property. `rules_to_blame` picks the rules that explain one finding.
`all_causes` then groups findings with common rules into *causes*, so that a report lists each bug
once.

A rule that the servers break even in a fault-free run is called *routine*. Nearly every run breaks
it, so it is blamed only as a last resort.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, NamedTuple

from model_check.drive.consequences.cause_names import topics
from model_check.drive.consequences.monitor import ConsequenceChecker
from model_check.drive.goals import GoalDriver, RunEnded
from model_check.drive.run import Run, RunMove
from model_check.drive.run_checker import RunChecker
from model_check.drive.servers import Checks, MessageT, Servers
from model_check.findings.cost import (
    CASCADING_VIOLATIONS,
    CLIENT_ANSWERS,
    DATA_DAMAGE,
    SAFETY_VIOLATIONS,
    rank,
)
from model_check.findings.stall import Stall
from model_check.kernel.counterexample import Replay
from model_check.kernel.monitor import TOTALITY
from raft_ref import ClientRequest, Leader, NodeState, ReadRequest, Restart
from spec.monitor.checker import RuleChecker
from spec.monitor.run import MonitoredStep, RuleViolation
from spec.properties import PROPERTIES
from spec.rules import RULES_BY_ID


def routine_rules(servers: Servers[MessageT], before_each: Callable[[], None]) -> frozenset[str]:
    """Return the rules that ``servers`` break in a fault-free run, in which a leader is elected,
    commits a command and answers a read. ``before_each`` is called before each move."""
    run = Run(servers).resume()
    checks = replace(servers.checks, baseline=())
    checker = run.checker = ConsequenceChecker(checks, servers.initial, frozenset(RULES_BY_ID))

    def take(move: RunMove[MessageT]) -> None:
        before_each()
        run.take(move)
        if run.violated == TOTALITY:
            raise RunEnded
        run.violated = None

    driver = GoalDriver(run, take)
    with suppress(RunEnded):
        driver.start_election(1, driver.others(1), 0)
        driver.ask(1, driver.others(1))
        for event in (ClientRequest("v1"), ReadRequest(0)):
            driver.occur(1, event)
            for follower in driver.others(1):
                driver.talk(1, follower, lambda: False)
    return checker.broken


def earlier_harm(
    initial: tuple[NodeState, ...], steps: Sequence[MonitoredStep | None], checker: RuleChecker
) -> tuple[int, str] | None:
    """Return the action number and the name of the first `CASCADING_VIOLATIONS` property that a run
    violates before its last step, or None. After such harm, as with two leaders, correct servers
    misbehave, too."""
    without_rules = replace(checker, ignored=frozenset(RULES_BY_ID))
    properties = tuple(prop for prop in PROPERTIES if prop.name in CASCADING_VIOLATIONS)
    run_checker = RunChecker(
        Checks(checker=without_rules, properties=properties, milestones=()), initial
    )
    states = [*initial]
    for number, step in enumerate(steps[:-1], start=1):
        if step is not None:
            states[step.node - 1] = step.after
            if name := run_checker.violated(step, states):
                return number, name
    return None


def effective_breaches(
    breaches: Sequence[RuleViolation], steps: Sequence[MonitoredStep | None]
) -> list[RuleViolation]:
    """Return the breaches that can have affected the end of a run.

    That excludes breaches of durability rules without a later crash. For example, a vote that is
    sent before it is on disk explains nothing unless the voter restarts afterwards.
    """
    numbered = enumerate(steps, start=1)
    last_restart = {
        step.node: number for number, step in numbered if step and isinstance(step.event, Restart)
    }
    return [
        breach
        for breach in breaches
        if not breach.rule.id.endswith("-DURABLE")
        or breach.action <= last_restart.get(breach.node, 0)
    ]


def cannot_explain_stall(breach: RuleViolation, run: Replay[Any, Any, Any, Any]) -> bool:
    """Whether ``run`` ends with a stuck read, to which ``breach`` is unrelated.

    A read counts as stuck only once all members follow a leader and have caught up. So a liveness
    rule matters only at the reader or at a leader.
    """
    stall = run.violation
    if not (isinstance(stall, Stall) and stall.read and breach.rule.serves_liveness):
        return False
    leads = isinstance(run.last[breach.node - 1].role, Leader)
    return breach.node != stall.read.server and not leads


def rules_to_blame(
    name: str,
    breaches: Sequence[RuleViolation],
    routine: Collection[str],
    broken_in_other_runs: Sequence[frozenset[str]] = (),
    *,
    after_harm: bool = False,
) -> tuple[str, ...]:
    """Return the rules to blame when a run with these ``breaches`` ends by violating ``name``.

    - For a rule: itself, with one earlier rule that explains it or the other rules of its step.
    - For a safety property: the safety rules that the run has broken.
    - For a crash or a stall: the first broken rule, unless other runs get there without a breach.

    ``broken_in_other_runs`` has the sets of rules that other runs had broken before they violated
    ``name``. ``after_harm`` says that the run has violated a property earlier (`earlier_harm`).
    Then any server's breach may be to blame, and a crash or a stall is blamed like that property.
    """
    routine = () if after_harm else routine
    occurs_alone = any(
        all(_is_incidental(rule, routine) for rule in rules) for rules in broken_in_other_runs
    )
    if any(breach.rule.id == name for breach in breaches):
        found = _breaches_behind_rule(
            name,
            breaches,
            routine,
            broken_in_other_runs,
            after_harm=after_harm,
            occurs_alone=occurs_alone,
        )
    elif name in SAFETY_VIOLATIONS or (after_harm and not occurs_alone):
        safety_breaches = [breach for breach in breaches if not breach.rule.serves_liveness]
        found = [breach for breach in safety_breaches if breach.rule.id not in routine]
        # The rules do not imply correct answers to clients.
        if not found and name != CLIENT_ANSWERS:
            found = safety_breaches
        if name == "LinearizableReads":  # a broken rule on reads explains it alone
            found = [breach for breach in found if breach.rule.group == "read"] or found
    else:  # the run to a stall or a crash may break the rules of other causes, too
        found = [breach for breach in breaches if breach.rule.id not in routine][:1]
        if occurs_alone and not are_liveness_rules(breach.rule.id for breach in found):
            found = []
    return tuple(dict.fromkeys(breach.rule.id for breach in found))


def _breaches_behind_rule(
    name: str,
    breaches: Sequence[RuleViolation],
    routine: Collection[str],
    broken_in_other_runs: Sequence[frozenset[str]],
    *,
    after_harm: bool,
    occurs_alone: bool,
) -> list[RuleViolation]:
    """Return the breaches to blame for the broken rule ``name``; see `rules_to_blame`.

    For example, if every run that breaks rule B has broken rule A before, and here the same server
    did so, A and B are blamed. If B ``occurs_alone`` in some run, only the rules of its own step
    are.
    """
    same_rule = [breach for breach in breaches if breach.rule.id == name]
    first, last = same_rule[0], same_rule[-1]
    earlier = [
        breach
        for breach in breaches
        if breach.action < first.action and breach.rule.id not in routine
        if after_harm or breach.node == last.node
    ]
    always_earlier = (
        frozenset.intersection(*broken_in_other_runs) if broken_in_other_runs else frozenset[str]()
    )
    sources = [breach for breach in earlier if breach.rule.id in always_earlier]
    if not sources and not occurs_alone:
        sources = [breach for breach in earlier if not breach.rule.serves_liveness]
    if sources:  # only one is taken, so that this finding cannot merge two causes
        return [sources[0], last]
    # A routine rule is broken in the steps of many other bugs, and would merge them all.
    same_step = (breach for breach in breaches if breach.action == last.action)
    return [breach for breach in same_step if (breach.rule.id in routine) == (name in routine)]


def earlier_liveness_rules(
    breaches: Sequence[RuleViolation], routine: Collection[str]
) -> tuple[str, ...]:
    """Return the liveness rules that a server breaks no later than it breaks a safety rule.

    They may be early signs of the same bug. For example, a server with the wrong members first only
    reports them, which is harmless, and later counts a wrong quorum.
    """
    last_safety_breach = {
        breach.node: breach.action for breach in breaches if not breach.rule.serves_liveness
    }
    early = (
        breach.rule
        for breach in breaches
        if breach.action <= last_safety_breach.get(breach.node, 0)
    )
    return tuple(
        dict.fromkeys(rule.id for rule in early if rule.serves_liveness and rule.id not in routine)
    )


def _is_incidental(rule: str, routine: Collection[str]) -> bool:
    """Whether a breach of ``rule`` is too harmless or too common to explain a later breach."""
    return are_liveness_rules([rule]) or rule in routine


def are_liveness_rules(names: Iterable[str]) -> bool:
    """Whether all ``names`` are liveness rules, on which no safety property depends."""
    return all(name in RULES_BY_ID and RULES_BY_ID[name].serves_liveness for name in names)


def grouped(blames: Iterable[Collection[str]]) -> list[list[int]]:
    """Group the positions of the ``blames`` that share a name, directly or through other blames.

    >>> grouped([{"A"}, {"B"}, {"C"}, {"A", "C"}])
    [[0, 2, 3], [1]]
    """
    groups: list[tuple[set[str], list[int]]] = []
    for position, names in enumerate(blames):
        merged_names, merged_positions, separate = set(names), [position], []
        for group_names, group_positions in groups:
            if group_names.isdisjoint(names):
                separate.append((group_names, group_positions))
            else:
                merged_names |= group_names
                merged_positions += group_positions
        groups = [*separate, (merged_names, sorted(merged_positions))]
    return sorted(positions for _, positions in groups)


class Blame(NamedTuple):
    """The name of what a finding violates, and the rules that it is blamed on. A finding that no
    rule explains is blamed on the name of its violation, with the kind of a crash."""

    name: str
    blamed_on: tuple[str, ...]


class SharedCause(NamedTuple):
    """One presumed bug: the names that are blamed, and the list positions of its findings."""

    names: tuple[str, ...]
    positions: list[int]


def single_causes(blames: Sequence[Blame]) -> list[SharedCause]:
    """Return the causes, each with the findings that it explains without another cause.

    Only the finding of a rule can merge causes, since a run that violates a property may use
    several bugs. For example, if rules A and B each have a finding, a lost commit that is blamed on
    both leaves them apart, and belongs to neither.
    """
    links = [blame.blamed_on for blame in blames if blame.name in RULES_BY_ID]
    # Each link is a set of names that belong to one cause. Names that are in no link yet join the
    # first linked name of their finding, so no two existing causes are merged.
    for _, blamed_on in blames:
        linked = [name for name in blamed_on if any(name in link for link in links)]
        links.append((*linked[:1], *(name for name in blamed_on if name not in linked)))
    order = dict.fromkeys(name for blame in blames for name in blame.blamed_on)
    causes = []
    for positions in grouped(links):
        names = {name for position in positions for name in links[position]}
        explained = [
            position for position, blame in enumerate(blames) if names.issuperset(blame.blamed_on)
        ]
        causes.append(SharedCause(tuple(filter(names.__contains__, order)), explained))
    return causes


def all_causes(blames: Sequence[Blame]) -> list[SharedCause]:
    """Return `single_causes`, with the findings that involve several causes assigned, too.

    Such a finding goes to a cause that does as much harm alone. If there is no such cause, the
    causes do the harm together, and the finding goes to the cause that its run shows first. Only
    causes of the same topic are merged with that cause. For example, a forgotten term and a
    forgotten vote are probably one bug; a forgotten vote and a wrong truncation are two.
    """

    def worst_rank(positions: Iterable[int]) -> int:
        """Return the rank of the worst of these findings; 0 is the worst."""
        names = [blames[position].name for position in positions] or [""]
        return min(0 if name in DATA_DAMAGE else rank(name) for name in names)

    causes = single_causes(blames)
    joint = {*range(len(blames))}.difference(*(cause.positions for cause in causes))
    for position in sorted(joint, key=lambda position: (worst_rank([position]), position)):
        involved = [cause for cause in causes if {*cause.names} & {*blames[position].blamed_on}]
        worst = min(involved, key=lambda cause: worst_rank(cause.positions))
        if worst_rank(worst.positions) <= worst_rank([position]):
            involved = [worst]
        else:
            first = next(each for each in involved if blames[position].blamed_on[0] in each.names)
            involved = [each for each in involved if topics(each.names) & topics(first.names)]
        names = tuple(name for cause in involved for name in cause.names)
        positions = sorted(
            [position, *(member for cause in involved for member in cause.positions)]
        )
        causes = [
            *(cause for cause in causes if cause not in involved),
            SharedCause(names, positions),
        ]
    return sorted(causes, key=lambda cause: cause.positions)
