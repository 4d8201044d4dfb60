"""The page of ``raft-ref check``: its answer, with the whole run of each cause."""

from __future__ import annotations

from pathlib import Path

from model_check.check.answer import core_finding, explain_run
from model_check.explain.causes import harmful_rules
from model_check.output.answer import Answer, Cause
from model_check.plan.verdict import PlanResult
from model_check.present.text.answer import ShortAnswer
from model_check.raft.check import CheckResult
from model_check.web.pages.answer import write_answer


def write_check(short: ShortAnswer, result: PlanResult[CheckResult], name: str, path: Path) -> None:
    """Write the answer on the plan for the core called ``name`` to ``path``."""
    harmful, causes = harmful_rules(result.consequences), []
    for cause in result.causes:
        worst = cause.worst.counterexample
        assert worst.counterexample is not None
        explained = explain_run(worst.setup, worst.counterexample, cause.consequence, harmful)
        causes.append(Cause(findings=[core_finding(worst, explained, f"{cause.number}.json")]))
    verdict, _, headline = short.headline.partition(": ")
    answer = Answer(
        verdict=verdict,
        status="passed" if short.is_pass else "failed",
        headline=headline,
        subject=name,
        causes=causes,
        checked=short.checked,
        caveats=[(label, text) for label, text, *_ in short.caveats],
        advice=short.advice,
    )
    write_answer(answer, "check", path)
