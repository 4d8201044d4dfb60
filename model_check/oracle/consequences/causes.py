"""Which rules are to blame for a finding, and which findings have one cause.

A rule is about one server, so one bug breaks rules at the same server, often in the same step.
A rule that is broken even in an undisturbed run is *routine*: that a run breaks it says little.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress

from model_check.kernel.monitor import TOTALITY
from model_check.oracle.consequences.driver import GoalDriver, RunEnded
from model_check.oracle.consequences.monitor import HarmJudge
from model_check.oracle.cost import SAFETY
from model_check.oracle.guided.run import Run, RunMove
from model_check.oracle.guided.servers import M, Servers
from raft_ref import ClientRequest, ReadRequest
from spec.monitor.run import RuleViolation
from spec.rules import RULES_BY_ID


def routine_rules(servers: Servers[M], before_each: Callable[[], None]) -> frozenset[str]:
    """The rules that are broken while a leader is elected, commits a command and answers a read."""
    run = Run(servers).resume()
    judge = run.judge = HarmJudge(servers.checks, servers.initial, frozenset(RULES_BY_ID))

    def take(move: RunMove[M]) -> None:
        before_each()
        run.take(move)
        if run.violated == TOTALITY:
            raise RunEnded

    driver = GoalDriver(run, take)
    with suppress(RunEnded):
        driver.stand(1, driver.others(1), 0)
        driver.ask(1, driver.others(1))
        for event in (ClientRequest("v1"), ReadRequest(0)):
            driver.occur(1, event)
            for follower in driver.others(1):
                driver.talk(1, follower, lambda: False)
    return judge.broken


def blamed(
    name: str, breaches: Sequence[RuleViolation], routine: Collection[str]
) -> tuple[str, ...]:
    """The rules that are to blame if a run with these ``breaches`` violates ``name`` at its end."""
    own = [each for each in breaches if each.rule.id == name]
    if own:
        last = own[-1]
        found = [
            each
            for each in breaches
            if each.action == last.action
            or (each.node == last.node and not _is_incidental(each, routine))
        ]
    elif name in SAFETY:
        of_safety = [each for each in breaches if not each.rule.serves_liveness]
        found = [each for each in of_safety if each.rule.id not in routine] or of_safety
    else:  # a healing phase, or the way to a crash, may break the rules of other causes, too
        found = [each for each in breaches if each.rule.id not in routine][:1]
    return tuple(dict.fromkeys(each.rule.id for each in found))


def precursors(breaches: Sequence[RuleViolation], routine: Collection[str]) -> tuple[str, ...]:
    """The rules of liveness that a server breaks before it breaks one of safety. A server that
    counts by the wrong members shows that first in a way that does no harm."""
    last = {each.node: each.action for each in breaches if not each.rule.serves_liveness}
    early = (each.rule for each in breaches if each.action <= last.get(each.node, 0))
    return tuple(
        dict.fromkeys(it.id for it in early if it.serves_liveness and it.id not in routine)
    )


def _is_incidental(breach: RuleViolation, routine: Collection[str]) -> bool:
    return breach.rule.serves_liveness or breach.rule.id in routine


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
