"""The exception for a server behind an adapter that crashes or hangs on an event.

That is a bug of the Raft. But the adapter is at fault if the server fails on a reset, or while it
repeats its *history*: events that it has handled before.
"""

import re
from dataclasses import dataclass

from model_check.findings.crashes import EXITED, NO_ANSWER, without_traceback
from model_check.stepped.protocol.process import AdapterFailed
from raft_ref import NodeId

RESET = -1
"""The position of a reset, which precedes the events of a history."""
IN_REPEAT = -2
"""The position of any event in a ``repeat``."""


@dataclass(eq=False)
class StepFailed(Exception):
    """A server failed on an event: it crashed, hung, or produced an impossible number."""

    position: int
    """The index of the event in the history; `RESET` if it failed on the reset before it."""
    node: NodeId
    how: str
    is_last: bool
    """Whether the server failed on the last of the requested events."""
    is_alive: bool
    """Whether the process still runs, so that the server can be reset."""
    request: str = ""
    """The request that was not answered, as it was written."""
    stderr: tuple[str, ...] = ()
    """The last lines of standard error."""

    def __post_init__(self) -> None:
        # An exception is unpickled from its args.
        process = self.is_alive, self.request, self.stderr
        self.args = (self.position, self.node, self.how, self.is_last, *process)

    def __str__(self) -> str:
        return self.how

    @property
    def has_hung(self) -> bool:
        """Whether the step timeout has passed."""
        return not self.is_alive and self.how.startswith(NO_ANSWER)

    @property
    def description(self) -> str:
        """How it failed, with the last lines of standard error, or its last Python traceback."""
        starts = (at for at, line in enumerate(self.stderr) if line.startswith("Traceback (most"))
        lines = self.stderr[max(starts, default=-5) if self.how == f"{EXITED} 1" else -5 :]
        return self.how + "".join(f"\n  {line}" for line in lines)

    @property
    def summary(self) -> str:
        """The `description` for use in a sentence: a traceback is reduced to its last place."""
        places = re.findall(r'File "(.+)", line (\d+)', self.how)
        if not places:
            return self.description
        return f"{' '.join(without_traceback(self.how).split())} (at {':'.join(places[-1])})"

    def as_adapters_fault(self) -> AdapterFailed:
        """The exception to raise instead if the server only repeated what it had done before."""
        if self.position == RESET:
            reason = f"{self.how}, at a reset of server {self.node}"
        else:
            event = "an event" if self.position == IN_REPEAT else f"event {self.position + 1}"
            reason = (
                f"server {self.node} failed on {event} of its history, on which it had not failed "
                f"before: {without_traceback(self.how)}"
            )
        return AdapterFailed(reason, self.request, stderr=self.stderr)
