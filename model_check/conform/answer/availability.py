"""Words for *limits of availability*: the cluster stalls while a fault lasts, as Raft allows.

For example, the leader's disk hangs, and nothing is committed while it does. Unless the library
promises to survive that fault, the stall is reported but fails no check. An answer has one caveat
for all limits, and a section with the run of each.
"""

import shlex
from collections.abc import Iterator, Sequence
from typing import Any

from model_check.conform.answer.stepped.summary import schedule_replay
from model_check.conform.outcome import CheckOutcome
from model_check.findings.availability import AvailabilityLimit
from model_check.output.answer import Replay, Row, Section


def availability_caveats(limits: Sequence[AvailabilityLimit]) -> Iterator[Row]:
    """Yield the row "can stall", if there are ``limits``. It names each with its *cure*, the
    feature or change that would end the stall."""
    if limits:
        cured = (limit.name + (limit.cure and f" (cure: {limit.cure})") for limit in limits)
        yield "can stall", f"under a lasting fault, as Raft may: {'; '.join(cured)}"


def availability_sections(outcome: CheckOutcome[Any, Any]) -> Iterator[Section]:
    """Yield for each limit what is known of it, and the command that shows it again."""
    for limit in outcome.availability_limits:
        if limit.schedule:  # only a stepped Raft has schedules
            replay = schedule_replay(outcome.work.setup, limit.file_name, limit.schedule)
        else:
            replay = Replay(shlex.split(limit.replay))
        rows = [
            ("fault", limit.fault),
            ("outcome", limit.outcome),
            ("mechanism", limit.mechanism),
            ("cure", limit.cure),
            ("run", limit.settings),
        ]
        yield Section(title=f"limit of availability: {limit.name}", rows=rows, replay=replay)
