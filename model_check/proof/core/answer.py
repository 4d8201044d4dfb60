"""The default answer of ``raft-ref prove`` and ``raft-ref prove core``."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from dataclasses import replace

from model_check.explain.advice import advice_after_stop
from model_check.explain.severity import risk_of, rule_row
from model_check.findings.severity import severity_of
from model_check.present.text.answer import AnswerCause, AnswerRow, KeyStep, ShortAnswer
from model_check.proof.core.prove import CoreProof
from model_check.proof.core.replay import RuleBreach, as_python
from model_check.proof.core.scope import brief_assumptions_for
from model_check.proof.core.text import (
    core_lines,
    feature_advice,
    goal_rows,
    open_goals,
    open_row,
    refusal_rows,
    script_text,
    unknown_advice,
)
from model_check.stepped.describe import describe_event
from raft_ref.features import FEATURES


def core_answer(proof: CoreProof) -> ShortAnswer:
    """The verdict on the core, with its assumptions, its open goals, or its counterexample."""
    goals = sum(each.goals for each in proof.cases)
    answer = ShortAnswer(
        headline=next(core_lines(proof)),
        is_pass=proof.verdict == "proved",
        checked=f"{goals:,} goals on the Python source, with {' and '.join(proof.solvers)}",
        is_abridged=True,
    )
    if (breach := proof.breach) is not None:
        return replace(
            answer,
            causes=[_cause(breach, proof.quorums)],
            advice=feature_advice(proof, breach)
            or "the details list the lines of the source that the last event runs",
            replay=(sys.executable, "1.py"),
            runs={"1.py": script_text(proof, breach)},
        )
    if answer.is_pass:
        return replace(
            answer, caveats=[*_scope(proof)], advice="raft-ref check tests what is not proved"
        )
    unproved = [("not proved", each.name) for each in proof.received if each.verdict != "proved"]
    found = open_goals(proof)
    rows = [*goal_rows(*found[0])] if found else [*refusal_rows(proof)]
    caveats = [(*open_row(case, it), f"a goal of the kind {it.kind}") for case, it in found[1:]]
    advice = unknown_advice(proof) or "the details show each open goal with its source line"
    if not any(goal.kind == "subset" for _, goal in found):  # else time would not help
        advice = advice_after_stop(proof.stopped_by, advice)
    return replace(answer, explanation=rows, caveats=[*caveats, *unproved], advice=advice)


def theorem_answer(headline: str, core: CoreProof, rules: ShortAnswer) -> ShortAnswer:
    """The verdict of both proofs together: that of the ``core``, and that of the ``rules``."""
    answer = core_answer(core)
    if not answer.is_pass:
        return answer
    if not rules.is_pass:
        return replace(rules, headline=headline, is_pass=False)
    return replace(answer, headline=headline, checked=rules.checked, effort=f"; {answer.checked}")


def _scope(proof: CoreProof) -> Iterator[AnswerRow]:
    assumptions = brief_assumptions_for(proof.features, is_asynchronous=proof.is_asynchronous)
    yield from (("assumed", each) for each in assumptions)
    off = [name for name in FEATURES if name not in proof.features]
    others = off if proof.features else ["any feature beyond Figure 2"]
    yield from (("not proved", name) for name in ("liveness", *others))
    yield from [("quorums", proof.quorums)] if proof.quorums else ()


def _cause(breach: RuleBreach, quorums: str | None) -> AnswerCause:
    rule, events = breach.rule, breach.events
    mark = f"breaks {rule}" if rule else "the step raises here"
    server = "server", as_python(breach.config)
    return AnswerCause(
        severity=severity_of([rule]) if rule else "CRASH",
        title=risk_of([rule]) if rule else breach.diagnosis,
        rows=[rule_row(rule or ""), ("quorums", quorums or ""), server],
        steps=[
            KeyStep(str(at), describe_event(breach.config.id, each), mark * (at == len(events)))
            for at, each in enumerate(events, start=1)
        ],
    )
