"""Interrupts an endless loop in a user's core, and says where the loop is.

A *core* is a Raft that is a pure Python step function, which ``raft-ref check`` calls in its own
process.

A step that does not return would take all time and all memory. A timer samples the call stack, so
that steps need no timing of their own. If the same call is on the stack in two samples that are
`STEP_SECONDS` apart, the step is stuck.
"""

import signal
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from threading import current_thread, main_thread
from traceback import walk_stack
from types import FrameType

from model_check.raft.system import RaftNode
from model_check.support.deadline import OutOfTime

STEP_SECONDS = 10.0
"""The limit on a step, in processor time: a busy machine or a debugger uses up none."""
SAMPLES = 20
"""How often the stack is sampled in that time. A long garbage collection counts as one sample."""


@contextmanager
def watchdog() -> Iterator[None]:
    """Interrupt a step of a core that does not return.

    Has no effect outside the main thread, or on a system without interval timers.

    Raises:
        OutOfTime: within the step. It names the innermost function that has not returned.
    """
    if current_thread() is not main_thread() or not hasattr(signal, "setitimer"):
        yield
        return
    # The oldest sample is `STEP_SECONDS` old. A call that is in it and in the newest is stuck.
    stacks = deque[list[FrameType]]([[]], maxlen=SAMPLES + 1)

    def sample(_signal: int, frame: FrameType | None) -> None:
        stacks.append(_calls_in_step(frame))
        for call in filter(stacks[0].__contains__, stacks[-1]):
            raise OutOfTime(
                f"a step that did not end in {STEP_SECONDS:g} seconds: look for an endless loop "
                f"in {call.f_code.co_name} ({call.f_code.co_filename}:{call.f_lineno})"
            )

    handler = signal.signal(signal.SIGVTALRM, sample)
    timer = signal.setitimer(signal.ITIMER_VIRTUAL, STEP_SECONDS / SAMPLES, STEP_SECONDS / SAMPLES)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, *timer)
        signal.signal(signal.SIGVTALRM, handler)


def _calls_in_step(frame: FrameType | None) -> list[FrameType]:
    """The frames of the core, the innermost first; none outside a step."""
    calls: list[FrameType] = []
    for call, _ in walk_stack(frame):
        if call.f_code is RaftNode.step.__code__:
            return calls
        calls.append(call)
    return []
