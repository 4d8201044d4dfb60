"""The progress goals for membership changes: a leader does not refuse them for ever.

A Raft may refuse some changes on principle, such as a change that leaves very few voters. So each
goal offers several changes in turn, and the leader must accept any one of them. For example, "add a
server" is met by adding S4 as a learner or as a voter.

A joint configuration must be left first. After that, a core (``is_white_box``) goes through stages:
it must add a server unless it has a learner (``grow``), ``promote`` a learner, and remove a server
(``shrink``). A library must accept just one change. While servers are down, only a core is asked:
to remove one.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Literal, NamedTuple

from model_check.findings.stall import GoalKey
from model_check.simulator.configurations import change_towards, last_members
from model_check.simulator.healing.unmet import UnmetGoal
from model_check.simulator.run import Run
from raft_ref import ChangeRefused, ChangeRequest, Members, NodeId
from spec.monitor.run import MonitoredStep

FEWEST_VOTERS = 3
MOST_VOTERS = 7
"""The range of the number of voters on which a correct Raft may insist."""

_OUTSIDE, _LEARNER, _VOTER = range(3)
type _Shift = tuple[int, int]
"""A server's membership status before and after a change: outside, learner or voter."""
_SHIFTS = (
    *((_LEARNER, _VOTER), (_VOTER, _LEARNER), (_OUTSIDE, _LEARNER)),
    *((_OUTSIDE, _VOTER), (_LEARNER, _OUTSIDE), (_VOTER, _OUTSIDE)),
)
type _Stage = Literal["grow", "promote", "shrink", "done"]
"""The next kind of change to ask for."""
_ANY = "accepts no change of the members"


class _Demand(NamedTuple):
    """A goal: its key, its message, the changes that would meet it, and the stage after it."""

    key: GoalKey
    words: str
    changes: list[ChangeRequest]
    then: _Stage


class AskedChanges(NamedTuple):
    """The state of the changes that a healing phase asks for."""

    stage: _Stage = "grow"
    members: Members | None = None
    """The configuration that the leader was asked to change."""
    last: ChangeRequest | None = None
    """The change that was asked for last."""
    then: _Stage = "grow"
    """The stage that begins once the leader has accepted a change."""


