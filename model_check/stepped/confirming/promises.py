"""Finds the broken promises of a library in a finished run, or in an exploration.

The adapter checks the promises in its library's documentation. A broken promise ends no run. It
becomes the run's finding only if the run violates nothing else, or was saved for that promise.
"""

from collections.abc import Iterator
from dataclasses import replace

from model_check.findings.consequence import rank
from model_check.findings.monitor import BaselineMonitor
from model_check.findings.promises import LibraryPromise, broken_promises
from model_check.stepped.confirming.finding import ReplayedViolation, monitored_steps
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.setup import AdapterSetup
from raft_ref import Event, NodeState, Output
from spec.properties import RaftStep
from spec.property_forms import StepProperty


def promise_findings(run: AdapterReplay, setup: AdapterSetup) -> Iterator[ReplayedViolation]:
    """Yield ``run`` up to each broken promise that is neither ignored nor in the baseline."""
    outcomes = (moment.outcome for moment in run.moments if moment.outcome)
    if not setup.space.rules or not any(broken_promises(outcome.outputs) for outcome in outcomes):
        return
    baseline_monitor = BaselineMonitor(setup.baseline, len(run.initial))
    for length, step in enumerate(monitored_steps(run), start=1):
        if step is None:
            continue
        baseline_monitor.add(step)
        for broken in broken_promises(step.outputs):
            promise = broken.promise
            if promise.label not in setup.space.ignored and not baseline_monitor.accepts_promise(
                promise
            ):
                cut = replace(run, moments=run.moments[:length], not_enabled=None)
                yield ReplayedViolation(replace(cut, violation=broken.at(step.node)), None)


def promise_finding(
    run: AdapterReplay, setup: AdapterSetup, label: str | None = None
) -> ReplayedViolation | None:
    """Return the first of the worst `promise_findings`, or the first with this ``label``."""
    found = (finding for finding in promise_findings(run, setup) if label in (None, finding.label))
    return min(found, key=lambda finding: rank(finding.violation.property), default=None)


class PromiseKept(StepProperty[NodeState, Event, Output]):
    """The property that no step breaks one promise of the library."""

    def __init__(self, promise: LibraryPromise) -> None:
        self._promise = promise

    def violation(self, step: RaftStep) -> str | None:
        """The details of the breach, if there is one."""
        broken = broken_promises(step.outputs)
        return next((output.details for output in broken if output.promise == self._promise), None)
