"""Checks a *trace*, a real Raft's log of its steps, and tolerates known safe deviations.

Many correct implementations break a rule of Figure 2 in a harmless way, and their users should not
have to list those ways. A *profile* is the set of deviations that a check allows.

A *fallback* is a built-in deviation from the paper (`spec.monitor.fallbacks`) that may be enabled
automatically. `judge_with_fallbacks` checks the trace, and for the first fault of each name checks
it again with further fallbacks. A fallback is kept only if the fault disappears and the check gets
at least as far. This repeats until the profile stops changing.
"""

from collections.abc import Callable, Collection
from dataclasses import replace
from functools import cache, partial

from model_check.support.deadline import Deadline
from model_check.trace.judge import judge_trace
from model_check.trace.verdict import TraceVerdict, TraceViolation
from model_check.trace.whole import Trace
from spec.monitor.deviations import Deviation
from spec.monitor.fallbacks import FallbackChoice, Fallbacks, ViolatingRun, fits
from spec.monitor.profiles import Profile


def judge_with_fallbacks(
    trace: Trace,
    profile: Profile,
    fallbacks: Fallbacks,
    deadline: Deadline | None = None,
    on_progress: Callable[[int], None] = lambda _: None,
) -> TraceVerdict:
    """Return the verdict of `judge_trace`, rerun as long as a further fallback removes a violation
    or a potential violation."""
    deadline = deadline or Deadline()
    judged = cache(lambda each: judge_trace(trace, each, deadline, on_progress, fallbacks))

    def is_cleared(fault: TraceViolation, found_in: TraceVerdict, other: Profile) -> bool:
        """Whether ``fault`` disappears when the trace is checked under the profile ``other``."""
        old, new = {*found_in.profile.deviations}, {*other.deviations}
        # Save the check if `other` does not suit the features, or adds nothing that could help.
        if not fits(other, trace.features) or (new >= old and _is_hopeless(fault, new - old)):
            return False
        verdict = judged(other)
        is_back = any(_is_same(each, fault) for each in _faults(verdict))
        if fault is found_in.violation and not trace.claims_of(fault.step.server).has_all_steps:
            # The step that deviates may have no line, which leaves a potential violation.
            is_back = verdict.violation is not None and _is_same(verdict.violation, fault)
        # If time runs out before that step, the trace is inconclusive.
        is_reached = _checked(verdict) >= _checked(found_in) or deadline.ended is not None
        return is_reached and not is_back

    choice = FallbackChoice(profile, fallbacks)
    while True:
        verdict: TraceVerdict = judged(choice.profile)
        first_by_name = {each.name: each for each in reversed(_faults(verdict))}
        for fault in () if deadline.ended else reversed(first_by_name.values()):
            causes = frozenset(each.rule.id for each in fault.suspected)
            # `promised` has the rules whose deviations have side conditions. `clears` tries other
            # profiles with `is_cleared`, and changes `choice.profile` if one helps.
            if fault.name in verdict.profile.promised or not _is_hopeless(fault, fallbacks):
                choice.clears(ViolatingRun(fault.name, partial(is_cleared, fault, verdict), causes))
        if choice.profile == verdict.profile:
            return replace(verdict, open_question=choice.open_question)


def _is_hopeless(fault: TraceViolation, added: Collection[Deviation]) -> bool:
    """Whether the deviations ``added`` cannot remove ``fault``, so that rechecking the trace with
    them is pointless."""
    is_named = fault.name in Profile("", tuple(added)).weakened
    return fault.suspected.isdisjoint(added) and (fault.has_all_suspects or not is_named)


def _faults(verdict: TraceVerdict) -> tuple[TraceViolation, ...]:
    return *verdict.potential_violations, *filter(None, [verdict.violation])


def _checked(verdict: TraceVerdict) -> int:
    return verdict.matched + len(verdict.potential_violations)


def _is_same(one: TraceViolation, other: TraceViolation) -> bool:
    return (one.step.place, one.name) == (other.step.place, other.name)
