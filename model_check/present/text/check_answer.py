"""The default output of ``raft-ref check`` with bounds, and of ``raft-ref check replay``."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import TypeAlias

from model_check.findings.consequence import Consequence
from model_check.present.json.check import report
from model_check.present.json.report import as_json
from model_check.present.text.advice import advice_after_stop
from model_check.present.text.allowed import allowed_caveat
from model_check.present.text.answer import ShortAnswer
from model_check.present.text.causes import ExplainedRun, harmful_rules
from model_check.present.text.notes import note_rows
from model_check.present.text.summary import bounds_caveat, check_headline, check_notes, count
from model_check.raft.check import CheckResult, RaftReplay, Setup
from model_check.raft.monitored import core_steps
from model_check.runs.consequences.dependence import blamed_breaches
from spec.monitor.profiles import profile_named

WorstFindings: TypeAlias = Sequence[tuple[CheckResult, Consequence | None]]
"""The worst finding of each cause, with its consequence if one was searched for."""

_PAPER_NAMES = {
    "ElectionSafety": "Election Safety",
    "LeaderAppendOnly": "Leader Append-Only",
    "LogMatching": "Log Matching",
    "LeaderCompleteness": "Leader Completeness",
    "StateMachineSafety": "State Machine Safety",
}
_BEST_KNOWN = "ElectionSafety", "LogMatching", "LeaderCompleteness"


def check_answer(result: CheckResult) -> ShortAnswer:
    """Return the short answer on one exploration: verdict, bounds, and any counterexample."""
    setup, found = result.setup, result.exploration
    # Without bounds, the check of the reference also turns on extensions, such as snapshots.
    features = "" if setup.core else ", with all features"
    advice = {"holds": f"raft-ref check without bounds tries longer runs{features}"}
    finish = advice_after_stop(found.stopped_by, "let it explore every state")
    advice["inconclusive"] = f"{finish}, or choose smaller bounds" if found.stopped_by else ""
    answer = ShortAnswer(
        headline=check_headline(result),
        is_pass=found.verdict == "holds",
        checked=f"{core_name(setup.core, setup.mutant)} in {found.states:,} states",
        caveats=[
            ("properties", *(_describe_checks(setup, it) for it in (_PAPER_NAMES, _BEST_KNOWN))),
            bounds_caveat(setup),
            allowed_caveat(profile_named(setup.profile)),
            *note_rows(check_notes(result)),
        ],
        advice=advice.get(found.verdict, ""),
    )
    return with_core_causes(answer, [(result, None)] if result.counterexample else [])


def _describe_checks(setup: Setup, shown: Collection[str]) -> str:
    """Return what each state was checked for: the ``shown`` properties by their names in Figure 3,
    and the number of the others."""
    names = setup.applicable_properties
    named = [name for name in names if name in shown or len(names) <= 2]
    parts = [_PAPER_NAMES.get(name, name) for name in named]
    if others := len(names) - len(named):
        parts.append(f"{others} more" if named else count(others, "property", "properties"))
    if setup.rules:
        parts.append(f"{len(setup.bounds.checker.rules)} rules")
    return ", ".join(parts)


def core_name(core: str | None, mutant: str | None) -> str:
    """Return the name of the code that was checked, given ``--core`` and ``--mutant``."""
    return core or (f"the core with {mutant}" if mutant else "the reference core")


def with_core_causes(answer: ShortAnswer, worst: WorstFindings) -> ShortAnswer:
    """Return ``answer`` with a violation as its headline, its causes, and reports to replay them.

    If ``worst`` is empty, ``answer`` is returned unchanged.
    """
    if not worst:
        return answer
    explained = explained_runs(worst)
    return replace(
        answer,
        headline=explained[0].headline("violated"),
        causes=[run.cause() for run in explained],
        replay=("raft-ref", "check", "replay", "1.json"),
        runs={
            f"{number}.json": as_json(report(result))
            for number, (result, _) in enumerate(worst, start=1)
        },
    )


def explained_runs(worst: WorstFindings) -> list[ExplainedRun]:
    """Return the run of each finding, with the step to blame."""
    harmful = harmful_rules(consequence for _, consequence in worst)
    return [
        _explain_run(result.setup, result.counterexample, consequence, harmful)
        for result, consequence in worst
    ]


def check_replay_answer(setup: Setup, run: RaftReplay) -> ShortAnswer:
    """Return the short answer on a replayed run that still ends in a violation."""
    explained = _explain_run(setup, run, None, frozenset())
    return ShortAnswer(
        headline=explained.headline("violated"),
        is_pass=False,
        causes=[explained.cause()],
        checked=f"{core_name(setup.core, setup.mutant)}: one run",
    )


def _explain_run(
    setup: Setup, run: RaftReplay | None, consequence: Consequence | None, harmful: frozenset[str]
) -> ExplainedRun:
    """Check each step of ``run`` against the rules, and return the run with the step to blame.

    The ``harmful`` rules have led to a consequence in some run of this check, so the output never
    calls them minor.
    """
    assert run is not None
    checker = replace(setup.bounds.checker, profile=profile_named(setup.profile))
    blamed = blamed_breaches(
        run, [*core_steps(run.moments)], checker, consequence.rules if consequence else None
    )
    return ExplainedRun(run, blamed, consequence, harmful)
