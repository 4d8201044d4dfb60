"""Weighs the steps of a Raft with goroutines by how likely each is to have caused a finding.

A *step* is a server's work until it is idle again. The violated rule tells which steps matter: a
lost vote was not stored when it was granted, and a lost write should not have been acknowledged. It
also tells which words the faulty function probably has. `model_check.targets.locating.ranking` adds
how rare the code of those steps is. ``docs/reference/locations.md`` says how well that works.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence, Set
from itertools import islice
from math import inf
from typing import NamedTuple

import msgspec

from model_check.findings.stall import PROGRESS
from model_check.recorded.threaded.sources import RunFinding
from model_check.recorded.threaded.world.remarks import COMES_BACK
from model_check.recorded.threaded.world.story import StoryEvent
from model_check.targets.locating.ranking import WeightedRun


class ProbedStep(msgspec.Struct):
    """A step with its time in milliseconds, and the blocks of code that it executes."""

    t: float
    server: int
    blocks: frozenset[int]


class _Topic(NamedTuple):
    """The code that usually breaks some rules."""

    rules: str
    """A pattern for their names, or for the keys of stalls."""
    words: str
    """A pattern for words in its functions' names."""
    runs_early: bool = False
    """Whether it may run at the earlier events of a finding, or between them."""
    runs_last: bool = True
    """Whether it may run at the violation itself, and does not merely show it."""


_STORAGE = "persist|stor|save|sync|flush|load|recover|replay|wal|open"
_COMMITTING = "^(?!appl).*commit|match|repl[iy]|resp|result"
_EARLY = {"runs_early": True, "runs_last": False}
_TOPICS = (
    _Topic("RESTART-LOG", f"{_STORAGE}|append", **_EARLY),
    _Topic("RESTART-.*", f"{_STORAGE}|vote|elect", **_EARLY),
    _Topic("FOLLOWER-SPLICE-.*", "append|trunc|conflict", **_EARLY),
    _Topic("COMMIT-CONFIRMED|FOLLOWER-.*|ACK-.*|LogTermOrder", "append|trunc|conflict"),
    _Topic("LogMatching", f"{_STORAGE}|append|trunc|conflict"),
    _Topic("COMMIT-.*", _COMMITTING, runs_early=True),
    _Topic("LeaderCompleteness", f"{_COMMITTING}|vote", **_EARLY),
    _Topic("ELECT-.*|ElectionSafety", "vote|elect|campaign|candid|append|replic"),
    _Topic("(PRE)?VOTE-.*", "vote|append", runs_early=True),
    _Topic("APPEND-.*|LEADER-.*|LeaderAppendOnly", "append|replic|send|broadcast|heartbeat"),
    _Topic("SNAPSHOT-.*", "snap|compact|restor", **_EARLY),
    _Topic("ClientAnswers", "pending|wait|notif|signal|resolve|future|appl|propos|exec", **_EARLY),
    _Topic("LinearizableReads", "read|lease|get|query|exec"),
    _Topic("StateMachineSafety", f"{_COMMITTING}|append|restor"),
    _Topic("StateMachine.*", "appl|commit|restor"),
    _Topic(".*no-commit", "commit|quorum|major"),
)
_NO_TOPIC = _Topic(".*", "$^")
_WORDS_OF_CONDITION = {
    **dict.fromkeys(("clock jump", "clock drift"), "lease|clock|time"),
    "dead connection": "conn|dial|call|rpc",
    "large command": "batch|size|limit|chunk",
    "membership change": "member|conf|peer|voter",
    "bad record": "load|recover|replay|decode",
    "restart": "restor|resum|recover|replay",
}
"""The words in the names of the functions that deal with a fault which the finding needs."""
DECAY = 1.0, 0.4, 0.15, 0.05
"""The factors for a server's last steps before an event. A sync or a pause splits a handler."""
MINOR, BETWEEN, ANY_STEP = 0.2, 0.1, 0.002
"""The weights of an event that the topic does not name, of a server's steps between the events, and
of all other steps before the violation."""
STALLED_STEPS = 200
"""The number of last steps of a stall that show what the servers do instead of progress."""
STARTING_STEPS = 2
"""The number of steps in which a server loads its state."""
LEAST_SHARE = 0.02
"""A function with less than this share of the highest score has only run at some time."""


def weighted_run(
    finding: RunFinding, needs: Set[str], steps: Sequence[ProbedStep], events: Sequence[StoryEvent]
) -> WeightedRun:
    """Return the ``steps`` of a run with these ``events``, weighted for ``finding``."""
    name = finding.signature.key if finding.rule == PROGRESS else finding.rule
    topic = next((it for it in _TOPICS if re.fullmatch(it.rules, name)), _NO_TOPIC)
    words = [topic.words, *(it for need, it in _WORDS_OF_CONDITION.items() if need in needs)]
    weights = [ANY_STEP * (step.t <= finding.time) for step in steps]
    for number, weight in _weights(finding, steps, events, topic):
        weights[number] = max(weights[number], weight)
    spectra, description = [step.blocks for step in steps], f"{finding.rule} {finding.summary}"
    return WeightedRun(spectra, weights, description, words, LEAST_SHARE)


def _weights(
    finding: RunFinding, steps: Sequence[ProbedStep], events: Sequence[StoryEvent], topic: _Topic
) -> Iterator[tuple[int, float]]:
    """Yield the numbers of the steps that may have caused ``finding``, each with a weight."""
    if finding.rule == PROGRESS:
        yield from ((number, 1) for number in range(len(steps))[-STALLED_STEPS:])
        return
    *earlier, last = finding.moments
    is_early = topic.runs_early and bool(earlier)
    moments = [(it, 1 if is_early else MINOR) for it in earlier]
    moments.append((last, 1 if topic.runs_last or not earlier else MINOR))
    for moment, weight in moments:
        before = (
            number
            for number in reversed(range(len(steps)))
            if steps[number].t <= moment.time and moment.server in (None, steps[number].server)
        )
        yield from ((it, weight * factor) for it, factor in zip(before, DECAY, strict=False))
    own = [(number, step.t) for number, step in enumerate(steps) if step.server == last.server]
    if is_early:
        since = min(moment.time for moment in earlier)
        yield from ((number, BETWEEN) for number, time in own if since <= time <= last.time)
    is_of_start = finding.rule.startswith(("RESTART-", "StateMachine"))
    if is_of_start or any(COMES_BACK in it.text for it in earlier):
        restarts = [it.time for it in events if it.text == f"server {last.server} restarts"]
        start = max((time for time in restarts if time <= last.time), default=inf)
        # A term or a vote is more often not stored than not loaded.
        weight = MINOR if finding.rule in ("RESTART-TERM", "RESTART-VOTE") else 1
        yield from islice(((at, weight) for at, time in own if time >= start), STARTING_STEPS)
