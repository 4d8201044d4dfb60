"""Checks a *trace*, the logged steps of a real Raft cluster, against Raft's rules and properties.

`judge_trace` takes the steps in an order in which each message is sent before it arrives (`order`),
and stops at the first that Raft does not allow. A trace may show only some fields, so a step fails
only if no values of the others would make it legal.
"""

from collections.abc import Callable

from model_check.support.deadline import Deadline
from model_check.trace.delivery import Delivery
from model_check.trace.milestones import TraceMilestones
from model_check.trace.monitor import TraceMonitor
from model_check.trace.order import NextStep, in_order_with_plain
from model_check.trace.steps import TraceStep
from model_check.trace.verdict import InconclusiveStep, TraceVerdict, TraceViolation
from model_check.trace.whole import Trace
from spec.monitor.fallbacks import Fallbacks
from spec.monitor.profiles import PAPER, Profile

_PLAIN_STEPS_PER_CLOCK_READ = 16
_STEPS_PER_UPDATE = 100


def judge_trace(
    trace: Trace,
    profile: Profile = PAPER,
    deadline: Deadline | None = None,
    on_progress: Callable[[int], None] = lambda _: None,
    fallbacks: Fallbacks = (),
) -> TraceVerdict:
    """Check the steps of ``trace`` against rules and properties, up to the first violation.

    ``on_progress`` is called now and then with the number of steps checked. At the deadline, or an
    interrupt, the rest of the trace is inconclusive. A changed vote is inconclusive too, if one of
    the deviations ``fallbacks`` may have changed it in a step without a line.
    """
    deadline = deadline or Deadline()
    potential: list[TraceViolation] = []
    checked = 0
    last = None
    unclear = None
    milestones = TraceMilestones()
    current: NextStep | None = None
    found: TraceViolation | InconclusiveStep | None = None
    try:
        monitor = TraceMonitor(trace, profile, Delivery.of(trace), potential, fallbacks=fallbacks)
        for current in in_order_with_plain(trace):
            # An ordinary step comes in the compact form `plain`. `step` is then an earlier step of
            # the server, which supplies the fields that have not changed.
            _, _, _, _, step, plain = current
            if plain is None or checked % _PLAIN_STEPS_PER_CLOCK_READ == 0:
                deadline.check()
            if plain is None:
                found = monitor.check(step)
                milestones.add(step)
            else:
                found = monitor.check_plain(plain, step)
                milestones.add_plain(plain, step)
            if found is not None:
                if isinstance(found, TraceViolation):
                    break
                unclear = unclear or found
                if found.is_final:
                    break
            checked = checked + 1
            last = current
            if checked % _STEPS_PER_UPDATE == 0:
                on_progress(checked)
    except KeyboardInterrupt as interrupt:
        if current is None:
            raise
        unclear = InconclusiveStep(
            _full_step(current), deadline.interrupted(interrupt), is_final=True
        )
    violation = found if isinstance(found, TraceViolation) else None
    matched = checked - len(potential)
    end = last and _full_step(last).end
    return TraceVerdict(
        trace, profile, matched, end, violation, unclear, tuple(potential), milestones.reached
    )


def _full_step(step: NextStep) -> TraceStep:
    *_, previous, plain = step
    return previous if plain is None else plain.after(previous)
