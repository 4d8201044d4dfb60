"""The message of a failing example: what is violated, and a short run to it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from hypothesis import currently_in_test_context
from hypothesis.control import current_build_context

from model_check.drive.run import Run
from model_check.drive.shorten import shortened
from model_check.kernel.deadline import Deadline
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.describe import AnyMoment, AnyReplay, describe_action
from model_check.oracle.state_changes import changes
from spec.rules import RULES_BY_ID

SHORTENING_SECONDS = 30.0


def failure_of(run: Run[Any], repeated: Callable[[Run[Any]], AnyReplay]) -> str:
    """The message for ``run``, which has a violation.

    hypothesis shrinks by whole rules, each of which may take dozens of actions. So the example that
    it reports is shortened once more, action by action. The others are never shown.
    """
    if currently_in_test_context() and not current_build_context().is_final:
        return f"violated: {run.violated}"
    short = shortened(run, Deadline(SHORTENING_SECONDS))
    return "\n".join(_lines(short, repeated(short)))


def _lines(run: Run[Any], replay: AnyReplay) -> Iterator[str]:
    violation, setup, count = replay.violation, run.servers.setup, len(replay.moments)
    assert violation is not None
    actions = "1 action" if count == 1 else f"{count} actions"
    yield f"violated: {violation.property} after {actions}: {violation.explanation}"
    if rule := RULES_BY_ID.get(violation.property):
        yield f"the rule: {rule.statement}"
    features = ", ".join(sorted(setup.bounds.features)) or "no features"
    disks = ", asynchronous disks" if setup.bounds.disk == "async" else ""
    voters = f", {setup.bounds.voters} of them voters" if setup.bounds.voters else ""
    profile = "" if setup.profile == "paper" else f", profile {setup.profile}"
    yield f"{len(run.states)} servers{voters}, {features}{disks}, {setup.network} network{profile}:"
    moments: Sequence[AnyMoment] = replay.moments
    for number, moment in enumerate(moments, start=1):
        yield f"{number:3}. {describe_action(moment.action)}"
        before, outcome = moment.before, moment.outcome
        if before is not None and outcome and (changed := changes(before, outcome.state)):
            yield f"       {'; '.join(changed)}"


def add_evidence(failed: AdapterFailed) -> None:
    """Note what the adapter was asked, and what it wrote."""
    if not hasattr(failed, "__notes__"):
        failed.add_note("The adapter is at fault; this says nothing about its Raft.")
        exchanged = ("request", failed.request), ("reply", failed.reply)
        for name, line in (*exchanged, *(("stderr", each) for each in failed.stderr)):
            if line:
                failed.add_note(f"  {name}: {line}")
