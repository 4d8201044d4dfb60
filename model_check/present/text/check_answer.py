"""The default answer on one exploration of a core: ``raft-ref check`` with bounds."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from model_check.findings.cost import Cost
from model_check.present.json.check import report
from model_check.present.json.report import as_json
from model_check.present.text.advice import next_step
from model_check.present.text.allowed import allowed_caveat
from model_check.present.text.answer import ShortAnswer
from model_check.present.text.causes import ExplainedRun, decisive_breach, harmful_rules
from model_check.present.text.summary import check_headline, check_notes, count, describe_bounds
from model_check.present.text.wording import note_rows, plain_bounds
from model_check.raft.check import CheckResult, RaftReplay, Setup
from model_check.raft.monitored import core_steps
from spec.monitor.profiles import profile_named
from spec.monitor.run import rule_violations


def check_answer(result: CheckResult) -> ShortAnswer:
    """The verdict with its bounds, or with its counterexample."""
    setup, found = result.setup, result.exploration
    names = setup.applicable_properties
    checks = count(len(names), "property", "properties") if names[2:] else ", ".join(names)
    checks += f" and {len(setup.bounds.checker.rules)} rules" * setup.rules
    features = "" if setup.core else ", with all features"
    advice = {"holds": f"raft-ref check without bounds tries longer runs{features}"}
    finish = next_step(found.stopped_by or "", "let it explore every state")
    advice["inconclusive"] = f"{finish}, or choose smaller bounds"
    bounds = describe_bounds(setup)
    answer = ShortAnswer(
        headline=check_headline(result),
        is_pass=found.verdict == "holds",
        checked=f"{core_name(setup.core, setup.mutant)}: {checks} in {found.states:,} states",
        caveats=[
            ("bounds", plain_bounds(bounds) if found.verdict == "violated" else bounds),
            allowed_caveat(profile_named(setup.profile)),
            *note_rows(check_notes(result)),
        ],
        advice=advice.get(found.verdict, ""),
    )
    return with_core_causes(answer, [(result, None)] if result.counterexample else [])


def core_name(core: str | None, mutant: str | None) -> str:
    """The code that was checked."""
    return core or (f"the core with {mutant}" if mutant else "the reference core")


def with_core_causes(
    answer: ShortAnswer, worst: Sequence[tuple[CheckResult, Cost | None]]
) -> ShortAnswer:
    """``answer`` with the ``worst`` finding of each cause."""
    if not worst:
        return answer
    harmful = harmful_rules(cost for _, cost in worst)
    explained = [_explained(it.setup, it.counterexample, cost, harmful) for it, cost in worst]
    return replace(
        answer,
        headline=explained[0].headline("violated"),
        causes=[each.cause() for each in explained],
        replay=("raft-ref", "check", "replay", "1.json"),
        runs={f"{at}.json": as_json(report(it)) for at, (it, _) in enumerate(worst, start=1)},
    )


def check_replay_answer(setup: Setup, run: RaftReplay) -> ShortAnswer:
    """The verdict on a saved run that still has a violation."""
    explained = _explained(setup, run, None, frozenset())
    return ShortAnswer(
        headline=explained.headline("violated"),
        is_pass=False,
        causes=[explained.cause()],
        checked=f"{core_name(setup.core, setup.mutant)}: one run",
    )


def _explained(
    setup: Setup, run: RaftReplay | None, cost: Cost | None, harmful: frozenset[str]
) -> ExplainedRun:
    assert run is not None
    checker = replace(setup.bounds.checker, profile=profile_named(setup.profile))
    breaches = [*rule_violations(run.initial, core_steps(run.moments), checker)]
    return ExplainedRun(run, decisive_breach(run, breaches, cost), cost, harmful)
