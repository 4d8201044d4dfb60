"""Summarises a Raft server's step in a few words, its *aspects*, so that most rules can be skipped.

Each rule declares the aspects that it ``concerns``, and `spec.monitor.checker` runs it only on
steps that have one of them.

Most steps change little and send one kind of message, so that few rules can be broken by them. An
aspect is one of these words:

- a field of the state that the step changes: ``current_term``, ``voted_for``, ``role``, ``log``,
  ``commit_index``;
- the class of its event or of an output, such as ``Restart`` or ``Apply``;
- ``receives_`` or ``sends_`` and the class of a message, such as ``sends_PreVote``;
- ``candidate`` if the server is one after the step; ``members`` if it reports its members;
  ``disk`` if it has an asynchronous disk, and that changes or a message may leave; ``timer`` if
  it does not lead, and reports its election timer.
"""

from collections.abc import Iterable
from typing import get_args

from raft_ref.events import Event, Output, Receive, Send
from raft_ref.messages import Message
from raft_ref.types import Candidate, Leader, NodeState
from spec.observation.extensions.disk import ReportedState, reported_members
from spec.observation.extensions.pulling import FetchRefused
from spec.observation.observed_step import ObservedStep


class _Names(dict[type, tuple[str, ...]]):
    """By class: the names of those of ``kinds`` that it is or extends, each after ``prefix``."""

    def __init__(self, kinds: tuple[type, ...], prefix: str = "") -> None:
        self._kinds = kinds
        self._prefix = prefix
        self.words = frozenset(prefix + each.__name__ for each in kinds)

    def __missing__(self, key: type) -> tuple[str, ...]:
        bases = (each for each in self._kinds if issubclass(key, each))
        names = self[key] = tuple(self._prefix + each.__name__ for each in bases)
        return names


_CLASSES = _Names((*get_args(Event), *get_args(Output)))
_RECEIVED = _Names(get_args(Message), "receives_")
_SENT = _Names((*get_args(Message), FetchRefused), "sends_")

_PERSISTENT = "current_term", "voted_for", "log"

ASPECTS = frozenset(
    {*_PERSISTENT, "role", "commit_index", "candidate", "disk", "members", "timer"}
).union(_CLASSES.words, _RECEIVED.words, _SENT.words)
"""All aspects that a step can have."""


def aspects_of(steps: Iterable[ObservedStep]) -> frozenset[str]:
    """The aspects that any of ``steps`` has."""
    found: list[str] = []
    for step in steps:
        found += _aspects(step)
    return frozenset(found)


def _aspects(step: ObservedStep) -> list[str]:
    before = step.before.state
    after = step.after.state
    event = step.event
    found = [*_CLASSES[type(event)]]
    if isinstance(event, Receive):
        found += _RECEIVED[type(event.message)]
    for output in step.outputs:
        found += _CLASSES[type(output)]
        if isinstance(output, Send):
            found += _SENT[type(output.message)]
    if before is not after:
        found += changed_fields(before, after)
    if isinstance(after.role, Candidate):
        found.append("candidate")
    if step.after.disk is not None and (
        "Send" in found
        or (step.released and step.released.messages)
        or (step.after.disk is not step.before.disk and step.after.disk != step.before.disk)
    ):
        found.append("disk")
    if type(after) is not NodeState and reported_members(after) is not None:
        found.append("members")
    if (
        isinstance(before, ReportedState)
        and (before.reports_timer or before.has_equal_timeouts)
        and not isinstance(after.role, Leader)
    ):
        found.append("timer")
    return found


def changed_fields(before: NodeState, after: NodeState) -> list[str]:
    """Those of the fields named above that differ."""
    found = []
    old, new = before.persistent, after.persistent
    if old.current_term != new.current_term:
        found.append("current_term")
    if old.voted_for != new.voted_for:
        found.append("voted_for")
    if old.log is not new.log and old.log != new.log:
        found.append("log")
    if type(before.role) is not type(after.role):
        found.append("role")
    if before.commit_index != after.commit_index:
        found.append("commit_index")
    return found
