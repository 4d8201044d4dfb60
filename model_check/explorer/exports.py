"""Exports the Raft run that a reader has stepped through in the explorer, as text to copy.

The forms are a test, a diagram, a command, and a *schedule*: a file of actions that raft-ref can
replay. Each ends at the *position*, the moment of the run that the page shows.

A *scripted test* is a schedule that asserts the states at the position. After a violation it
asserts none, and so fails only until the bug is fixed.
"""

import shlex
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from model_check.explain.pytest_file import Redoing, as_adapter_pytest, as_pytest
from model_check.explain.runs import as_mermaid
from model_check.explorer.address import RunAddress
from model_check.explorer.run import LivePosition, RunPosition
from model_check.kernel.actions import Lose
from model_check.kernel.counterexample import Replay
from model_check.kernel.monitor import Violation
from model_check.stepped.schedules.writer import core_schedule_text, schedule_text
from raft_ref import role_name
from spec.rules import RULES_BY_ID


def replay_of(positions: Sequence[RunPosition]) -> Replay[Any, Any, Any, Any]:
    """The run from the first of ``positions`` to the last, with the first thing wrong in it."""
    alarms = (alarm for each in positions[1:] for alarm in each.alarms if alarm.is_certain)
    # The first violated property; only without one, the first broken rule.
    first = min(alarms, key=lambda alarm: alarm.name in RULES_BY_ID, default=None)
    violation = None if first is None else Violation(first.name, first.explanation)
    moments = tuple(each.moment for each in positions[1:] if each.moment is not None)
    return Replay(positions[0].servers, moments, violation, None)


def exports(
    address: RunAddress, positions: Sequence[RunPosition], arguments: Sequence[str]
) -> dict[str, Callable[[], str]]:
    """Return, by name, a function for each form in which the run can be copied.

    ``arguments`` are the words of the command line that name an adapter, a trace or a core.
    """
    last = positions[-1]
    forms = {
        "command": lambda: shlex.join(["raft-ref", "explore", "--at", str(address), *arguments])
    }
    if not isinstance(last, LivePosition) or not last.number:
        return forms
    run = replay_of(positions)
    subject = last.subject
    forms["Mermaid"] = lambda: as_mermaid(run)
    # On a network without order, a lost message is one that no action delivers.
    has_losses = last.system.network.keeps_order
    moments = tuple(each for each in run.moments if has_losses or not isinstance(each.action, Lose))
    played = replace(run, moments=moments)
    if subject.kind == "rules":  # only the explorer can tell these servers which step to take
        return forms
    # This is None for raft-ref's own Raft and its mutants, which need no adapter.
    setup = subject.adapter_setup

    def schedule() -> str:
        return schedule_text(setup, played) if setup else core_schedule_text(subject.setup, played)

    def pytest() -> str:
        if setup is None:
            return as_pytest(replace(subject.setup, rules=True), played)
        redoing = Redoing(run.violation, scripted_test(), setup.profile.name)
        return as_adapter_pytest([redoing], setup.adapter.arguments)

    def scripted_test() -> str:
        # After a violation, the states are those that a correct implementation must not reach.
        return "\n".join((schedule(), *(() if run.violation else _expectations(last)), ""))

    return forms | {"schedule": schedule, "scripted test": scripted_test, "pytest": pytest}


def _expectations(position: LivePosition) -> Iterator[str]:
    """The lines of a schedule that expect the servers to be as they are."""
    for server, state in enumerate(position.servers, start=1):
        terms = " ".join(str(entry.term) for entry in state.log.entries)
        log = f"log {server} = {terms}" if terms else f"last {server} = {state.log.last_index}"
        lines = {
            "role": f"{role_name(state.role)} {server}",
            "current_term": f"term {server} = {state.current_term}",
            "voted_for": f"vote {server} = {state.voted_for or 'none'}",
            "log": log,
            "commit_index": f"commit {server} = {state.commit_index}",
        }
        hidden = position.subject.checker.unobserved
        yield from (f"expect {line}" for field, line in lines.items() if field not in hidden)
