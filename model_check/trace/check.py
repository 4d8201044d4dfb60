"""`check_trace`, the one function that gives the verdict on a trace as a user sees it.

``raft-ref trace``, the explorer and the demo of the live cluster all call it, and word its result
by `model_check.trace.answer.trace_answer`.
"""

from collections.abc import Callable, Collection

from model_check.support.deadline import Deadline
from model_check.trace.fallbacks import judge_with_fallbacks
from model_check.trace.files import TraceFormat
from model_check.trace.migration import with_note_on_claims
from model_check.trace.verdict import TraceVerdict
from model_check.trace.whole import Trace
from spec.monitor.fallbacks import fallbacks_for, with_conditional
from spec.monitor.profiles import ETCD, PAPER, Profile

PROFILE_OF: dict[TraceFormat, Profile] = {"raft-ref": PAPER, "etcd": ETCD}
"""The profile with which the check of each format begins, unless the user gives one."""


def check_trace(
    trace: Trace,
    trace_format: TraceFormat = "raft-ref",
    *,
    profile: Profile | None = None,
    is_incomplete: bool = False,
    allow_untested: Collection[str] = (),
    deadline: Deadline | None = None,
    on_progress: Callable[[int], None] = lambda _: None,
) -> TraceVerdict:
    """Return the verdict on the servers that wrote ``trace``. The keywords are the options of
    ``raft-ref trace``; ``on_progress`` gets the number of steps checked."""
    deadline = deadline or Deadline()
    verdict = judge_with_fallbacks(
        trace.without_claims() if is_incomplete else trace,
        profile or PROFILE_OF[trace_format],
        with_conditional(fallbacks_for(profile)),
        deadline,
        on_progress,
    )
    if not is_incomplete:
        verdict = with_note_on_claims(verdict, deadline)
    return verdict.with_adequacy(allow_untested)
