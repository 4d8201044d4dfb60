"""Writes the message that a user sees when a Hypothesis test of a Raft fails.

The tests of `model_check.step_machine` and `model_check.adapter_machine` generate long random runs
of a cluster. The message names the violated property or rule, and lists a shortened run to it.
It ends with the places in the source at which to look.
"""

import json
import shlex
from collections.abc import Callable, Iterable, Iterator, Sequence
from hashlib import sha256
from typing import Any

from model_check.findings.crashes import without_traceback
from model_check.findings.location import CodePlace
from model_check.findings.promises import violation_details
from model_check.locating.core_evidence import location_of_run, with_traceback
from model_check.output.files.writer import write_new
from model_check.raft.check import RaftReplay
from model_check.raft.setup import Setup
from model_check.simulator.consequences.dependence import blamed_in_core
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened
from model_check.stepped.describe import AnyMoment, AnyReplay, describe_action
from model_check.stepped.describe_violation import violation_title
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.setup import AdapterSetup
from model_check.stepped.state_changes import changes
from model_check.support.deadline import Deadline
from model_check.support.user_cache import result_directory
from raft_ref.entry.checker import run_command
from spec.rules import RULES_BY_ID

SHORTENING_SECONDS = 30.0


def failure_of(
    run: Run[Any],
    repeated: Callable[[Run[Any]], AnyReplay],
    advice: Callable[[Run[Any], Any], Iterable[str]],
) -> str:
    """The message for ``run``, which has a violation. ``advice`` gives its last lines.

    hypothesis shrinks by whole rules, each of which may take dozens of actions. So the run is
    shortened here, action by action.
    """
    short = shortened(run, Deadline(SHORTENING_SECONDS))
    replay = repeated(short)
    return "\n".join([*_lines(short, replay), *advice(short, replay)])


def replay_advice(setup: AdapterSetup, run: AdapterReplay) -> Iterator[str]:
    """Save ``run``, and yield its replay command; for a class, also the suspicious functions."""
    text = schedule_text(setup, run).encode()
    try:
        # Hypothesis repeats a failure, which must then have the same message.
        directory = result_directory("schedules", sha256(text).hexdigest()[:12])
        path = write_new(directory / "run.txt", text)
    except OSError as error:
        yield f"the run was not saved ({error}): set XDG_CACHE_HOME"
        return
    words = [str(path), "--profile", setup.profile.name, *setup.adapter.arguments]
    if setup.adapter.runs_test_class:
        report = json.loads(run_command("conform", "replay", "--json=-", *words).stdout or "{}")
        for location in report.get("locations", ())[:1]:
            yield from (_look_at(CodePlace(**place)) for place in location["functions"])
    yield f"replay: raft-ref conform replay {shlex.join(words)}"


def source_advice(setup: Setup, run: RaftReplay) -> Iterator[str]:
    """Yield the traceback if a step function has raised, and the suspicious functions."""
    run = with_traceback(setup, run)
    assert run.violation is not None
    explanation = run.violation.explanation
    yield from explanation.removeprefix(without_traceback(explanation)).strip().splitlines()
    location = location_of_run(setup, run, blamed_in_core(setup, run).breach)
    yield from map(_look_at, location.functions)


def _look_at(place: CodePlace) -> str:
    reason = f", which {place.reason}" if place.reason else ""
    return f"look at: {place.file}:{place.line} in {place.name}{reason}"


def _lines(run: Run[Any], replay: AnyReplay) -> Iterator[str]:
    violation = replay.violation
    setup = run.servers.setup
    count = len(replay.moments)
    assert violation is not None
    yield f"violated: {violation_title(violation, count)}: {violation_details(violation)}"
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
        before = moment.before
        outcome = moment.outcome
        if before is not None and outcome and (changed := changes(before, outcome.state)):
            yield f"       {'; '.join(changed)}"
        yield from (f"       note: {note}" for note in (outcome.notes if outcome else ()))
