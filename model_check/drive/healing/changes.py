"""The goals for changes of the members: a leader does not refuse them for ever.

A Raft may refuse some changes on principle, such as one that leaves very few or very many voters.
So each goal is a choice of changes, of which the leader must accept one.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Any, Literal, NamedTuple, TypeAlias

from model_check.drive.configurations import change_towards, last_members
from model_check.drive.healing.unmet import UnmetGoal
from model_check.drive.run import Run
from model_check.findings.stall import GoalKey
from raft_ref import ChangeRefused, ChangeRequest, Members, NodeId
from spec.monitor.run import MonitoredStep

FEWEST_VOTERS, MOST_VOTERS = 3, 7
"""A Raft may keep the number of its voters between these."""

_OUTSIDE, _LEARNER, _VOTER = range(3)
_Shift: TypeAlias = tuple[int, int]
"""The part of a server before a change, and after it."""
_SHIFTS = (
    *((_LEARNER, _VOTER), (_VOTER, _LEARNER), (_OUTSIDE, _LEARNER)),
    *((_OUTSIDE, _VOTER), (_LEARNER, _OUTSIDE), (_VOTER, _OUTSIDE)),
)
_Stage: TypeAlias = Literal["grow", "promote", "shrink", "done"]
_ANY = "accepts no change of the members"


class _Demand(NamedTuple):
    key: GoalKey
    words: str
    changes: list[ChangeRequest]
    then: _Stage


class AskedChanges(NamedTuple):
    """The operator's requests in a healing phase."""

    stage: _Stage = "grow"
    members: Members | None = None
    """Those that the leader was asked to change."""
    last: ChangeRequest | None = None
    then: _Stage = "grow"
    """The stage once it has."""


class ChangeGoals:
    """The goals for changes in ``run``. It has none unless an operator has been at work."""

    def __init__(self, run: Run[Any]) -> None:
        self._run = run
        self._has_accepted = ChangeRequest in run.requests.accepted
        self._first = last_members(run.servers.initial[0].log)
        self.asked = AskedChanges()

    def notice(self, step: MonitoredStep) -> None:
        """Take note of a step of the healing phase."""
        if isinstance(step.event, ChangeRequest):
            self.asked = self.asked._replace(last=step.event)
            if ChangeRefused("unsupported") in step.outputs and not self._has_accepted:
                self.asked = AskedChanges("done")

    def lacks(self, leader: NodeId, up: frozenset[NodeId]) -> Iterator[UnmetGoal]:
        """The goal that is not reached, once the members have caught up with ``leader``."""
        if not self._has_operator:
            return
        old = last_members(self._run.states[leader - 1].log)
        if self.asked.members not in (None, old):
            self.asked = AskedChanges(self.asked.then)
        demands = () if self.asked.stage == "done" else self._demands(leader, old, up)
        if demand := next((each for each in demands if each.changes), None):
            key, words, changes, then = demand
            last = self.asked.last
            turn = changes.index(last) + 1 if last in changes else 0
            self.asked = self.asked._replace(members=old, then=then)
            yield UnmetGoal(
                key, f"the leader S{leader} {words}", leader, changes[turn % len(changes)]
            )

    @cached_property
    def _has_operator(self) -> bool:
        moves = self._run.moves if ChangeRequest in self._run.servers.events else ()
        return any(isinstance(each.event, ChangeRequest) for each in moves)

    def _demands(self, leader: NodeId, old: Members, up: frozenset[NodeId]) -> Iterator[_Demand]:
        """The first that has any changes is the goal."""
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
            if run.servers.is_transparent:
                removals = self._changes(leader, old, down, *_removals(old))
                yield _Demand(
                    "down-removal-refused",
                    "refuses to remove a server that is down",
                    removals,
                    "done",
                )
        elif run.servers.is_transparent:
            yield from self._of_a_core(leader, old, up)
        else:
            yield from self._of_a_library(leader, old, up)

    def _of_a_core(self, leader: NodeId, old: Members, up: frozenset[NodeId]) -> Iterator[_Demand]:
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
        if is_first and self._has_accepted and old == self._first:  # so it has had fewer voters
            shifts = (_VOTER, _LEARNER), (_VOTER, _OUTSIDE)
            yield _Demand("change-refused", _ANY, self._changes(leader, old, up, *shifts), "done")

    def _of_a_library(
        self, leader: NodeId, old: Members, up: frozenset[NodeId]
    ) -> Iterator[_Demand]:
        """Its adapter refuses what the library cannot express. So it must accept some change only
        if it has made one like a possible one, or the reverse of a possible one."""
        made = {(_part(self._first, each), _part(old, each)) for each in self._run.nodes}
        known = [it for it in _SHIFTS if it in made or it[::-1] in made]
        sure = [it for it in known if it[0] < it[1] or it in _removals(old)]
        if self._changes(leader, old, up, *sure):
            yield _Demand("change-refused", _ANY, self._changes(leader, old, up, *_SHIFTS), "done")

    def _changes(
        self, leader: NodeId, old: Members, servers: frozenset[NodeId], *shifts: _Shift
    ) -> list[ChangeRequest]:
        """For each shift, the change that makes it for one of ``servers``, if there is one."""
        changes = []
        for before, after in shifts:
            fitting = (each for each in sorted(servers - {leader}) if _part(old, each) == before)
            requests = (self._requests(leader, _with_part(old, each, after)) for each in fitting)
            changes += next(filter(None, requests), [])
        return changes

    def _requests(self, leader: NodeId, goal: Members) -> list[ChangeRequest]:
        """The next change towards ``goal``, if the environment may ask for it."""
        run = self._run
        features = run.servers.checks.checker.features
        change = change_towards(goal, run.states[leader - 1].log, features)
        return [change] if next(run.moves_for(leader, change), None) else []


def _removals(members: Members) -> list[_Shift]:
    of_voters = [(_VOTER, _OUTSIDE), (_VOTER, _LEARNER)]
    return [*(of_voters if len(members.voters) > FEWEST_VOTERS else ()), (_LEARNER, _OUTSIDE)]


def _part(members: Members, node: NodeId) -> int:
    return _VOTER if node in members.voters else _LEARNER if node in members.learners else _OUTSIDE


def _with_part(members: Members, node: NodeId, part: int) -> Members:
    voters, learners = members.voters - {node}, members.learners - {node}
    if part == _VOTER:
        return Members(voters | {node}, learners=learners)
    return Members(voters, learners=learners | {node} if part == _LEARNER else learners)
