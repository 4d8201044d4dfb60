"""Replays a saved run up to the finding for which it was saved.

A search continues after a finding, so a saved run may pass other violations before its own. For
example, a run that was saved for a lost commit may have two leaders first, where a replay stops.
`up_to_finding` then plays it again with ElectionSafety ignored, and so on, until the lost commit
shows. If the run was saved for a rule that it breaks several times, `at_last_breach` picks the last
breach.
"""

from collections.abc import Callable
from dataclasses import replace

from model_check.findings.promises import is_promise
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.stepped.confirming.finding import ReplayedViolation, cut_after, monitored_steps
from model_check.stepped.confirming.promises import promise_finding
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.setup import AdapterSetup
from spec.monitor.run import rule_violations
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID


def up_to_finding[R](
    name: str, play: Callable[[AdapterSetup], R], first: R, replayed: Callable[[R], ReplayResult]
) -> R:
    """Return a result of ``play`` that shows the violation of ``name``.

    The run is played again without each check that ends it earlier. If it never reaches that
    violation, return the ``first`` result, in which everything was checked.
    """
    if name not in {*PROPERTY_NAMES, *RULES_BY_ID, TOTALITY, PROGRESS} and not is_promise(name):
        return first
    result = first
    setup = replayed(first).setup
    while findings := replayed(result).findings:
        found = findings[0].violation.property
        if is_promise(name) and promise_finding(replayed(result).uncut, setup, name):
            return result
        if found == name:
            # If the first result ends later, the user has extended the run to show a consequence.
            run = at_last_breach(name, replayed(result)).run
            is_last = len(run.moments) >= len(replayed(first).run.moments)
            return result if is_last else first
        if is_promise(found) or found in {*setup.space.ignored, TOTALITY, PROGRESS}:
            break
        setup = replace(setup, space=replace(setup.space, ignored=setup.space.ignored | {found}))
        result = play(setup)
    return first


def at_last_breach(name: str, result: ReplayResult) -> ReplayResult:
    """Return ``result`` with the breach of ``name`` for which its run was saved.

    For a rule, that is the last breach, since a baseline may have accepted the earlier breaches.
    ``name`` may also be the label of a promise. A result with another finding is returned
    unchanged.
    """
    run = result.uncut
    if is_promise(name) and (found_promise := promise_finding(run, result.setup, name)):
        # A later violation is a consequence, for which the user has extended the run.
        is_extended = run.violation and len(run.moments) > len(found_promise.run.moments)
        if not is_extended:
            return replace(result, run=found_promise.run, breach=None, findings=(found_promise,))
    if run.violation is not None or result.breach is None or result.breach.rule.id != name:
        return result
    found = rule_violations(run.initial, monitored_steps(run), result.setup.checker(result.hidden))
    breaches = (result.breach, *(each for each in found if each.rule.id == name))
    last = max(breaches, key=lambda each: each.action)
    cut = cut_after(run, last)
    return replace(result, run=cut, breach=last, findings=(ReplayedViolation(cut, last),))
