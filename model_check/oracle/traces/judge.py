"""Checks a trace, step by step, up to the first step that Raft does not allow."""

from __future__ import annotations

from collections.abc import Callable

from model_check.kernel.deadline import Deadline
from model_check.oracle.traces.delivery import Delivery, in_order
from model_check.oracle.traces.monitor import TraceMonitor
from model_check.oracle.traces.steps import (
    Trace,
    TraceStep,
)
from model_check.oracle.traces.verdict import InconclusiveStep, TraceVerdict, TraceViolation
from spec.monitor.profiles import PAPER, Profile


def judge_trace(
    trace: Trace,
    profile: Profile = PAPER,
    deadline: Deadline | None = None,
    on_progress: Callable[[int], None] = lambda _: None,
) -> TraceVerdict:
    """Check the steps of ``trace`` against rules and properties, up to the first violation.

    ``on_progress`` is called now and then with the number of steps checked. At the deadline, or an
    interrupt, the rest of the trace is inconclusive.
    """
    deadline = deadline or Deadline()
    potential: list[TraceViolation] = []
    checked, last, unclear = 0, None, None
    step: TraceStep | None = None
    try:
        monitor = TraceMonitor(trace, profile, Delivery.of(trace), potential)
        for step in in_order(trace):
            deadline.check()
            found = monitor.check(step)
            matched = checked - len(potential)
            if isinstance(found, TraceViolation):
                return TraceVerdict(trace, profile, matched, last, found, unclear, tuple(potential))
            unclear = unclear or found
            if found is not None and found.is_final:
                break
            checked, last = checked + 1, step.end
            if checked % 100 == 0:
                on_progress(checked)
    except KeyboardInterrupt as interrupt:
        if step is None:
            raise
        unclear = InconclusiveStep(step, deadline.interrupted(interrupt), is_final=True)
    if step is not None and len(trace.steps.starts) == len(trace.steps):
        reason = "the trace shows how servers started, and nothing that they did"
        unclear = unclear or InconclusiveStep(step, reason, is_final=False)
    matched = checked - len(potential)
    return TraceVerdict(trace, profile, matched, last, None, unclear, tuple(potential))