class ChangeGoals:
    """The goals for changes in ``run``. There are none unless the run has asked for a change.
    A change concerns the first server in ``order`` that it fits."""

    def __init__(self, run: Run[Any], order: Sequence[NodeId]) -> None:
        self._run = run
        self._order = order
        self._has_accepted = ChangeRequest in run.requests.accepted
        self._first = last_members(run.servers.initial[0].log)
        self.asked = AskedChanges()

    def notice(self, step: MonitoredStep) -> None:
        """Record a request for a change. After "unsupported", no further change is asked."""
        if isinstance(step.event, ChangeRequest):
            self.asked = self.asked._replace(last=step.event)
            if ChangeRefused("unsupported") in step.outputs and not self._has_accepted:
                self.asked = AskedChanges("done")

    def unmet_goals(self, leader: NodeId, up: frozenset[NodeId]) -> Iterator[UnmetGoal]:
        """Yield the unmet goal, if any. The members must have caught up with ``leader``."""
        if ChangeRequest not in self._run.requests.asked:
            return
        old = last_members(self._run.states[leader - 1].log)
        # The leader has accepted the last request, so the next stage begins.
        if self.asked.members not in (None, old):
            self.asked = AskedChanges(self.asked.then)
        demands = () if self.asked.stage == "done" else self._demands(leader, old, up)
        if demand := next((candidate for candidate in demands if candidate.changes), None):
            key, words, changes, then = demand
            last = self.asked.last
            # After a refusal, the next of the possible changes is offered.
            turn = changes.index(last) + 1 if last in changes else 0
            self.asked = self.asked._replace(members=old, then=then)
            yield UnmetGoal(
                key, f"the leader S{leader} {words}", leader, changes[turn % len(changes)]
            )

    def _demands(self, leader: NodeId, old: Members, up: frozenset[NodeId]) -> Iterator[_Demand]:
        """Yield the possible goals in order. The first goal that offers any change applies."""
        run = self._run
        if not old.voters:
            return
        if old.outgoing:
            leaving = self._requests(leader, old)
            yield _Demand(
                "leave-joint-refused",
                "refuses to leave its joint configuration",
                leaving,
                self.asked.stage,
            )
        elif down := frozenset(run.nodes) - up:
            if run.servers.is_white_box:
                removals = self._changes(leader, old, down, *_removals(old))
                yield _Demand(
                    "down-removal-refused",
                    "refuses to remove a server that is down",
                    removals,
                    "done",
                )
        elif run.servers.is_white_box:
            yield from self._demands_on_a_core(leader, old, up)
        else:
            yield from self._demands_on_a_library(leader, old, up)

    def _demands_on_a_core(
        self, leader: NodeId, old: Members, up: frozenset[NodeId]
    ) -> Iterator[_Demand]:
        """Yield the goals for a core: promote a learner, or first add a server; then remove a
        server."""
        is_first = self.asked.stage == "grow"
        has_room = len(old.voters) < MOST_VOTERS
        if has_room and self.asked.stage != "shrink":
            promotions = self._changes(leader, old, up, (_LEARNER, _VOTER))
            yield _Demand(
                "promotion-refused",
                "refuses to promote a learner that has caught up",
                promotions,
                "shrink",
            )
        if has_room and is_first:
            additions = self._changes(leader, old, up, (_OUTSIDE, _LEARNER), (_OUTSIDE, _VOTER))
            yield _Demand("addition-refused", "refuses to add a server", additions, "promote")
        removals = self._changes(leader, old, up, *_removals(old))
        yield _Demand("removal-refused", "refuses to remove a server", removals, "done")
        # No other goal applies. The core has accepted a change and has its first members again, so
        # it has shown that it allows fewer voters.
        if is_first and self._has_accepted and old == self._first:
            shifts = (_VOTER, _LEARNER), (_VOTER, _OUTSIDE)
            yield _Demand("change-refused", _ANY, self._changes(leader, old, up, *shifts), "done")

    def _demands_on_a_library(
        self, leader: NodeId, old: Members, up: frozenset[NodeId]
    ) -> Iterator[_Demand]:
        """Yield the goal that a library accepts any one change, if it has shown that it can.

        An adapter refuses changes that its library cannot express. So the goal applies only if a
        change is possible whose kind, or the reverse, the library has made before. For example, a
        library that has removed a voter must be able to add a voter.
        """
        made = {
            (_status(self._first, node), _status(members, node))
            for members in (old, *self._run.requests.configurations)
            for node in self._run.nodes
        }
        known = [shift for shift in _SHIFTS if shift in made or shift[::-1] in made]
        # Keep the shifts that add or promote a server, or that leave enough voters.
        sure = [shift for shift in known if shift[0] < shift[1] or shift in _removals(old)]
        if self._changes(leader, old, up, *sure):
            yield _Demand("change-refused", _ANY, self._changes(leader, old, up, *_SHIFTS), "done")

    def _changes(
        self, leader: NodeId, old: Members, servers: frozenset[NodeId], *shifts: _Shift
    ) -> list[ChangeRequest]:
        """Return a request for each of the ``shifts`` that fits one of ``servers``, not the
        leader."""
        changes = []
        others = [node for node in self._order if node in servers and node != leader]
        for before, after in shifts:
            fitting = (node for node in others if _status(old, node) == before)
            requests = (self._requests(leader, _with_status(old, node, after)) for node in fitting)
            changes += next(filter(None, requests), [])
        return changes

    def _requests(self, leader: NodeId, goal: Members) -> list[ChangeRequest]:
        """Return a list of the next change towards ``goal``; empty if it is not allowed."""
        run = self._run
        features = run.servers.checks.checker.features
        change = change_towards(goal, run.states[leader - 1].log, features)
        return [change] if next(run.moves_for(leader, change), None) else []


def _removals(members: Members) -> list[_Shift]:
    """Return the removals and demotions that leave at least `FEWEST_VOTERS` voters."""
    of_voters = [(_VOTER, _OUTSIDE), (_VOTER, _LEARNER)]
    return [*(of_voters if len(members.voters) > FEWEST_VOTERS else ()), (_LEARNER, _OUTSIDE)]


def _status(members: Members, node: NodeId) -> int:
    if node in members.voters:
        return _VOTER
    return _LEARNER if node in members.learners else _OUTSIDE


def _with_status(members: Members, node: NodeId, status: int) -> Members:
    """Return ``members`` with another membership status for ``node``."""
    voters = members.voters - {node}
    learners = members.learners - {node}
    if status == _VOTER:
        return Members(voters | {node}, learners=learners)
    return Members(voters, learners=learners | {node} if status == _LEARNER else learners)
