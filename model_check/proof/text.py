"""The results of the proof as text: ``raft-ref prove``."""

from __future__ import annotations

from collections.abc import Iterator

from model_check.present.text.summary import without_guard
from model_check.proof.execution import SERVERS
from model_check.proof.prove import ProofResult
from model_check.proof.replay import StepResult
from model_check.proof.solvers import SolverName
from spec.proof.guards import GUARDS, READ_GUARDS, WITHOUT_GUARD
from spec.proof.obligations import Theory
from spec.rules import SAFETY_RULES


def proof_lines(
    proof: ProofResult,
    properties: tuple[str, ...],
    solvers: tuple[SolverName, ...],
    theory: Theory,
) -> Iterator[str]:
    """The verdict, its assumptions, and the work of each solver."""
    if proof.verdict == "proved":
        yield "proved: for any number of servers, terms and log length, with a fixed membership"
    else:
        count = len({each.name for each in proof.unknown})
        yield f"unknown: {count} of {proof.obligations} obligations not proved (nor refuted)"
        unasked = len({each.name for each in proof.unknown if each.attempts == 0})
        if unasked:
            yield f"  no time for  {unasked} of them"
    yield f"  properties   {', '.join(properties)}"
    unused = theory.without.union(() if "LinearizableReads" in properties else READ_GUARDS)
    yield f"  rules        {len(GUARDS.keys() - unused)} of {len(SAFETY_RULES)} are assumed"
    kinds: dict[str, int] = {}
    for each in proof.findings:
        if each.solver == solvers[0]:
            kinds[each.kind] = kinds.get(each.kind, 0) + 1
    shares = ", ".join(f"{count} {kind}" for kind, count in kinds.items())
    yield f"  obligations  {proof.obligations} ({shares})"
    for solver in solvers:
        found = [each for each in proof.findings if each.solver == solver]
        proved = [each for each in found if each.verdict == "proved"]
        retried = sum(each.attempts > 1 for each in proved)
        slowest = max(found, key=lambda each: each.seconds)
        yield (
            f"  {solver:<12} {len(proved)} proved, {retried} of them not at the first attempt; "
            f"longest {slowest.seconds:.1f} s ({slowest.name})"
        )
    yield f"  time         {proof.seconds:.1f} s"
    for each in proof.unknown[:10]:
        yield f"  not proved   {each.name}, by {each.solver}"
    if len(proof.unknown) > 10:
        yield f"               and {len(proof.unknown) - 10} more"
    yield from without_guard(WITHOUT_GUARD)


def describe_step(number: int, step: StepResult) -> str:
    """An action of the execution, and each formula that does not hold at it."""
    lines = [f"  {number:>2}  {step}"]
    if step.refused:
        lines.append(f"      but these hypotheses do not hold: {', '.join(step.refused)}")
    if step.broken:
        lines.append(f"      after which these invariants do not hold: {', '.join(step.broken)}")
    return "\n".join(lines)


def describe_end(step: StepResult) -> str:
    """A line with each server's committed entries after the last action."""
    committed = ", ".join(f"S{each} {step.committed(each)}" for each in sorted(SERVERS))
    return f"  committed entries in the end: {committed}"
