"""Finds the known safe deviations from the paper that may explain a violation in a Raft's *trace*.

A trace is a real cluster's log of its steps. A *deviation* relaxes one rule, as some correct
library does. Checking the whole trace again with each would be slow, so this module narrows the
choice.

If a line does not show a field, the rules choose its value. So a deviation may come to light later,
and under another rule: a leader commits by a smaller quorum without showing its commit index, and
then seems to apply an entry that is not committed.

So `Refusals` keeps the candidate steps that the rules rejected on the way. At a violation,
`Refusals.tolerating` returns the deviations that would have allowed any of them, and `fallbacks`
tries these. Separately, `changing_a_vote` finds the deviations that let a leader's request change a
vote, by testing each on a made-up heartbeat.
"""

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field

from msgspec import UNSET

from model_check.trace.estimator import CheckedStep
from model_check.trace.steps import TraceStep
from raft_ref import (
    AppendEntries,
    Members,
    NodeId,
    NodeState,
    PersistentState,
    Receive,
    RequestVoteReply,
    Term,
)
from spec.monitor.checker import atomic_steps
from spec.monitor.deviations import Deviation
from spec.monitor.fallbacks import FALLBACKS, with_conditional
from spec.monitor.profiles import PROFILES, Profile
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES, observe
from spec.rules.vote import vote_once, vote_requested, vote_self

MAX_REFUSALS = 1024
"""The maximum number of rejected candidate steps that are kept for one server."""

_POSSIBLE = with_conditional(FALLBACKS)
"""The built-in deviations that a check may enable by itself."""
_WEAKENED = frozenset(each.rule.id for each in _POSSIBLE)
_OF_VOTES = frozenset(each for each in FALLBACKS if each.rule in (vote_once, vote_requested))


@dataclass(slots=True)
class Refusals:
    """The candidate steps of one server that the rules have rejected."""

    may_hide_votes: bool = False
    """Whether a step may have changed the vote without showing it. A vote that needs a deviation is
    not tried until that deviation is enabled, so no rejected step points to the deviation."""
    _unexamined: deque[CheckedStep] = field(default_factory=lambda: deque(maxlen=MAX_REFUSALS))
    _tolerating: frozenset[Deviation] = frozenset()

    def add(self, ways: Iterable[CheckedStep]) -> None:
        """Record each of ``ways`` whose first broken rule has a built-in deviation."""
        # `broken` lists pairs of a rule and its mismatch.
        self._unexamined.extend(it for it in ways if it.broken and it.broken[0][0].id in _WEAKENED)

    def tolerating(self, step: TraceStep) -> frozenset[Deviation]:
        """The deviations that may allow a rejected step, or explain the vote that ``step``
        shows."""
        while self._unexamined:
            way = self._unexamined.pop()
            others = (each for each in _POSSIBLE if each not in self._tolerating)
            self._tolerating |= {each for each in others if _may_tolerate(each, way)}
        if self.may_hide_votes and _shows_vote(step):
            return self._tolerating | _OF_VOTES
        return self._tolerating


def _shows_vote(step: TraceStep) -> bool:
    sent = (each.message for each in step.sent)
    grants = any(isinstance(each, RequestVoteReply) and each.vote_granted for each in sent)
    return grants or step.observed.voted_for is not UNSET


def _may_tolerate(deviation: Deviation, way: CheckedStep) -> bool:
    if deviation.rule is not way.broken[0][0]:
        return False
    evidence = way.observed.after.evidence
    if any(getattr(evidence, name) is None for name in deviation.keeps.evidence):
        return True  # its evidence is recorded only once the deviation is enabled
    return any(map(deviation.tolerates, atomic_steps(way.observed)))


def custom_vote_deviations(profile: Profile) -> list[str]:
    """The ids of the profile's deviations from VOTE-ONCE; empty if a built-in profile allows the
    same changes. `changing_a_vote` cannot rule out custom changes: it tries only a heartbeat."""

    def conditions(of: Profile) -> set[object]:
        among = *of.deviating_from(vote_once), *of.deviating_from(vote_self)
        return {(each.rule.id, frozenset(each.keeps.parts)) for each in among}

    if any(conditions(profile) <= conditions(each) for each in PROFILES.values()):
        return []
    return [each.id for each in profile.deviating_from(vote_once)]


def changing_a_vote(
    term: Term,
    server: NodeId,
    leader: NodeId | None,
    old: NodeId,
    new: NodeId | None,
    among: Iterable[Deviation] = FALLBACKS,
    *,
    may_be_candidate: bool = True,
) -> frozenset[Deviation]:
    """The deviations in ``among`` that let a heartbeat from ``leader`` change the vote of
    ``server`` from ``old`` to ``new``. Clearing the vote counts, since it may then be given
    again."""
    if leader is None or leader == server:
        return frozenset()
    role = BARE_ROLES["candidate" if old == server and may_be_candidate else "follower"]
    state = NodeState(PersistentState(term, old), role)
    before = MonitorState(server, Members.all_voting((server, leader)), state)
    heartbeat = AppendEntries(
        source=leader,
        destination=server,
        term=term,
        prev_log_index=0,
        prev_log_term=0,
        entries=(),
        leader_commit=0,
    )
    afters = (NodeState(PersistentState(term, vote)) for vote in (new, None))
    steps = [observe(before, Receive(heartbeat), after, ()) for after in afters]
    return frozenset(
        each for each in among if each.rule is vote_once and any(map(each.tolerates, steps))
    )
