"""The safety property that the terms in a Raft log never decrease, as in 1 1 2 and not in 1 2 1.

Checks call ``violation`` after each step of a server, and report the sentence that it returns. An
election compares logs by their last entries alone (§5.4.1), which is sound only for ordered logs.
"""

from itertools import compress, count
from operator import gt

from raft_ref.events import Event, Output, Restart
from raft_ref.types import Index, NodeState
from spec.describe import position_text
from spec.observation.long_log import LONG
from spec.observation.sequences import term_of
from spec.observation.shared_log import SharedLog, first_possible_difference
from spec.properties.figure_3 import RaftStep
from spec.property_forms import StepProperty


class LogTermOrder(StepProperty[NodeState, Event, Output]):
    """Terms never decrease along a log, starting with the last entry of its snapshot (§5.3, §7)."""

    exercised_by = (frozenset({"append"}),)
    observes = frozenset({"log"})

    def violation(self, step: RaftStep) -> str | None:
        log = step.after.log
        first = _first_unchecked(step)
        terms = [log.term_at(first - 1) or 0, *map(term_of, log.between(first - 1, log.last_index))]
        for place in compress(count(), map(gt, terms, terms[1:], strict=False)):
            return (
                f"in the log of S{step.node}, {position_text(terms[place + 1], first + place)} "
                f"follows {position_text(terms[place], first + place - 1)}"
            )
        return None


def _first_unchecked(step: RaftStep) -> Index:
    """An index before which earlier steps have checked the log. A restart may bring any log from
    the disk, and a short log is cheaper to check whole."""
    before = step.before.log
    log = step.after.log
    is_long = isinstance(log, SharedLog) or len(log.entries) > LONG
    if is_long and before.base == log.base and not isinstance(step.event, Restart):
        return first_possible_difference(before, log)
    return log.snapshot_index + 1
