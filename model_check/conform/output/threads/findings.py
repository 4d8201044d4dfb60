"""Describes a finding of a Raft with threads: its rule, and the steps that lead to it."""

from __future__ import annotations

from dataclasses import replace

from model_check.findings.severity import severity_of
from model_check.findings.stall import PROGRESS
from model_check.findings.visibility import UNSEEN_REASONS
from model_check.linearizability.stores.check import RefutedLines
from model_check.present.text.answer import AnswerCause, KeyStep
from model_check.present.text.linearizable_answer import wrong_answer_cause
from model_check.present.text.severity import rule_row
from model_check.recorded.threaded.sources import MOST_FRAMES, Crash, NotedFinding, RunFinding
from model_check.recorded.threaded.steps import BrokenStep
from model_check.recorded.wire.answer import wire_causes
from model_check.recorded.wire.report import WireFinding

_GOAL = (
    "A healthy, connected majority commits. After the faults have ended, each member catches up, "
    "each call ends, and each voter can lead."
)
"""The requirement that is shown with a finding of no progress."""


def described(finding: RunFinding) -> AnswerCause:
    """Return ``finding`` as the answer shows it, without its consequence and its frequency."""
    match evidence := finding.evidence:
        case WireFinding():
            (cause,) = wire_causes([evidence], {})
            return replace(cause, rows=[row for row in cause.rows if row[0] == "rule"])
        case RefutedLines():
            return replace(wrong_answer_cause(evidence, {}), title=finding.summary)
        case NotedFinding():
            return _noted(finding.rule, evidence)
        case BrokenStep():
            return _broken_step(finding.summary, evidence)
        case Crash():
            steps = [
                KeyStep(frame.place, f"in {frame.function}", weight=-depth)
                for depth, frame in enumerate(evidence.stack)
            ]
            return AnswerCause(severity="CRASH", title=finding.summary, steps=steps)
        case None:
            raise ValueError("a finding of the world is told as a story")


def _noted(rule: str, noted: NotedFinding) -> AnswerCause:
    steps = [KeyStep(f"line {step.line}", step.text, weight=step.line) for step in noted.steps]
    if noted.promise:
        broken, row = noted.promise.name, ("promise", str(noted.promise))
    else:
        broken, row = rule, ("goal", _GOAL) if rule == PROGRESS else rule_row(rule)
    if rule != PROGRESS:
        steps.append(KeyStep(f"line {noted.line}", noted.summary, f"breaks {broken}"))
    stack = ", ".join(f"{frame.function} ({frame.place})" for frame in noted.stack[:MOST_FRAMES])
    return AnswerCause(
        # The harness looks inside a server, where no other server or client can.
        severity=severity_of([rule], unseen=UNSEEN_REASONS),
        title=noted.summary,
        rows=[row, ("stack", stack)],
        steps=steps,
    )


def _broken_step(summary: str, broken: BrokenStep) -> AnswerCause:
    *earlier, (line, last) = broken.steps
    steps = [KeyStep(f"line {place}", text, weight=place) for place, text in earlier]
    return AnswerCause(
        severity=severity_of([broken.rule]),
        title=summary,
        rows=[rule_row(broken.rule)],
        steps=[*steps, KeyStep(f"line {line}", last, f"breaks {broken.rule}")],
    )
